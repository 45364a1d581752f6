using Barnabas.Base;
using Barnabas.Base.Seams;
using Barnabas.Log.Epochs;
using Barnabas.Log.Producers;
using Barnabas.Log.Segments;

namespace Barnabas.Log.Tiering;

/// <summary>What a log must know about the remote records before its first segment. Immutable.</summary>
public sealed class RemotePrefix
{
    private readonly byte[]? _producerSnapshot;

    private RemotePrefix(long startOffset, long endOffset, LeaderEpochs epochs, byte[]? producerSnapshot)
    {
        StartOffset = startOffset;
        EndOffset = endOffset;
        Epochs = epochs.TruncatedTo(endOffset).StartingAt(startOffset);
        _producerSnapshot = producerSnapshot;
    }

    /// <summary>The log start offset.</summary>
    public long StartOffset { get; }

    /// <summary>The first local offset.</summary>
    public long EndOffset { get; }

    /// <summary>The epoch history of the remote records.</summary>
    public LeaderEpochs Epochs { get; }

    /// <summary>
    /// Parses the epoch checkpoint and the producer snapshot of the remote segment that ends before <paramref name="endOffset"/>.
    /// </summary>
    /// <exception cref="MalformedException">One of them is invalid.</exception>
    public static RemotePrefix Parse(long logStartOffset, long endOffset, ReadOnlySpan<byte> epochs, byte[] producerSnapshot)
    {
        var history = LeaderEpochs.FromBytes(epochs, "the epoch history").TruncatedTo(endOffset);
        if (history.Entries is not [var oldest, ..] || !BoundarySnapshots.IsValid(producerSnapshot, endOffset))
        {
            throw new MalformedException("the epoch history is empty, or the producer snapshot is invalid");
        }

        return new(Math.Clamp(logStartOffset, oldest.StartOffset, endOffset), endOffset, history, producerSnapshot);
    }

    /// <summary>Returns the producer state at <see cref="EndOffset"/>.</summary>
    public List<ProducerDescription> DescribeProducers() => [.. LoadProducers().Entries.Select(ProducerDescription.FromEntry)];

    /// <summary>Returns the offset up to which a log has the same epochs, and therefore the same records.</summary>
    public long FindCommonEnd(LogView view) =>
        Math.Min(
            Math.Min(EndOffset, view.LogEndOffset),
            Epochs.Entries.Select(entry => Math.Min(Epochs.FindEnd(entry.Epoch), view.Epochs.FindEnd(entry.Epoch))).Append(0).Max()
        );

    /// <summary>Returns the producers whose transactions are open at <see cref="EndOffset"/>.</summary>
    public List<ProducerDescription> ListOpenTransactions() =>
        DescribeProducers().FindAll(producer => producer.TransactionFirstOffset >= 0);

    public static RemotePrefix CreateEmpty(long offset) => new(offset, offset, LeaderEpochs.Empty, null);

    internal ProducerStates LoadProducers()
    {
        var producers = new ProducerStates();
        return _producerSnapshot is not null && ProducerSnapshot.TryLoad(_producerSnapshot, EndOffset, producers) ? producers : new();
    }

    /// <summary>Reads the prefix of a log. Returns null if the view's first segment has been deleted since. Blocks.</summary>
    internal static RemotePrefix? TryRead(LogView view)
    {
        var first = view.Segments[0];
        if (BoundarySnapshots.TryRead(first) is { } snapshot)
        {
            return new(view.LogStartOffset, first.BaseOffset, view.Epochs, snapshot);
        }

        return first.Disk.FileExists(first.GetPath(SegmentNames.Data))
            ? throw new CorruptLogException($"{first.GetPath(SegmentNames.ProducerSnapshot)} is missing or invalid")
            : null;
    }

    /// <summary>
    /// Returns the repeatable steps that replace the files of a log with this prefix and an empty segment. A crash leaves a part of the old
    /// log, an empty log at the start offset, or the new log. The segment moves by renames, because two segments would make the offsets
    /// between them look like a gap without records. The old files stay open for the caller to release.
    /// </summary>
    internal Action[] PlanInstallation(IDisk disk, Segment[] segments, LeaderEpochs oldEpochs, long nowMs, Action<Segment> onInstalled)
    {
        var directory = segments[0].Directory;
        var epochsPath = Path.Join(directory, SegmentNames.LeaderEpochs);
        return
        [
            () => Truncation.Truncate(disk, segments, segments[0].BaseOffset),
            // After a crash, an absent or earlier history would suggest that segments are missing before the start offset.
            () => SmallFile.Replace(disk, epochsPath, oldEpochs.StartingAt(StartOffset).ToBytes()),
            .. PlanMove(segments[0].BaseOffset, StartOffset),
            () => Truncation.DeleteSnapshotsAbove(disk, directory, -1),
            () => SmallFile.Replace(disk, epochsPath, Epochs.ToBytes()),
            WriteProducers,
            .. PlanMove(StartOffset, EndOffset),
            () => onInstalled(Truncation.CreateSegment(disk, directory, EndOffset, nowMs)),
        ];

        Action[] PlanMove(long from, long to) =>
            from == to ? [] : [() => disk.Rename(GetDataPath(from), GetDataPath(to)), () => disk.SyncDirectory(directory)];

        string GetDataPath(long offset) => SegmentNames.GetPath(directory, offset, SegmentNames.Data);

        void WriteProducers()
        {
            if (_producerSnapshot is not null)
            {
                SmallFile.Replace(disk, SegmentNames.GetPath(directory, EndOffset, SegmentNames.ProducerSnapshot), _producerSnapshot);
            }
        }
    }
}
