using Barnabas.Base;
using Barnabas.Base.Bytes;
using Barnabas.Base.Loops;
using Barnabas.Base.Seams;
using Barnabas.Log.Segments;

namespace Barnabas.Broker.ColdReading;

/// <summary>
/// The bounded memory for segment data that bypasses the page cache. A block holds read-ahead, then a response, and then stays until its
/// memory is needed, so that consumers at nearly the same offset share one disk read. The cache only assigns blocks; it never reads.
/// Thread-safe.
/// </summary>
internal sealed class ColdBlockCache : ISegmentCache
{
    /// <summary>The maximum size of a block. A block never crosses a multiple of this size, which keeps disk reads aligned.</summary>
    public const int BlockBytes = ColdMemory.BlockBytes;

    /// <summary>The number of blocks from which the cache reuses those that every consumer has passed.</summary>
    public const int MinBlocks = 16;

    /// <summary>A block is freed after it has been unused for between one and two times this long.</summary>
    public const int IdleMs = 5000;

    // Consumers that are less than this far apart are in step.
    private const int InStepBytes = 2 * BlockBytes;

    private readonly List<ColdBlock> _blocks = [];
    private readonly ColdCursors _cursors = new();
    private readonly int _normalBlocks;
    private readonly int _maxBlocks;
    private readonly IClock _clock;
    private readonly Loop _loop;
    private readonly LoopTimer _expiry;
    private int _unreadBlocks;
    private bool _isExpiring;
    private bool _isClosed;

    /// <param name="normalBlocks">The limit for blocks without a consumer close behind them. At most half as many hold read-ahead.</param>
    /// <param name="maxBlocks">The limit to which the cache grows instead of reusing a block that a consumer has yet to reach.</param>
    /// <param name="loop">Runs the timer that frees idle blocks.</param>
    /// <param name="clock">The broker's clock.</param>
    /// <param name="pages">Supplies the memory.</param>
    public ColdBlockCache(int normalBlocks, int maxBlocks, Loop loop, IClock clock, PageAllocator pages)
    {
        Memory = new(pages);
        _normalBlocks = normalBlocks;
        _maxBlocks = maxBlocks;
        _loop = loop;
        _clock = clock;
        _expiry = new LoopTimer(loop, FreeIdleBlocks);
    }

    /// <summary>The memory of the blocks.</summary>
    public ColdMemory Memory { get; }

    /// <summary>The number of blocks, and how many of them are referenced.</summary>
    public (int Total, int InUse) Count
    {
        get
        {
            lock (_blocks)
            {
                return (_blocks.Count, _blocks.Count(block => block.References > 0));
            }
        }
    }

    /// <summary>
    /// Returns consecutive blocks that cover a range of a segment, each with a reference for the caller. Returns null if too many blocks
    /// are in use.
    /// </summary>
    public List<ColdBlock>? TryAcquire(in SliceOrigin origin, int start, int end)
    {
        lock (_blocks)
        {
            var blocks = new List<ColdBlock>();
            for (var position = start; position < end; position = blocks[^1].End)
            {
                // If there is no memory for read-ahead, the rest of a full block would be evicted and read twice.
                if ((Find(origin, position) ?? TryAdd(origin, position, MayReadAhead ? origin.SegmentEnd : end)) is not { } block)
                {
                    blocks.ForEach(acquired => acquired.Release());
                    return null;
                }

                Use(block);
                blocks.Add(block);
                SetUnread(block, block.IsUnread && block.End > end);
            }

            _cursors.Advance(origin, start, end, _clock.MonotonicUs);
            return blocks;
        }
    }

    /// <summary>
    /// Adds the missing blocks of a range as far as the limit for read-ahead allows, and returns them with a reference for the caller.
    /// </summary>
    public List<ColdBlock> AddReadAhead(in SliceOrigin origin, int start, int end)
    {
        lock (_blocks)
        {
            // A consumer that waits for the disk lets those behind it catch up. Otherwise, they drift apart and each reads the disk.
            var added = new List<ColdBlock>();
            if (_cursors.HasActive(origin, start - MaxSharingBytes, start - InStepBytes, _clock.MonotonicUs))
            {
                return added;
            }

            for (var position = start; position < end; )
            {
                if (Find(origin, position) is { } present)
                {
                    position = present.End;
                }
                else if (MayReadAhead && TryAdd(origin, position, origin.SegmentEnd) is { } block)
                {
                    Use(block);
                    added.Add(block);
                    position = block.End;
                }
                else
                {
                    break;
                }
            }

            return added;
        }
    }

    /// <inheritdoc/>
    public IByteSource GetSource(in SliceOrigin origin, IDiskFile file) => new ColdSegment(this, origin, file);

    /// <summary>Returns the block that covers a position, with a reference for the caller, or null. This does not count as a use.</summary>
    public ColdBlock? TryPeek(in SliceOrigin origin, int position)
    {
        lock (_blocks)
        {
            var block = Find(origin, position);
            block?.References += 1;
            return block;
        }
    }

    /// <summary>Changes the number of references to a block.</summary>
    public void AddReferences(ColdBlock block, int count)
    {
        lock (_blocks)
        {
            block.References += count;
            Check.That(block.References >= 0);
            if (_isClosed)
            {
                FreeBlocks(usedBeforeUs: long.MaxValue);
            }
        }
    }

    /// <summary>Frees the blocks that are not in use, and each other block when it is released.</summary>
    public void Close()
    {
        lock (_blocks)
        {
            _isClosed = true;
            FreeBlocks(usedBeforeUs: long.MaxValue);
        }
    }

    private bool MayReadAhead => _unreadBlocks < _normalBlocks / 2;

    // Consumers justify more memory and a wait for the disk only if the cache holds at least a quarter of their gap in every segment.
    private int MaxSharingBytes => _maxBlocks * BlockBytes / Math.Max(4, _cursors.SegmentCount) * 4;

    // Unread blocks are not evicted. Otherwise, a consumer of many partitions would evict its own read-ahead before it gets there.
    private IEnumerable<ColdBlock> EvictableBlocks => _blocks.Where(block => block is { References: 0, IsUnread: false });

    private bool IsAwaited(ColdBlock block) => _cursors.GetDistance(block) < MaxSharingBytes;

    private ColdBlock? Find(in SliceOrigin origin, int position)
    {
        foreach (var block in _blocks)
        {
            if (block.Origin.IsSameSegment(origin) && block.Start <= position && position < block.End && !block.IsDiscarded)
            {
                return block;
            }
        }

        return null;
    }

    // Evicting by age would leave nothing for a consumer that is more than the cache's size behind another, so it would never catch up.
    private ColdBlock? SelectVictim() => EvictableBlocks.MaxBy(block => (_cursors.GetDistance(block), -block.UsedUs));

    // New memory costs more CPU time than memory that was just used, so a block that no consumer will reach is reused first.
    private bool ShouldReuse(ColdBlock victim) =>
        _cursors.GetDistance(victim) == int.MaxValue
        || _blocks.Count == _maxBlocks
        || (_blocks.Count >= _normalBlocks && !IsAwaited(victim));

    private ColdBlock? TryAdd(in SliceOrigin origin, int start, int maxEnd)
    {
        var victim = _blocks.Count >= MinBlocks ? SelectVictim() : null;
        if (victim is not null && ShouldReuse(victim))
        {
            Remove(victim);
        }
        else if (victim is null && _blocks.Count >= _normalBlocks)
        {
            // Responses alone do not make the cache grow, because a slow client would keep their blocks.
            return null;
        }

        var added = new ColdBlock(this, origin, start, (int)Math.Min(maxEnd, ((start / BlockBytes) + 1L) * BlockBytes));
        SetUnread(added, true);
        _blocks.Add(added);
        if (!_isExpiring && !_isClosed)
        {
            _isExpiring = true;
            _loop.Post(new ActionTask(() => _expiry.Set(IdleMs)));
        }

        return added;
    }

    private void Use(ColdBlock block)
    {
        block.References = block.References + 1;
        block.UsedUs = _clock.MonotonicUs;
    }

    private void SetUnread(ColdBlock block, bool isUnread)
    {
        _unreadBlocks += (isUnread ? 1 : 0) - (block.IsUnread ? 1 : 0);
        block.IsUnread = isUnread;
    }

    private void Remove(ColdBlock block)
    {
        SetUnread(block, false);
        _blocks.Remove(block);
        block.Free();
    }

    private void FreeIdleBlocks()
    {
        lock (_blocks)
        {
            EvictableBlocks.Where(block => !IsAwaited(block)).Take(_blocks.Count - _normalBlocks).ToList().ForEach(Remove);
            FreeBlocks(usedBeforeUs: _clock.MonotonicUs - (IdleMs * 1000L));
            _isExpiring = _blocks.Count > 0;
            if (_isExpiring)
            {
                _expiry.Set(IdleMs);
            }
        }
    }

    private void FreeBlocks(long usedBeforeUs)
    {
        _blocks.FindAll(block => block.References == 0 && block.UsedUs <= usedBeforeUs).ForEach(Remove);
        _cursors.Expire(usedBeforeUs);
        Memory.Trim();
    }
}
