using Barnabas.Base;
using Barnabas.Client.Connections;
using Barnabas.Client.Consuming.Offsets;

namespace Barnabas.Client.Consuming.Fetching;

/// <summary>Where the position of a partition comes from.</summary>
internal enum PositionSource
{
    /// <summary>The committed offset or <c>auto.offset.reset</c>.</summary>
    Lookup,

    /// <summary>The application.</summary>
    Seek,

    /// <summary>A successful fetch, which proves that the position belongs to the run's topic id.</summary>
    Fetch,
}

/// <summary>A partition while this consumer has it. Owned by the client's loop.</summary>
internal sealed class AssignedPartition(TopicPartition at)
{
    private List<Uuid>? _deletedTopicIds;

    public TopicPartition At => at;

    /// <summary>What is read of it now; null until its position is known.</summary>
    public PartitionRun? Run { get; private set; }

    /// <summary>The next offset to ask for: behind all that was fetched of the run.</summary>
    public long FetchOffset { get; set; }

    /// <summary>The leader's epoch of the record before <see cref="FetchOffset"/>, by which the leader sees whether its log was cut.</summary>
    public int FetchEpoch { get; set; } = -1;

    public bool IsPaused { get; set; }

    /// <summary>Nothing more is fetched: it is about to go to another member.</summary>
    public bool IsLeaving { get; set; }

    /// <summary>Not asked for before this, behind an error; monotonic microseconds.</summary>
    public long RestsUntilUs { get; set; }

    /// <summary>Errors in a row.</summary>
    public int Faults { get; set; }

    /// <summary>The nearest replica that may be read, as its leader said; -1 for the leader.</summary>
    public int PreferredReplica { get; set; } = -1;

    /// <summary>When the consumer returns from <see cref="PreferredReplica"/> to the leader; monotonic microseconds.</summary>
    public long PreferredReplicaExpiresUs { get; set; }

    /// <summary>The error that stops this partition until a seek or the next read loop.</summary>
    public CallFault? Failure { get; set; }

    public PositionSource Source { get; set; }

    /// <summary>The run of the previous topic id, until a fetch confirms the new id: a lagging broker reports an old id.</summary>
    public PartitionRun? Replaced { get; set; }

    /// <summary>The end of what can be read, as the last answer said; -1 before.</summary>
    public long ReadableEnd { get; set; } = -1;

    /// <summary>The first offset of the log, as the last answer said; -1 before.</summary>
    public long LogStart { get; set; } = -1;

    public bool IsWanted => Run is not null && !IsPaused && !IsLeaving && Failure is null;

    /// <summary>True for the id of a topic of this name that is known to be deleted.</summary>
    public bool IsDeleted(Uuid topicId) => _deletedTopicIds?.Contains(topicId) == true;

    /// <summary>A fetch of the current run has succeeded.</summary>
    public void ConfirmFetch()
    {
        if (Replaced is { } replaced && replaced.TopicId != Run!.TopicId)
        {
            (_deletedTopicIds ??= []).Add(replaced.TopicId);
        }

        (Replaced, Source, Faults) = (null, PositionSource.Fetch, 0);
    }

    /// <summary>Reads from another position on; what belongs to the run before is void.</summary>
    public PartitionRun Begin(long offset, int epoch, Uuid topicId)
    {
        Check.That(offset >= 0);
        if (Run is not null)
        {
            Run.State = RunState.Void;
        }

        Run = new PartitionRun(at, offset, epoch) { State = IsPaused ? RunState.Held : RunState.Wanted, TopicId = topicId };
        (FetchOffset, FetchEpoch, RestsUntilUs, Faults, Failure) = (offset, epoch, 0, 0, null);
        return Run;
    }

    /// <summary>Its position is looked for anew.</summary>
    public void End()
    {
        Failure = null;
        if (Run is not null)
        {
            Run.State = RunState.Void;
            Run = null;
        }
    }
}
