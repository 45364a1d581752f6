using Barnabas.Base;
using Barnabas.Base.Loops;
using Barnabas.Client.Connections;
using Barnabas.Messages;

namespace Barnabas.Client.Consuming.Membership;

/// <summary>Gives a group member access to its coordinator and to topic metadata. Owned by the client's loop.</summary>
/// <param name="core">The client.</param>
/// <param name="groupId">The group ID.</param>
/// <param name="tick">Called when the member's timer fires.</param>
/// <param name="fail">Receives non-retriable metadata errors.</param>
internal sealed class GroupLink(ClientCore core, string groupId, Action tick, Action<CallFault> fail) : IMemberHost
{
    private const short FirstVersionOfIds = 12;

    /// <summary>Version 0 of ConsumerGroupHeartbeat is the preview in Kafka 3.7 to 3.9.</summary>
    private const short FirstStableHeartbeatVersion = 1;

    private readonly Target _coordinator = new Target.Coordinator(CoordinatorKind.Group, groupId);
    private readonly LoopTimer _tick = new(core.Loop, tick);

    public long NowMs => core.Loop.NowUs / 1000;

    public void TickAt(long dueMs)
    {
        if (dueMs == long.MaxValue)
        {
            _tick.Cancel();
        }
        else
        {
            core.Loop.Timers.Set(_tick, dueMs * 1000);
        }
    }

    public void Ask<TResponse>(IMessage request, long limitMs, Action<TResponse?, CallFault?> done)
        where TResponse : class, IMessage<TResponse>
    {
        Ask<TResponse>? ask = null;
        ask = new Ask<TResponse>
        {
            Target = _coordinator,

            // JoinGroup blocks its connection until all members have joined, so LeaveGroup must use another connection.
            Use = request is LeaveGroupRequest ? ConnectionUse.Shared : ConnectionUse.Group,
            LowestVersion = request is ConsumerGroupHeartbeatRequest ? FirstStableHeartbeatVersion : (short)0,
            Request = _ => request,
            Judge = CoordinatorErrorOf,
            AnswerLimitMs = request is JoinGroupRequest or SyncGroupRequest ? (int)Math.Min(limitMs, int.MaxValue) : 0,
            OnAttempt = error =>
            {
                // The lost response may have carried an assignment, which the coordinator repeats only for a full heartbeat. The member
                // sends one after a failure.
                if (request is ConsumerGroupHeartbeatRequest { MemberEpoch: > 0 } && error.IsRetriable())
                {
                    ask!.Stop(new CallFault(error, $"ConsumerGroupHeartbeat failed: {error.ProtocolName()}"));
                }
            },
            Done = (response, fault) => done(fault is null ? response : null, fault),
        };
        ask.Start(core, limitMs);
    }

    public void Describe(IReadOnlyCollection<string> topics, Action<IReadOnlyDictionary<string, IReadOnlyList<IReadOnlyCollection<string>>>> then)
    {
        // Keep the topics in the metadata, to detect changes.
        foreach (var topic in topics)
        {
            core.Metadata.Use(topic);
        }

        AskTopics([.. topics.Select(topic => new MetadataRequest.MetadataRequestTopic { Name = topic })], response =>
        {
            if (response.Topics.Any(topic => topic.ErrorCode != ErrorCode.None))
            {
                core.Metadata.Refresh();
            }

            var racks = response.Brokers.ToDictionary(broker => broker.NodeId, broker => broker.Rack);
            then(response.Topics.Where(topic => topic.ErrorCode == ErrorCode.None).ToDictionary(
                topic => topic.Name!,
                topic => (IReadOnlyList<IReadOnlyCollection<string>>)[.. topic.Partitions.OrderBy(partition => partition.PartitionIndex).Select(
                    partition => partition.ReplicaNodes.Select(node => racks.GetValueOrDefault(node)).OfType<string>().Distinct().ToArray())]));
        });
    }

    public void Name(IReadOnlyCollection<Uuid> ids, Action<IReadOnlyDictionary<Uuid, string>> then)
    {
        var names = core.Metadata.View.Topics.Values.Where(topic => ids.Contains(topic.Id)).ToDictionary(topic => topic.Id, topic => topic.Name);
        Uuid[] unknown = [.. ids.Where(id => !names.ContainsKey(id))];
        if (unknown.Length == 0)
        {
            then(names);
            return;
        }

        AskTopics([.. unknown.Select(id => new MetadataRequest.MetadataRequestTopic { TopicId = id, Name = null })], response =>
        {
            foreach (var topic in response.Topics.Where(topic => topic.ErrorCode == ErrorCode.None && topic.Name is not null))
            {
                names[topic.TopicId] = topic.Name!;
            }

            then(names);
        });
    }

    /// <summary>Returns the errors that call for a retry, possibly at another coordinator. The member handles all other errors.</summary>
    private static ErrorCode CoordinatorErrorOf<TResponse>(TResponse response)
    {
        var error = response switch
        {
            JoinGroupResponse join => join.ErrorCode,
            SyncGroupResponse sync => sync.ErrorCode,
            HeartbeatResponse beat => beat.ErrorCode,
            LeaveGroupResponse leave => leave.ErrorCode,
            ConsumerGroupHeartbeatResponse beat => beat.ErrorCode,
            _ => ErrorCode.None,
        };
        return error is ErrorCode.NotCoordinator or ErrorCode.CoordinatorNotAvailable or ErrorCode.CoordinatorLoadInProgress ? error : ErrorCode.None;
    }

    /// <summary>Requests metadata, and retries indefinitely, because the member cannot continue without it.</summary>
    private void AskTopics(List<MetadataRequest.MetadataRequestTopic> topics, Action<MetadataResponse> then) => new Ask<MetadataResponse>
    {
        Target = Target.Any,
        LowestVersion = topics.Exists(topic => topic.Name is null) ? FirstVersionOfIds : (short)0,
        Request = _ => new MetadataRequest { Topics = topics, AllowAutoTopicCreation = false },
        Judge = response => response.ErrorCode,
        Done = (response, fault) =>
        {
            if (fault is null)
            {
                then(response!);
            }
            else if (fault.Error.IsRetriable())
            {
                new LoopTimer(core.Loop, () => AskTopics(topics, then)).Set(core.Settings.RetryBackoffMs);
            }
            else
            {
                fail(fault);
            }
        },
    }.Start(core, core.Settings.RequestTimeoutMs);
}
