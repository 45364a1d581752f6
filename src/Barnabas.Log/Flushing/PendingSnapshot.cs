namespace Barnabas.Log.Flushing;

/// <summary>A producer snapshot that a flush job will write. Thread-safe.</summary>
internal sealed class PendingSnapshot(long offset, byte[] bytes)
{
    private byte[]? _bytes = bytes;

    public long Offset => offset;

    /// <summary>The contents, or null once the file exists.</summary>
    public byte[]? Bytes => Volatile.Read(ref _bytes);

    public void OnWritten() => Volatile.Write(ref _bytes, null);
}
