using Barnabas.Base.Seams;

namespace Barnabas.Log.Journal;

/// <summary>
/// A file of the shared journal in which each frame is synced before the next one is written. A sync that changes the length of a file
/// needs three or four disk requests instead of one, so the file grows in large steps, and is overwritten again after a checkpoint. Owned
/// by the loop that writes it, and between its uses by the loop that runs checkpoints. Every method blocks, and may throw
/// <see cref="IOException"/>.
/// </summary>
public sealed class SyncedJournalFile : IDisposable
{
    private const int MinGrowthBytes = 16 << 10,
        SmallFrameGrowthBytes = 128 << 10,
        MaxGrowthBytes = 1 << 20,
        FramesPerGrowth = 16;

    // Writing zeros first would cost a larger frame more than the requests that it saves.
    private const int MaxPaddedFrameBytes = 128 << 10;

    private readonly IDiskFile _file;
    private ulong _salt;
    private long _length = JournalFormat.SyncedHeaderBytes,
        _sizeBytes;

    /// <summary>Writes and syncs the header of an empty file.</summary>
    internal SyncedJournalFile(IDiskFile file, ulong salt)
    {
        _file = file;
        file.BypassCache();
        Reset(salt);
    }

    /// <summary>The full path.</summary>
    public string Path => _file.Path;

    /// <summary>The end of the last frame, in bytes. Thread-safe.</summary>
    public long SizeBytes => Volatile.Read(ref _sizeBytes);

    /// <summary>
    /// Writes a frame to blocks of its own, so that a torn write cannot damage an earlier one, and syncs it. Returns the number of bytes by
    /// which the file has grown. Only a <see cref="ResourceExhaustedException"/> permits further frames.
    /// </summary>
    public int Append(SyncedFrame frame)
    {
        var frameBytes = frame.BlockBytes;
        var isPadded = _sizeBytes + frameBytes > _length && frameBytes <= MaxPaddedFrameBytes;

        // The frame's acknowledgments wait for the zeros, so larger steps would raise the p99 latency of small frames.
        var maxGrowth = Math.Clamp((long)frameBytes * FramesPerGrowth, SmallFrameGrowthBytes, MaxGrowthBytes);
        var bytes = frame.Seal(_salt, frameBytes + (isPadded ? (int)Math.Clamp(_length, MinGrowthBytes, maxGrowth) : 0));
        FaultPoint.Here("journal.before-append");
        _file.Write(bytes, _sizeBytes);
        FaultPoint.Here("journal.before-sync");
        _file.Sync();
        frame.OnSynced();
        var growth = (int)Math.Max(0, _sizeBytes + bytes.Length - _length);
        _length += growth;
        Volatile.Write(ref _sizeBytes, _sizeBytes + frameBytes);
        return growth;
    }

    /// <summary>
    /// Durably invalidates all frames with a new random salt. The two copies of the header are replaced one after the other, so that a
    /// power failure always leaves a valid one.
    /// </summary>
    public void Reset(ulong salt)
    {
        var (array, start) = SyncedFrame.AllocateBlocks(IDiskFile.BlockBytes);
        var block = array.AsSpan(start, IDiskFile.BlockBytes);
        block.Clear();
        JournalFormat.WriteFileHeader(block, JournalFormat.SyncedVersion, salt);
        for (var position = 0; position < JournalFormat.SyncedHeaderBytes; position += block.Length)
        {
            _file.Write(block, position);
            FaultPoint.Here("journal.before-header-sync");
            _file.Sync();
        }

        _salt = salt;
        Volatile.Write(ref _sizeBytes, JournalFormat.SyncedHeaderBytes);
    }

    /// <inheritdoc/>
    public void Dispose() => _file.Dispose();
}
