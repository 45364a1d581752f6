using Barnabas.Base;
using Barnabas.Base.Seams;
using Barnabas.Cluster.Partitions;
using Barnabas.Cluster.Replication.FollowerAppends;
using Barnabas.Cluster.Replication.IsrTracking;
using Barnabas.Log;

namespace Barnabas.Simulation.Replicas;

/// <summary>A follower's fetch request.</summary>
internal sealed record FollowerRequest(int FollowerId, int Life, int LeaderEpoch, long FetchOffset, int LastEpoch, long LogStartOffset);

/// <summary>The leader's fetch response.</summary>
internal sealed record FollowerReply(
    FollowerRequest Request,
    FollowerFetchResult Result,
    byte[] Bytes,
    long HighWatermark,
    long LogStartOffset
);

/// <summary>
/// Replaces the transport of fetches, on both the follower's and the leader's side. The production <see cref="FollowerPosition"/> and
/// <see cref="FollowTask"/> decide what a follower confirms, and when. Sends one request at a time and retries after a timeout. Late
/// responses are still passed to the replica. Owned by the simulator's thread.
/// </summary>
internal sealed class FollowerFetcher(ReplicationWorld world, ReplicaNode node, Randomness random)
{
    private const int TimeoutUs = 300_000;
    private const int MaxLagUs = 300_000;
    private readonly Dictionary<int, long> _servedUs = [];
    private long _lastRequestId;
    private bool _isScheduled;
    private FollowTask? _task;

    /// <summary>Schedules a fetch from the leader, if there is one.</summary>
    public void FetchSoon()
    {
        if (_isScheduled)
        {
            return;
        }

        _isScheduled = true;
        var incarnation = node.Incarnation;
        world.Events.After(1 + random.Next(2_000), () =>
        {
            _isScheduled = false;
            node.Receive(incarnation, () => node.Post(SendFetch));
        });
    }

    /// <summary>On the leader: asks the controller to remove a follower that has not fetched recently from the ISR.</summary>
    public void CheckLag()
    {
        if (node.Replica is not { Failure: null, State.IsLeader: true } replica)
        {
            _servedUs.Clear();
            return;
        }

        var state = replica.State;
        foreach (var id in state.Isr.Where(id => id != node.Id))
        {
            if (!_servedUs.TryGetValue(id, out var servedUs))
            {
                _servedUs[id] = world.Clock.MonotonicUs;
            }
            else if (world.Clock.MonotonicUs - servedUs > MaxLagUs)
            {
                List<int> remaining = [.. state.Isr.Where(other => other != id)];
                ProposeIsr(state, remaining);
                if (world.Bug == ReplicationBug.IsrShrinkUnconfirmed)
                {
                    node.Post(() => replica.UpdateState(replica.State with { Isr = [.. remaining] }));
                }

                return;
            }
        }
    }

    // Runs in a turn of the shard.
    private void SendFetch()
    {
        if (node.Replica is not { Failure: null } replica || replica.State is { IsLeader: true } or { LeaderId: < 0 })
        {
            return;
        }

        // The end of the task sends the next fetch.
        if (IsBusy(replica))
        {
            return;
        }

        var position = FollowerPosition.From(replica);
        if (world.Bug == ReplicationBug.FollowerNotFlushed)
        {
            position = position with { EndOffset = replica.View.LogEndOffset, LastEpoch = replica.Following.LastEpoch };
        }

        var state = replica.State;
        var request = new FollowerRequest(
            node.Id,
            node.Incarnation,
            position.LeaderEpoch,
            position.EndOffset,
            position.LastEpoch,
            position.StartOffset
        );
        node.ConfirmedOffset = position.EndOffset;
        var requestId = ++_lastRequestId;
        var leader = world.GetNode(state.LeaderId);
        var incarnation = node.Incarnation;
        node.SendTo(leader, () => leader.Fetcher.Serve(request, reply => leader.SendTo(node, () =>
                {
                    if (incarnation == node.Incarnation)
                    {
                        HandleReply(requestId, reply);
                    }
                })));
        world.Events.After(TimeoutUs, () => node.Receive(incarnation, () => FetchIfLatest(requestId)));
    }

    private void FetchIfLatest(long requestId)
    {
        if (requestId == _lastRequestId)
        {
            FetchSoon();
        }
    }

    // Runs on the leader's node.
    private void Serve(FollowerRequest request, Action<FollowerReply> reply)
    {
        if (node.Replica is not { } replica)
        {
            return;
        }

        _servedUs[request.FollowerId] = world.Clock.MonotonicUs;
        node.Post(() =>
        {
            var last = world.Bug == ReplicationBug.DivergenceNotChecked ? -1 : request.LastEpoch;
            var result = replica.Followers.OnFetch(
                request.FollowerId,
                request.LeaderEpoch,
                request.FetchOffset,
                last,
                request.LogStartOffset
            );
            if (world.Bug == ReplicationBug.EpochEndOffByOne && result.Diverging is { } end)
            {
                result = result with { Diverging = end with { StartOffset = end.StartOffset + 1 } };
            }

            if (result is { Error: ErrorCode.None, Diverging: null })
            {
                if (!replica.State.Isr.Contains(request.FollowerId))
                {
                    Propose(replica, request);
                }

                Action read = () => Read(replica, request, reply);
                new ParkedFetch(world, node, replica, request.FetchOffset, ReadLimit.LogEnd, read).Begin(timeoutMs: 150);
            }
            else
            {
                Send(reply, new FollowerReply(request, result, [], 0, replica.View.LogStartOffset));
            }
        });
    }

    private void Read(Replica replica, FollowerRequest request, Action<FollowerReply> reply)
    {
        var error = replica.CheckLeader(request.LeaderEpoch);
        var view = replica.View;
        var bytes = Array.Empty<byte>();
        if (error == ErrorCode.None)
        {
            var slice = view.Slice(request.FetchOffset, 2_000, ReadLimit.LogEnd, minOneBatch: true);
            error = slice.ErrorCode;
            bytes = CommittedLogModel.Copy(slice);
        }

        Send(reply, new FollowerReply(request, new FollowerFetchResult(error, null), bytes, view.HighWatermark, view.LogStartOffset));
    }

    private void Send(Action<FollowerReply> reply, FollowerReply response)
    {
        if (random.Next(100) < world.Scenario.LateResponsePercent)
        {
            world.Events.After(random.Next(2_000_000), () => reply(response));
        }
        else
        {
            reply(response);
        }
    }

    // The proposal names the incarnation that fetched, because a restarted process may have lost those records.
    private void Propose(Replica replica, FollowerRequest request)
    {
        var state = replica.State;
        if (world.Bug == ReplicationBug.IsrExpansionUntracked || replica.Followers.TryPropose(request.FollowerId))
        {
            ProposeIsr(state, [.. state.Isr, request.FollowerId], (request.FollowerId, request.Life));
        }
    }

    private void ProposeIsr(ReplicaState state, List<int> isr, (int Id, int Life)? joins = null)
    {
        var incarnation = node.Incarnation;
        world.Events.After(world.DelayUs(), () => node.Receive(incarnation, () =>
            {
                var isCurrent = joins is not { } joining || world.Controller.IsCurrent(joining.Id, joining.Life);
                world.Controller.Alter(state.LeaderEpoch, state.PartitionEpoch, isr, isCurrent);
            }));
    }

    // As in production, a partition has one task at a time, but a new leader epoch does not wait for the task of an earlier one.
    private bool IsBusy(Replica replica) => _task?.Replica == replica && _task.Requested.LeaderEpoch == replica.State.LeaderEpoch;

    // Runs on the follower's node.
    private void HandleReply(long requestId, FollowerReply reply) =>
        node.Post(() =>
        {
            if (node.Replica is { Failure: null } replica && !IsBusy(replica) && CreateTask(replica, reply) is { } task)
            {
                _task = task;
                Run(task);
            }
            else
            {
                FetchIfLatest(requestId);
            }
        });

    private FollowTask? CreateTask(Replica replica, FollowerReply reply)
    {
        var (request, result) = (reply.Request, reply.Result);
        if (result is { Diverging: null, Error: not (ErrorCode.None or ErrorCode.OffsetOutOfRange) })
        {
            return null;
        }

        return new FollowTask(replica, OnTaskDone)
        {
            Requested =
                world.Bug == ReplicationBug.LateResponseApplied
                    ? FollowerPosition.From(replica)
                    : new FollowerPosition(request.LeaderEpoch, request.FetchOffset, request.LastEpoch, request.LogStartOffset),
            Records = node.Hold(reply.Bytes),
            HighWatermark = reply.HighWatermark,
            LogStartOffset = reply.LogStartOffset,
            Diverging = result.Diverging,
            ResetsLog = result is { Diverging: null, Error: ErrorCode.OffsetOutOfRange },
        };
    }

    private void Run(FollowTask task)
    {
        var (log, diverging, resetsLog) = (task.Replica.Log, task.Diverging, task.ResetsLog);
        var before = log.LogEndOffset;
        node.ConfirmedOffset = diverging is not null || resetsLog ? 0 : node.ConfirmedOffset;
        task.Run();
        if (diverging is not null)
        {
            world.Log($"node {node.Id} truncates for {diverging}: {task.Error}, {before} to {log.LogEndOffset}");
            if (log.LogEndOffset < before)
            {
                world.Faults.Counts.Add("follower truncation");
            }
        }
        else if (resetsLog)
        {
            world.Log($"node {node.Id} restarts its log at {task.LogStartOffset}: {task.Error}");
        }
        else if (task.Error != ErrorCode.None)
        {
            world.Log($"node {node.Id} cannot append at {task.Requested}: {task.Error}");
        }
    }

    private void OnTaskDone(FollowTask task)
    {
        if (task != _task)
        {
            return;
        }

        if (task.Error == ErrorCode.ReplicaNotAvailable && IsBusy(task.Replica))
        {
            var incarnation = node.Incarnation;
            world.Events.After(1 + random.Next(2_000), () => node.Receive(incarnation, () => node.Post(() => Run(task))));
            return;
        }

        _task = null;
        FetchSoon();
    }
}
