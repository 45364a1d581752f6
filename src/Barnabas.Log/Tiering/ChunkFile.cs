using Barnabas.Base.Bytes;
using Barnabas.Base.Seams;
using Barnabas.Log.Indexes;

namespace Barnabas.Log.Tiering;

/// <summary>
/// Presents a chunk as the read-only file of one slice, so that readers need not distinguish the tiers. Disposing it releases one reference
/// to the chunk's memory. Immutable.
/// </summary>
internal sealed class ChunkFile(RemoteChunk chunk, IReadOnlyList<AbortedTransaction> aborted) : IDiskFile
{
    /// <summary>The aborted transactions that overlap the slice, if it was read up to the last stable offset.</summary>
    public IReadOnlyList<AbortedTransaction> Aborted => aborted;

    public string Path => "a remote segment";

    public long Length => chunk.Bytes.Length;

    public ReadOnlySpan<byte> InMemory => chunk.Bytes;

    // Copying a whole chunk to a socket takes several times as long as a request of a live client.
    public int MaxBytesPerTurn => 128 << 10;

    public int Read(Span<byte> buffer, long position) => MemorySource.Copy(chunk.Bytes, buffer, position);

    public void Write(ReadOnlySpan<byte> bytes, long position) => throw new NotSupportedException();

    public void Write(ReadOnlySpan<BytePiece> pieces, long position) => throw new NotSupportedException();

    public void Truncate(long length) => throw new NotSupportedException();

    public void Reserve(long length) => throw new NotSupportedException();

    public void Sync() => throw new NotSupportedException();

    public void Dispose() => chunk.Memory.Release();
}
