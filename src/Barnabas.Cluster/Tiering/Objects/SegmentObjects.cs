using System.Globalization;
using Barnabas.Base;
using Barnabas.Base.Bytes;
using Barnabas.Base.Seams;
using Barnabas.Cluster.Tiering.Catalogs;
using Barnabas.Cluster.Tiering.Segments;
using Barnabas.Log.Epochs;
using Barnabas.Log.Indexes;
using Barnabas.Log.Tiering;

namespace Barnabas.Cluster.Tiering.Objects;

/// <summary>A segment as its objects describe it, with the epoch history at its upload. Immutable.</summary>
public sealed record InspectedSegment(RemoteSegment Segment, LeaderEpochs History, SegmentOrigin Origin);

/// <summary>
/// Writes, validates and reads the three objects of remote segments. Every method blocks, and throws a <see cref="TieredStorageException"/>
/// that names the object. Thread-safe.
/// </summary>
/// <param name="store">The store.</param>
/// <param name="prefix">The text before every key.</param>
/// <param name="chunkBytes">The usual size of a chunk.</param>
public sealed class SegmentObjects(IObjectStore store, string prefix, int chunkBytes)
{
    /// <summary>The usual size of a chunk, which equals the default of a consumer's <c>max.partition.fetch.bytes</c>.</summary>
    public const int DefaultChunkBytes = 1 << 20;

    public const string LogSuffix = ".log",
        IndexesSuffix = ".indexes",
        ManifestSuffix = ".rsm-manifest";

    private long _downloadedBytes;

    /// <summary>The bytes of segments, indexes and manifests that the store has sent.</summary>
    public long DownloadedBytes => Volatile.Read(ref _downloadedBytes);

    /// <summary>The cluster that new manifests name.</summary>
    public string? ClusterId { get; init; }

    /// <summary>The memory for chunks of about the usual size.</summary>
    public BufferPool ChunkMemory { get; } = new(chunkBytes, maxRetainedBlocks: 8);

    public string GetKey(RemoteSegment segment, string suffix) => GetFolder(segment.Partition) + GetBaseName(segment) + suffix;

    /// <summary>Returns the keys of a segment's objects, with the manifest first.</summary>
    internal string[] GetKeys(RemoteSegment segment) =>
        [GetKey(segment, ManifestSuffix), GetKey(segment, IndexesSuffix), GetKey(segment, LogSuffix)];

    internal Dictionary<string, long> List(RemotePartition partition) => store.List(GetFolder(partition)).ToDictionary();

    /// <summary>Like <see cref="List"/>, but omits the objects of some segments. A directory store does not read their sizes.</summary>
    internal Dictionary<string, long> ListExcept(RemotePartition partition, IEnumerable<RemoteSegment> segments)
    {
        var omitted = segments.Select(GetBaseName).ToHashSet().GetAlternateLookup<ReadOnlySpan<char>>();
        return store.List(GetFolder(partition), name => !omitted.Contains(Path.GetFileNameWithoutExtension(name))).ToDictionary();
    }

    /// <summary>Returns whether the store has an object in the folder of a topic.</summary>
    public bool HasObjects(string topic, Uuid topicId) => store.List($"{prefix}{topic}-{topicId}/").Any();

    internal bool HasManifest(RemoteSegment segment) => store.FindLength(GetKey(segment, ManifestSuffix)) is not null;

    /// <inheritdoc cref="IObjectStore.VerifyPermanent"/>
    internal void VerifyPermanent(RemoteSegment segment) => store.VerifyPermanent(GetKey(segment, LogSuffix));

    internal void Put(RemoteSegment segment, SegmentUpload upload, long nowMs, SeriesEnd[] predecessors)
    {
        byte[] indexes = [.. upload.Indexes.SelectMany(bytes => bytes)];
        var manifest = SegmentManifest.Create(segment, upload, new(ClusterId, nowMs, predecessors));
        store.Put(GetKey(segment, LogSuffix), upload, segment.SizeBytes);
        store.Put(GetKey(segment, IndexesSuffix), new MemorySource(indexes), indexes.Length);
        store.Put(GetKey(segment, ManifestSuffix), new MemorySource(manifest), manifest.Length);
        if (FindFault(segment, comparison: null, canReplace: true) is { } fault)
        {
            throw fault.Error;
        }
    }

    /// <summary>Deletes a segment's objects. The manifest is first, so that an object with a manifest is always complete.</summary>
    internal void Delete(RemoteSegment segment) => Array.ForEach(GetKeys(segment), store.Delete);

    /// <summary>
    /// Returns a fault if the store responds, but lacks one of the objects or has it with the wrong size, or if a given comparison fails.
    /// </summary>
    /// <param name="segment">The segment.</param>
    /// <param name="comparison">The comparison with a local log to run, or null.</param>
    /// <param name="canReplace">Whether the caller can replace a manifest that consumers can use, but that has a wrong checksum.</param>
    internal CopyFault? FindFault(RemoteSegment segment, CopyComparison? comparison, bool canReplace)
    {
        // This is the object that a failure names.
        var suffix = ManifestSuffix;
        try
        {
            VerifyLength(ManifestSuffix, null);
            var manifest = canReplace ? ParseManifest(segment).VerifyChecksum() : ParseManifest(segment);
            VerifyLength(LogSuffix, segment.SizeBytes);
            VerifyLength(IndexesSuffix, manifest.IndexesBytes);
            if (comparison is null)
            {
                return null;
            }

            var index = ParseChunkIndex(segment, manifest);
            suffix = LogSuffix;
            comparison.Run(index, manifest.Digests, number => LoadChunk(segment, index, number, cache: null));
            var problem =
                $"its record at offset {comparison.Difference} differs from this replica's, so the replica keeps its segments. "
                + "See 'After a start on old directories' in docs/operate/restore-from-tier.md";
            return comparison.Difference is null ? null : new(Describe(segment, suffix, problem), IsConflict: true);
        }
        catch (MalformedException e)
        {
            return new(Describe(segment, suffix, e.Message), IsConflict: false);
        }
        catch (TieredStorageException e) when (comparison is not null)
        {
            throw new TieredStorageException(
                $"{e.Message}. The replica must compare that copy with its records; see 'When the store fails' in "
                    + "docs/operate/tiered-storage.md"
            );
        }

        void VerifyLength(string next, long? expected)
        {
            suffix = next;
            var length = store.FindLength(GetKey(segment, suffix)) ?? throw new MalformedException("the object is missing");
            if (length != (expected ?? length))
            {
                throw new MalformedException($"it has {length} bytes instead of {expected}");
            }
        }
    }

    /// <summary>Returns the start offset and the ID in the name or key of a manifest, or null for any other object.</summary>
    internal static (long StartOffset, Uuid Id)? ParseName(string key) =>
        key.EndsWith(ManifestSuffix, StringComparison.Ordinal)
        && key[(key.LastIndexOf('/') + 1)..^ManifestSuffix.Length].Split('-', 2) is [{ Length: 20 } digits, var name]
        && long.TryParse(digits, NumberStyles.None, CultureInfo.InvariantCulture, out var start)
        && Uuid.TryParse(name, out var id)
            ? (start, id)
            : null;

    /// <summary>Rebuilds the metadata of a segment from its objects, given a listing that has them.</summary>
    /// <exception cref="MalformedException">The store responds, but the segment is corrupt.</exception>
    internal InspectedSegment Inspect(RemotePartition partition, string manifestKey, Dictionary<string, long> lengths) =>
        Inspect(partition, manifestKey, suffix => lengths.GetValueOrDefault(manifestKey[..^ManifestSuffix.Length] + suffix, -1));

    /// <summary>Rebuilds the metadata of a segment from its objects, given their listed lengths by suffix.</summary>
    /// <exception cref="MalformedException">The store responds, but the segment is corrupt.</exception>
    public InspectedSegment Inspect(RemotePartition partition, string manifestName, Func<string, long> findLength)
    {
        var (start, id) = ParseName(manifestName) ?? throw new MalformedException("the name is not that of a segment");
        var segment = new RemoteSegment(partition, id, start, start, []) { SizeBytes = 0, MaxTimestampMs = -1 };
        var bytes = ReadManifest(segment);
        segment = SegmentManifest.Complete(bytes, segment);
        var manifest = SegmentManifest.Parse(bytes, segment).VerifyChecksum();
        if (findLength(LogSuffix) != segment.SizeBytes || findLength(IndexesSuffix) != manifest.IndexesBytes)
        {
            throw new MalformedException("an object is missing or has the wrong size");
        }

        var history = LeaderEpochs.FromBytes(ReadIndex(segment, manifest, RemoteIndexKind.LeaderEpoch), "the epoch history");
        if (segment.EndOffset <= start || history.Entries is not [.., var last] || last.StartOffset > segment.EndOffset)
        {
            throw new MalformedException("the offsets contradict the epoch history");
        }

        return new(
            segment with
            {
                Epochs = [.. history.StartingAt(start).Entries],
                HasAborts = manifest.Indexes[(int)RemoteIndexKind.Transaction].Size > 0,
                State = RemoteSegmentState.CopyFinished,
            },
            history,
            manifest.Origin
        );
    }

    internal ChunkIndex ReadChunkIndex(RemoteSegment segment) => ReadIndexes(segment, (manifest, _) => ParseChunkIndex(segment, manifest));

    internal AbortedTransaction[] ReadAborted(RemoteSegment segment) =>
        ReadIndexes(segment, (_, read) =>
            ChunkIndex.ParseAborted(read(RemoteIndexKind.Transaction), segment.StartOffset, segment.EndOffset)
        );

    internal long FindSearchStart(RemoteSegment segment, ChunkIndex index, long timestampMs) =>
        ReadIndexes(segment, (_, read) => index.FindSearchStart(read(RemoteIndexKind.Timestamp), timestampMs));

    /// <summary>Returns what a log needs to continue after a segment.</summary>
    internal RemotePrefix ReadPrefix(RemoteSegment segment, long logStartOffset) =>
        ReadIndexes(segment, (manifest, _) => ParsePrefix(segment, manifest, logStartOffset));

    /// <summary>Like <see cref="ReadPrefix"/>, but returns null if the indexes are corrupt.</summary>
    public RemotePrefix? TryReadPrefix(RemoteSegment segment, long logStartOffset)
    {
        try
        {
            return ParsePrefix(segment, ParseManifest(segment), logStartOffset);
        }
        catch (MalformedException)
        {
            return null;
        }
    }

    /// <summary>Fills a buffer with bytes of a segment, without validating them.</summary>
    public void ReadBlock(RemoteSegment segment, long position, Span<byte> buffer) => ReadExactly(segment, LogSuffix, position, buffer);

    /// <summary>Reads and validates a chunk, through the cache if there is one. The caller must release its memory.</summary>
    internal RemoteChunk ReadChunk(RemoteSegment segment, ChunkIndex index, int number, IDownloadCache? cache = null) =>
        Validate(segment, LogSuffix, () => LoadChunk(segment, index, number, cache));

    private static string GetBaseName(RemoteSegment segment) =>
        string.Create(CultureInfo.InvariantCulture, $"{segment.StartOffset:D20}-{segment.Id}");

    private RemoteChunk LoadChunk(RemoteSegment segment, ChunkIndex index, int number, IDownloadCache? cache)
    {
        var length = index.GetLength(number);
        var memory = length > chunkBytes / 2 && length <= chunkBytes ? ChunkMemory.Rent() : BufferPool.RentUnpooled(length);
        try
        {
            if (cache?.TryRead(segment, index.GetPosition(number), memory.Span[..length]) == true)
            {
                try
                {
                    return index.Validate(number, memory, segment.LastEpoch);
                }
                catch (MalformedException)
                {
                    cache.Discard(segment);
                }
            }

            ReadBlock(segment, index.GetPosition(number), memory.Span[..length]);
            return index.Validate(number, memory, segment.LastEpoch);
        }
        catch
        {
            memory.Release();
            throw;
        }
    }

    private int Download(string key, long position, Span<byte> buffer)
    {
        var count = store.Read(key, position, buffer);
        Interlocked.Add(ref _downloadedBytes, count);
        return count;
    }

    private string GetFolder(RemotePartition partition) => $"{prefix}{partition.Topic}-{partition.TopicId}/{partition.Index}/";

    private SegmentManifest ParseManifest(RemoteSegment segment) => SegmentManifest.Parse(ReadManifest(segment), segment);

    private ChunkIndex ParseChunkIndex(RemoteSegment segment, SegmentManifest manifest) =>
        new(
            ReadIndex(segment, manifest, RemoteIndexKind.Offset),
            (segment.StartOffset, segment.EndOffset),
            segment.SizeBytes,
            manifest.MayHaveGaps,
            chunkBytes
        );

    private RemotePrefix ParsePrefix(RemoteSegment segment, SegmentManifest manifest, long logStartOffset) =>
        RemotePrefix.Parse(
            logStartOffset,
            segment.EndOffset,
            ReadIndex(segment, manifest, RemoteIndexKind.LeaderEpoch),
            ReadIndex(segment, manifest, RemoteIndexKind.ProducerSnapshot)
        );

    private byte[] ReadManifest(RemoteSegment segment)
    {
        using var bytes = new ByteWriter();
        var length = Download(GetKey(segment, ManifestSuffix), 0, bytes.Take(SegmentManifest.MaxBytes));
        return bytes.Written[..length].ToArray();
    }

    private T ReadIndexes<T>(RemoteSegment segment, Func<SegmentManifest, Func<RemoteIndexKind, byte[]>, T> parse)
    {
        var manifest = Validate(segment, ManifestSuffix, () => ParseManifest(segment));
        return Validate(segment, IndexesSuffix, () => parse(manifest, kind => ReadIndex(segment, manifest, kind)));
    }

    private byte[] ReadIndex(RemoteSegment segment, SegmentManifest manifest, RemoteIndexKind kind)
    {
        var (position, size, checksum) = manifest.Indexes[(int)kind];
        var bytes = new byte[size];
        ReadExactly(segment, IndexesSuffix, position, bytes);
        return checksum is null || checksum == Crc32C.Compute(bytes)
            ? bytes
            : throw new MalformedException($"the index at byte {position} has the wrong checksum");
    }

    private void ReadExactly(RemoteSegment segment, string suffix, long position, Span<byte> buffer)
    {
        if (!buffer.IsEmpty && Download(GetKey(segment, suffix), position, buffer) < buffer.Length)
        {
            throw Describe(segment, suffix, $"it ends before byte {position + buffer.Length}");
        }
    }

    private T Validate<T>(RemoteSegment segment, string suffix, Func<T> read)
    {
        try
        {
            return read();
        }
        catch (MalformedException e)
        {
            throw Describe(segment, suffix, e.Message);
        }
    }

    private TieredStorageException Describe(RemoteSegment segment, string suffix, string problem) =>
        new($"{GetKey(segment, suffix)} in {store.Location}: {problem}");
}
