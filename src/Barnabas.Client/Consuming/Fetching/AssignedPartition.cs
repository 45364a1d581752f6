using Barnabas.Base;
using Barnabas.Base.Loops;
using Barnabas.Client.Connections;
using Barnabas.Client.Consuming.Offsets;

namespace Barnabas.Client.Consuming.Fetching;

/// <summary>The origin of a partition's position.</summary>
internal enum PositionSource
{
    /// <summary>The committed offset or <c>auto.offset.reset</c>.</summary>
    Lookup,

    /// <summary>A seek by the application.</summary>
    Seek,

    /// <summary>A successful fetch, which proves that the position belongs to the run's topic ID.</summary>
    Fetch,
}

/// <summary>The fetch state of an assigned partition. Owned by the client's loop.</summary>
internal sealed class AssignedPartition(TopicPartition partition)
{
    private List<Uuid>? _deletedTopicIds;

    public TopicPartition TopicPartition => partition;

    /// <summary>The current run, or null until the position is known.</summary>
    public PartitionRun? Run
    {
        get;
        private set => Change(ref field, value);
    }

    /// <summary>The next offset to fetch.</summary>
    public long FetchOffset
    {
        get;
        set => Change(ref field, value);
    }

    /// <summary>The leader epoch of the record before <see cref="FetchOffset"/>, with which the leader detects log truncation.</summary>
    public int FetchEpoch
    {
        get;
        set => Change(ref field, value);
    } = -1;

    public bool IsPaused
    {
        get;
        set => Change(ref field, value);
    }

    /// <summary>Whether enough data of the partition is parked. No further fetch is sent, but a response in flight is accepted.</summary>
    public bool IsHeld
    {
        get;
        set => Change(ref field, value);
    }

    /// <summary>Whether the partition is being revoked, which stops fetching.</summary>
    public bool IsRevoking
    {
        get;
        set => Change(ref field, value);
    }

    /// <summary>
    /// Whether a rejected position is being checked. The result applies only to that position, so the responses of other brokers are
    /// ignored meanwhile.
    /// </summary>
    public bool IsRevalidating
    {
        get;
        set => Change(ref field, value);
    }

    /// <summary>The end of the backoff after an error, in monotonic microseconds.</summary>
    public long BackoffUntilUs
    {
        get;
        set => Change(ref field, value);
    }

    /// <summary>The number of consecutive errors.</summary>
    public int ConsecutiveFailures { get; set; }

    /// <summary>The retriable error of the last fetch, or null.</summary>
    public FetchFailure? RetriedFailure { get; set; }

    /// <summary>The preferred read replica that the leader named, or -1 to fetch from the leader.</summary>
    public int PreferredReplica
    {
        get;
        set => Change(ref field, value);
    } = -1;

    /// <summary>When the consumer returns from <see cref="PreferredReplica"/> to the leader; monotonic microseconds.</summary>
    public long PreferredReplicaExpiresUs
    {
        get;
        set => Change(ref field, value);
    }

    /// <summary>The error that stops this partition until a seek or the next read loop.</summary>
    public CallFailure? Failure
    {
        get;
        set => Change(ref field, value);
    }

    /// <summary>Whether the rebalance listener has yet to succeed or seek. Until then, no position is looked up.</summary>
    public bool AwaitsListener { get; set; } = true;

    public PositionSource Source { get; set; }

    /// <summary>
    /// The run from before the topic was recreated. It is kept until a fetch confirms the new topic ID, because a broker with stale
    /// metadata can report an old ID.
    /// </summary>
    public PartitionRun? Replaced { get; set; }

    /// <summary>The last stable offset or high watermark of the last response, or -1.</summary>
    public long ReadableEnd { get; set; } = -1;

    /// <summary>The log start offset of the last response, or -1.</summary>
    public long LogStart { get; set; } = -1;

    /// <summary>Called by the setter of every property that affects fetching. Null until the partition is added to a fetcher.</summary>
    public Action<AssignedPartition>? Changed { get; set; }

    /// <summary>The partition's place in a request. A partition moves to the end when it returns records.</summary>
    public long Order { get; set; }

    /// <summary>Whether the partition waits for a visit by the fetcher.</summary>
    public bool IsQueued { get; set; }

    /// <summary>The partitions of the broker from which this one is fetched, or null.</summary>
    public RequestedPartitions? RequestedFrom { get; set; }

    /// <summary>Queues the partition when its backoff ends. Null until it is needed.</summary>
    public LoopTimer? VisitTimer { get; set; }

    public bool IsFetchable => Run is not null && !IsPaused && !IsRevoking && !IsRevalidating && Failure is null;

    /// <summary>Whether a topic ID belongs to a deleted topic of this name.</summary>
    public bool IsDeleted(Uuid topicId) => _deletedTopicIds?.Contains(topicId) == true;

    /// <summary>Moves the fetch position back to the unread part of data that is dropped.</summary>
    public void FetchAgain(CompletedFetch dropped) => (FetchOffset, FetchEpoch) = (dropped.Position, dropped.PositionEpoch);

    /// <summary>Records that a fetch of the current run succeeded.</summary>
    public void ConfirmFetch()
    {
        if (Replaced is { } replaced && replaced.TopicId != Run!.TopicId)
        {
            (_deletedTopicIds ??= []).Add(replaced.TopicId);
        }

        Replaced = null;
        RetriedFailure = null;
        Source = PositionSource.Fetch;
        ConsecutiveFailures = 0;
    }

    /// <summary>Starts a new run at a position, and invalidates the previous run.</summary>
    public PartitionRun StartRun(long offset, int epoch, Uuid topicId)
    {
        Check.That(offset >= 0);
        if (Run is not null)
        {
            Run.State = RunState.Invalid;
        }

        Run = new PartitionRun(partition, offset, epoch) { State = IsPaused ? RunState.Paused : RunState.Active, TopicId = topicId };
        FetchOffset = offset;
        FetchEpoch = epoch;
        AwaitsListener = false;
        IsRevalidating = false;
        BackoffUntilUs = 0;
        ConsecutiveFailures = 0;
        Failure = null;
        return Run;
    }

    /// <summary>Invalidates the current run, so that the position must be looked up again.</summary>
    public void EndRun()
    {
        Failure = null;
        if (Run is not null)
        {
            Run.State = RunState.Invalid;
            Run = null;
        }
    }

    private void Change<T>(ref T property, T value)
    {
        property = value;
        Changed?.Invoke(this);
    }
}
