using Barnabas.Base.Seams;
using Barnabas.Log.Epochs;
using Barnabas.Log.Producers;
using Barnabas.Log.Segments;
using Barnabas.Log.Tiering;

namespace Barnabas.Log.Recovery;

/// <summary>
/// The state of a log after loading and recovery. Owned by the loader, which passes it once to the <see cref="PartitionLog"/>.
/// </summary>
internal sealed class LoadedLog
{
    internal required IDisk Disk { get; init; }

    internal required string DirectoryPath { get; init; }

    internal required TopicPartition Partition { get; init; }

    internal required LogConfig Config { get; init; }

    internal required Segment[] Segments { get; init; }

    /// <summary>The sealed segments whose indexes were rebuilt and have not been written yet.</summary>
    internal Segment[] Unflushed { get; init; } = [];

    internal required ProducerStates Producers { get; init; }

    /// <summary>The producer snapshots that the flush of <see cref="Unflushed"/> must write.</summary>
    internal IReadOnlyList<(long Offset, byte[] Bytes)> LostSnapshots { get; init; } = [];

    internal required LeaderEpochs Epochs { get; init; }

    /// <summary>
    /// The epoch history in the checkpoint file. It is a different instance from <see cref="Epochs"/> if the file must be rewritten.
    /// </summary>
    internal required LeaderEpochs StoredEpochs { get; init; }

    /// <summary>Whether the epoch checkpoint exists, even if it is invalid.</summary>
    internal bool HasEpochFile { get; init; }

    /// <summary>The offset of the latest producer snapshot, or -1.</summary>
    internal long SnapshotOffset { get; init; } = -1;

    /// <summary>Whether that snapshot was validated and is at the log end offset.</summary>
    internal bool IsSnapshotComplete { get; init; }

    /// <summary>The <see cref="PartitionLog.HoleOffset"/>, or null.</summary>
    internal long? HoleOffset { get; init; }

    /// <summary>The markers that prove <see cref="PartitionLog.HasLostEnd"/>, or null.</summary>
    internal List<SealMarker>? LostEnd { get; init; }

    /// <inheritdoc cref="LogOrigin"/>
    internal LogOrigin Origin { get; init; } = LogOrigin.Replaced;

    internal long LogStartOffset { get; init; }

    internal long LogEndOffset { get; init; }

    internal long HighWatermark { get; init; }

    internal long RecoveryPoint { get; init; }

    /// <summary>The offset below which no key appears twice, or -1 if unknown.</summary>
    internal long FirstDirtyOffset { get; init; } = -1;
}
