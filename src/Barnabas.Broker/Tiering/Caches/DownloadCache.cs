using Barnabas.Base;
using Barnabas.Base.Bytes;
using Barnabas.Base.Seams;
using Barnabas.Broker.Config;
using Barnabas.Broker.Features;
using Barnabas.Cluster.Partitions.DiskHealth;
using Barnabas.Cluster.Tiering;
using Barnabas.Cluster.Tiering.Objects;
using Barnabas.Cluster.Tiering.Segments;
using Barnabas.Log.Directories;

namespace Barnabas.Broker.Tiering.Caches;

/// <summary>
/// Keeps each downloaded block in a file. When it is full, or its disk is full or fails, readers bypass it instead of displacing what
/// others are about to read. Thread-safe; blocks.
/// </summary>
internal sealed class DownloadCache(
    BrokerContext broker,
    BrokerTieringDependencies dependencies,
    SegmentObjects objects,
    ITierWorkers workers
) : IDownloadCache
{
    private const int ChunksPerBlock = 4;

    // A slow reader of several partitions takes minutes to reach its blocks.
    private const long AbandonedUs = 300_000_000;

    private readonly long _maxBytes = broker.Config.Long("rsm.config.fetch.chunk.cache.size"),
        _retentionMs = broker.Config.Long("rsm.config.fetch.chunk.cache.retention.ms"),
        _readAheadBytes = broker.Config.Long("rsm.config.fetch.chunk.cache.prefetch.max.size");

    private readonly BufferPool _memory = new(ChunksPerBlock * dependencies.ChunkBytes, maxRetainedBlocks: 4);
    private readonly Dictionary<(Uuid SegmentId, long Number), Block> _blocks = [];

    // The least recently used block is first.
    private readonly LinkedList<Block> _order = [];

    // Null while the cache is unusable.
    private volatile string? _folder;
    private volatile bool _isClosed;
    private IOException? _failure;
    private long _nextFile,
        _usedBytes;

    private IDisk Disk => dependencies.Disk;

    private int BlockBytes => _memory.BlockBytes;

    /// <inheritdoc/>
    public bool TryRead(RemoteSegment segment, long position, Span<byte> buffer)
    {
        while (!buffer.IsEmpty)
        {
            var start = (int)(position % BlockBytes);
            var count = Math.Min(buffer.Length, BlockBytes - start);
            if (Acquire(segment, position / BlockBytes, isReadAhead: false) is not { } block || !TryUse(block, start, buffer[..count]))
            {
                return false;
            }

            position += count;
            buffer = buffer[count..];
        }

        return true;
    }

    /// <inheritdoc/>
    public void ReadAhead(ReadOnlySpan<RemoteRange> ranges, long position)
    {
        var remaining = _readAheadBytes;
        var number = (position / BlockBytes) + 1;
        for (; remaining > 0 && ranges is [var range, .. var rest]; ranges = rest, number = 0)
        {
            for (; remaining > 0 && number * BlockBytes < range.Segment.SizeBytes; remaining -= GetCost(GetLength(range.Segment, number++)))
            {
                if (Acquire(range.Segment, number, isReadAhead: true) is { } block)
                {
                    workers.Run(TierWork.ReadAhead, block.Length, () => TryUse(block, 0, []), _ => { });
                }
            }
        }
    }

    /// <inheritdoc/>
    public void Discard(RemoteSegment segment) => RemoveUnused(block => block.Segment.Id == segment.Id);

    /// <summary>
    /// Removes expired blocks, and enables or disables the cache according to its disk. Throws if it stays
    /// disabled.
    /// </summary>
    public void Maintain()
    {
        RemoveUnused(block => _retentionMs >= 0 && (broker.Clock.MonotonicUs - block.UsedUs) / 1000 >= _retentionMs);
        _memory.Trim();
        lock (_blocks)
        {
            if (_isClosed || (broker.Config.Text(TierSettings.CachePathKey) ?? dependencies.Files.FindMarker()) is not { } parent)
            {
                Disable();
                return;
            }

            var folder = Path.Join(DirectoryPath.Normalize(parent), $"downloads-{dependencies.ClusterId}-{broker.Config.NodeId}");
            if (folder != _folder)
            {
                // The files of an earlier process were never flushed.
                Disable();
                Disk.DeleteDirectory(folder);
                Disk.CreateDirectory(folder);
            }

            // The cache leaves its own size above the reserve, so that it is empty before producers are rejected.
            var (freeBytes, totalBytes) = Disk.GetSpace(folder);
            var spareBytes =
                freeBytes - FreeSpaceMonitor.GetReserveBytes(broker.Live.Broker.Long("barnabas.disk.reserve.bytes"), totalBytes);
            if ((spareBytes + _usedBytes) / 2 < _maxBytes)
            {
                Disable();
                throw new TieredStorageException(
                    $"{folder} needs twice rsm.config.fetch.chunk.cache.size above the disk reserve, so reads bypass it"
                );
            }

            _folder = folder;
            if (Interlocked.Exchange(ref _failure, null) is { } failure)
            {
                broker.Log.Warn("tiering", $"reads have bypassed the download cache: {failure.Message}");
            }
        }
    }

    /// <summary>Stops creating files, without blocking. The next process deletes the existing ones.</summary>
    public void Close()
    {
        _isClosed = true;
        _memory.Trim();
    }

    // Returns a block that the caller must pass to TryUse. Returns null if the cache is full, or if a read-ahead is not needed.
    private Block? Acquire(RemoteSegment segment, long number, bool isReadAhead)
    {
        lock (_blocks)
        {
            if (_isClosed || _folder is not { } folder)
            {
                return null;
            }

            if (_blocks.TryGetValue((segment.Id, number), out var block))
            {
                if (isReadAhead)
                {
                    return null;
                }

                _order.Remove(block.Node);
            }
            else if (GetLength(segment, number) is var length && TryEvictFor(GetCost(length)))
            {
                _usedBytes += GetCost(length);
                _blocks.Add((segment.Id, number), block = new(segment, number, length, Path.Join(folder, $"{_nextFile++}.block")));
            }
            else
            {
                return null;
            }

            block.Users++;
            block.UsedUs = broker.Clock.MonotonicUs;
            _order.AddLast(block.Node);
            return block;
        }
    }

    private bool TryUse(Block block, int start, Span<byte> buffer)
    {
        try
        {
            if (!TryStore(block))
            {
                return false;
            }

            using var file = Disk.Open(block.Path, FileOpen.Read);
            return file.ReadUncached(buffer, start) == buffer.Length;
        }
        catch (IOException e)
        {
            _failure = e;
            Disable();
            return false;
        }
        finally
        {
            lock (_blocks)
            {
                block.IsConsumed |= start + buffer.Length == block.Length;
                if (--block.Users == 0 && (block.IsStored != true || _folder is null))
                {
                    Remove(block);
                }
            }
        }
    }

    // The first user downloads the block, so a reader never waits for a read-ahead that is still queued.
    private bool TryStore(Block block)
    {
        lock (block.Download)
        {
            if (block.IsStored is { } isStored)
            {
                return isStored;
            }

            block.IsStored = false;
            var memory = _memory.Rent();
            try
            {
                objects.ReadBlock(block.Segment, block.Number * BlockBytes, memory.Span[..block.Length]);
                if (_isClosed || Path.GetDirectoryName(block.Path) != _folder)
                {
                    return false;
                }

                using var file = Disk.Open(block.Path, FileOpen.CreateOrTruncate);
                file.Write(memory.Span[..block.Length], 0);
                block.IsStored = true;
                return true;
            }
            catch (TieredStorageException)
            {
                // The reader's own request reports the failure, unless only another part of the block is affected.
                return false;
            }
            finally
            {
                memory.Release();
            }
        }
    }

    private int GetLength(RemoteSegment segment, long number) => (int)Math.Min(BlockBytes, segment.SizeBytes - (number * BlockBytes));

    // The minimum bounds the number of files.
    private int GetCost(int length) => Math.Max(length, dependencies.ChunkBytes);

    private bool TryEvictFor(int bytes)
    {
        var abandonedUs = broker.Clock.MonotonicUs - AbandonedUs;
        while (
            _usedBytes + bytes > _maxBytes
            && _order.FirstOrDefault(block => block.Users == 0 && (block.IsConsumed || block.UsedUs < abandonedUs)) is { } oldest
        )
        {
            Remove(oldest);
        }

        return _usedBytes + bytes <= _maxBytes;
    }

    private void Disable()
    {
        _folder = null;
        RemoveUnused(_ => true);
    }

    private void RemoveUnused(Func<Block, bool> isSelected)
    {
        lock (_blocks)
        {
            _order.Where(block => block.Users == 0 && isSelected(block)).ToList().ForEach(Remove);
        }
    }

    private void Remove(Block block)
    {
        _usedBytes -= GetCost(block.Length);
        _blocks.Remove((block.Segment.Id, block.Number));
        _order.Remove(block.Node);
        try
        {
            if (!_isClosed)
            {
                Disk.Delete(block.Path);
            }
        }
        catch (IOException e)
        {
            // Further files would exceed the limit.
            _folder = null;
            _failure = e;
        }
    }

    /// <summary>Owned by the holder of the cache's lock, except for <see cref="IsStored"/>.</summary>
    private sealed class Block(RemoteSegment segment, long number, int length, string path)
    {
        public RemoteSegment Segment => segment;

        public long Number => number;

        public int Length => length;

        public string Path => path;

        public Lock Download { get; } = new();

        public LinkedListNode<Block> Node => field ??= new(this);

        /// <summary>The result of the download, or null before it. The holder of <see cref="Download"/> sets it.</summary>
        public bool? IsStored { get; set; }

        /// <summary>Whether a reader has reached the end of the block.</summary>
        public bool IsConsumed { get; set; }

        public int Users { get; set; }

        public long UsedUs { get; set; }
    }
}
