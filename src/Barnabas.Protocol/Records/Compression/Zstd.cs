using Barnabas.Base;
using Barnabas.Base.Bytes;

namespace Barnabas.Protocol.Records.Compression;

/// <summary>Compresses a body into a single zstd frame.</summary>
internal static unsafe class Zstd
{
    [ThreadStatic]
    private static Context? s_context;

    public static void Compress(int level, ReadOnlySpan<byte> uncompressed, ByteWriter output)
    {
        var library = ZstdLibrary.Preferred;
        var context = (s_context ??= new Context(library)).Handle;
        level =
            level == CompressionLevels.Default
                ? CompressionLevels.ZstdDefault
                : Math.Clamp(level, CompressionLevels.MinZstd, CompressionLevels.MaxZstd);
        var start = output.Length;
        var destination = output.Take(checked((int)library.CompressBound((nuint)uncompressed.Length)));
        nuint written;
        fixed (byte* input = uncompressed)
        {
            fixed (byte* into = destination)
            {
                Check.That(!library.IsError(library.SetLevel(context, level)));
                written = library.Compress(context, into, (nuint)destination.Length, input, (nuint)uncompressed.Length);
            }
        }

        Check.That(!library.IsError(written));
        output.Truncate(start + (int)written);
    }

    /// <summary>A compression context. Owned by the thread that created it.</summary>
    private sealed class Context(ZstdLibrary library)
    {
        public readonly nint Handle = library.CreateCompressor();

        ~Context() => library.FreeCompressor(Handle);
    }
}

/// <summary>Decompresses zstd bodies of one or more frames.</summary>
internal sealed unsafe class ZstdDecompressor : Decompressor
{
    private const int ChunkBytes = 128 * 1024;

    [ThreadStatic]
    private static ZstdDecompressor? s_spare;

    private readonly ZstdLibrary _library;
    private readonly nint _context;
    private ZstdLibrary.ZstdBuffer _input;
    private bool _insideFrame;

    internal ZstdDecompressor(ZstdLibrary library)
    {
        _library = library;
        _context = library.CreateDecompressor();
    }

    ~ZstdDecompressor() => _library.FreeDecompressor(_context);

    public static ZstdDecompressor Begin(byte* input, int length)
    {
        var decompressor = s_spare ?? new ZstdDecompressor(ZstdLibrary.Preferred);
        s_spare = null;
        decompressor.Reset(input, length);
        return decompressor;
    }

    internal void Reset(byte* input, int length)
    {
        _library.ResetDecompressor(_context);
        _input = new ZstdLibrary.ZstdBuffer { Bytes = input, Size = (nuint)length };
        _insideFrame = false;
    }

    public override bool Read(ByteWriter output)
    {
        if (_input.Position == _input.Size && !_insideFrame)
        {
            return false;
        }

        var start = output.Length;
        var destination = output.Take(ChunkBytes);
        var outputBuffer = new ZstdLibrary.ZstdBuffer { Size = (nuint)destination.Length };
        var before = _input.Position;
        nuint result;
        fixed (byte* into = destination)
        {
            outputBuffer.Bytes = into;
            fixed (ZstdLibrary.ZstdBuffer* input = &_input)
            {
                result = _library.Decompress(_context, &outputBuffer, input);
            }
        }

        if (_library.IsError(result))
        {
            throw new MalformedException("zstd: the frame is invalid");
        }

        _insideFrame = result != 0;
        if (_insideFrame && outputBuffer.Position == 0 && before == _input.Position)
        {
            throw new MalformedException("zstd: the frame is truncated");
        }

        output.Truncate(start + (int)outputBuffer.Position);
        return true;
    }

    public override void Dispose() => s_spare = this;
}
