using Barnabas.Base.Seams;
using Barnabas.Log.Segments;

namespace Barnabas.Broker.ColdReading;

/// <summary>
/// Reads a segment from its cold blocks, and the rest from its file. The page cache does not have the bytes of a block, so each batch
/// header that a fetch looks up would otherwise cost a disk read. Thread-safe.
/// </summary>
internal sealed class ColdSegment(ColdBlockCache cache, SliceOrigin origin, IDiskFile file) : IByteSource
{
    /// <inheritdoc/>
    public int Read(Span<byte> buffer, long position)
    {
        var done = 0;
        while (done < buffer.Length && cache.TryPeek(origin, (int)position + done) is { } block)
        {
            try
            {
                block.Load(file);
                done += block.Read(buffer[done..], position + done - block.Start);
            }
            finally
            {
                block.Release();
            }
        }

        return done == buffer.Length ? done : done + file.Read(buffer[done..], position + done);
    }
}
