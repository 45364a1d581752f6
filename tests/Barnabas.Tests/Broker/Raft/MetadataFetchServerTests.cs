using Barnabas.Base;
using Barnabas.Broker.Raft.MetadataFetching;
using Barnabas.Cluster.Raft;
using Barnabas.Tests.Broker.Platform;
using Barnabas.Tests.Cluster.Controller;

namespace Barnabas.Tests.Broker.Raft;

/// <summary>Tests serving the metadata log to other nodes with long polls.</summary>
public sealed class MetadataFetchServerTests : IDisposable
{
    private readonly QuorumFixture _fixture = new QuorumFixture().Format();
    private readonly List<MetadataFetchResult> _results = [];

    public void Dispose() => _fixture.Dispose();

    private long End => _fixture.Driver.Status.EndOffset;

    [Fact]
    public void Fetch_returns_the_bytes_of_the_log()
    {
        _fixture.Start();
        Fetch(0, lastEpoch: 0);
        var result = Assert.Single(_results);
        Assert.Equal((ErrorCode.None, End), (result.Error, result.Status.HighWatermark));
        Assert.Equal(File.ReadAllBytes(Path.Join(_fixture.MetadataDirectory, "00000000000000000000.log")), result.Records);
    }

    [Fact]
    public void Caught_up_fetch_waits_for_a_change_and_then_for_its_commit()
    {
        _fixture.Start();
        _fixture.Register();
        var end = End;
        Fetch(end);
        _fixture.Host.Advance(499);
        Assert.Empty(_results);

        _fixture.Create("a");
        var change = Assert.Single(_results);
        Assert.NotEmpty(change.Records);

        // The response may have preceded the commit, in which case the next fetch reports it.
        Fetch(End, highWatermark: end);
        Assert.Equal(End, _results[1].Status.HighWatermark);
        Fetch(End);
        Assert.Equal(2, _results.Count);
    }

    [Fact]
    public void Waiting_fetch_completes_once_at_its_timeout_or_on_demand()
    {
        _fixture.Start();
        Fetch(End);
        _fixture.Host.Advance(500);
        Assert.Equal((ErrorCode.None, 0), (_results[0].Error, _results[0].Records.Length));

        var call = Fetch(End);
        _fixture.Driver.Fetches.CompleteNow(call);
        _fixture.Host.Pump();
        Assert.Equal(2, _results.Count);
        _fixture.Driver.Fetches.CompleteNow(call);
        _fixture.Host.Advance(500);
        _fixture.Create("a");
        Assert.Equal(2, _results.Count);
    }

    [Fact]
    public void Fetch_fails_for_a_wrong_epoch_and_when_leadership_is_lost()
    {
        _fixture.Start();
        Fetch(End, epoch: 0, lastEpoch: 0);
        Fetch(End, epoch: 2);
        Fetch(-1, epoch: 0, lastEpoch: 0);
        Assert.Equal(
            [ErrorCode.FencedLeaderEpoch, ErrorCode.UnknownLeaderEpoch, ErrorCode.InvalidRequest],
            _results.Select(result => result.Error)
        );
        _results.Clear();
        Fetch(End);
        _fixture.Stop();
        Assert.Equal(ErrorCode.NotLeaderOrFollower, Assert.Single(_results).Error);
    }

    [Fact]
    public void Node_with_a_failed_disk_is_no_longer_the_leader()
    {
        _fixture.Start();
        Fetch(End);
        _fixture.Driver.Post(() => throw new IOException("no disk"));
        _fixture.Host.Pump();
        Assert.Equal(ErrorCode.NotLeaderOrFollower, Assert.Single(_results).Error);
        Fetch(End);
        Assert.Equal(ErrorCode.NotLeaderOrFollower, _results[1].Error);
    }

    [Theory, InlineData(false), InlineData(true)]
    public void Unreadable_log_returns_a_storage_error_until_a_snapshot_replaces_it_and_is_logged_once(bool heals)
    {
        var disk = new FaultyDisk(_fixture.Disk);
        _fixture.Disk = disk;
        _fixture.Settings = _fixture.Settings with { IsHealingEnabled = () => heals };
        _fixture.Start();
        disk.BeforeRead = _ => throw new IOException("bad sector");
        Fetch(0, lastEpoch: 0);
        Fetch(0, lastEpoch: 0);
        Assert.Equal(
            [ErrorCode.KafkaStorageError, heals ? ErrorCode.None : ErrorCode.KafkaStorageError],
            _results.Select(each => each.Error)
        );
        Assert.Equal(heals, _results[1].Validation.Snapshot is not null);
        Assert.Contains(
            "bad sector",
            Assert.Single(_fixture.Reports, report => report.StartsWith("cannot read", StringComparison.Ordinal))
        );
    }

    [Fact]
    public void Records_read_while_leadership_was_lost_are_not_returned()
    {
        _fixture.Start();
        Begin(0, lastEpoch: 0);
        _fixture.Host.Run(_fixture.Driver.Loop);
        _fixture.Driver.Stop(() => { });
        _fixture.Host.Run(_fixture.Driver.Loop);
        _fixture.Host.Pump();
        var result = Assert.Single(_results);
        Assert.Equal((ErrorCode.NotLeaderOrFollower, 0), (result.Error, result.Records.Length));
    }

    [Fact]
    public void Leader_reports_no_high_watermark_before_committing_in_its_epoch()
    {
        _fixture.Start();
        _fixture.Stop();
        _fixture.Start(pump: false);
        while (!_fixture.Driver.Status.IsLeader)
        {
            Assert.True(_fixture.Host.Step());
        }

        // The leader has appended its first record but not synced it.
        Begin(End, epoch: 2, lastEpoch: 2, highWatermark: 5, maxWaitMs: 0);
        _fixture.Host.Run(_fixture.Driver.Loop);
        Assert.True(_results[0].Continues);
        Assert.Equal((ErrorCode.None, -1), (_results[0].Error, _results[0].Status.HighWatermark));
        _fixture.Host.Pump();
        Fetch(End, epoch: 2, lastEpoch: 2, highWatermark: 5);
        Assert.Equal(End, _results[1].Status.HighWatermark);
    }

    [Fact]
    public void Only_valid_fetches_from_other_replicas_update_follower_progress()
    {
        _fixture.Start();
        Fetch(5);
        Fetch(End + 5);
        Fetch(5, from: -1);
        Fetch(5, from: QuorumFixture.NodeId);
        var follower = Assert.Single(_fixture.Driver.Node.Raft.Followers!.List(_fixture.Host.WallMs));
        Assert.Equal((2, 5), (follower.Key.Id, follower.EndOffset));
    }

    private MetadataFetchCall Fetch(
        long offset,
        int epoch = 1,
        int lastEpoch = 1,
        long highWatermark = long.MaxValue,
        int maxWaitMs = 500,
        int from = 2
    )
    {
        var call = Begin(offset, epoch, lastEpoch, highWatermark, maxWaitMs, from);
        _fixture.Host.Pump();
        return call;
    }

    private MetadataFetchCall Begin(
        long offset,
        int epoch = 1,
        int lastEpoch = 1,
        long highWatermark = long.MaxValue,
        int maxWaitMs = 500,
        int from = 2
    )
    {
        var call = new MetadataFetchCall
        {
            From = new ReplicaKey(from, new Uuid(8, 8)),
            Request = new LogFetch(epoch, offset, lastEpoch),
            HighWatermark = highWatermark,
            MaxWaitMs = maxWaitMs,
            MaxBytes = 1 << 20,
            Done = _results.Add,
        };
        _fixture.Driver.Fetches.Submit(call);
        return call;
    }
}
