using Barnabas.Base;
using Barnabas.Client.Connections;
using Barnabas.Client.Consuming.Assignors;
using Barnabas.Messages;

namespace Barnabas.Client.Consuming.Membership;

/// <summary>A member that uses the classic group protocol: JoinGroup, SyncGroup and Heartbeat. Owned by the client's loop.</summary>
internal sealed class ClassicMembership(MemberSettings settings, IMemberHost host, IPartitionKeeper keeper)
    : GroupMembership(settings, host, keeper)
{
    /// <summary>The time beyond the rebalance timeout for which a JoinGroup or SyncGroup response is awaited.</summary>
    private const long JoinGraceMs = 5000;

    /// <summary>
    /// The member rebalances eagerly unless all its assignors are cooperative, which lets a group migrate between assignors.
    /// </summary>
    private readonly bool _isCooperative = settings.Assignors.All(assignor => assignor.IsCooperative);

    // The partition counts of the topics that this member assigned as the leader. A missing topic has the count 0.
    private readonly Dictionary<string, int> _shared = new(StringComparer.Ordinal);
    private IReadOnlyCollection<string> _topics = [];
    private List<TopicPartition> _had = [];
    private Stage _stage = Stage.Out;
    private bool _isBeating, _isStale;

    // The number of JoinGroup requests in flight without a member ID. The coordinator allocates an ID for each, and the group then waits
    // for that member.
    private int _nameless;
    private Action? _whenNamed;

    // Increases with each restart of the join sequence, so that stale responses are ignored.
    private int _attempt;

    private enum Stage
    {
        /// <summary>Not in the group, and not joining.</summary>
        Out,

        /// <summary>Revoking partitions before rejoining.</summary>
        Releasing,

        /// <summary>Waiting for a JoinGroup or SyncGroup response.</summary>
        Joining,

        /// <summary>A stable member of the group.</summary>
        Member,
    }

    public override void Subscribe(IReadOnlyCollection<string> topics, string? pattern)
    {
        Check.That(pattern is null);
        _topics = topics;
        if (_stage == Stage.Out)
        {
            Join();
        }
        else
        {
            Rejoin();
        }
    }

    public override void Tick()
    {
        if (DueMs > Host.NowMs)
        {
            return;
        }

        if (_stage == Stage.Joining)
        {
            Join();
        }
        else if (_stage != Stage.Out)
        {
            Beat();
        }
    }

    public override void StepOut()
    {
        // A static member sends no LeaveGroup, so it keeps its assignment until its session expires.
        Leave(() => { });
        LoseAll();
    }

    public override void Return()
    {
        if (_stage == Stage.Out && !IsOver)
        {
            Join();
        }
    }

    public override void Leave(Action left)
    {
        var (stage, member) = (_stage, MemberId);
        _stage = Stage.Out;
        _attempt++;
        DueMs = long.MaxValue;
        if (Settings.InstanceId is not null || stage == Stage.Out || IsOver)
        {
            left();
            return;
        }

        (MemberId, Generation) = ("", -1);
        if (member.Length > 0)
        {
            Leave(member, left);
        }
        else if (_nameless > 0)
        {
            _whenNamed = left;
        }
        else
        {
            left();
        }
    }

    public override void Refused(ErrorCode error)
    {
        if (_stage is Stage.Member or Stage.Releasing)
        {
            Judge(error);
        }
    }

    public override bool TopicsChanged(Func<string, int?> partitionCount)
    {
        if (_stage == Stage.Member && _shared.Any(topic => (partitionCount(topic.Key) ?? topic.Value) != topic.Value))
        {
            Rejoin();
        }

        return _shared.ContainsValue(0);
    }

    private void Leave(string member, Action left) => Host.Ask<LeaveGroupResponse>(
        new LeaveGroupRequest { GroupId = Settings.GroupId, Members = [new() { MemberId = member, Reason = "the consumer is leaving the group" }] },
        LeaveLimitMs,
        (_, _) => left());

    /// <summary>Handles a JoinGroup response that arrives after the member has left, by removing the member ID that it allocated.</summary>
    private void LeaveLate(string? member)
    {
        Action left = () => { };
        if (_nameless == 0)
        {
            (left, _whenNamed) = (_whenNamed ?? left, null);
        }

        if (string.IsNullOrEmpty(member))
        {
            left();
        }
        else
        {
            Leave(member, left);
        }
    }

    private void Join()
    {
        _stage = Stage.Joining;
        _isStale = false;
        DueMs = long.MaxValue;
        var request = new JoinGroupRequest
        {
            GroupId = Settings.GroupId,
            SessionTimeoutMs = Settings.SessionTimeoutMs,
            RebalanceTimeoutMs = Settings.RebalanceTimeoutMs,
            MemberId = MemberId,
            GroupInstanceId = Settings.InstanceId,
            ProtocolType = ConsumerProtocol.Type,
        };
        foreach (var assignor in Settings.Assignors)
        {
            request.Protocols.Add(new()
            {
                Name = assignor.Name,
                Metadata = ConsumerProtocol.WriteSubscription(assignor, _topics, Held, _had, Generation, Settings.Rack),
            });
        }

        Ask<JoinGroupResponse>(request, Settings.RebalanceTimeoutMs + JoinGraceMs, Joined);
    }

    private void Joined(JoinGroupResponse response)
    {
        if (response.ErrorCode != ErrorCode.None)
        {
            if (response.ErrorCode == ErrorCode.MemberIdRequired)
            {
                MemberId = response.MemberId;
                Join();
                return;
            }

            Judge(response.ErrorCode);
            return;
        }

        (MemberId, Generation) = (response.MemberId, response.GenerationId);
        _shared.Clear();
        var assignor = Settings.Assignors.FirstOrDefault(assignor => assignor.Name == response.ProtocolName);
        if (assignor is null)
        {
            Fail(ErrorCode.InconsistentGroupProtocol, $"the coordinator chose the assignor {response.ProtocolName}, which was not offered");
        }
        else if (response.Leader == response.MemberId && !response.SkipAssignment)
        {
            Lead(assignor, response);
        }
        else
        {
            Sync(assignor, []);
        }
    }

    private void Lead(Assignor assignor, JoinGroupResponse response)
    {
        GroupMember[] members;
        try
        {
            members = [.. response.Members.Select(
                member => ConsumerProtocol.ReadSubscription(assignor, member.MemberId, member.GroupInstanceId, member.Metadata))];
        }
        catch (MalformedException malformed)
        {
            Fail(ErrorCode.InconsistentGroupProtocol, $"a member's subscription cannot be read: {malformed.Message}");
            return;
        }

        // This includes topics to which only other members subscribe.
        var attempt = _attempt;
        Host.Describe([.. members.SelectMany(member => member.Topics).Distinct()], topics =>
        {
            if (attempt != _attempt)
            {
                return;
            }

            foreach (var topic in members.SelectMany(member => member.Topics))
            {
                _shared[topic] = topics.TryGetValue(topic, out var partitions) ? partitions.Count : 0;
            }

            var assigned = assignor.Assign(new GroupPicture(members, topics));
            Sync(assignor, [.. members.Zip(assigned, (member, partitions) => new SyncGroupRequest.SyncGroupRequestAssignment
            {
                MemberId = member.Id,
                Assignment = ConsumerProtocol.WriteAssignment(partitions),
            })]);
        });
    }

    private void Sync(Assignor assignor, List<SyncGroupRequest.SyncGroupRequestAssignment> assignments) => Ask<SyncGroupResponse>(
        new SyncGroupRequest
        {
            GroupId = Settings.GroupId,
            GenerationId = Generation,
            MemberId = MemberId,
            GroupInstanceId = Settings.InstanceId,
            ProtocolType = ConsumerProtocol.Type,
            ProtocolName = assignor.Name,
            Assignments = assignments,
        },
        Settings.RebalanceTimeoutMs + JoinGraceMs,
        Synced);

    private void Synced(SyncGroupResponse response)
    {
        if (response.ErrorCode != ErrorCode.None)
        {
            Judge(response.ErrorCode);
            return;
        }

        List<TopicPartition> assigned;
        try
        {
            assigned = ConsumerProtocol.ReadAssignment(response.Assignment);
        }
        catch (MalformedException malformed)
        {
            Fail(ErrorCode.InconsistentGroupProtocol, $"the leader's assignment cannot be read: {malformed.Message}");
            return;
        }

        _stage = Stage.Member;
        _had = assigned;
        DueMs = Host.NowMs + Settings.HeartbeatIntervalMs;
        TopicPartition[] gone = [.. Held.Except(assigned)];
        Gain([.. assigned.Except(Held)]);
        if (gone.Length > 0)
        {
            Release(gone);
        }
        else if (_isStale)
        {
            Rejoin();
        }
    }

    /// <summary>Joins a rebalance, after revoking the partitions that the assignor does not let it keep.</summary>
    private void Rejoin()
    {
        if (_stage == Stage.Member)
        {
            Release(_isCooperative ? [.. Held.Where(at => !_topics.Contains(at.Topic))] : [.. Held]);
        }
        else
        {
            _isStale = true;
        }
    }

    /// <summary>Revokes partitions, then rejoins. Heartbeats continue in the meantime.</summary>
    private void Release(TopicPartition[] partitions)
    {
        if (partitions.Length == 0)
        {
            Join();
            return;
        }

        _stage = Stage.Releasing;
        var attempt = _attempt;
        Keeper.Revoke(partitions, () =>
        {
            if (attempt == _attempt)
            {
                Held.RemoveAll(partitions.Contains);
                Join();
            }
        });
    }

    private void Beat()
    {
        DueMs = Host.NowMs + Settings.HeartbeatIntervalMs;
        if (_isBeating)
        {
            return;
        }

        _isBeating = true;
        var (attempt, generation) = (_attempt, Generation);
        Host.Ask<HeartbeatResponse>(
            new HeartbeatRequest
            {
                GroupId = Settings.GroupId,
                GenerationId = Generation,
                MemberId = MemberId,
                GroupInstanceId = Settings.InstanceId,
            },
            Settings.SessionTimeoutMs,
            (response, fault) =>
            {
                _isBeating = false;
                if (fault is not null && !fault.Error.IsRetriable() && attempt == _attempt && !IsOver)
                {
                    Fail(fault);
                }

                if (response is not null && attempt == _attempt && generation == Generation && _stage is Stage.Member or Stage.Releasing)
                {
                    Judge(response.ErrorCode);
                }
            });
    }

    private void Judge(ErrorCode error)
    {
        switch (error)
        {
            case ErrorCode.None:
                break;
            case ErrorCode.RebalanceInProgress when _stage == Stage.Member:
                Rejoin();
                break;
            case ErrorCode.RebalanceInProgress when _stage == Stage.Releasing:
                break;
            case ErrorCode.RebalanceInProgress:
                Join();
                break;
            case ErrorCode.UnknownMemberId or ErrorCode.IllegalGeneration:
                // An unknown member needs a new ID. A member of an old generation keeps its ID.
                MemberId = error == ErrorCode.UnknownMemberId ? "" : MemberId;
                Generation = -1;
                _attempt++;
                _had = [];
                LoseAll();
                Join();
                break;
            default:
                FailFor(error, null);
                break;
        }
    }

    /// <summary>
    /// Sends a request of the join sequence. A stale response is dropped, and a retriable failure restarts the join after a backoff.
    /// </summary>
    private void Ask<TResponse>(IMessage request, long limitMs, Action<TResponse> answered)
        where TResponse : class, IMessage<TResponse>
    {
        var attempt = ++_attempt;
        var isNameless = request is JoinGroupRequest { MemberId: "", GroupInstanceId: null };
        _nameless += isNameless ? 1 : 0;
        Host.Ask<TResponse>(request, limitMs, (response, fault) =>
        {
            _nameless -= isNameless ? 1 : 0;
            if (attempt != _attempt || IsOver)
            {
                if (isNameless)
                {
                    LeaveLate((response as JoinGroupResponse)?.MemberId);
                }

                return;
            }

            if (response is not null)
            {
                answered(response);
            }
            else if (fault!.Error.IsRetriable())
            {
                // The coordinator may or may not have received the request. Joining again resolves that.
                _stage = Stage.Joining;
                DueMs = Host.NowMs + Settings.RetryMs;
            }
            else
            {
                Fail(fault);
            }
        });
    }
}
