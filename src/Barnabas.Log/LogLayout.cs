using Barnabas.Log.Epochs;
using Barnabas.Log.Segments;

namespace Barnabas.Log;

/// <summary>The part of a <see cref="LogView"/> that an append or a new high watermark does not change. Immutable.</summary>
internal sealed record LogLayout(
    Segment[] Segments,
    LeaderEpochs Epochs,
    LogGeneration Generation,
    long LogStartOffset,
    long FirstDirtyOffset
)
{
    /// <summary>
    /// Whether the records before the first segment are stored remotely. The offsets cannot show this, because a gap that compaction has
    /// left also puts the first segment above the log start offset.
    /// </summary>
    public bool IsTiered { get; init; }

    /// <summary>Whether the log has <see cref="PartitionLog.Missing"/> records.</summary>
    public bool IsIncomplete { get; init; }

    /// <inheritdoc cref="LogView.IsClosed"/>
    public bool IsClosed { get; init; }
}
