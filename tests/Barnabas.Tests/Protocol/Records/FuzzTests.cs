using System.Buffers.Binary;
using Barnabas.Base;
using Barnabas.Base.Bytes;
using Barnabas.Protocol.Records;
using Barnabas.Protocol.Records.Validation;

namespace Barnabas.Tests.Protocol.Records;

/// <summary>
/// Fuzzes batches of every codec. Each must yield an error code or a <see cref="MalformedException"/>, and allocate little memory.
/// </summary>
public sealed class FuzzTests
{
    /// <summary>Enough for an lz4 block, which can expand 255 times, when the pool has no buffer left.</summary>
    private const long MaxAllocatedBytes = 1024 * 1024;

    private static readonly BatchRules Rules = new()
    {
        Topic = "t",
        NowMs = RawBatch.Now,
        KeysRequired = true,
        ValidatesCompressedRecords = true,
        MaxDecompressedBytes = 1 << 20,
    };

    [Fact]
    public void Mutated_batches_yield_an_error_code_and_allocate_little()
    {
        var random = new Random(2026);
        var seeds = Enumerable.Range(0, 5).Select(codec => CreateSeed(codec, random)).ToArray();
        var outcomes = new Dictionary<ErrorCode, int>();
        using var rewritten = new ByteWriter(1 << 16);
        Assert.All(seeds, seed => Assert.Equal(ErrorCode.None, RunOne(seed, rewritten)));
        for (var iteration = 0; iteration < 20_000; iteration++)
        {
            var batch = Mutate(seeds[iteration % 5], random);
            var before = GC.GetAllocatedBytesForCurrentThread();
            var error = RunOne(batch, rewritten);
            var allocated = GC.GetAllocatedBytesForCurrentThread() - before;
            Assert.True(allocated < MaxAllocatedBytes, $"turn {iteration}: {allocated} bytes were allocated for {error}");
            outcomes[error] = outcomes.GetValueOrDefault(error) + 1;
        }

        // Each of these codes requires a batch that passed all earlier checks.
        ErrorCode[] reached =
        [
            ErrorCode.None,
            ErrorCode.CorruptMessage,
            ErrorCode.InvalidRecord,
            ErrorCode.InvalidTimestamp,
            ErrorCode.UnknownServerError,
        ];
        Assert.All(reached, error => Assert.True(outcomes.GetValueOrDefault(error) > 20, $"{error}: {outcomes.GetValueOrDefault(error)}"));
    }

    private static ErrorCode RunOne(byte[] bytes, ByteWriter rewritten)
    {
        var frame = BatchFrame.Read(bytes, 12);
        if (frame.Error != ErrorCode.None)
        {
            return frame.Error;
        }

        var batch = bytes.AsSpan(0, frame.SizeBytes);
        var result = BatchCheck.Check(batch, Rules);
        if (result.Error != ErrorCode.None)
        {
            return result.Error;
        }

        rewritten.Reset();
        var rules = Rules with { StoredCompression = CompressionType.Snappy };
        var rewrite = BatchRewriter.Rewrite(batch, result.Header, rules, rewritten);
        if (result.Work == BatchWork.Decompress)
        {
            result = BatchCheck.CheckCompressed(batch, result.Header, Rules);
        }
        else
        {
            // The reader must be able to read every batch that passed validation.
            var reader = new RecordReader(batch, result.Header);
            while (reader.TryRead(out var record))
            {
                var headers = record.Headers;
                while (headers.TryRead(out _, out _)) { }
            }
        }

        // Validation and rewriting must agree, except that a rewrite repairs sparse offsets and decompresses the whole body first.
        if (result.Error != ErrorCode.UnknownServerError)
        {
            Assert.Equal(result.Error == ErrorCode.None, rewrite.Error == ErrorCode.None);
        }

        return result.Error;
    }

    private static byte[] CreateSeed(int codec, Random random) =>
        new RawBatch
        {
            Attributes = codec,
            Records =
            [
                .. Enumerable
                    .Range(0, 30)
                    .Select(i => new RawRecord
                    {
                        OffsetDelta = i,
                        TimestampDelta = random.Next(1000),
                        Key = $"key {i % 3}",
                        Value = new string('v', random.Next(100)),
                        Headers = i % 4 == 0 ? ["name"u8.ToArray(), null, "other"u8.ToArray(), [1, 2, 3]] : [],
                    }),
            ],
        }.ToArray();

    /// <summary>Changes a few bytes, and usually recomputes the checksum so that the later checks are reached.</summary>
    private static byte[] Mutate(byte[] seed, Random random)
    {
        var bytes = (byte[])seed.Clone();
        for (var changes = random.Next(4); changes > 0; changes--)
        {
            var at = random.Next(4) == 0 ? random.Next(bytes.Length) : random.Next(RecordBatchHeader.AttributesAt, bytes.Length);
            bytes[at] = random.Next(3) switch
            {
                0 => (byte)random.Next(256),
                1 => (byte)(bytes[at] ^ (1 << random.Next(8))),
                _ => (byte)(bytes[at] + random.Next(-2, 3)),
            };
        }

        if (random.Next(10) == 0)
        {
            bytes = bytes[..random.Next(bytes.Length)];
            if (bytes.Length > RecordBatchHeader.LengthPrefixBytes)
            {
                BinaryPrimitives.WriteInt32BigEndian(bytes.AsSpan(8), bytes.Length - RecordBatchHeader.LengthPrefixBytes);
            }
        }

        if (random.Next(20) != 0 && bytes.Length >= RecordBatchHeader.HeaderBytes)
        {
            BatchStamp.SetCrc(bytes);
        }

        return bytes;
    }
}
