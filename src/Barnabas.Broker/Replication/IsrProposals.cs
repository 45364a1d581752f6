using Barnabas.Base;
using Barnabas.Base.Loops;
using Barnabas.Broker.ControllerClient;
using Barnabas.Cluster.Metadata;
using Barnabas.Cluster.Partitions;
using Barnabas.Cluster.Replication.IsrTracking;
using Barnabas.Messages;

namespace Barnabas.Broker.Replication;

/// <summary>
/// Sends AlterPartition requests to expand and shrink the ISRs of the partitions that this node leads. One request is in flight at a time,
/// for all partitions. A partition is checked when a follower catches up, when its replicas change, and when a broker returns, because
/// these events can come in any order. Owned by its loop; any thread may notify it.
/// </summary>
internal sealed class IsrProposals(
    int nodeId,
    Func<long> brokerEpoch,
    ControllerChannel controller,
    MetadataPublisher metadata,
    long maxLagMs,
    Loop loop
) : IMetadataSubscriber
{
    private const long RetryMs = 1_000;
    private readonly HashSet<Replica> _led = [];

    // The partition epoch of each accepted proposal whose metadata change has not arrived yet.
    private readonly Dictionary<Replica, int> _accepted = [];
    private HashSet<Replica> _toCheck = [];
    private LoopTimer? _check;
    private int[] _silentFollowers = [];
    private bool _isInFlight,
        _isStopped;

    /// <summary>Schedules a check of a partition whose out-of-sync follower may have caught up. Thread-safe.</summary>
    public void RequestCheck(Replica replica) =>
        loop.Post(
            new ActionTask(() =>
            {
                _toCheck.Add(replica);
                SendNext();
            })
        );

    /// <summary>Replaces the brokers that have stopped fetching, and removes them from the ISRs that can spare them. Thread-safe.</summary>
    public void SetSilentFollowers(int[] brokerIds) =>
        loop.Post(
            new ActionTask(() =>
            {
                _silentFollowers = brokerIds;
                RequestCheckOfAll();
            })
        );

    /// <summary>Called when a local replica is created, changed or removed. Takes effect after the shard has applied the change.</summary>
    public void OnReplicaChanged(Replica replica, bool isPresent) =>
        replica.Shard.Loop.Post(
            new ActionTask(() =>
            {
                var state = replica.State;
                var leads = isPresent && replica.Failure is null && state is { IsLeader: true, ReplicaCount: > 1 };
                loop.Post(new ActionTask(() => SetLeadership(replica, leads, leads && state.Isr.Length < state.ReplicaCount)));
            })
        );

    /// <summary>Checks all partitions when a broker becomes active, because it may now join an ISR.</summary>
    public void OnMetadata(MetadataDelta delta)
    {
        bool IsNew(BrokerImage broker) => broker.IsActive && broker.Id != nodeId && !delta.Before.IsActive(broker.Id, broker.Epoch);
        if (!ReferenceEquals(delta.Before.Brokers, delta.After.Brokers) && delta.After.Brokers.Values.Any(IsNew))
        {
            loop.Post(new ActionTask(RequestCheckOfAll));
        }
    }

    /// <summary>Stops sending proposals.</summary>
    public void Stop() =>
        loop.Post(
            new ActionTask(() =>
            {
                _isStopped = true;
                _check?.Cancel();
            })
        );

    private void SetLeadership(Replica replica, bool leads, bool lacksReplicas)
    {
        if (!leads)
        {
            _led.Remove(replica);
            _accepted.Remove(replica);
        }
        else if (_led.Add(replica) && _check is null && !_isStopped)
        {
            _check = new LoopTimer(loop, CheckAll);
            _check.Set(maxLagMs / 2);
        }

        if (lacksReplicas || (leads && _silentFollowers.Length > 0))
        {
            _toCheck.Add(replica);
            SendNext();
        }
    }

    private void CheckAll()
    {
        _check!.Set(maxLagMs / 2);
        RequestCheckOfAll();
    }

    private void RequestCheckOfAll()
    {
        _toCheck.UnionWith(_led);
        SendNext();
    }

    private void SendNext()
    {
        if (_isInFlight || _isStopped || _toCheck.Count == 0)
        {
            return;
        }

        _isInFlight = true;
        var replicas = _toCheck;
        _toCheck = [];
        var (remaining, silentFollowers) = (replicas.Count, _silentFollowers);
        var proposals = new List<(Replica Replica, IsrProposal Proposal)>();
        foreach (var replica in replicas)
        {
            replica.Shard.Loop.Post(
                new ActionTask(() =>
                {
                    var proposal = replica.ProposeIsr(silentFollowers);
                    loop.Post(
                        new ActionTask(() =>
                        {
                            if (proposal is not null && _accepted.GetValueOrDefault(replica, -1) != proposal.PartitionEpoch)
                            {
                                proposals.Add((replica, proposal));
                            }

                            if (--remaining == 0)
                            {
                                Send(proposals);
                            }
                        })
                    );
                })
            );
        }
    }

    private void Send(List<(Replica Replica, IsrProposal Proposal)> proposals)
    {
        if (proposals.Count == 0)
        {
            End();
            return;
        }

        var image = metadata.Image;
        var request = new AlterPartitionRequest { BrokerId = nodeId, BrokerEpoch = brokerEpoch() };
        foreach (var topic in proposals.GroupBy(proposal => proposal.Replica.TopicId))
        {
            request.Topics.Add(
                new AlterPartitionRequest.TopicData
                {
                    TopicId = topic.Key,
                    Partitions =
                    [
                        .. topic.Select(entry => new AlterPartitionRequest.PartitionData
                        {
                            PartitionIndex = entry.Replica.Partition.Partition,
                            LeaderEpoch = entry.Proposal.LeaderEpoch,
                            PartitionEpoch = entry.Proposal.PartitionEpoch,
                            NewIsrWithEpochs =
                            [
                                .. entry.Proposal.Isr.Select(member => new AlterPartitionRequest.BrokerState
                                {
                                    BrokerId = member.Id,
                                    BrokerEpoch = member.Epoch >= 0 ? member.Epoch : image.Brokers.Find(member.Id)?.Epoch ?? -1,
                                }),
                            ],
                        }),
                    ],
                }
            );
        }

        controller.Send<AlterPartitionResponse>(request, AlterPartitionRequest.HighestVersion, long.MaxValue, (error, response) =>
            loop.Post(
                new ActionTask(() =>
                {
                    var errors = GetErrors(response);
                    var fallback = response is { ErrorCode: not ErrorCode.None } ? response.ErrorCode : ErrorCode.UnknownServerError;
                    foreach (var (replica, proposal) in proposals)
                    {
                        OnResponse(replica, proposal, errors.GetValueOrDefault((replica.TopicId, replica.Partition.Partition), fallback));
                    }

                    End();
                })
            )
        );
    }

    // An accepted or superseded proposal ends with a metadata change. After any other error, the high watermark keeps waiting for a joining
    // follower unless the rejection is definite, because the controller may have added that follower to the ISR and could elect it.
    private void OnResponse(Replica replica, IsrProposal proposal, ErrorCode error)
    {
        if (error == ErrorCode.None)
        {
            // Nothing would remove the entry of a partition that is not replicated.
            if (replica.State.ReplicaCount > 1)
            {
                _accepted[replica] = proposal.PartitionEpoch;
            }

            return;
        }

        if (error is ErrorCode.IneligibleReplica or ErrorCode.InvalidRequest)
        {
            replica.Shard.Loop.Post(new ActionTask(replica.EndProposal));
        }

        // The proposal failed, usually because this broker and the controller have different metadata. Retry later.
        new LoopTimer(loop, () => RequestCheck(replica)).Set(RetryMs);
    }

    private void End()
    {
        _isInFlight = false;
        SendNext();
    }

    private static Dictionary<(Uuid TopicId, int Partition), ErrorCode> GetErrors(AlterPartitionResponse? response)
    {
        var errors = new Dictionary<(Uuid TopicId, int Partition), ErrorCode>();
        foreach (var topic in response is { ErrorCode: ErrorCode.None } ? response.Topics : [])
        {
            topic.Partitions.ForEach(partition => errors.TryAdd((topic.TopicId, partition.PartitionIndex), partition.ErrorCode));
        }

        return errors;
    }
}
