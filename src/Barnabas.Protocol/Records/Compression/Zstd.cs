using Barnabas.Base;
using Barnabas.Base.Bytes;

namespace Barnabas.Protocol.Records.Compression;

/// <summary>Compresses a body into a single zstd frame.</summary>
internal static unsafe class Zstd
{
    [ThreadStatic]
    private static Context? s_context;

    public static void Compress(int level, ReadOnlySpan<byte> plain, ByteWriter output)
    {
        var library = ZstdLibrary.Best;
        var context = (s_context ??= new Context(library)).Handle;
        level = level == CompressionLevels.Default
            ? CompressionLevels.ZstdDefault
            : Math.Clamp(level, CompressionLevels.ZstdMin, CompressionLevels.ZstdMax);
        var start = output.Length;
        var room = output.Take(checked((int)library.CompressBound((nuint)plain.Length)));
        nuint written;
        fixed (byte* input = plain)
        {
            fixed (byte* into = room)
            {
                Check.That(!library.IsError(library.SetLevel(context, level)));
                written = library.Compress(context, into, (nuint)room.Length, input, (nuint)plain.Length);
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
internal sealed unsafe class ZstdInflater : Inflater
{
    private const int PieceBytes = 128 * 1024;

    [ThreadStatic]
    private static ZstdInflater? s_spare;

    private readonly ZstdLibrary _library;
    private readonly nint _context;
    private ZstdLibrary.Piece _input;
    private bool _insideFrame;

    internal ZstdInflater(ZstdLibrary library)
    {
        _library = library;
        _context = library.CreateDecompressor();
    }

    ~ZstdInflater() => _library.FreeDecompressor(_context);

    public static ZstdInflater Begin(byte* input, int length)
    {
        var inflater = s_spare ?? new ZstdInflater(ZstdLibrary.Best);
        s_spare = null;
        inflater.Take(input, length);
        return inflater;
    }

    internal void Take(byte* input, int length)
    {
        _library.ResetDecompressor(_context);
        _input = new ZstdLibrary.Piece { Bytes = input, Size = (nuint)length };
        _insideFrame = false;
    }

    public override bool Read(ByteWriter output)
    {
        if (_input.Position == _input.Size && !_insideFrame)
        {
            return false;
        }

        var start = output.Length;
        var room = output.Take(PieceBytes);
        var piece = new ZstdLibrary.Piece { Size = (nuint)room.Length };
        var before = _input.Position;
        nuint left;
        fixed (byte* into = room)
        {
            piece.Bytes = into;
            fixed (ZstdLibrary.Piece* input = &_input)
            {
                left = _library.Decompress(_context, &piece, input);
            }
        }

        if (_library.IsError(left))
        {
            throw new MalformedException("zstd: the frame is invalid");
        }

        _insideFrame = left != 0;
        if (_insideFrame && piece.Position == 0 && before == _input.Position)
        {
            throw new MalformedException("zstd: the frame is truncated");
        }

        output.Truncate(start + (int)piece.Position);
        return true;
    }

    public override void Dispose() => s_spare = this;
}
