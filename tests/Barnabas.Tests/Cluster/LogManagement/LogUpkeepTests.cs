using Barnabas.Base;
using Barnabas.Cluster.Partitions;

namespace Barnabas.Tests.Cluster.LogManagement;

/// <summary>Checks the maintenance jobs of a removed partition, which refer to its files by path.</summary>
public sealed class LogUpkeepTests : IDisposable
{
    private readonly CleanerFixture _fixture = new();

    public void Dispose() => _fixture.Dispose();

    [Fact]
    public void What_comes_behind_the_jobs_of_a_log_runs_when_they_have_run()
    {
        var replica = _fixture.Add("t");
        _fixture.Append(replica, "a=1");
        var indexes = -1;
        _fixture.OnShard(() =>
        {
            replica.Log.Roll(_fixture.Host.WallMs);
            replica.Shard.Upkeep.Flush(replica, includeActive: false);
            replica.Shard.Upkeep.Behind(replica.Log, () => indexes = Indexes("t"));
        });
        _fixture.Host.Pump();
        Assert.Equal(1, indexes);
    }

    [Fact]
    public void What_waits_for_room_is_dropped_with_its_log_and_others_go_on()
    {
        var (gone, other) = (_fixture.Add("g"), _fixture.Add("o"));
        foreach (var replica in (Replica[])[gone, other])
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

        var isBehind = false;
        _fixture.Table.Remove(gone);
        _fixture.OnShard(() =>
        {
            gone.Fail(new ReplicaFailure(ErrorCode.UnknownTopicOrPartition, "deleted"));
            gone.Log.Abandon();
            gone.Shard.Upkeep.Behind(gone.Log, () => isBehind = true);
        });
        _fixture.Host.Pump();
        Assert.True(isBehind);

        // From here on, another partition may reuse the directory name.
        _fixture.Disk.IsFull = false;
        _fixture.Host.Advance(1000);
        Assert.Equal((0, 1), (Indexes("g"), Indexes("o")));
        Assert.Empty(_fixture.Faults);
    }

    private int Indexes(string topic) => _fixture.Files(topic).Count(file => file.EndsWith(".index", StringComparison.Ordinal));
}
