using Barnabas.Base;
using Barnabas.Protocol.Records;
using Barnabas.Protocol.Records.Validation;

namespace Barnabas.Tests.Protocol.Records;

/// <summary>Checks that the fast path for record validation accepts nothing that the full path would reject.</summary>
public sealed class SimpleRecordRunTests
{
    private const int Gzip = 1;
    private static readonly BatchRules Rules = new()
    {
        Topic = "t",
        NowMs = RawBatch.Now,
        ValidatesCompressedRecords = true,
    };

    [Fact]
    public void Fast_path_covers_records_while_the_offset_delta_fits_in_two_bytes()
    {
        var records = Enumerable
            .Range(0, 9000)
            .Select(i => new RawRecord
            {
                OffsetDelta = i,
                TimestampDelta = i % 500,
                Key = i % 2 == 0 ? null : "key",
                Value = new string('v', 3 + (i % 200)),
            })
            .ToArray();
        var sizeBytes = new RawBatch { Records = records[..8192] }
            .PlainRecords()
            .Length;
        Assert.Equal(
            new SimpleRecordRun(sizeBytes, 8192, 499),
            SimpleRecordRun.Scan(new RawBatch { Records = records }.PlainRecords(), 0, 9000, keysRequired: false)
        );
        var result = BatchCheck.Check(new RawBatch { Records = records }.ToArray(), Rules);
        Assert.Equal((ErrorCode.None, RawBatch.Now + 499), (result.Error, result.MaxTimestamp));
    }

    [Fact]
    public void Fast_path_agrees_with_the_full_reader_on_mutated_bytes()
    {
        var random = new Random(19);
        int Any(params ReadOnlySpan<int> choices) => choices[random.Next(choices.Length)];
        string? Text() => Any(-1, 0, 1, 5, 5, 63, 64, 200) is >= 0 and var length ? new string((char)Any(0, 1, 2, 'v'), length) : null;
        var (none, all) = (0, 0);
        for (var iteration = 0; iteration < 50_000; iteration++)
        {
            var (first, count, keysRequired) = (Any(0, 62, 8190), random.Next(1, 5), random.Next(4) == 0);
            var bytes = new RawBatch
            {
                Records =
                [
                    .. Enumerable
                        .Range(first, count)
                        .Select(i => new RawRecord
                        {
                            OffsetDelta = i,
                            TimestampDelta = Any(0, 0, 1, 63, 64, 8191, 8192, -1),
                            Key = Text(),
                            Value = Text(),
                            Headers =
                                random.Next(9) == 0
                                    ?
                                    [
                                        [],
                                        [],
                                    ]
                                    : [],
                        }),
                ],
            }.PlainRecords();
            for (var left = random.Next(3); left > 0; left--)
            {
                ref var mutated = ref bytes[random.Next(Any(bytes.Length, Math.Min(bytes.Length, 10)))];
                mutated = (byte)Any(0, 1, 0x80, 0xFF, mutated + 1, mutated - 1, mutated + 2, mutated - 2, mutated ^ 0x80);
            }

            // The truncated bytes remain in memory after the end of the span.
            var given = bytes.AsSpan(0, bytes.Length - Any(0, 0, 0, 1, 2));
            var declaredEnd = first + count - Any(0, 0, 0, 1);
            var run = SimpleRecordRun.Scan(given, first, declaredEnd, keysRequired);
            var (record, maxTimestampDelta) = (default(RecordFields), 0L);
            for (var index = first; index < run.NextIndex; index++)
            {
                Assert.Equal(RecordParseError.None, RecordFields.Read(given, record.End, SimpleRecordRun.MaxVarint, ref record));
                Assert.True(
                    record.OffsetDelta == index && record.TimestampDelta >= 0 && (record.KeyLength >= 0 || !keysRequired),
                    $"turn {iteration}"
                );
                maxTimestampDelta = Math.Max(maxTimestampDelta, record.TimestampDelta);
            }

            Assert.Equal((record.End, maxTimestampDelta), (run.SizeBytes, run.MaxTimestampDelta));
            Assert.InRange(run.NextIndex, first, declaredEnd);
            none += run.SizeBytes == 0 ? 1 : 0;
            all += run.SizeBytes == bytes.Length ? 1 : 0;
        }

        Assert.True(none > 500 && all > 500, $"{none} without a run, {all} that are one");
    }

    [Theory]
    [InlineData(-1000, 0, ErrorCode.None), InlineData(-1001, 1, ErrorCode.InvalidTimestamp)]
    [InlineData(100_000 - 8191, 8191, ErrorCode.None), InlineData(100_000 - 8190, 8191, ErrorCode.InvalidTimestamp)]
    public void Fast_path_enforces_the_topic_timestamp_limits(long fromNowMs, long deltaMs, ErrorCode expected)
    {
        RawRecord[] records =
        [
            new() { Value = "plain" },
            new()
            {
                Value = "plain",
                OffsetDelta = 1,
                TimestampDelta = deltaMs,
            },
        ];
        var batch = new RawBatch { BaseTimestamp = RawBatch.Now + fromNowMs, Records = records }.ToArray();
        Assert.Equal(expected, BatchCheck.Check(batch, Rules with { TimestampBeforeMaxMs = 1000, TimestampAfterMaxMs = 100_000 }).Error);
    }

    [Theory, InlineData(17, ErrorCode.None), InlineData(16, ErrorCode.InvalidRecord)]
    public void Fast_path_enforces_the_decompressed_record_size_limit(int maxBytes, ErrorCode expected)
    {
        var batch = new RawBatch { Attributes = Gzip, Records = [new() { Value = "0123456789" }] }.ToArray();
        var rules = Rules with { MaxDecompressedRecordBytes = maxBytes };
        Assert.Equal(expected, BatchCheck.CheckCompressed(batch, BatchCheck.Check(batch, rules).Header, rules).Error);
    }
}
