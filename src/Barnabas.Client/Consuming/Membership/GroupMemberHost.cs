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
internal sealed class GroupMemberHost(ClientCore core, string groupId, Action tick, Action<CallFailure> fail) : IMemberHost
{
    private const short FirstVersionWithTopicIdLookup = 12;

    /// <summary>Version 0 of ConsumerGroupHeartbeat is the preview in Kafka 3.7 to 3.9.</summary>
    private const short FirstStableHeartbeatVersion = 1;

    private readonly RequestTarget _coordinator = new RequestTarget.Coordinator(CoordinatorKind.Group, groupId);
    private readonly LoopTimer _tick = new(core.Loop, tick);

    // The member's requests since its last successful heartbeat.
    private long? _firstSentMs;
    private (CallFailure Failure, long AtMs)? _lastFailure;
    private Func<CallFailure?>? _findUnreachable;

    /// <summary>If set, receives failed authentications and missing ACLs before the member does. It must make the member leave.</summary>
    public Action<CallFailure>? Denied { get; init; }

    public long NowMs => core.Loop.NowUs / 1000;

    /// <summary>Describes why the member's requests have been failing for at least this time, or returns null.</summary>
    public string? FindOutage(long minMs)
    {
        // An old failure says nothing about a request that is waiting for a rebalance.
        var failure = _findUnreachable?.Invoke() ?? (NowMs - _lastFailure?.AtMs < minMs * 3 / 4 ? _lastFailure?.Failure : null);
        return NowMs - _firstSentMs >= minMs && failure is not null
            ? $"the coordinator of its group is unavailable: {failure.Message}"
            : null;
    }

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

    public void Send<TResponse>(IMessage request, long timeoutMs, Action<TResponse?, CallFailure?> done)
        where TResponse : class, IMessage<TResponse>
    {
        RetryingRequest<TResponse>? pending = null;
        pending = new RetryingRequest<TResponse>
        {
            Target = _coordinator,

            // JoinGroup blocks its connection until all members have joined, so LeaveGroup must use another connection.
            Use = request is LeaveGroupRequest ? ConnectionUse.Shared : ConnectionUse.Group,
            MinVersion = request is ConsumerGroupHeartbeatRequest ? FirstStableHeartbeatVersion : (short)0,
            CreateRequest = _ => request,
            GetError = GetCoordinatorError,
            AttemptTimeoutMs = request is JoinGroupRequest or SyncGroupRequest ? (int)Math.Min(timeoutMs, int.MaxValue) : 0,
            OnAttempt = error =>
            {
                _lastFailure = error == ErrorCode.None ? _lastFailure : (new(error, $"{pending!.Api.Name}: {error.ProtocolName()}"), NowMs);

                // A lost response may have carried an assignment, which the coordinator repeats only for a full heartbeat. Fail the request
                // instead of retrying it, so that the member sends a full heartbeat.
                if (request is ConsumerGroupHeartbeatRequest { MemberEpoch: > 0 } && error.IsRetriable())
                {
                    pending!.Abort(new CallFailure(error, $"ConsumerGroupHeartbeat failed: {error.ProtocolName()}"));
                }
            },
            OnCompleted = (response, failure) =>
            {
                _lastFailure = failure is null ? _lastFailure : (failure, NowMs);
                if (failure is null && response is HeartbeatResponse or ConsumerGroupHeartbeatResponse or ShareGroupHeartbeatResponse)
                {
                    (_firstSentMs, _lastFailure) = (null, null);
                }

                if (request is not (LeaveGroupRequest or ConsumerGroupHeartbeatRequest { MemberEpoch: < 0 }))
                {
                    TryReportDenial(failure ?? NonRetriableErrors.Create(pending!.Api.Name, $"group {groupId}", GetError(response)));
                }

                done(failure is null ? response : null, failure);
            },
        };
        _firstSentMs ??= NowMs;
        _findUnreachable = pending.FindUnreachable;
        pending.Start(core, timeoutMs);
    }

    public void DescribeTopics(
        IReadOnlyCollection<string> topics,
        Action<IReadOnlyDictionary<string, IReadOnlyList<IReadOnlyCollection<string>>>> callback
    )
    {
        // Include the topics in later metadata refreshes, to detect changed partition counts.
        foreach (var topic in topics)
        {
            core.Metadata.AddTopic(topic);
        }

        RequestMetadata([.. topics.Select(topic => new MetadataRequest.MetadataRequestTopic { Name = topic })], response =>
        {
            if (response.Topics.Any(topic => topic.ErrorCode != ErrorCode.None))
            {
                core.Metadata.Refresh();
            }

            var racks = response.Brokers.ToDictionary(broker => broker.NodeId, broker => broker.Rack);
            callback(
                response
                    .Topics.Where(topic => topic.ErrorCode == ErrorCode.None)
                    .ToDictionary(
                        topic => topic.Name!,
                        topic =>
                            (IReadOnlyList<IReadOnlyCollection<string>>)
                                [
                                    .. topic
                                        .Partitions.OrderBy(partition => partition.PartitionIndex)
                                        .Select(partition =>
                                            partition
                                                .ReplicaNodes.Select(node => racks.GetValueOrDefault(node))
                                                .OfType<string>()
                                                .Distinct()
                                                .ToArray()
                                        ),
                                ]
                    )
            );
        });
    }

    public void ResolveTopicNames(IReadOnlyCollection<Uuid> ids, Action<IReadOnlyDictionary<Uuid, string>> callback)
    {
        var names = core
            .Metadata.View.Topics.Values.Where(topic => ids.Contains(topic.Id))
            .ToDictionary(topic => topic.Id, topic => topic.Name);
        Uuid[] unknown = [.. ids.Where(id => !names.ContainsKey(id))];
        if (unknown.Length == 0)
        {
            callback(names);
            return;
        }

        RequestMetadata([.. unknown.Select(id => new MetadataRequest.MetadataRequestTopic { TopicId = id, Name = null })], response =>
        {
            foreach (var topic in response.Topics.Where(topic => topic.ErrorCode == ErrorCode.None && topic.Name is not null))
            {
                names[topic.TopicId] = topic.Name!;
            }

            callback(names);
        });
    }

    /// <summary>Returns the errors that call for a retry, possibly at another coordinator. The member handles all other errors.</summary>
    private static ErrorCode GetCoordinatorError<TResponse>(TResponse response) =>
        GetError(response)
            is var error
                and (ErrorCode.NotCoordinator or ErrorCode.CoordinatorNotAvailable or ErrorCode.CoordinatorLoadInProgress)
            ? error
            : ErrorCode.None;

    private static ErrorCode GetError<TResponse>(TResponse response) =>
        response switch
        {
            JoinGroupResponse join => join.ErrorCode,
            SyncGroupResponse sync => sync.ErrorCode,
            HeartbeatResponse heartbeat => heartbeat.ErrorCode,
            LeaveGroupResponse leave => leave.ErrorCode,
            ConsumerGroupHeartbeatResponse heartbeat => heartbeat.ErrorCode,
            ShareGroupHeartbeatResponse heartbeat => heartbeat.ErrorCode,
            _ => ErrorCode.None,
        };

    private bool TryReportDenial(CallFailure failure)
    {
        if (Denied is null || !NonRetriableErrors.IsAccessDenial(failure.Error))
        {
            return false;
        }

        Denied(failure);
        return true;
    }

    /// <summary>Requests metadata, and retries indefinitely, because the member cannot continue without it.</summary>
    private void RequestMetadata(List<MetadataRequest.MetadataRequestTopic> topics, Action<MetadataResponse> callback) =>
        new RetryingRequest<MetadataResponse>
        {
            Target = RequestTarget.Any,
            MinVersion = topics.Exists(topic => topic.Name is null) ? FirstVersionWithTopicIdLookup : (short)0,
            CreateRequest = _ => new MetadataRequest { Topics = topics, AllowAutoTopicCreation = false },
            GetError = response => response.ErrorCode,
            OnCompleted = (response, failure) =>
            {
                if (failure is null)
                {
                    callback(response!);
                }
                else if (failure.Error.IsRetriable())
                {
                    new LoopTimer(core.Loop, () => RequestMetadata(topics, callback)).Set(core.Settings.RetryBackoffMs);
                }
                else if (!TryReportDenial(failure))
                {
                    fail(failure);
                }
            },
        }.Start(core, core.Settings.RequestTimeoutMs);
}
