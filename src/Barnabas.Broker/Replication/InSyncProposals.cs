using Barnabas.Base;
using Barnabas.Base.Loops;
using Barnabas.Broker.ControllerClient;
using Barnabas.Cluster.Metadata;
using Barnabas.Cluster.Partitions;
using Barnabas.Cluster.Replication;
using Barnabas.Messages;

namespace Barnabas.Broker.Replication;

/// <summary>
/// Sends AlterPartition requests to expand and shrink the ISRs of the partitions that this node leads. One request is in flight at a time,
/// for all partitions. A partition is checked when a follower catches up, when its replicas change, and when a broker returns, because
/// these events can come in any order. Owned by its loop; any thread may notify it.
/// </summary>
internal sealed class InSyncProposals(
    int nodeId, Func<long> brokerEpoch, ControllerChannel controller, MetadataPublisher metadata, long lagMsMax, Loop loop) : IMetadataSubscriber
{
    private const long AgainMs = 1_000;
    private readonly HashSet<Replica> _led = [];

    // The partition epoch of each accepted proposal whose metadata change has not arrived yet.
    private readonly Dictionary<Replica, int> _taken = [];
    private HashSet<Replica> _looked = [];
    private LoopTimer? _check;
    private bool _isAsking, _isStopped;

    /// <summary>Schedules a check of a partition whose out-of-sync follower may have caught up. Thread-safe.</summary>
    public void Look(Replica replica) => loop.Post(new ActionTask(() =>
    {
        _looked.Add(replica);
        GoOn();
    }));

    /// <summary>Called when a local replica is created, changed or removed. Takes effect after the shard has applied the change.</summary>
    public void Changed(Replica replica, bool isHere) => replica.Shard.Loop.Post(new ActionTask(() =>
    {
        var state = replica.State;
        var leads = isHere && replica.Failure is null && state is { IsLeader: true, ReplicaCount: > 1 };
        loop.Post(new ActionTask(() => Lead(replica, leads, leads && state.InSyncReplicas.Length < state.ReplicaCount)));
    }));

    /// <summary>Checks all partitions when a broker becomes active, because it may now join an ISR.</summary>
    public void OnMetadata(MetadataDelta delta)
    {
        bool IsNew(BrokerImage broker) => broker.IsActive && broker.Id != nodeId
            && !(delta.Before.Brokers.Find(broker.Id) is { IsActive: true } before && before.Epoch == broker.Epoch);
        if (!ReferenceEquals(delta.Before.Brokers, delta.After.Brokers) && delta.After.Brokers.Values.Any(IsNew))
        {
            loop.Post(new ActionTask(LookAtAll));
        }
    }

    /// <summary>Stops sending proposals.</summary>
    public void Stop() => loop.Post(new ActionTask(() =>
    {
        _isStopped = true;
        _check?.Cancel();
    }));

    private void Lead(Replica replica, bool leads, bool lacksReplicas)
    {
        if (!leads)
        {
            _led.Remove(replica);
            _taken.Remove(replica);
        }
        else if (_led.Add(replica) && _check is null && !_isStopped)
        {
            _check = new LoopTimer(loop, CheckAll);
            _check.Set(lagMsMax / 2);
        }

        if (lacksReplicas)
        {
            _looked.Add(replica);
            GoOn();
        }
    }

    private void CheckAll()
    {
        _check!.Set(lagMsMax / 2);
        LookAtAll();
    }

    private void LookAtAll()
    {
        _looked.UnionWith(_led);
        GoOn();
    }

    // The controller would reject an inactive broker, and the high watermark would wait for that broker until the rejection.
    private bool MayJoin(int broker, long epoch) =>
        metadata.Image.Brokers.Find(broker) is { IsActive: true } found && (epoch < 0 || epoch == found.Epoch);

    private void GoOn()
    {
        if (_isAsking || _isStopped || _looked.Count == 0)
        {
            return;
        }

        _isAsking = true;
        var asked = _looked;
        _looked = [];
        var left = asked.Count;
        var proposals = new List<(Replica Replica, InSyncProposal Proposal)>();
        foreach (var replica in asked)
        {
            replica.Shard.Loop.Post(new ActionTask(() =>
            {
                var proposal = replica.ProposeInSync(MayJoin);
                loop.Post(new ActionTask(() =>
                {
                    if (proposal is not null && _taken.GetValueOrDefault(replica, -1) != proposal.PartitionEpoch)
                    {
                        proposals.Add((replica, proposal));
                    }

                    if (--left == 0)
                    {
                        Ask(proposals);
                    }
                }));
            }));
        }
    }

    private void Ask(List<(Replica Replica, InSyncProposal Proposal)> proposals)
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
            request.Topics.Add(new AlterPartitionRequest.TopicData
            {
                TopicId = topic.Key,
                Partitions = [.. topic.Select(asked => new AlterPartitionRequest.PartitionData
                {
                    PartitionIndex = asked.Replica.Partition.Partition,
                    LeaderEpoch = asked.Proposal.LeaderEpoch,
                    PartitionEpoch = asked.Proposal.PartitionEpoch,
                    NewIsrWithEpochs = [.. asked.Proposal.InSync.Select(member => new AlterPartitionRequest.BrokerState
                    {
                        BrokerId = member.Id,
                        BrokerEpoch = member.Epoch >= 0 ? member.Epoch : image.Brokers.Find(member.Id)?.Epoch ?? -1,
                    })],
                })],
            });
        }

        controller.Ask<AlterPartitionResponse>(request, AlterPartitionRequest.HighestVersion, long.MaxValue, (error, response) =>
            loop.Post(new ActionTask(() =>
            {
                foreach (var (replica, proposal) in proposals)
                {
                    Take(replica, proposal, ErrorOf(response, replica));
                }

                End();
            })));
    }

    // An accepted or superseded proposal ends with a metadata change. Only a definite rejection stops the wait for a joining follower,
    // because the controller may have added it to the ISR and could elect it.
    private void Take(Replica replica, InSyncProposal proposal, ErrorCode error)
    {
        if (error == ErrorCode.None)
        {
            _taken[replica] = proposal.PartitionEpoch;
            return;
        }

        if (error is ErrorCode.IneligibleReplica or ErrorCode.InvalidRequest)
        {
            replica.Shard.Loop.Post(new ActionTask(replica.EndProposal));
        }

        // This broker and the controller have different metadata. Retry later.
        new LoopTimer(loop, () => Look(replica)).Set(AgainMs);
    }

    private void End()
    {
        _isAsking = false;
        GoOn();
    }

    private static ErrorCode ErrorOf(AlterPartitionResponse? response, Replica replica) =>
        response is null ? ErrorCode.UnknownServerError
        : response.ErrorCode != ErrorCode.None ? response.ErrorCode
        : response.Topics.Find(topic => topic.TopicId == replica.TopicId)?.Partitions
            .Find(partition => partition.PartitionIndex == replica.Partition.Partition)?.ErrorCode ?? ErrorCode.UnknownServerError;
}
