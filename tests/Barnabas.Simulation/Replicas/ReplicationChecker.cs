using Barnabas.Cluster.Partitions;
using Barnabas.Log;
using Barnabas.Simulation.Checkers;

namespace Barnabas.Simulation.Replicas;

/// <summary>Checks one replica after every step of one run of its node. Owned by the simulator's thread.</summary>
internal sealed class ReplicationChecker(ReplicationWorld world, ReplicaNode node, Replica replica)
{
    private LogView? _lastView;
    private int _ledEpoch;

    public ReplicaNode Node => node;

    /// <summary>The last observed log end offset.</summary>
    public long End => _lastView?.LogEndOffset ?? 0;

    /// <summary>Checks the current view and, for a new leader, that it has all committed records.</summary>
    public void Verify()
    {
        var view = replica.View;
        if (view.IsClosed)
        {
            return;
        }

        if (view != _lastView)
        {
            VerifyView(view);
        }

        var state = replica.State;
        if (state.IsLeader && state.LeaderEpoch > _ledEpoch && state.LeaderEpoch == world.Controller.LeaderEpoch)
        {
            _ledEpoch = state.LeaderEpoch;
            Invariant.LeaderComplete.Require(
                view.LogEndOffset >= world.History.End,
                $"node {node.Id} leads epoch {_ledEpoch} with log end offset {view.LogEndOffset}, but {world.History.End} was committed"
            );
            var from = Math.Max(view.HighWatermark, view.LogStartOffset);
            world.History.Verify(CommittedLogModel.Read(view, from, world.History.End), $"node {node.Id}, leader in epoch {_ledEpoch},");
        }
    }

    private void VerifyView(LogView view)
    {
        var before = _lastView?.HighWatermark ?? 0;
        _lastView = view;
        Invariant.OffsetOrder.Require(
            view.LogStartOffset <= view.LastStableOffset
                && view.LastStableOffset <= view.HighWatermark
                && view.HighWatermark <= view.LogEndOffset,
            $"node {node.Id}: start {view.LogStartOffset}, LSO {view.LastStableOffset}, HW {view.HighWatermark}, end {view.LogEndOffset}"
        );
        Invariant.OffsetsMonotonic.Require(
            view.HighWatermark >= before,
            $"node {node.Id}: the high watermark fell from {before} to {view.HighWatermark} in epoch {replica.State.LeaderEpoch}"
        );
        world.History.OnLogStart(view.LogStartOffset, view.HighWatermark);
        var from = Math.Max(before, view.LogStartOffset);
        if (from < view.HighWatermark)
        {
            world.History.Verify(CommittedLogModel.Read(view, from, view.HighWatermark), $"node {node.Id}");
        }
    }
}
