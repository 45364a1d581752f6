using Barnabas.Base;
using Barnabas.Messages;

namespace Barnabas.Cluster.ShareState;

/// <summary>
/// Sends a request to the coordinator of its share partition. Any thread may call it. <paramref name="done"/> runs once, on any thread, so
/// it must post its work to the loop that owns the affected state.
/// </summary>
public delegate void ShareStateSender(ShareStateRequest request, Action<ShareStateResult> done);

/// <summary>One partition of a request to a share coordinator. Immutable.</summary>
/// <param name="Api">One of the five share state APIs.</param>
/// <param name="Key">The share partition.</param>
public sealed record ShareStateRequest(ApiKey Api, SharePartitionKey Key)
{
    /// <summary>The epoch that the group coordinator initialized the state with.</summary>
    public int StateEpoch { get; init; }

    /// <summary>The leader epoch of the topic partition.</summary>
    public int LeaderEpoch { get; init; }

    /// <summary>The offset below which all records are finished, or -1 if unknown.</summary>
    public long StartOffset { get; init; } = -1;

    /// <summary>The number of finished records at or above the start offset, or -1 if unknown.</summary>
    public int DeliveryCompleteCount { get; init; } = -1;

    /// <summary>The ranges whose state has changed.</summary>
    public IReadOnlyList<StoredRange> Ranges { get; init; } = [];

    /// <summary>
    /// If the state exceeds this offset, a read neither stores its leader epoch nor fences. The stored epoch then still shows that the
    /// state is about lost records. Null means no condition. Only a Barnabas coordinator applies it.
    /// </summary>
    public long? ValidEndOffset { get; init; }

    /// <summary>
    /// Returns true, on any thread, if the sender wants no further attempt. The request is then not retried, because it could
    /// replace or delete state that is in use again. Null if retries are always safe.
    /// </summary>
    public Func<bool>? IsAbandoned { get; init; }

    /// <summary>Creates or replaces the state. With a start offset of -1, the leader applies <c>share.auto.offset.reset</c>.</summary>
    public static ShareStateRequest Initialize(SharePartitionKey key, int stateEpoch, long startOffset) =>
        new(ApiKey.InitializeShareGroupState, key) { StateEpoch = stateEpoch, StartOffset = startOffset };

    /// <summary>Reads the whole state, and fences the leaders of earlier epochs.</summary>
    public static ShareStateRequest Read(SharePartitionKey key, int leaderEpoch) =>
        new(ApiKey.ReadShareGroupState, key) { LeaderEpoch = leaderEpoch };

    /// <summary>Reads the state without its ranges. State that was never initialized has the start offset -1 and no error.</summary>
    public static ShareStateRequest ReadSummary(SharePartitionKey key) => new(ApiKey.ReadShareGroupStateSummary, key);

    /// <summary>Deletes the state. State that does not exist is no error.</summary>
    public static ShareStateRequest Delete(SharePartitionKey key) => new(ApiKey.DeleteShareGroupState, key);
}

/// <summary>A share coordinator's response for one partition. Only reads set the state. Immutable.</summary>
public sealed record ShareStateResult(ErrorCode Error, string? ErrorMessage = null)
{
    /// <summary>The result of a successful change.</summary>
    public static ShareStateResult Success { get; } = new(ErrorCode.None);

    /// <inheritdoc cref="ShareStateRequest.StateEpoch"/>
    public int StateEpoch { get; init; }

    /// <inheritdoc cref="ShareStateRequest.LeaderEpoch"/>
    public int LeaderEpoch { get; init; }

    /// <inheritdoc cref="ShareStateRequest.StartOffset"/>
    public long StartOffset { get; init; }

    /// <inheritdoc cref="ShareStateRequest.DeliveryCompleteCount"/>
    public int DeliveryCompleteCount { get; init; } = -1;

    /// <summary>The stored ranges in offset order. Offsets between them have no stored state.</summary>
    public IReadOnlyList<StoredRange> Ranges { get; init; } = [];

    /// <summary>Whether the coordinator could not be reached or could not commit, so that a later attempt may succeed.</summary>
    public bool IsUnavailable =>
        Error is ErrorCode.CoordinatorNotAvailable or ErrorCode.CoordinatorLoadInProgress or ErrorCode.NotCoordinator;

    /// <summary>Returns whether the state describes a record at or after an offset. No state exceeds null.</summary>
    public bool Exceeds(long? endOffset) =>
        StartOffset > endOffset || Ranges.Any(range => !range.IsPlaceholder && range.LastOffset >= endOffset);
}
