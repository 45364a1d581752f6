using System.Buffers.Binary;
using System.IO.Compression;
using System.IO.Hashing;
using Barnabas.Base.Bytes;
using Barnabas.Connect.Capture.MySql.Binlog;

namespace Barnabas.Connect.Tests.MySql.Binlog;

/// <summary>Events that a test cannot obtain from a real server.</summary>
public sealed class InvalidEventTests
{
    [Fact]
    public void Every_changed_bit_is_detected()
    {
        using var framer = new EventFramer(hasChecksums: true);
        var bytes = Create(EventType.Xid, 500);
        Assert.Equal(8, framer.Read(bytes).Body.Length);
        for (var bit = 0; bit < 8 * bytes.Length; bit++)
        {
            var changed = bytes.ToArray();
            changed[bit / 8] ^= (byte)(1 << (bit % 8));
            Assert.Throws<BinlogException>(() => framer.Read(changed));
        }
    }

    [Fact]
    public void Unknown_event_and_incident_stop_the_stream_but_an_ignorable_event_does_not()
    {
        using var framer = new EventFramer(hasChecksums: true);
        Assert.Equal(BinlogEventKind.Other, framer.Read(Create((EventType)99, 100, flags: 0x80)).Kind);
        Assert.Equal(
            "the binlog event at offset 100 has the unknown type 99",
            Assert.Throws<BinlogException>(() => framer.Read(Create((EventType)99, 131))).Message
        );
        Assert.Contains("changes are missing", Assert.Throws<BinlogException>(() => framer.Read(Create(EventType.Incident, 162))).Message);
    }

    /// <summary>https://github.com/zendesk/maxwell/issues/2154: the position overflowed in a large file.</summary>
    [Fact]
    public void Offsets_continue_beyond_4_GiB_and_restart_in_the_next_file()
    {
        using var framer = new EventFramer(hasChecksums: true);
        long[] ends = [3_000_000_000, (1L << 32) - 31, 1L << 32, 5_000_000_000, 8_000_000_000, 9_000_000_000];
        Assert.Equal(ends, ends.Select(end => framer.Read(Create(EventType.Xid, (uint)end)).EndPosition));
        framer.Read(Create(EventType.Heartbeat, 4));
        Assert.Equal(9_000_000_000, framer.Read(Create(EventType.Xid, 0)).Position);
        framer.Read(Create(EventType.Rotate, 0, [4, 0, 0, 0, 0, 0, 0, 0, .. "binlog.2"u8], flags: 0x20));
        Assert.Equal((4, "binlog.2"), (framer.Read(Create(EventType.Xid, 35)).Position, framer.File));
    }

    [Theory]
    [InlineData(1, 100_000)]
    [InlineData(2, 24)]
    public void JSON_that_is_too_deep_or_whose_members_share_bytes_is_rejected(byte members, int depth)
    {
        // Each level is a large array, all of whose members point to the next level.
        var size = (byte)(8 + (5 * members));
        byte[] level = [members, 0, 0, 0, 0, 0, 0, 0, .. Enumerable.Repeat<byte[]>([3, size, 0, 0, 0], members).SelectMany(entry => entry)];
        byte[] document = [3, .. Enumerable.Repeat(level, depth).SelectMany(bytes => bytes), .. new byte[8]];
        using var output = new ByteWriter();
        var error = Assert.Throws<InvalidDataException>(() => JsonText.Write(JsonValue.Parse(document), document.Length, output));
        Assert.Contains("exceeds", error.Message);
    }

    [Theory]
    [InlineData(100)]
    [InlineData(1 << 30)]
    public void Compressed_data_is_bounded_by_both_its_declared_and_its_real_length(int declared)
    {
        var compressed = new MemoryStream();
        compressed.Write([0x84, .. BitConverter.GetBytes(BinaryPrimitives.ReverseEndianness(declared))]);
        using (var zlib = new ZLibStream(compressed, CompressionLevel.Fastest, leaveOpen: true))
        {
            zlib.Write(new byte[100_000]);
        }

        using var output = new ByteWriter();
        var before = GC.GetAllocatedBytesForCurrentThread();
        Assert.Throws<InvalidDataException>(() => Zlib.Inflate(compressed.ToArray(), output));
        Assert.Equal(Math.Min(declared + 1, 100_000), output.Length);
        Assert.InRange(GC.GetAllocatedBytesForCurrentThread() - before, 0, 2_000_000);
    }

    private static byte[] Create(EventType type, uint end, byte[]? body = null, byte flags = 0)
    {
        body ??= new byte[8];
        byte[] bytes =
        [
            0,
            0,
            0,
            0,
            (byte)type,
            1,
            0,
            0,
            0,
            .. BitConverter.GetBytes(23 + body.Length),
            .. BitConverter.GetBytes(end),
            flags,
            0,
            .. body,
        ];
        return [.. bytes, .. Crc32.Hash(bytes)];
    }
}
