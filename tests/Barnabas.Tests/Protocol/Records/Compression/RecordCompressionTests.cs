using System.Buffers.Binary;
using System.IO.Compression;
using Barnabas.Base;
using Barnabas.Base.Bytes;
using Barnabas.Protocol.Records;
using Barnabas.Protocol.Records.Compression;

namespace Barnabas.Tests.Protocol.Records.Compression;

/// <summary>Tests the codecs, including the unusual framing that Kafka 4.3.1 was observed to accept or reject.</summary>
public sealed class RecordCompressionTests
{
    private const int MaxOutputBytes = 1 << 24;
    private static readonly byte[] Text = Enumerable.Range(0, 3000).SelectMany(i => BitConverter.GetBytes(i / 7)).ToArray();

    public static TheoryData<CompressionType> Codecs => new(Enum.GetValues<CompressionType>().Where(c => c != CompressionType.None));

    [Theory]
    [MemberData(nameof(Codecs))]
    public void Data_round_trips_at_every_level(CompressionType codec)
    {
        var random = new Random(3);
        foreach (var size in new[] { 0, 1, 2, 3, 4, 5, 63, 64, 65, 1000, 32767, 32768, 32769, 65536, 200_000, 1_000_000 })
        {
            var plain = new byte[size];
            for (var i = 0; i < size; i++)
            {
                plain[i] =
                    random.Next(4) == 0 ? (byte)random.Next(256)
                    : i > 40 ? plain[i - random.Next(1, 40)]
                    : (byte)7;
            }

            foreach (var level in new[] { CompressionLevels.Default, 1, 3, 9, 17, 22 }.Take(size > 100_000 ? 3 : 6))
            {
                Assert.Equal(plain, Decompress(codec, Compress(codec, plain, level)));
            }
        }
    }

    [Theory]
    [MemberData(nameof(Codecs))]
    public void Random_and_constant_data_round_trips(CompressionType codec)
    {
        var noise = new byte[100_000];
        new Random(5).NextBytes(noise);
        Assert.Equal(noise, Decompress(codec, Compress(codec, noise)));
        Assert.Equal(new byte[300_000], Decompress(codec, Compress(codec, new byte[300_000])));
        Assert.True(Compress(codec, new byte[300_000]).Length < 20_000);
    }

    [Theory]
    [MemberData(nameof(Codecs))]
    public void Truncated_or_invalid_body_is_malformed(CompressionType codec)
    {
        var body = Compress(codec, Text);
        foreach (var cut in new[] { 1, 3, 12, body.Length / 2, body.Length - 20 })
        {
            Assert.Throws<MalformedException>(() => Decompress(codec, body[..^cut]));
        }

        Assert.Throws<MalformedException>(() => Decompress(codec, "garbage garbage garbage"u8.ToArray()));
    }

    [Theory]
    [MemberData(nameof(Codecs))]
    public void Flipped_bits_cause_at_most_a_MalformedException(CompressionType codec)
    {
        var body = Compress(codec, Text);
        var random = new Random(9);
        for (var iteration = 0; iteration < 3000; iteration++)
        {
            var mutated = (byte[])body.Clone();
            for (var flips = random.Next(1, 4); flips > 0; flips--)
            {
                mutated[random.Next(mutated.Length)] ^= (byte)(1 << random.Next(8));
            }

            using var output = new ByteWriter();
            try
            {
                RecordCompression.Decompress(codec, mutated, output, 1 << 20);
            }
            catch (MalformedException) { }
        }

        Assert.Equal(Text, Decompress(codec, body));
    }

    [Theory]
    [MemberData(nameof(Codecs))]
    public void Decompression_stops_at_the_limit_and_leaves_the_output_unchanged(CompressionType codec)
    {
        var bomb = Compress(codec, new byte[20_000_000]);
        using var output = new ByteWriter();
        output.WriteInt32(1);
        Assert.Equal(ErrorCode.MessageTooLarge, RecordCompression.Decompress(codec, bomb, output, 1_000_000));
        Assert.Equal(4, output.Length);
        Assert.Equal(ErrorCode.None, RecordCompression.Decompress(codec, bomb, output, 20_000_000));
        Assert.Equal(20_000_004, output.Length);
    }

    [Fact]
    public void Unknown_codec_is_unsupported()
    {
        using var output = new ByteWriter();
        Assert.False(RecordCompression.IsKnown((CompressionType)5));
        Assert.Equal(ErrorCode.UnsupportedCompressionType, RecordCompression.Decompress((CompressionType)5, Text, output, MaxOutputBytes));
    }

    [Fact]
    public void Empty_body_is_malformed_except_for_zstd()
    {
        Assert.Throws<MalformedException>(() => Decompress(CompressionType.Gzip, []));
        Assert.Throws<MalformedException>(() => Decompress(CompressionType.Snappy, []));
        Assert.Throws<MalformedException>(() => Decompress(CompressionType.Lz4, []));
        Assert.Empty(Decompress(CompressionType.Zstd, []));
    }

    [Fact]
    public void Frames_are_concatenated_except_for_lz4_which_reads_only_the_first()
    {
        foreach (var codec in new[] { CompressionType.Gzip, CompressionType.Snappy, CompressionType.Zstd })
        {
            Assert.Equal(Text, Decompress(codec, [.. Compress(codec, Text[..50]), .. Compress(codec, Text[50..])]));
        }

        byte[] two = [.. Compress(CompressionType.Lz4, Text[..50]), .. Compress(CompressionType.Lz4, Text[50..])];
        Assert.Equal(Text[..50], Decompress(CompressionType.Lz4, two));
    }

    [Fact]
    public void Trailing_bytes_are_ignored_except_for_zstd()
    {
        foreach (var codec in new[] { CompressionType.Gzip, CompressionType.Snappy, CompressionType.Lz4 })
        {
            Assert.Equal(Text, Decompress(codec, [.. Compress(codec, Text), .. "xyz"u8]));
        }

        Assert.Throws<MalformedException>(() => Decompress(CompressionType.Zstd, [.. Compress(CompressionType.Zstd, Text), .. "xyz"u8]));
    }

    [Fact]
    public void Gzip_trailer_is_verified()
    {
        var body = Compress(CompressionType.Gzip, Text);
        body[^5] ^= 1;
        Assert.Throws<MalformedException>(() => Decompress(CompressionType.Gzip, body));
        using var stream = new GZipStream(new MemoryStream(Compress(CompressionType.Gzip, Text)), CompressionMode.Decompress);
        var plain = new MemoryStream();
        stream.CopyTo(plain);
        Assert.Equal(Text, plain.ToArray());
    }

    [Fact]
    public void Raw_snappy_block_over_the_limit_is_not_allocated()
    {
        // The block has 64 MiB and one byte: a literal, and then copies of 64 bytes.
        byte[] block = [0x81, 0x80, 0x80, 0x20, 0, 0, .. Enumerable.Repeat<byte[]>([0xfe, 1, 0], 1 << 20).SelectMany(copy => copy)];
        using var output = new ByteWriter();
        var before = GC.GetAllocatedBytesForCurrentThread();
        Assert.Equal(ErrorCode.MessageTooLarge, RecordCompression.Decompress(CompressionType.Snappy, block, output, 1 << 20));
        Assert.InRange(GC.GetAllocatedBytesForCurrentThread() - before, 0, 1 << 20);
    }

    [Fact]
    public void Snappy_uses_snappy_java_framing_and_also_reads_raw_blocks()
    {
        var body = Compress(CompressionType.Snappy, Text);
        Assert.Equal("82534E41505059000000000100000001", Convert.ToHexString(body.AsSpan(0, 16)));
        Assert.Equal(body.Length - 20, BinaryPrimitives.ReadInt32BigEndian(body.AsSpan(16)));
        Assert.Equal(Text, Decompress(CompressionType.Snappy, body[20..]));
        Assert.Empty(Decompress(CompressionType.Snappy, body[..16]));
        BinaryPrimitives.WriteInt32BigEndian(body.AsSpan(8), 0);
        BinaryPrimitives.WriteInt32BigEndian(body.AsSpan(12), 2);
        Assert.Equal(Text, Decompress(CompressionType.Snappy, body));
    }

    [Theory]
    [InlineData("00", "")]
    [InlineData("0400616263", null)] // Declares four bytes, provides one, and has trailing bytes.
    [InlineData("0308616263", "616263")]
    [InlineData("0CF002616263", null)] // The literal is truncated.
    [InlineData("09086162630903", "616263616263616263")] // An overlapping copy at a distance of three bytes.
    [InlineData("0908616263090300", null)] // Produces more than it declares.
    [InlineData("08086162630903", null)] // A copy exceeds the declared length.
    [InlineData("07086162630103", "61626361626361")] // An overlapping copy with a one-byte offset.
    [InlineData("07086162630E0300", "61626361626361")] // The same with a two-byte offset.
    [InlineData("07086162630F03000000", "61626361626361")] // The same with a four-byte offset.
    [InlineData("07086162630104", null)] // A copy from before the start.
    [InlineData("07086162630100", null)] // A copy with offset 0.
    [InlineData("80808080048800", null)] // Two bytes of data declare a gigabyte.
    [InlineData("FFFFFFFF7F0000", null)] // The declared length exceeds 32 bits.
    [InlineData("FC", null)]
    public void Raw_snappy_block_is_decoded_or_rejected(string block, string? plain)
    {
        var bytes = Convert.FromHexString(block);
        if (plain is null)
        {
            Assert.Throws<MalformedException>(() => Decompress(CompressionType.Snappy, bytes));
        }
        else
        {
            Assert.Equal(plain, Convert.ToHexString(Decompress(CompressionType.Snappy, bytes)));
        }
    }

    [Fact]
    public void Lz4_frame_header_matches_Kafka_clients()
    {
        var body = Compress(CompressionType.Lz4, Text);
        Assert.Equal("04224D186040" + "82", Convert.ToHexString(body.AsSpan(0, 7)));
        body[6] ^= 1;
        Assert.Throws<MalformedException>(() => Decompress(CompressionType.Lz4, body));
    }

    [Theory]
    [InlineData(0x40)] // Dependent blocks.
    [InlineData(0x61)] // A dictionary.
    public void Lz4_frames_that_Kafka_clients_cannot_read_are_rejected(byte flags)
    {
        var body = Compress(CompressionType.Lz4, Text);
        body[4] = flags;
        var exception = Assert.Throws<MalformedException>(() => Decompress(CompressionType.Lz4, body));
        Assert.Contains("unsupported flags", exception.Message, StringComparison.Ordinal);
    }

    private static byte[] Compress(CompressionType codec, byte[] plain, int level = CompressionLevels.Default)
    {
        using var output = new ByteWriter();
        RecordCompression.Compress(codec, level, plain, output);
        return output.Written.ToArray();
    }

    private static byte[] Decompress(CompressionType codec, byte[] body)
    {
        using var output = new ByteWriter();
        Assert.Equal(ErrorCode.None, RecordCompression.Decompress(codec, body, output, MaxOutputBytes));
        return output.Written.ToArray();
    }
}
