using Barnabas.Base;

namespace Barnabas.Cluster.Reading;

/// <summary>How the read of one partition has ended.</summary>
public enum ReadStatus : byte
{
    /// <summary>The read has succeeded. Only with this status can an empty result mean that there is no record.</summary>
    Completed,

    Failed,

    /// <summary>The read would wait for the disk. Repeat it on a loop that may block.</summary>
    PendingDisk,

    /// <summary>The records are below the local log start offset. Blocking does not help; repeat the read later.</summary>
    PendingRemote,

    /// <summary>A segment of the view that the caller passed has been closed. Repeat the read with the current view.</summary>
    Stale,
}

/// <summary>The result of a <see cref="PartitionReader"/> call. The records are returned separately, to avoid a copy. Immutable.</summary>
/// <param name="Status">How the read has ended.</param>
/// <param name="Error">The error of a failed read or of a failing download; otherwise NONE.</param>
/// <param name="Cause">The exception that failed the read, or null. The reader has already reported it.</param>
public readonly record struct ReadResult(ReadStatus Status, ErrorCode Error = ErrorCode.None, Exception? Cause = null)
{
    public static ReadResult Completed => default;

    public static ReadResult PendingRemote => new(ReadStatus.PendingRemote);

    /// <summary>
    /// The last attempt to read from tiered storage has failed. The read stays pending, so that no caller skips its records.
    /// </summary>
    public static ReadResult RemoteFailure => new(ReadStatus.PendingRemote, ErrorCode.KafkaStorageError);

    /// <summary>The records are remote, and no download of them has been requested.</summary>
    public static ReadResult NotRequested => PendingRemote with { IsNotRequested = true };

    /// <inheritdoc cref="NotRequested"/>
    public bool IsNotRequested { get; private init; }

    public bool IsPending => Status is ReadStatus.PendingDisk or ReadStatus.PendingRemote;

    /// <summary>
    /// Whether the records may be readable later, also from a replica that replaces a closed one. Deleted records and known corruption are
    /// final.
    /// </summary>
    public bool ShouldRetry => IsPending || Error == ErrorCode.KafkaStorageError;
}
