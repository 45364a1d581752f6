using Barnabas.Base;
using Barnabas.Base.Seams;
using Barnabas.Log;
using Barnabas.Log.Batches;
using Barnabas.Log.Directories;
using Barnabas.Log.Indexes;
using Barnabas.Log.Lookups;
using Barnabas.Log.Producers;
using Barnabas.Log.Recovery;
using Barnabas.Log.Segments;

namespace Barnabas.Tests.Corruption;

/// <summary>
/// Opens a corrupted copy of a data directory as a broker does, and compares what it serves with what was written. It must serve only
/// written data, retain all data that the corruption did not reach, and report what is unusable. Used once.
/// </summary>
internal sealed class CorruptedDirectory(WrittenDirectory written, MemoryDisk disk, string path, TouchedFiles touched)
{
    private static readonly Uuid NewId = new(1, 2);
    private const long NowMs = 1_000_000;
    private readonly Dictionary<string, byte[]> _corruptedSnapshots = touched
        .Paths.Where(file => file.EndsWith(SegmentNames.ProducerSnapshot, StringComparison.Ordinal) && disk.FileExists(file))
        .ToDictionary(file => file, file => SmallFile.Read(disk, file), StringComparer.Ordinal);

    private DirectoryCheckpoint? _recoveryPoints;

    /// <summary>The numbers of partitions that were opened and that were rejected with an error.</summary>
    public (int Opened, int Rejected) Logs { get; private set; }

    /// <summary>Whether the directory was opened, rather than rejected as a whole.</summary>
    public bool IsOpen { get; private set; }

    /// <summary>Fails if the directory serves data that was not written, or loses data unnecessarily.</summary>
    public void Check()
    {
        LogDirectory directory;
        try
        {
            if (LogDirectory.Inspect(disk, path) == DirectoryKind.Empty)
            {
                Assert.Fail("a directory with partitions was classified as empty");
            }

            directory = LogDirectory.Open(disk, path, NewId);
        }
        catch (Exception e) when (e is IOException or LogDirectoryException)
        {
            Assert.Contains(path, e.Message);
            Assert.Contains(touched.Paths, file => Path.GetDirectoryName(file) == path);
            return;
        }

        IsOpen = true;
        foreach (var found in directory.Partitions)
        {
            Check(directory, found);
        }

        foreach (var lost in written.Batches.Keys.Where(folder => directory.Partitions.All(found => found.Path != folder)))
        {
            Assert.Fail($"{lost} was not found");
        }

        directory.Dispose();
    }

    private void Check(LogDirectory directory, PartitionDirectory found)
    {
        OpenedLog opened;
        try
        {
            opened = directory.OpenLog(found, LogConfig.Default with { IndexIntervalBytes = 100 }, NowMs);
        }
        catch (IOException e)
        {
            Logs = Logs with { Rejected = Logs.Rejected + 1 };
            Assert.True(IsTouched(found.Path), $"{found.Path} was not modified but was rejected: {e.Message}");
            Assert.Contains(found.Path, e.Message);
            return;
        }

        Logs = Logs with { Opened = Logs.Opened + 1 };
        var view = opened.Log.Publish(opened.Log.LogEndOffset);
        var served = Read(view, found.Path, directory.WasClean);
        CheckNothingLost(found.Path, view, served, directory.WasClean);
        _ = IsCorrupt(() => LogLookup.ByTimestamp(view, NowMs));
        _ = IsCorrupt(() => LogLookup.MaxTimestamp(view));
        opened.Log.Close();
    }

    /// <summary>Reads the log as a consumer does, and returns the base offsets of the batches that were served.</summary>
    private HashSet<long> Read(LogView view, string folder, bool wasClean)
    {
        var served = new HashSet<long>();
        for (var offset = view.LogStartOffset; offset < view.LogEndOffset; )
        {
            var slice = default(LogSlice);
            if (
                IsCorrupt(() => slice = view.Slice(offset, 1 << 20, ReadLimit.LogEnd, minOneBatch: true))
                || slice.ErrorCode == ErrorCode.CorruptMessage
                || (slice.ErrorCode == ErrorCode.None && slice.Bytes.IsEmpty)
            )
            {
                offset = NextWritten(folder, offset);
                continue;
            }

            Assert.Equal(ErrorCode.None, slice.ErrorCode);
            var file = slice.Bytes.Data.Path;
            var bytes = new byte[slice.Bytes.Length];
            Assert.Equal(bytes.Length, slice.Bytes.Data.Read(bytes, slice.Bytes.Position));
            slice.Bytes.Release();
            var next = VerifyBatches(bytes, file, folder, wasClean, served);
            offset = next > offset ? next : NextWritten(folder, offset);
        }

        return served;
    }

    /// <summary>Returns whether a read finds corruption that recovery had no reason to look for. Such a request fails.</summary>
    private static bool IsCorrupt(Action read)
    {
        try
        {
            read();
            return false;
        }
        catch (CorruptLogException)
        {
            return true;
        }
    }

    /// <summary>
    /// Returns the next written offset, at which a blocked reader resumes. Incrementing is too slow, because the gap may be huge.
    /// </summary>
    private long NextWritten(string folder, long offset) =>
        written.Batches[folder].Select(batch => batch.BaseOffset).FirstOrDefault(next => next > offset, long.MaxValue);

    /// <summary>
    /// Asserts that every batch is as written, or is in a file that recovery had no reason to read. Returns the next offset to read.
    /// </summary>
    private long VerifyBatches(ReadOnlySpan<byte> bytes, string file, string folder, bool wasClean, HashSet<long> served)
    {
        var next = -1L;
        while (StoredBatch.TryRead(bytes, out var frame) && frame.SizeBytes <= bytes.Length)
        {
            var batch = bytes[..(int)frame.SizeBytes];
            var isWritten = false;
            foreach (var known in written.ByOffset[frame.BaseOffset])
            {
                isWritten |= known.Bytes.Length == batch.Length && known.IsSameAs(batch);
            }

            if (!isWritten && frame.SizeBytes == bytes.Length && FindShiftedBatch(folder, frame.BaseOffset, bytes.ToArray()) is { } moved)
            {
                served.Add(moved.BaseOffset);
                return frame.LastOffset + 1;
            }

            Assert.True(
                isWritten || (IsTrusted(file, folder, wasClean) && touched.Contains(file)),
                $"{file} serves a batch at offset {frame.BaseOffset} that differs from what was written"
            );
            if (isWritten)
            {
                served.Add(frame.BaseOffset);
                next = frame.LastOffset + 1;
            }

            bytes = bytes[batch.Length..];
        }

        Assert.True(bytes.IsEmpty || IsTrusted(file, folder, wasClean), $"{file} serves {bytes.Length} bytes that are not a batch");
        return next;
    }

    /// <summary>
    /// Finds the written batch if corruption only increased its base offset. The CRC does not cover the offset, so this is undetectable in
    /// the last batch of a read.
    /// </summary>
    private WrittenBatch? FindShiftedBatch(string folder, long offset, byte[] bytes) =>
        written
            .Batches[folder]
            .FirstOrDefault(known =>
                touched.Contains(known.File) && offset > known.BaseOffset && known.Bytes.AsSpan(8).SequenceEqual(bytes.AsSpan(8))
            );

    private void CheckNothingLost(string folder, LogView view, HashSet<long> served, bool wasClean)
    {
        var intact = written.IntactState[folder];
        var isStartKnown = !touched.Contains(Path.Join(path, OffsetCheckpoint.LogStarts));
        var isStartRight = view.LogStartOffset <= intact.Start || !isStartKnown || HasLostFirst(folder);
        Assert.True(isStartRight, $"{folder} begins at {view.LogStartOffset}");
        if (!isStartKnown)
        {
            return;
        }

        foreach (var batch in written.Batches[folder].Where(batch => batch.LastOffset >= intact.Start))
        {
            var isReached =
                touched.Overlaps(batch.File, batch.Position, batch.Position + batch.Bytes.Length)
                || (touched.Contains(batch.File) && IsTrusted(batch.File, folder, wasClean));
            Assert.True(
                isReached || served.Contains(batch.BaseOffset),
                $"{batch.File} lost offset {batch.BaseOffset} at {batch.Position}, which was not corrupted"
            );
        }

        if (!touched.Paths.Any(file => file.StartsWith(folder + "/", StringComparison.Ordinal) && IsData(file)))
        {
            CheckAborted(folder, view, intact.Aborted, wasClean);
        }
    }

    /// <summary>
    /// Checks the aborted transactions. The transaction index has no checksum, so unless its segment is recovered, plausible entries are
    /// trusted and a missing file goes unnoticed. A valid producer snapshot is also trusted, even if it belongs to another partition.
    /// </summary>
    private void CheckAborted(string folder, LogView view, IReadOnlyList<AbortedTransaction> intact, bool wasClean)
    {
        var aborted = view.GetAbortedTransactions(view.LogStartOffset, view.LogEndOffset);
        Assert.All(aborted, entry => Assert.InRange(entry.LastOffset, entry.FirstOffset, view.LogEndOffset - 1));
        var isTrusted = touched.Paths.Any(file =>
            file.StartsWith(folder + "/", StringComparison.Ordinal)
            && (
                IsValidSnapshot(file)
                || (
                    file.EndsWith(SegmentNames.TransactionIndex, StringComparison.Ordinal)
                    && IsTrusted(Path.ChangeExtension(file, SegmentNames.Data), folder, wasClean)
                )
            )
        );
        if (!isTrusted)
        {
            Assert.Equal<AbortedTransaction>(intact.Order(ByMarker), aborted.Order(ByMarker));
        }
    }

    private bool IsValidSnapshot(string file) =>
        file.EndsWith(SegmentNames.ProducerSnapshot, StringComparison.Ordinal)
        && _corruptedSnapshots.TryGetValue(file, out var bytes)
        && ProducerSnapshot.TryLoad(bytes, ParseOffset(file), new ProducerStates());

    private static readonly Comparer<AbortedTransaction> ByMarker = Comparer<AbortedTransaction>.Create(
        (one, other) => one.LastOffset.CompareTo(other.LastOffset)
    );

    private static bool IsData(string file) => file.EndsWith(SegmentNames.Data, StringComparison.Ordinal);

    private bool IsTouched(string folder) => touched.Paths.Any(file => file.StartsWith(folder + "/", StringComparison.Ordinal));

    private bool HasLostFirst(string folder) => written.Batches[folder] is [var first, ..] && touched.Contains(first.File);

    /// <summary>
    /// Returns whether recovery skips the file, because the log was closed cleanly or the segment is below the recovery point.
    /// </summary>
    private bool IsTrusted(string file, string folder, bool wasClean)
    {
        if (folder.EndsWith("__cluster_metadata-0", StringComparison.Ordinal))
        {
            return false;
        }

        var next = written
            .Files.Where(other => IsData(other) && Path.GetDirectoryName(other) == folder)
            .SkipWhile(other => other != file)
            .Skip(1)
            .FirstOrDefault();
        return wasClean || (next is not null && GetRecoveryPoint(folder) >= ParseOffset(next));
    }

    private static long ParseOffset(string file) => long.Parse(Path.GetFileNameWithoutExtension(file));

    private long GetRecoveryPoint(string folder)
    {
        _recoveryPoints ??= new DirectoryCheckpoint(disk, Path.Join(path, OffsetCheckpoint.RecoveryPoints));
        Assert.True(TopicPartition.TryParse(Path.GetFileName(folder), out var partition));
        return _recoveryPoints.FindLoaded(partition) ?? 0;
    }
}
