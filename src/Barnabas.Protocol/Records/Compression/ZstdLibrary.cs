using System.Runtime.InteropServices;
using ZstdSharp.Unsafe;
using Managed = ZstdSharp.Unsafe.Methods;

namespace Barnabas.Protocol.Records.Compression;

/// <summary>
/// The libzstd functions that this project uses. The system library is preferred because it takes about a third less time than the built-in
/// port, which is the fallback. A context is valid only with the implementation that created it. Stateless.
/// </summary>
internal abstract unsafe class ZstdLibrary
{
    /// <summary>The system library if it is available, otherwise the built-in port.</summary>
    public static readonly ZstdLibrary Preferred = NativeZstd.TryLoad() ?? (ZstdLibrary)new ManagedZstd();

    public abstract nint CreateDecompressor();

    public abstract void FreeDecompressor(nint context);

    public abstract void ResetDecompressor(nint context);

    /// <summary>
    /// Decompresses input, and advances both buffer positions. Returns 0 at the end of a frame, an error code on failure, or another
    /// nonzero value if the frame is not finished.
    /// </summary>
    public abstract nuint Decompress(nint context, ZstdBuffer* output, ZstdBuffer* input);

    public abstract nint CreateCompressor();

    public abstract void FreeCompressor(nint context);

    public abstract nuint SetLevel(nint context, int level);

    /// <summary>Writes one frame, and returns its size or an error code.</summary>
    public abstract nuint Compress(nint context, byte* output, nuint outputBytes, byte* input, nuint inputBytes);

    public abstract nuint CompressBound(nuint inputBytes);

    /// <summary>Returns whether a result is an error code. Error codes are the largest unsigned values.</summary>
    public bool IsError(nuint result) => result > unchecked((nuint)(-MaxErrorCode));

    private const int MaxErrorCode = 120;

    /// <summary>A buffer and the library's position in it.</summary>
    [StructLayout(LayoutKind.Sequential)]
    public struct ZstdBuffer
    {
        public byte* Bytes;
        public nuint Size,
            Position;
    }
}

/// <summary>ZstdSharp, a C# port of libzstd. Stateless.</summary>
internal sealed unsafe class ManagedZstd : ZstdLibrary
{
    public override nint CreateDecompressor() => (nint)Managed.ZSTD_createDCtx();

    public override void FreeDecompressor(nint context) => Managed.ZSTD_freeDCtx((ZSTD_DCtx_s*)context);

    public override void ResetDecompressor(nint context) =>
        Managed.ZSTD_DCtx_reset((ZSTD_DCtx_s*)context, ZSTD_ResetDirective.ZSTD_reset_session_only);

    public override nuint Decompress(nint context, ZstdBuffer* output, ZstdBuffer* input) =>
        Managed.ZSTD_decompressStream((ZSTD_DCtx_s*)context, (ZSTD_outBuffer_s*)output, (ZSTD_inBuffer_s*)input);

    public override nint CreateCompressor() => (nint)Managed.ZSTD_createCCtx();

    public override void FreeCompressor(nint context) => Managed.ZSTD_freeCCtx((ZSTD_CCtx_s*)context);

    public override nuint SetLevel(nint context, int level) =>
        Managed.ZSTD_CCtx_setParameter((ZSTD_CCtx_s*)context, ZSTD_cParameter.ZSTD_c_compressionLevel, level);

    public override nuint Compress(nint context, byte* output, nuint outputBytes, byte* input, nuint inputBytes) =>
        Managed.ZSTD_compress2((ZSTD_CCtx_s*)context, output, outputBytes, input, inputBytes);

    public override nuint CompressBound(nuint inputBytes) => Managed.ZSTD_compressBound(inputBytes);
}

/// <summary>The system's libzstd, 1.4 or newer. Immutable.</summary>
internal sealed unsafe class NativeZstd : ZstdLibrary
{
    private const int ResetSessionOnly = 1,
        ParameterLevel = 100;
    private readonly delegate* unmanaged<nint> _createDCtx,
        _createCCtx;
    private readonly delegate* unmanaged<nint, nuint> _freeDCtx,
        _freeCCtx;
    private readonly delegate* unmanaged<nint, int, nuint> _resetDCtx;
    private readonly delegate* unmanaged<nint, ZstdBuffer*, ZstdBuffer*, nuint> _decompressStream;
    private readonly delegate* unmanaged<nint, int, int, nuint> _setParameter;
    private readonly delegate* unmanaged<nint, byte*, nuint, byte*, nuint, nuint> _compress2;
    private readonly delegate* unmanaged<nuint, nuint> _compressBound;

    private NativeZstd(nint library, out bool isComplete)
    {
        isComplete = true;
        _createDCtx = (delegate* unmanaged<nint>)Find(library, "ZSTD_createDCtx", ref isComplete);
        _freeDCtx = (delegate* unmanaged<nint, nuint>)Find(library, "ZSTD_freeDCtx", ref isComplete);
        _resetDCtx = (delegate* unmanaged<nint, int, nuint>)Find(library, "ZSTD_DCtx_reset", ref isComplete);
        _decompressStream = (delegate* unmanaged<nint, ZstdBuffer*, ZstdBuffer*, nuint>)Find(
            library,
            "ZSTD_decompressStream",
            ref isComplete
        );
        _createCCtx = (delegate* unmanaged<nint>)Find(library, "ZSTD_createCCtx", ref isComplete);
        _freeCCtx = (delegate* unmanaged<nint, nuint>)Find(library, "ZSTD_freeCCtx", ref isComplete);
        _setParameter = (delegate* unmanaged<nint, int, int, nuint>)Find(library, "ZSTD_CCtx_setParameter", ref isComplete);
        _compress2 = (delegate* unmanaged<nint, byte*, nuint, byte*, nuint, nuint>)Find(library, "ZSTD_compress2", ref isComplete);
        _compressBound = (delegate* unmanaged<nuint, nuint>)Find(library, "ZSTD_compressBound", ref isComplete);
    }

    /// <summary>Loads the library by its platform-specific name. Returns null if it is missing or too old.</summary>
    public static NativeZstd? TryLoad() =>
        TryLoad("libzstd.so.1", "libzstd.1.dylib", "libzstd.dylib", "libzstd.dll", "zstd.dll", "libzstd.so");

    /// <summary>Like <see cref="TryLoad()"/>, but tries the given names.</summary>
    public static NativeZstd? TryLoad(params ReadOnlySpan<string> names)
    {
        foreach (var name in names)
        {
            if (NativeLibrary.TryLoad(name, out var library))
            {
                var zstd = new NativeZstd(library, out var isComplete);
                return isComplete ? zstd : null;
            }
        }

        return null;
    }

    public override nint CreateDecompressor() => _createDCtx();

    public override void FreeDecompressor(nint context) => _freeDCtx(context);

    public override void ResetDecompressor(nint context) => _resetDCtx(context, ResetSessionOnly);

    public override nuint Decompress(nint context, ZstdBuffer* output, ZstdBuffer* input) => _decompressStream(context, output, input);

    public override nint CreateCompressor() => _createCCtx();

    public override void FreeCompressor(nint context) => _freeCCtx(context);

    public override nuint SetLevel(nint context, int level) => _setParameter(context, ParameterLevel, level);

    public override nuint Compress(nint context, byte* output, nuint outputBytes, byte* input, nuint inputBytes) =>
        _compress2(context, output, outputBytes, input, inputBytes);

    public override nuint CompressBound(nuint inputBytes) => _compressBound(inputBytes);

    private static nint Find(nint library, string function, ref bool isComplete)
    {
        if (NativeLibrary.TryGetExport(library, function, out var address))
        {
            return address;
        }

        isComplete = false;
        return 0;
    }
}
