using Barnabas.Base;
using Barnabas.Broker.Raft;
using Barnabas.Cluster.Raft;
using Barnabas.Tests.Broker.Platform;
using Barnabas.Tests.Cluster.Controller;

namespace Barnabas.Tests.Broker.Raft;

/// <summary>Tests serving the metadata log to other nodes with long polls.</summary>
public sealed class LogFetchesTests : IDisposable
{
    private readonly QuorumFixture _fixture = new QuorumFixture().Format();
    private readonly List<LogFetchAnswer> _answers = [];

    public void Dispose() => _fixture.Dispose();

    private long End => _fixture.Driver.Status.EndOffset;

    [Fact]
    public void The_bytes_are_those_of_the_log()
    {
        _fixture.Start();
        Ask(0, lastEpoch: 0);
        var answer = Assert.Single(_answers);
        Assert.Equal((ErrorCode.None, End), (answer.Error, answer.Status.HighWatermark));
        Assert.Equal(File.ReadAllBytes(Path.Join(_fixture.MetadataDirectory, "00000000000000000000.log")), answer.Records);
    }

    [Fact]
    public void Who_has_everything_waits_for_a_change_and_then_for_its_commit()
    {
        _fixture.Start();
        _fixture.Register();
        var end = End;
        Ask(end);
        _fixture.Host.Advance(499);
        Assert.Empty(_answers);

        _fixture.Create("a");
        var change = Assert.Single(_answers);
        Assert.NotEmpty(change.Records);

        // The response may have preceded the commit, in which case the next fetch reports it.
        Ask(End, highWatermark: end);
        Assert.Equal(End, _answers[1].Status.HighWatermark);
        Ask(End);
        Assert.Equal(2, _answers.Count);
    }

    [Fact]
    public void A_wait_ends_with_its_time_or_when_it_is_hurried_and_answers_once()
    {
        _fixture.Start();
        Ask(End);
        _fixture.Host.Advance(500);
        Assert.Equal((ErrorCode.None, 0), (_answers[0].Error, _answers[0].Records.Length));

        var call = Ask(End);
        _fixture.Driver.Fetches.Hurry(call);
        _fixture.Host.Pump();
        Assert.Equal(2, _answers.Count);
        _fixture.Driver.Fetches.Hurry(call);
        _fixture.Host.Advance(500);
        _fixture.Create("a");
        Assert.Equal(2, _answers.Count);
    }

    [Fact]
    public void Who_does_not_lead_the_epoch_says_so_and_who_loses_it_tells_those_that_wait()
    {
        _fixture.Start();
        Ask(End, epoch: 0, lastEpoch: 0);
        Ask(End, epoch: 2);
        Ask(-1, epoch: 0, lastEpoch: 0);
        Assert.Equal(
            [ErrorCode.FencedLeaderEpoch, ErrorCode.UnknownLeaderEpoch, ErrorCode.InvalidRequest], _answers.Select(answer => answer.Error));
        _answers.Clear();
        Ask(End);
        _fixture.Stop();
        Assert.Equal(ErrorCode.NotLeaderOrFollower, Assert.Single(_answers).Error);
    }

    [Fact]
    public void A_node_whose_disk_has_failed_leads_nobody_any_more()
    {
        _fixture.Start();
        Ask(End);
        _fixture.Driver.Post(() => throw new IOException("no disk"));
        _fixture.Host.Pump();
        Assert.Equal(ErrorCode.NotLeaderOrFollower, Assert.Single(_answers).Error);
        Ask(End);
        Assert.Equal(ErrorCode.NotLeaderOrFollower, _answers[1].Error);
    }

    [Fact]
    public void A_log_that_cannot_be_read_is_said_to_be_so_and_the_operator_is_told_once()
    {
        var disk = new FaultyDisk(_fixture.Disk);
        _fixture.Disk = disk;
        _fixture.Start();
        disk.BeforeRead = _ => throw new IOException("bad sector");
        Ask(0, lastEpoch: 0);
        Ask(0, lastEpoch: 0);
        Assert.Equal([ErrorCode.KafkaStorageError, ErrorCode.KafkaStorageError], _answers.Select(answer => answer.Error));
        Assert.Contains("bad sector", Assert.Single(_fixture.Reports), StringComparison.Ordinal);
    }

    [Fact]
    public void What_was_read_while_the_lead_was_lost_is_not_given()
    {
        _fixture.Start();
        Begin(0, lastEpoch: 0);
        _fixture.Host.Run(_fixture.Driver.Loop);
        _fixture.Driver.Stop(() => { });
        _fixture.Host.Run(_fixture.Driver.Loop);
        _fixture.Host.Pump();
        var answer = Assert.Single(_answers);
        Assert.Equal((ErrorCode.NotLeaderOrFollower, 0), (answer.Error, answer.Records.Length));
    }

    [Fact]
    public void A_leader_tells_no_high_watermark_before_it_has_committed_in_its_epoch()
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
        Assert.True(_answers[0].Continues);
        Assert.Equal((ErrorCode.None, -1), (_answers[0].Error, _answers[0].Status.HighWatermark));
        _fixture.Host.Pump();
        Ask(End, epoch: 2, lastEpoch: 2, highWatermark: 5);
        Assert.Equal(End, _answers[1].Status.HighWatermark);
    }

    [Fact]
    public void Who_follows_is_remembered_with_its_end_and_nobody_else()
    {
        _fixture.Start();
        Ask(5);
        Ask(End + 5);
        Ask(5, from: -1);
        Ask(5, from: QuorumFixture.NodeId);
        var follower = Assert.Single(_fixture.Driver.Node.Raft.Followers!.List(_fixture.Host.WallMs));
        Assert.Equal((2, 5), (follower.Key.Id, follower.EndOffset));
    }

    private LogFetchCall Ask(
        long offset, int epoch = 1, int lastEpoch = 1, long highWatermark = long.MaxValue, int maxWaitMs = 500, int from = 2)
    {
        var call = Begin(offset, epoch, lastEpoch, highWatermark, maxWaitMs, from);
        _fixture.Host.Pump();
        return call;
    }

    private LogFetchCall Begin(
        long offset, int epoch = 1, int lastEpoch = 1, long highWatermark = long.MaxValue, int maxWaitMs = 500, int from = 2)
    {
        var call = new LogFetchCall
        {
            From = new ReplicaKey(from, new Uuid(8, 8)),
            Asked = new LogFetch(epoch, offset, lastEpoch),
            HighWatermark = highWatermark,
            MaxWaitMs = maxWaitMs,
            BytesMax = 1 << 20,
            Done = _answers.Add,
        };
        _fixture.Driver.Fetches.Ask(call);
        return call;
    }
}
