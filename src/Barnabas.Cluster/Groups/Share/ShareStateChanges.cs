using Barnabas.Base;
using Barnabas.Base.Loops;
using Barnabas.Cluster.Groups.Records;
using Barnabas.Cluster.ShareState;
using Barnabas.Cluster.StateMachines;
using Barnabas.Messages;

namespace Barnabas.Cluster.Groups.Share;

/// <summary>
/// Tracks the requests with which a group coordinator initializes and deletes share state. A group has at most one change in progress,
/// because a deletion that overtook an initialization would leave an assigned partition without state. Soft state, owned by the
/// coordinator's loop.
/// </summary>
internal sealed class ShareStateChanges(GroupCoordinator coordinator, ShareStateSender send)
{
    private readonly SortedDictionary<string, ShareStateChange> _running = new(StringComparer.Ordinal);

    public bool IsBusy(string groupId) => _running.ContainsKey(groupId);

    /// <summary>Reserves a group that is not busy. The caller sends the change once its intent is committed, or cancels it.</summary>
    public ShareStateChange Begin(string groupId, List<ShareStateRequest> requests)
    {
        var change = new ShareStateChange(coordinator, send, groupId, requests, () => _running.Remove(groupId));
        _running.Add(groupId, change);
        return change;
    }

    /// <summary>Fails all changes after a lost leadership.</summary>
    public void FailAll(ErrorCode error)
    {
        foreach (var change in _running.Values.ToList())
        {
            change.End(CoordinatorErrors.FromLogError(error));
        }
    }
}

/// <summary>The result of a <see cref="ShareStateChange"/>. Immutable.</summary>
/// <param name="Failures">The errors of the partitions that failed.</param>
internal sealed record ShareStateOutcome(SortedDictionary<TopicIdPartition, ShareStateResult> Failures)
{
    /// <summary>Returns the first error among a topic's partitions, or null.</summary>
    public ShareStateResult? FindFailure(Uuid topicId) => Failures.FirstOrDefault(failure => failure.Key.TopicId == topicId).Value;
}

/// <summary>
/// Initializes or deletes the state of some partitions of one group, and records the result in the group. Owned by the coordinator's loop.
/// </summary>
internal sealed class ShareStateChange(
    GroupCoordinator coordinator,
    ShareStateSender send,
    string groupId,
    List<ShareStateRequest> requests,
    Action release
)
{
    private readonly Dictionary<SharePartitionKey, ShareStateResult> _results = [];
    private Action<ShareStateOutcome>? _done;
    private LoopTimer? _timeout;
    private volatile bool _isEnded;

    /// <summary>
    /// Whether the successful partitions of a topic count as initialized if others of that topic fail. Otherwise all are retried, so that
    /// they get the same start offset.
    /// </summary>
    public bool AcceptsPartialTopics { get; set; }

    /// <summary>Sends the requests. <paramref name="done"/> runs once, after the result is committed or has failed.</summary>
    public void Send(Action<ShareStateOutcome> done)
    {
        _done = done;
        if (_isEnded)
        {
            done(CreateOutcome(ErrorCode.NotCoordinator));
            return;
        }

        _timeout = new LoopTimer(coordinator.Loop, () => End(ErrorCode.CoordinatorNotAvailable));
        _timeout.Set(coordinator.Config.Share.InitializeRetryIntervalMs);
        foreach (var request in requests)
        {
            send(request with { IsAbandoned = () => _isEnded }, result =>
                coordinator.Loop.Post(new ActionTask(() => OnResult(request.Key, result)))
            );
        }
    }

    /// <summary>Ends a change that was not sent.</summary>
    public void Cancel() => End(ErrorCode.CoordinatorNotAvailable);

    /// <summary>Ends the change. Partitions without a result get <paramref name="error"/>, and later results are ignored.</summary>
    public void End(ErrorCode error)
    {
        if (_isEnded)
        {
            return;
        }

        _isEnded = true;
        _timeout?.Cancel();
        release();
        if (_done is not null)
        {
            coordinator.Submit(new RecordOperation(this, CreateOutcome(error)));
        }
    }

    private static TopicIdPartition GetPartition(ShareStateRequest request) => new(request.Key.TopicId, request.Key.Partition);

    private void OnResult(SharePartitionKey key, ShareStateResult result)
    {
        _results[key] = result;
        if (_results.Count == requests.Count)
        {
            End(ErrorCode.None);
        }
    }

    private ShareStateOutcome CreateOutcome(ErrorCode missing, bool isLost = false)
    {
        var failures = new SortedDictionary<TopicIdPartition, ShareStateResult>();
        foreach (var request in requests)
        {
            var result = (isLost ? null : _results.GetValueOrDefault(request.Key)) ?? new ShareStateResult(missing);
            if (result.Error != ErrorCode.None)
            {
                failures[GetPartition(request)] = result;
            }
        }

        return new ShareStateOutcome(failures);
    }

    private void AddRecord(ShareStateOutcome outcome, Decision<GroupRecord> decision)
    {
        var failedTopics = outcome.Failures.Keys.Select(partition => partition.TopicId).ToHashSet();
        var succeeded = requests
            .Select(GetPartition)
            .Where(each => AcceptsPartialTopics ? !outcome.Failures.ContainsKey(each) : !failedTopics.Contains(each.TopicId))
            .ToList();
        if (succeeded.Count > 0 && coordinator.Find(groupId) is ShareGroup group)
        {
            var partitions =
                requests[0].Api == ApiKey.InitializeShareGroupState
                    ? group.Partitions.WithInitialized(succeeded)
                    : group.Partitions.Without([.. succeeded.Select(partition => partition.TopicId)]);
            decision.Add(partitions.CreateRecord(groupId, coordinator.Image));
        }
    }

    /// <summary>Records the partitions that succeeded. Owned by the coordinator's loop.</summary>
    private sealed class RecordOperation(ShareStateChange change, ShareStateOutcome outcome) : InternalGroupOperation
    {
        public override void Decide(GroupCoordinator stateMachine, Decision<GroupRecord> decision, long nowMs) =>
            change.AddRecord(outcome, decision);

        protected override void OnCompleted(ErrorCode error) =>
            change._done!(error == ErrorCode.None ? outcome : change.CreateOutcome(CoordinatorErrors.FromLogError(error), isLost: true));
    }
}
