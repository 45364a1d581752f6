using Barnabas.Base;
using Barnabas.Cluster.Partitions;

namespace Barnabas.Tests.Cluster.LogManagement;

/// <summary>Checks the maintenance jobs of a removed partition, which refer to its files by path.</summary>
public sealed class LogMaintenanceTests : IDisposable
{
    private readonly CleanerFixture _fixture = new();

    public void Dispose() => _fixture.Dispose();

    [Fact]
    public void Removal_callback_runs_after_the_pending_jobs_of_the_log()
    {
        var replica = _fixture.Add("t");
        _fixture.Append(replica, "a=1");
        var indexes = -1;
        _fixture.OnShard(() =>
        {
            replica.Log.Roll(_fixture.Host.WallMs);
            replica.Shard.Maintenance.Flush(replica, includeActive: false);
            replica.Shard.Maintenance.AfterLogRemoved(replica.Log, () => indexes = Indexes("t"));
        });
        _fixture.Host.Pump();
        Assert.Equal(1, indexes);
    }

    [Fact]
    public void Job_waiting_for_free_space_is_dropped_with_its_log_and_other_jobs_continue()
    {
        var (removed, other) = (_fixture.Add("g"), _fixture.Add("o"));
        foreach (var replica in (Replica[])[removed, other])
        {
            _fixture.Disk.IsFull = false;
            _fixture.Append(replica, "a=1");
            _fixture.OnShard(() =>
            {
                replica.Log.Roll(_fixture.Host.WallMs);
                _fixture.Disk.IsFull = true;
                replica.Touch();
            });
            _fixture.Host.Pump();
        }

        var hasRun = false;
        _fixture.Table.Remove(removed);
        _fixture.OnShard(() =>
        {
            removed.Fail(new ReplicaFailure(ErrorCode.UnknownTopicOrPartition, "deleted"));
            removed.Log.Abandon();
            removed.Shard.Maintenance.AfterLogRemoved(removed.Log, () => hasRun = true);
        });
        _fixture.Host.Pump();
        Assert.True(hasRun);

        // From here on, another partition may reuse the directory name.
        _fixture.Disk.IsFull = false;
        _fixture.Host.Advance(1000);
        Assert.Equal((0, 1), (Indexes("g"), Indexes("o")));
        Assert.Empty(_fixture.Errors);
    }

    private int Indexes(string topic) => _fixture.Files(topic).Count(file => file.EndsWith(".index", StringComparison.Ordinal));
}
