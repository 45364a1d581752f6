using Barnabas.Base;
using Barnabas.Base.Bytes;
using Barnabas.Protocol.Records.Compression;
using Barnabas.Shared;

namespace Barnabas.Tests.Protocol.Records.Compression;

/// <summary>Checks that the system's libzstd and the bundled managed implementation are interchangeable.</summary>
public sealed unsafe class ZstdLibraryTests
{
    private static readonly byte[] Text = Enumerable.Range(0, 60_000).SelectMany(i => BitConverter.GetBytes(i / 7)).ToArray();

    [Fact]
    public void Managed_codec_works_without_the_system_library() => AssertWorks(new ManagedZstd(), new ManagedZstd());

    [PeerFact(Need.Linux)]
    public void Native_and_managed_codecs_read_each_other()
    {
        var native = NativeZstd.TryLoad();
        Assert.NotNull(native);
        Assert.Same(native.GetType(), ZstdLibrary.Preferred.GetType());
        AssertWorks(native, new ManagedZstd());
        AssertWorks(new ManagedZstd(), native);
    }

    [Fact]
    public void Missing_or_incomplete_library_is_not_loaded()
    {
        Assert.Null(NativeZstd.TryLoad("libnone-such.so.1", "none-such.dll"));
        Assert.Null(
            NativeZstd.TryLoad(
                OperatingSystem.IsWindows() ? "kernel32.dll"
                : OperatingSystem.IsMacOS() ? "libSystem.dylib"
                : "libc.so.6"
            )
        );
    }

    private static void AssertWorks(ZstdLibrary writer, ZstdLibrary reader)
    {
        foreach (var level in new[] { -5, 1, 3, 19 })
        {
            var frame = Compress(writer, level);
            Assert.Equal(Text, Read(reader, [.. frame, .. frame])[Text.Length..]);
            Assert.Throws<MalformedException>(() => Read(reader, frame[..^5]));
            frame[10] ^= 0x55;
            frame[^3] ^= 0x55;
            try
            {
                Read(reader, frame);
            }
            catch (MalformedException) { }
        }
    }

    private static byte[] Compress(ZstdLibrary library, int level)
    {
        var context = library.CreateCompressor();
        var output = new byte[(int)library.CompressBound((nuint)Text.Length)];
        Assert.False(library.IsError(library.SetLevel(context, level)));
        fixed (
            byte* from = Text,
                into = output
        )
        {
            Assert.True(library.IsError(library.Compress(context, into, 10, from, (nuint)Text.Length)));
            var size = library.Compress(context, into, (nuint)output.Length, from, (nuint)Text.Length);
            Assert.False(library.IsError(size));
            library.FreeCompressor(context);
            return output[..(int)size];
        }
    }

    private static byte[] Read(ZstdLibrary library, byte[] body)
    {
        using var output = new ByteWriter();
        var inflater = new ZstdDecompressor(library);
        fixed (byte* input = body)
        {
            inflater.Reset(input, body.Length);
            while (inflater.Read(output)) { }
        }

        return output.Written.ToArray();
    }
}
