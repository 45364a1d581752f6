using Barnabas.Base;
using Barnabas.Base.Seams;
using Barnabas.Cluster.Groups;
using Barnabas.Messages;
using Barnabas.Simulation.Checkers;
using Barnabas.Simulation.Runs;

namespace Barnabas.Simulation.Workloads;

/// <summary>
/// A classic group member that joins, commits and fetches offsets, and sometimes leaves or stalls. Sends one request at a time, and becomes
/// a new member after a disconnect. It commits offsets for the partitions of the offsets topic itself. Owned by the simulator's thread.
/// </summary>
internal sealed class GroupMember : MemberClient
{
    private readonly GroupModel _group;
    private readonly string? _instance;
    private readonly List<int> _assignment = [];
    private string _id = "";
    private int _generation = -1;
    private bool _isSynced;

    public GroupMember(SimWorld world, string name, GroupModel group, Randomness workload)
        : base(world, name, group.Name, workload)
    {
        _group = group;
        _instance = workload.Chance(0.3) ? name : null;
    }

    /// <inheritdoc/>
    protected override string Identity => $"in generation {_generation}";

    /// <inheritdoc/>
    protected override int ThinkUs() => World.IsHealing ? 100_000 : Random.Next(Random.Chance(0.02) ? 3_000_000 : 40_000);

    /// <inheritdoc/>
    protected override void ActAsMember()
    {
        if (_generation < 0)
        {
            Join();
        }
        else if (!_isSynced || Random.Chance(0.3))
        {
            Heartbeat();
        }
        else if (Random.Chance(0.2))
        {
            Fetch();
        }
        else if (Random.Chance(0.03))
        {
            Leave();
        }
        else
        {
            Commit();
        }
    }

    /// <inheritdoc/>
    protected override void OnDisconnected()
    {
        base.OnDisconnected();
        Reset();
    }

    /// <inheritdoc/>
    protected override bool HandleMemberError(ErrorCode error)
    {
        switch (error)
        {
            case ErrorCode.RebalanceInProgress or ErrorCode.IllegalGeneration:
                _generation = -1;
                return true;
            case ErrorCode.UnknownMemberId or ErrorCode.FencedInstanceId:
                Reset();
                return true;
            default:
                return error == ErrorCode.KafkaStorageError;
        }
    }

    private void Join()
    {
        var request = new JoinGroupRequest
        {
            GroupId = _group.Name,
            MemberId = _id,
            GroupInstanceId = _instance,
            ProtocolType = "consumer",
            SessionTimeoutMs = 800 + Random.Next(1_000),
            RebalanceTimeoutMs = 600 + Random.Next(1_500),
            Protocols = [new() { Name = "range", Metadata = [(byte)Random.Next(2)] }],
        };
        SendRequest<JoinGroupResponse>(request, 9, reply =>
        {
            if (reply.ErrorCode == ErrorCode.MemberIdRequired)
            {
                _id = reply.MemberId;
            }
            else if (reply.ErrorCode != ErrorCode.None)
            {
                HandleError(reply.ErrorCode, "joining");
            }
            else
            {
                _id = reply.MemberId;
                _generation = reply.GenerationId;
                _isSynced = false;
                _assignment.Clear();
                Sync(reply);
            }
        });
    }

    private void Sync(JoinGroupResponse joined)
    {
        var request = new SyncGroupRequest
        {
            GroupId = _group.Name,
            GenerationId = _generation,
            MemberId = _id,
            GroupInstanceId = _instance,
            ProtocolType = "consumer",
            ProtocolName = "range",
        };
        if (joined.Members.Count > 0 && !joined.SkipAssignment)
        {
            for (var i = 0; i < joined.Members.Count; i++)
            {
                var share = Enumerable
                    .Range(0, GroupModel.PartitionCount)
                    .Where(partitionIndex => partitionIndex % joined.Members.Count == i);
                var assignment = share.Select(partitionIndex => (byte)partitionIndex).ToArray();
                request.Assignments.Add(new() { MemberId = joined.Members[i].MemberId, Assignment = assignment });
            }
        }

        SendRequest<SyncGroupResponse>(request, 5, reply =>
        {
            if (HandleError(reply.ErrorCode, "syncing"))
            {
                _isSynced = true;
                foreach (var partitionIndex in reply.Assignment)
                {
                    _assignment.Add(partitionIndex);
                    _group.OnAssigned(_generation, partitionIndex, _instance ?? _id);
                }
            }
        });
    }

    private void Heartbeat() =>
        SendRequest<HeartbeatResponse>(
            new HeartbeatRequest
            {
                GroupId = _group.Name,
                GenerationId = _generation,
                MemberId = _id,
                GroupInstanceId = _instance,
            },
            4,
            reply =>
            {
                HandleError(reply.ErrorCode, "a heartbeat");
            }
        );

    private void Leave() =>
        SendRequest<LeaveGroupResponse>(
            new LeaveGroupRequest { GroupId = _group.Name, Members = [new() { MemberId = _id, GroupInstanceId = _instance }] },
            5,
            reply =>
            {
                HandleError(reply.ErrorCode, "leaving");
                Reset();
            }
        );

    private void Commit()
    {
        if (_assignment.Count == 0)
        {
            Heartbeat();
            return;
        }

        var partitionIndex = _assignment[Random.Next(_assignment.Count)];
        var offset = _group.NextOffset(partitionIndex);
        var (generation, latestGeneration) = (_generation, _group.LatestGeneration);
        var request = new OffsetCommitRequest
        {
            GroupId = _group.Name,
            GenerationIdOrMemberEpoch = _generation,
            MemberId = _id,
            GroupInstanceId = _instance,
            Topics =
            [
                new() { Name = GroupPartition.Topic, Partitions = [new() { PartitionIndex = partitionIndex, CommittedOffset = offset }] },
            ],
        };
        SendRequest<OffsetCommitResponse>(request, 9, reply =>
        {
            if (HandleError(reply.Topics[0].Partitions[0].ErrorCode, "a commit"))
            {
                World.Shadows.CheckCommitted(_group.Name, GroupPartition.Topic, partitionIndex, offset);
                _group.OnCommitted(partitionIndex, offset, generation, latestGeneration);
                World.Acknowledged++;
            }
        });
    }

    private void Fetch()
    {
        var lowerBounds = _group.GetLowerBounds();
        var losses = _group.Losses;
        var request = new OffsetFetchRequest
        {
            RequireStable = Random.Chance(0.5),
            Groups =
            [
                new()
                {
                    GroupId = _group.Name,
                    Topics =
                    [
                        new() { Name = GroupPartition.Topic, PartitionIndexes = [.. Enumerable.Range(0, GroupModel.PartitionCount)] },
                    ],
                },
            ],
        };
        SendRequest<OffsetFetchResponse>(request, 8, reply =>
        {
            var result = reply.Groups[0];
            if (!HandleError(result.ErrorCode, "fetching offsets"))
            {
                return;
            }

            foreach (var partition in result.Topics[0].Partitions)
            {
                Invariant.ExpectedErrors.Require(
                    partition.ErrorCode == ErrorCode.None,
                    $"{Name}: {partition.ErrorCode} for a committed offset"
                );
                _group.OnFetched(partition.PartitionIndex, partition.CommittedOffset, lowerBounds[partition.PartitionIndex], losses);
            }
        });
    }

    private void Reset()
    {
        _id = "";
        _generation = -1;
        _isSynced = false;
        _assignment.Clear();
    }
}
