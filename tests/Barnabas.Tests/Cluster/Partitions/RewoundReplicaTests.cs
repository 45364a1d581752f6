using Barnabas.Base;
using Barnabas.Base.Loops;
using Barnabas.Base.Seams;
using Barnabas.Broker.Replication;
using Barnabas.Protocol.Records;
using Barnabas.Tests.Cluster.LogManagement.Moves;
using Barnabas.Tests.Cluster.Metadata;
using Barnabas.Tests.Log;

namespace Barnabas.Tests.Cluster.Partitions;

/// <summary>Checks a replica that stays offline for a while, because the rewind after a failed write must be retried.</summary>
public sealed class RewoundReplicaTests : IDisposable
{
    private readonly MovesFixture _fixture = new();
    private readonly Uuid _topic;

    public RewoundReplicaTests() => _topic = _fixture.CreateTopic("t");

    public void Dispose() => _fixture.Dispose();

    [Fact]
    public void Retry_of_the_failed_batch_is_stored_although_the_first_rewind_could_not_load_the_producers()
    {
        // The fourth batch starts a segment with a producer snapshot, and the seventh needs another file.
        Enumerable.Range(0, 6).ToList().ForEach(Produce);
        _fixture.Disk.BeforeOpen = path => throw new ResourceExhaustedException($"open {path}: too many open files", 24);
        Produce(6);
        Assert.NotNull(_fixture.Find()!.Failure);
        _fixture.Disk.BeforeOpen = null;
        _fixture.Advance(1_000);
        Produce(6);
        Assert.Equal(7, _fixture.Find()!.View.HighWatermark);
    }

    [Fact]
    public void Closed_log_is_not_rewound()
    {
        FailWriteAndRewind();
        _fixture.Stop();
        _fixture.Advance(1_000);
        Assert.True(_fixture.Find()!.NeedsRecovery);
    }

    // A shutdown takes the replicas offline once, and then closes the logs of all replicas in the table.
    [Fact]
    public void Replica_stays_offline_once_the_shutdown_has_begun()
    {
        FailWriteAndRewind();
        _fixture.Replicas.Stop(() => { });
        _fixture.Advance(1_000);
        Assert.NotNull(_fixture.Find()!.Failure);
    }

    [Theory, InlineData(true), InlineData(false)]
    public void Handover_waits_for_the_followers_of_the_replica_that_replaces_an_offline_leader(bool catchesUp)
    {
        _fixture.Publish(
            Records.Change(_topic, 0, change =>
                (change.Replicas, change.Isr, change.Directories) = ([1, 2], [1, 2], [_fixture.A.Id, new Uuid(2, 1)])
            )
        );
        _fixture.Pump();
        FailWriteAndRewind();
        _fixture.Advance(500);
        bool? isReplicated = null;
        new ShutdownReplicationWait(new Loop("replication", _fixture.Host, _fixture.Host), _fixture.Replicas.Table).Begin(
            [_fixture.Find()!],
            result => isReplicated = result
        );
        _fixture.Advance(500);
        _fixture.Advance(100);
        Assert.Null(isReplicated);
        var leader = _fixture.Find()!;
        MovesFixture.OnShard(leader, () => leader.Followers.OnFetch(2, leader.State.LeaderEpoch, catchesUp ? 1 : 0, -1, 0));
        _fixture.Advance(400);
        Assert.Equal(catchesUp, isReplicated);
    }

    private void FailWriteAndRewind()
    {
        Produce(0);
        _fixture.Disk.IsFull = true;
        Produce(1);
        _fixture.Disk.IsFull = false;
        Assert.NotNull(_fixture.Find()!.Failure);
    }

    private void Produce(int sequence)
    {
        var options = new BatchOptions
        {
            ProducerId = 7,
            ProducerEpoch = 0,
            BaseSequence = sequence,
        };
        Assert.Equal(ErrorCode.None, _fixture.Append(_fixture.Find()!, LogFixture.Batch(1, options, 300_000, _fixture.Host.WallMs)));
        _fixture.Pump();
    }
}
