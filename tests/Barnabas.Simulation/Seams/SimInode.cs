using Barnabas.Base.Seams;

namespace Barnabas.Simulation.Seams;

/// <summary>
/// A file's visible contents, its durable contents, and the ordered unsynced changes between them. A page is as large as a sector. Owned by
/// the simulator's thread.
/// </summary>
internal sealed class SimInode : SimEntry
{
    private const int PageBytes = SimPageCache.PageBytes;
    private static readonly double[] LossChances = [0, 0.1, 0.5, 1];
    private readonly List<Change> _unsynced = [];

    // The pages whose write-back has failed. They are clean, so no sync writes them, and only the page cache has their contents.
    private readonly SortedSet<long> _failed = [];
    private byte[] _bytes = [];
    private byte[] _durable = [];
    private int _length,
        _durableLength;

    public int Length => _length;

    /// <summary>The length up to which space is preallocated.</summary>
    public long ReservedLength { get; set; }

    public long ModifiedMs { get; set; }

    public SimPageCache Pages { get; } = new();

    /// <summary>Whether a sync would write something.</summary>
    public bool IsDirty => _unsynced.Exists(change => change.Bytes is { Length: > 0 });

    public int Read(Span<byte> buffer, long position)
    {
        var count = (int)Math.Clamp(_length - position, 0, buffer.Length);
        _bytes.AsSpan((int)Math.Min(position, _length), count).CopyTo(buffer);
        return count;
    }

    public void Write(ReadOnlySpan<byte> bytes, long position, long number)
    {
        Pages.Load(position, bytes.Length);
        _unsynced.Add(new Change(number, (int)position, bytes.ToArray()));
        Apply(ref _bytes, ref _length, _unsynced[^1], bytes.Length);

        // A write makes the whole page dirty again.
        foreach (var page in _failed.Count > 0 && !bytes.IsEmpty ? SimPageCache.GetPages(position, bytes.Length).Where(_failed.Remove) : [])
        {
            _unsynced.Add(CopyPage(page, number));
        }
    }

    public void Truncate(long length, long number)
    {
        ReservedLength = 0;
        _unsynced.Add(new Change(number, (int)length, null));
        Apply(ref _bytes, ref _length, _unsynced[^1], 0);
        _failed.RemoveWhere(page => page * PageBytes >= length);
    }

    /// <inheritdoc/>
    public override void Sync()
    {
        foreach (var change in _unsynced)
        {
            Apply(ref _durable, ref _durableLength, change, change.Bytes?.Length ?? 0);
        }

        _unsynced.Clear();
    }

    /// <inheritdoc/>
    public override void SyncAll() => Sync();

    /// <summary>
    /// Applies a sync that fails as on Linux. Some or all dirty pages are not written, and all become clean. The file's length is metadata,
    /// which a later sync still makes durable.
    /// </summary>
    public void FailSync(Randomness random, long number)
    {
        var dirty = GetDirtyPages();
        var chance = random.Chance(0.5) ? 1 : 0.5;
        var surelyFailed = dirty.Count > 0 ? dirty[random.Next(dirty.Count)] : -1;
        foreach (var truncation in _unsynced.Where(change => change.Bytes is null && change.Position < _durableLength))
        {
            Resize(ref _durable, ref _durableLength, truncation.Position);
        }

        _unsynced.Clear();
        foreach (var page in dirty)
        {
            if (page == surelyFailed || random.Chance(chance))
            {
                _failed.Add(page);
            }
            else if (CopyPage(page, number) is var written)
            {
                Apply(ref _durable, ref _durableLength, written, written.Bytes!.Length);
            }
        }

        _unsynced.Add(new Change(number, _length, null));
    }

    /// <summary>Removes the clean pages from the page cache, so that reads return what the disk has there.</summary>
    public void DropCleanPages()
    {
        foreach (var start in _failed.Select(page => (int)page * PageBytes))
        {
            var page = _bytes.AsSpan(start, Math.Min(PageBytes, _length - start));
            page.Clear();
            _durable.AsSpan(Math.Min(start, _durableLength), Math.Clamp(_durableLength - start, 0, page.Length)).CopyTo(page);
        }

        _failed.Clear();
        Pages.Evict(_length);
        GetDirtyPages().ForEach(page => Pages.Load(page * PageBytes, 1));
    }

    /// <summary>
    /// Applies a power loss on a disk that writes in any order. The length is that of any moment since the last sync. Independently, each
    /// sector has its contents of any such moment, which are zeros if it was never written.
    /// </summary>
    public void LosePowerInAnyOrder(Randomness random)
    {
        var kept = _unsynced.Count == 0 || random.Chance(0.5) ? _unsynced.Count : random.Next(_unsynced.Count);
        var chance = _unsynced.Count == 0 ? 0 : LossChances[random.Next(LossChances.Length)];
        var outdated = new HashSet<long>();
        foreach (var (index, change) in _unsynced.Index().TakeWhile(each => each.Index < kept || each.Item.Bytes is not null))
        {
            if (change.Bytes is null)
            {
                Resize(ref _durable, ref _durableLength, change.Position);
                continue;
            }

            var end = change.Position + change.Bytes.Length;
            if (index < kept && change.Bytes.Length > 0)
            {
                Resize(ref _durable, ref _durableLength, Math.Max(_durableLength, end));
            }

            foreach (var page in SimPageCache.GetPages(change.Position, change.Bytes.Length))
            {
                var from = Math.Max(change.Position, (int)page * PageBytes);
                var to = Math.Min(Math.Min(end, _durableLength), ((int)page + 1) * PageBytes);
                if (outdated.Contains(page) || random.Chance(chance))
                {
                    outdated.Add(page);
                }
                else if (from < to)
                {
                    change.Bytes.AsSpan(from - change.Position, to - from).CopyTo(_durable.AsSpan(from));
                }
            }
        }

        RevertToDurable();
    }

    /// <summary>Adds the sequence numbers of the unsynced changes to the list.</summary>
    public void AddUnsynced(List<long> numbers) => numbers.AddRange(_unsynced.Select(change => change.Number));

    /// <summary>
    /// Applies a power loss. Keeps the changes before number <paramref name="firstLost"/>, and possibly a part of that change.
    /// </summary>
    public void LosePower(long firstLost, Randomness random, bool mayPad)
    {
        foreach (var change in _unsynced)
        {
            if (change.Number < firstLost)
            {
                Apply(ref _durable, ref _durableLength, change, change.Bytes?.Length ?? 0);
            }
            else if (change.Number == firstLost && change.Bytes is { Length: > 0 })
            {
                Tear(ref _durable, ref _durableLength, change, random, mayPad);
            }
        }

        RevertToDurable();
    }

    private void RevertToDurable()
    {
        if (_unsynced.Count > 0 || _failed.Count > 0)
        {
            _bytes = _durable[.._durableLength];
            _length = _durableLength;
            _unsynced.Clear();
            _failed.Clear();
        }
    }

    private List<long> GetDirtyPages() =>
        [
            .. _unsynced
                .Where(change => change.Bytes is { Length: > 0 })
                .SelectMany(change => SimPageCache.GetPages(change.Position, change.Bytes!.Length))
                .Where(page => page * PageBytes < _length)
                .Distinct()
                .Order(),
        ];

    private Change CopyPage(long page, long number) =>
        new(number, (int)page * PageBytes, _bytes[((int)page * PageBytes)..Math.Min(_length, ((int)page + 1) * PageBytes)]);

    // The last write may be partial, and the file may have grown to its full length with zeros in place of the remainder.
    private static void Tear(ref byte[] bytes, ref int length, Change change, Randomness random, bool mayPad)
    {
        Apply(ref bytes, ref length, change, random.Next(change.Bytes!.Length));
        if (random.Chance(0.3) && mayPad)
        {
            Apply(ref bytes, ref length, new Change(0, Math.Max(length, change.Position + change.Bytes.Length), null), 0);
        }
    }

    private static void Apply(ref byte[] bytes, ref int length, Change change, int count)
    {
        if (change.Bytes is null)
        {
            Resize(ref bytes, ref length, change.Position);
            return;
        }

        if (count > 0)
        {
            Resize(ref bytes, ref length, Math.Max(length, change.Position + count));
            change.Bytes.AsSpan(0, count).CopyTo(bytes.AsSpan(change.Position));
        }
    }

    private static void Resize(ref byte[] bytes, ref int length, int to)
    {
        if (to > bytes.Length)
        {
            Array.Resize(ref bytes, Math.Max(to, bytes.Length * 2));
        }

        if (to < length)
        {
            bytes.AsSpan(to, length - to).Clear();
        }

        length = to;
    }

    /// <summary>A write, or a truncation if there are no bytes. Changes are numbered across the whole disk.</summary>
    private readonly record struct Change(long Number, int Position, byte[]? Bytes);
}
