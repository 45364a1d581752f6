using System.Globalization;
using System.Text;
using Barnabas.Base;
using Barnabas.Base.Bytes;

namespace Barnabas.Log.Epochs;

/// <summary>A leader epoch and its start offset.</summary>
public readonly record struct EpochEntry(int Epoch, long StartOffset);

/// <summary>
/// The leader epoch history of a log, which followers use to decide where to truncate. Epochs and offsets ascend. Immutable: each change
/// returns a new instance, which is published with the log's view.
/// </summary>
public sealed class LeaderEpochs
{
    /// <summary>The value for an unknown epoch.</summary>
    public const int UndefinedEpoch = -1;

    /// <summary>The value for an unknown offset.</summary>
    public const long UndefinedOffset = -1;

    public static readonly LeaderEpochs Empty = new([]);

    private readonly EpochEntry[] _entries;

    private LeaderEpochs(EpochEntry[] entries) => _entries = entries;

    /// <summary>All entries, oldest first.</summary>
    public IReadOnlyList<EpochEntry> Entries => _entries;

    /// <summary>The latest epoch, or -1.</summary>
    public int Latest => _entries.Length > 0 ? _entries[^1].Epoch : UndefinedEpoch;

    /// <summary>Starts loading the entries into the processor's cache.</summary>
    internal void Prefetch() => CpuCache.Prefetch(_entries, 0);

    /// <summary>
    /// Returns the history with the epoch added and conflicting entries removed. Returns this instance if the epoch is already known.
    /// </summary>
    public LeaderEpochs With(int epoch, long startOffset)
    {
        if (epoch < 0 || _entries.AsSpan().Contains(new EpochEntry(epoch, startOffset)))
        {
            return this;
        }

        if (epoch == Latest && startOffset >= _entries[^1].StartOffset)
        {
            return this;
        }

        var retained = _entries.Where(e => e.Epoch < epoch && e.StartOffset < startOffset);
        return new LeaderEpochs([.. retained, new EpochEntry(epoch, startOffset)]);
    }

    /// <summary>
    /// Returns the history adjusted for a replicated batch. A new epoch is added. If the batch has an older epoch than the history assigns
    /// to its offset, the newer epochs are removed. That happens when this node leads without writing anything, then follows a leader that
    /// has more records of an earlier epoch.
    /// </summary>
    public LeaderEpochs WithBatch(int epoch, long baseOffset) =>
        epoch > Latest ? With(epoch, baseOffset)
        : epoch >= 0 && epoch < Latest && GetEpochAt(baseOffset) > epoch ? TruncatedTo(baseOffset).With(epoch, baseOffset)
        : this;

    /// <summary>Returns the history without the epochs that start at or after the log end offset.</summary>
    public LeaderEpochs TruncatedTo(long logEndOffset) =>
        _entries.Length == 0 || _entries[^1].StartOffset < logEndOffset
            ? this
            : new LeaderEpochs([.. _entries.Where(e => e.StartOffset < logEndOffset)]);

    /// <summary>
    /// Returns the history without the epochs that end before the log start offset. The first remaining epoch starts at that offset.
    /// </summary>
    public LeaderEpochs StartingAt(long logStartOffset)
    {
        if (_entries.Length == 0 || _entries[0].StartOffset >= logStartOffset)
        {
            return this;
        }

        // A loop avoids allocating a closure. This method runs for every published view.
        var index = _entries.Length - 1;
        while (_entries[index].StartOffset > logStartOffset)
        {
            index--;
        }

        return new LeaderEpochs([new EpochEntry(_entries[index].Epoch, logStartOffset), .. _entries[(index + 1)..]]);
    }

    /// <summary>
    /// Returns the largest known epoch up to the requested epoch, and its end offset, which for the latest epoch is the log end offset.
    /// Returns (-1, -1) if the history is empty or the requested epoch is newer than all entries. For an epoch older than all entries,
    /// returns that epoch and the start offset of the oldest entry.
    /// </summary>
    public EpochEntry GetEndOffset(int epoch, long logEndOffset)
    {
        if (epoch == UndefinedEpoch || _entries.Length == 0 || epoch > Latest)
        {
            return new EpochEntry(UndefinedEpoch, UndefinedOffset);
        }

        if (epoch == Latest)
        {
            return new EpochEntry(epoch, logEndOffset);
        }

        var higher = 0;
        while (_entries[higher].Epoch <= epoch)
        {
            higher++;
        }

        return new EpochEntry(higher == 0 ? epoch : _entries[higher - 1].Epoch, _entries[higher].StartOffset);
    }

    /// <summary>Returns the offset after an epoch: <see cref="long.MaxValue"/> for the latest, or -1 if the history lacks it.</summary>
    public long FindEnd(int epoch)
    {
        var low = 0;
        for (var high = _entries.Length; low < high; )
        {
            var middle = (low + high) >>> 1;
            (low, high) = _entries[middle].Epoch <= epoch ? (middle + 1, high) : (low, middle);
        }

        if (low == 0 || _entries[low - 1].Epoch != epoch)
        {
            return UndefinedOffset;
        }

        return low < _entries.Length ? _entries[low].StartOffset : long.MaxValue;
    }

    /// <summary>Returns the epoch in which an offset was written, or -1.</summary>
    public int GetEpochAt(long offset)
    {
        var index = _entries.Length - 1;
        while (index >= 0 && _entries[index].StartOffset > offset)
        {
            index--;
        }

        return index < 0 ? UndefinedEpoch : _entries[index].Epoch;
    }

    /// <summary>Returns the contents of <c>leader-epoch-checkpoint</c>.</summary>
    internal byte[] ToBytes()
    {
        var text = new StringBuilder();
        text.Append(CultureInfo.InvariantCulture, $"0\n{_entries.Length}\n");
        foreach (var entry in _entries)
        {
            text.Append(CultureInfo.InvariantCulture, $"{entry.Epoch} {entry.StartOffset}\n");
        }

        return Encoding.UTF8.GetBytes(text.ToString());
    }

    /// <summary>Parses the checkpoint file. Throws <see cref="MalformedException"/> if it is invalid.</summary>
    public static LeaderEpochs FromBytes(ReadOnlySpan<byte> bytes, string path)
    {
        var result = Empty;
        foreach (var line in CheckpointText.ParseEntries(bytes, path))
        {
            var fields = line.Split(' ');
            if (fields.Length != 2 || !int.TryParse(fields[0], out var epoch) || !long.TryParse(fields[1], out var start))
            {
                throw new MalformedException($"{path}: expected an epoch and an offset, but found '{line}'");
            }

            result = result.With(epoch, start);
        }

        return result;
    }
}
