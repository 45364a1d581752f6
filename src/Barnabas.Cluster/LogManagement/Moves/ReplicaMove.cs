using Barnabas.Base;
using Barnabas.Cluster.Partitions;
using Barnabas.Log;
using Barnabas.Log.Copying;
using Barnabas.Log.Directories;

namespace Barnabas.Cluster.LogManagement.Moves;

/// <summary>The progress of a replica move.</summary>
internal enum MoveStage
{
    /// <summary>The future log is catching up with the source.</summary>
    Copying,

    /// <summary>The future log has nearly caught up, and the new directory is being reported to the controller.</summary>
    Assigning,

    /// <summary>The move waits for earlier ones, catches up, and takes the replica offline.</summary>
    Freezing,

    /// <summary>The replica is offline with a complete log, and the remainder is being copied.</summary>
    Frozen,

    /// <summary>The move has completed or was aborted.</summary>
    Ended,
}

/// <summary>
/// A move of one replica to another log directory of this broker. Owned by the loop of <see cref="ReplicaMoves"/>; any thread may read
/// <see cref="View"/> and <see cref="Stage"/>, and cancel.
/// </summary>
public sealed class ReplicaMove(Replica source, ReplicaDirectory from, ReplicaDirectory to)
{
    private LogCopy? _copy;
    private int _cancelled;

    public Replica Source => source;

    public ReplicaDirectory From => from;

    public ReplicaDirectory To => to;

    /// <summary>The view of the future log, or null before it is created. Thread-safe.</summary>
    public LogView? View => Volatile.Read(ref _copy)?.View;

    /// <summary>Whether the move was cancelled. Thread-safe.</summary>
    public bool IsCancelled => Volatile.Read(ref _cancelled) != 0;

    internal bool CanContinue => !IsCancelled && !source.HasEnded && to.IsOnline;

    /// <summary>The future log that was left from before the restart, or null for a new move.</summary>
    internal PartitionDirectory? Leftover { get; init; }

    internal MoveStage Stage
    {
        get;
        set
        {
            Check.That(value == field + 1 || value == MoveStage.Ended);
            LastActiveStage = value == MoveStage.Ended ? LastActiveStage : value;
            field = value;
        }
    }

    /// <summary>How far the move has come, which decides what must be undone if it fails.</summary>
    internal MoveStage LastActiveStage { get; private set; }

    /// <summary>Called once with the result.</summary>
    internal Action<MoveResult>? Ended { get; set; }

    internal LogCopy? Copy
    {
        get => _copy;
        set => Volatile.Write(ref _copy, value);
    }

    /// <summary>Cancels the move and discards the future log. Thread-safe.</summary>
    public void Cancel() => Volatile.Write(ref _cancelled, 1);
}

/// <summary>The result of a move.</summary>
/// <param name="Log">The log in its new directory, or null if the replica did not move.</param>
/// <param name="Leftover">A directory to remove in the background, or null.</param>
/// <param name="IsStopped">Whether the broker is shutting down, in which case the next startup resumes the move.</param>
public readonly record struct MoveResult(PartitionLog? Log, string? Leftover, bool IsStopped = false)
{
    internal static MoveResult Stopped => new(null, null, IsStopped: true);
}
