using Barnabas.Base;
using Barnabas.Base.Seams;
using Barnabas.Cluster.Partitions;
using Barnabas.Log;
using Barnabas.Protocol.Records;
using Barnabas.Simulation.Checkers;

namespace Barnabas.Simulation.Replicas;

/// <summary>
/// A consumer that reads committed records from the presumed leader with long polls, and verifies that the latest offset never decreases.
/// Owned by the simulator's thread.
/// </summary>
internal sealed class ReplicationConsumer
{
    private const int WaitMs = 60_000;
    private readonly ReplicationWorld _world;
    private readonly Randomness _random;
    private long _position;
    private long _latest;
    private long _attempt;
    private (ReplicaNode Node, int Life, Replica Replica)? _parked;
    private long _readableSinceUs;

    public ReplicationConsumer(ReplicationWorld world, Randomness random)
    {
        (_world, _random) = (world, random);
        ActLater();
    }

    /// <summary>Whether all committed records were read.</summary>
    public bool IsDone => _position >= _world.History.End;

    /// <summary>Verifies that a fetch does not stay parked for long while data is available.</summary>
    public void CheckWakeUp()
    {
        if (
            _parked is not { } parked
            || !parked.Node.IsUp
            || parked.Node.IsPaused
            || parked.Node.Incarnation != parked.Life
            || parked.Replica.Failure is not null
            || parked.Replica.View.HighWatermark <= _position
        )
        {
            _readableSinceUs = _world.Clock.MonotonicUs;
            return;
        }

        Invariant.FetchWakeUp.Require(
            _world.Clock.MonotonicUs - _readableSinceUs < 500_000,
            $"a fetch at offset {_position} stays parked on node {parked.Node.Id} with high watermark {parked.Replica.View.HighWatermark}"
        );
    }

    public override string ToString() => $"{_position}{(_parked is { } parked ? $" at {parked.Node.Id}" : "")}";

    private void ActLater() => _world.Events.After(1 + _random.Next(20_000), Act);

    private void Act()
    {
        var attempt = ++_attempt;
        _parked = null;
        var epoch = _world.Controller.LeaderEpoch;
        // Stale metadata sometimes sends the request to another node, which must reject the epoch.
        if (
            (
                !_world.IsHealing && _random.Chance(_world.Scenario.WrongNodeChance)
                    ? _world.GetNode(1 + _random.Next(3))
                    : _world.FindLeader()
            ) is
            { } leader
        )
        {
            var incarnation = leader.Incarnation;
            var requestsLatest = _random.Chance(_world.Scenario.ListOffsetsChance);
            _world.Events.After(_world.DelayUs(), () => leader.Receive(incarnation, () => Serve(leader, attempt, epoch, requestsLatest)));
        }

        // Retry after a while, as a client does after a metadata update or a broken connection.
        _world.Events.After(_world.IsHealing ? 2_000_000 : 400_000 + _random.Next(2_000_000), () =>
        {
            if (attempt == _attempt)
            {
                Act();
            }
        });
    }

    private void Serve(ReplicaNode node, long attempt, int epoch, bool requestsLatest)
    {
        if (attempt != _attempt || node.Replica is not { } replica || replica.CheckLeader(GetRequestEpoch(epoch)) != ErrorCode.None)
        {
            return;
        }

        if (requestsLatest)
        {
            CheckLatestOffset(replica, node.Id);
        }

        if (replica.View.HighWatermark > _position)
        {
            Read(node, replica, attempt, epoch);
            return;
        }

        _parked = (node, node.Incarnation, replica);
        _readableSinceUs = _world.Clock.MonotonicUs;
        new ParkedFetch(_world, node, replica, _position, ReadLimit.HighWatermark, () => Read(node, replica, attempt, epoch)).Begin(WaitMs);
    }

    private int GetRequestEpoch(int epoch) => _world.Bug == ReplicationBug.DeposedLeaderServes ? -1 : epoch;

    // Like ListOffsets, report no latest offset until the new leader's high watermark has caught up.
    private void CheckLatestOffset(Replica replica, int id)
    {
        var view = replica.View;
        if (!view.HasHighWatermarkInEpoch(replica.State.LeaderEpoch) && _world.Bug != ReplicationBug.LatestOffsetTooEarly)
        {
            return;
        }

        Invariant.OffsetsMonotonic.Require(
            view.HighWatermark >= _latest,
            $"node {id} reports latest offset {view.HighWatermark} in epoch {replica.State.LeaderEpoch}, after {_latest}"
        );
        _latest = view.HighWatermark;
    }

    private void Read(ReplicaNode node, Replica replica, long attempt, int epoch)
    {
        if (attempt != _attempt)
        {
            return;
        }

        _parked = null;
        if (replica.CheckLeader(GetRequestEpoch(epoch)) != ErrorCode.None)
        {
            return;
        }

        var view = replica.View;
        if (_position < view.LogStartOffset)
        {
            _position = view.LogStartOffset;
        }

        var slice = view.Slice(_position, 1_000, ReadLimit.HighWatermark, minOneBatch: true);
        Invariant.ViewReadable.Require(
            slice.ErrorCode == ErrorCode.None,
            $"node {node.Id}: reading offset {_position} gave {slice.ErrorCode}"
        );
        var batches = CommittedLogModel.SplitBatches(CommittedLogModel.Copy(slice));
        Invariant.ViewReadable.Require(
            batches.Count > 0 || view.HighWatermark <= _position,
            $"node {node.Id}: reading offset {_position} gave no batch, with high watermark {view.HighWatermark}"
        );
        // Cancel the retry only now, because the node may crash during the read.
        _attempt++;
        _world.DeferCheck(() => _world.History.Verify(batches, $"a read from node {node.Id}"));
        foreach (var batch in batches)
        {
            RecordBatchHeader.TryRead(batch, out var header);
            _position = header.BaseOffset + header.LastOffsetDelta + 1;
        }

        _world.Fetched++;
        ActLater();
    }
}
