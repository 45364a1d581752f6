using Barnabas.Base;
using Barnabas.Client.Connections;
using Barnabas.Client.Consuming.Assignors;
using Barnabas.Messages;

namespace Barnabas.Client.Consuming.Membership;

/// <summary>
/// The protocol in which all members meet at the coordinator and one of them shares the partitions out. Owned by the client's loop.
/// </summary>
internal sealed class ClassicMembership(MemberSettings settings, IMemberHost host, IPartitionKeeper keeper)
    : GroupMembership(settings, host, keeper)
{
    /// <summary>A join is answered when all members have come, or when their time is up; and then some.</summary>
    private const long JoinGraceMs = 5000;

    /// <summary>While one member's assignor needs everything revoked, all members do so: that is how a group changes over.</summary>
    private readonly bool _isCooperative = settings.Assignors.All(assignor => assignor.IsCooperative);

    // What this member shared out as the leader: topics and their partitions, also those that do not exist yet.
    private readonly Dictionary<string, int> _shared = new(StringComparer.Ordinal);
    private IReadOnlyCollection<string> _topics = [];
    private List<TopicPartition> _had = [];
    private Stage _stage = Stage.Out;
    private bool _isBeating, _isStale;

    // Joins that are out without a name: the coordinator gives one, and has the group wait for it.
    private int _nameless;
    private Action? _whenNamed;

    // Answers to what was asked before the member began anew mean nothing.
    private int _attempt;

    private enum Stage
    {
        /// <summary>Not in the group, and not on the way.</summary>
        Out,

        /// <summary>Letting go of what it has, before it joins again.</summary>
        Releasing,

        /// <summary>Asks, or waits for all the others.</summary>
        Joining,

        /// <summary>In the group.</summary>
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
        // A static member's place is kept for it until its session ends.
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
        new LeaveGroupRequest { GroupId = Settings.GroupId, Members = [new() { MemberId = member, Reason = "the consumer leaves" }] },
        LeaveLimitMs,
        (_, _) => left());

    /// <summary>A member that is gone has been given a name, or none.</summary>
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

        // Also those that this member does not read itself.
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

    /// <summary>The group is assigned anew: comes along, without what its assignor does not let it keep.</summary>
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

    /// <summary>Heartbeats go on meanwhile.</summary>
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
                // An unknown one is somebody new; one of an old generation still has its name.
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

    /// <summary>An answer that has come too late is dropped; one that did not come at all is asked for again, behind a rest.</summary>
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
                // Whether the coordinator has heard of it is not known: a join tells.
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
