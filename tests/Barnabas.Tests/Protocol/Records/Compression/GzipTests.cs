using System.IO.Compression;
using Barnabas.Base;
using Barnabas.Base.Bytes;
using Barnabas.Protocol.Records;
using Barnabas.Protocol.Records.Compression;

namespace Barnabas.Tests.Protocol.Records.Compression;

/// <summary>Covers the gzip framing around the runtime's zlib: truncation, trailers, several members and trailing bytes.</summary>
public sealed class GzipTests
{
    private const int HeaderBytes = 10,
        TrailerBytes = 8,
        FlagsAt = 3;

    /// <summary>The larger sizes span several of the runtime's 8 KiB input reads and several 64 KiB output chunks.</summary>
    public static TheoryData<int, int> SizesAndLevels =>
        new()
        {
            { 1, 6 },
            { 300, 0 },
            { 300, 6 },
            { 20_000, 1 },
            { 65_536, 6 },
            { 150_000, 0 },
        };

    [Theory, MemberData(nameof(SizesAndLevels))]
    public void Truncated_body_is_rejected(int size, int level)
    {
        var body = Compress(CreateContent(size), level);
        foreach (
            var length in Enumerable.Range(0, body.Length).Where(length => length < 30 || length > body.Length - 30 || length % 4099 == 0)
        )
        {
            Assert.Throws<MalformedException>(() => Decompress(body[..length]));
        }
    }

    [Theory, MemberData(nameof(SizesAndLevels))]
    public void Wrong_checksum_or_length_is_rejected_in_any_member(int size, int level)
    {
        var member = Compress(CreateContent(size), level);
        for (var fromEnd = 1; fromEnd <= TrailerBytes; fromEnd++)
        {
            byte[] corrupt = [.. member];
            corrupt[^fromEnd] ^= 1;
            Assert.Throws<MalformedException>(() => Decompress(corrupt));
            Assert.Throws<MalformedException>(() => Decompress([.. corrupt, .. member]));
            Assert.Throws<MalformedException>(() => Decompress([.. member, .. corrupt]));
        }
    }

    [Theory, MemberData(nameof(SizesAndLevels))]
    public void Correct_trailer_is_rejected_unless_it_directly_follows_the_data(int size, int level)
    {
        var body = Compress(CreateContent(size), level);
        Assert.Throws<MalformedException>(() => Decompress([.. body[..^TrailerBytes], 0, .. body[^TrailerBytes..]]));
    }

    [Theory, MemberData(nameof(SizesAndLevels))]
    public void Members_are_concatenated_and_trailing_bytes_are_ignored(int size, int level)
    {
        var content = CreateContent(size);
        var member = Compress(content, level);
        Assert.Equal(content, Decompress(member));
        Assert.Equal([.. content, .. content, .. content], Decompress([.. member, .. member, .. member]));
        for (var length = 1; length < HeaderBytes; length++)
        {
            Assert.Equal(content, Decompress([.. member, .. member[..length]]));
        }

        Assert.Throws<MalformedException>(() => Decompress([.. member, .. member[..HeaderBytes]]));
    }

    [Fact]
    public void Reserved_header_flags_are_ignored()
    {
        var content = CreateContent(300);
        var body = Compress(content, 6);
        body[FlagsAt] |= 0xE0;
        Assert.Equal(content, Decompress(body));
    }

    [Fact]
    public void Invalid_block_type_is_rejected()
    {
        var body = Compress(CreateContent(300), 6);
        body[HeaderBytes] |= 0b110;
        Assert.Throws<MalformedException>(() => Decompress(body));
    }

    private static byte[] CreateContent(int size) => new Random(size).GetItems("0123456789abcdef"u8, size);

    private static byte[] Compress(byte[] content, int level)
    {
        var output = new MemoryStream();
        using (var gzip = new GZipStream(output, new ZLibCompressionOptions { CompressionLevel = level }))
        {
            gzip.Write(content);
        }

        return output.ToArray();
    }

    private static byte[] Decompress(byte[] body)
    {
        using var output = new ByteWriter();
        Assert.Equal(ErrorCode.None, RecordCompression.Decompress(CompressionType.Gzip, body, output, 1 << 24));
        return output.Written.ToArray();
    }
}
