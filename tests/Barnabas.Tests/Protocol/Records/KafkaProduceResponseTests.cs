using System.Globalization;
using System.IO.Compression;
using Barnabas.Base;
using Barnabas.Base.Bytes;
using Barnabas.Protocol.Records;
using Barnabas.Protocol.Records.Validation;
using Barnabas.Shared;

namespace Barnabas.Tests.Protocol.Records;

/// <summary>
/// Replays 2,000 mutated batches of all codecs, with the responses of Kafka 4.3.1 and the bytes that it stored. Each line has the topic
/// (fzc is compacted, fzl uses LogAppendTime), the Produce version, Kafka's clock, the error code, the indexes of the record errors, the
/// sent bytes and the stored bytes. The last is "=" and a length if only the base offset and leader epoch differ.
/// </summary>
public sealed class KafkaProduceResponseTests
{
    [Fact]
    public void Mutated_batches_get_the_same_results_as_from_Kafka()
    {
        using var file = File.OpenRead(Checkout.At("tests/Barnabas.Tests/Protocol/Records/Golden/produce-answers.gz"));
        using var lines = new StreamReader(new GZipStream(file, CompressionMode.Decompress));
        int same = 0,
            stricter = 0,
            otherwise = 0;
        while (lines.ReadLine() is { } line)
        {
            var parts = line.Split(' ');
            var kafka = (ErrorCode)short.Parse(parts[3], CultureInfo.InvariantCulture);
            var sent = parts[5] == "-" ? [] : Convert.FromHexString(parts[5]);
            var (actual, records, stored) = Validate(sent, parts);
            if (kafka == actual && (records == parts[4] || parts[1] == "5"))
            {
                AssertStored(parts, sent, stored);
                same++;
                continue;
            }

            // In compressed batches, Kafka does not check a record's length against its fields, and fails internally on sparse offsets. So
            // either both reject the batch, or Kafka accepts a batch that no consumer can read.
            Assert.True(sent[RecordBatchHeader.AttributesAt + 1] % 8 != 0, line);
            Assert.Equal(ErrorCode.InvalidRecord, kafka == ErrorCode.InvalidRecord ? kafka : actual);
            stricter += kafka == ErrorCode.None ? 1 : 0;
            otherwise += kafka == ErrorCode.None ? 0 : 1;
        }

        Assert.Equal(2000, same + stricter + otherwise);
        Assert.True(stricter < 60 && otherwise < 20, $"{same} same, {stricter} stricter, {otherwise} otherwise");
    }

    /// <summary>
    /// Replays 616 batches in the four codecs, with defects in the records and in each codec's framing. Each line ends with the name of its
    /// case.
    /// </summary>
    [Fact]
    public void Every_codec_gets_the_same_results_as_from_Kafka()
    {
        using var file = File.OpenRead(Checkout.At("tests/Barnabas.Tests/Protocol/Records/Golden/codec-answers.gz"));
        using var lines = new StreamReader(new GZipStream(file, CompressionMode.Decompress));
        var (count, otherwise) = (0, new List<string>());
        while (lines.ReadLine() is { } line)
        {
            var parts = line.Split(' ');
            var kafka = (ErrorCode)short.Parse(parts[3], CultureInfo.InvariantCulture);
            var sent = Convert.FromHexString(parts[5]);
            var (actual, records, stored) = Validate(sent, parts);
            count++;
            if (kafka == actual && records == parts[4])
            {
                AssertStored(parts, sent, stored);
            }
            else
            {
                // As above, Kafka ignores a wrong record length, or the batch has two defects and Kafka finds the other one first.
                Assert.True(actual == ErrorCode.InvalidRecord, $"{actual} for {kafka}: {parts[0]} {parts[7]}");
                otherwise.Add(parts[7]);
            }
        }

        Assert.Equal(616, count);
        Assert.Equal(12, otherwise.Count(name => name.Contains("/length", StringComparison.Ordinal)));
        Assert.True(otherwise.Count < 24, string.Join(' ', otherwise));
    }

    /// <summary>
    /// Replays 232 batches around a limit of 100 decompressed bytes per record, with the responses of Kafka 4.4.0. The topic fzg stores
    /// gzip. The file does not include the stored bytes.
    /// </summary>
    [Fact]
    public void Decompressed_record_size_limit_gets_the_same_results_as_from_Kafka()
    {
        using var file = File.OpenRead(Checkout.At("tests/Barnabas.Tests/Protocol/Records/Golden/record-limit-answers.gz"));
        using var lines = new StreamReader(new GZipStream(file, CompressionMode.Decompress));
        using var rewritten = new ByteWriter();
        var count = 0;
        while (lines.ReadLine() is { } line)
        {
            var parts = line.Split(' ');
            var batch = Convert.FromHexString(parts[5]);
            var rules = CreateRules(parts) with { MaxDecompressedRecordBytes = 100 };
            var result = BatchCheckTests.Run(batch, rules);
            result = result.Work == BatchWork.Rewrite ? BatchRewriter.Rewrite(batch, result.Header, rules, rewritten) : result;
            var outcome = $"{(short)result.Error} {GetErrorIndexes(result)}";
            Assert.True(outcome == $"{parts[3]} {parts[4]}", $"{outcome}, not {parts[3]} {parts[4]}: {parts[0]} {parts[7]}");

            // The limit forces decompression even if only headers are checked otherwise.
            Assert.Equal(
                result.Error,
                BatchCheckTests.Run(batch, rules with { ValidatesCompressedRecords = false, StoredCompression = null }).Error
            );
            count++;
        }

        Assert.Equal(232, count);
    }

    private static (ErrorCode Error, string Records, byte[]? Stored) Validate(byte[] sent, string[] parts)
    {
        var frame = BatchFrame.Read(sent, short.Parse(parts[1], CultureInfo.InvariantCulture));
        if (frame.FailsRequest || (frame.Error != ErrorCode.None && !frame.IsTransactional))
        {
            return (frame.Error, "-", null);
        }

        if (frame.IsTransactional)
        {
            return (ErrorCode.TransactionalIdAuthorizationFailed, "-", null);
        }

        var batch = sent.AsSpan(0, frame.SizeBytes).ToArray();
        var rules = CreateRules(parts);
        var result = BatchCheckTests.Run(batch, rules);
        if (result.Error == ErrorCode.None)
        {
            result.Stamp(batch, StoredHeader(parts) is { } header ? rules with { NowMs = header.MaxTimestamp } : rules);
        }

        return (result.Error, GetErrorIndexes(result), result.Error == ErrorCode.None ? batch : null);
    }

    private static BatchRules CreateRules(string[] parts) =>
        new()
        {
            NowMs = long.Parse(parts[2], CultureInfo.InvariantCulture),
            ValidatesCompressedRecords = true,
            KeysRequired = parts[0] == "fzc",
            TimestampType = parts[0] == "fzl" ? TimestampType.LogAppendTime : TimestampType.CreateTime,
            StoredCompression = parts[0] == "fzg" ? CompressionType.Gzip : null,
        };

    private static string GetErrorIndexes(in BatchCheckResult result) =>
        result.RecordErrors is { } errors ? string.Join(',', errors.Errors.Select(e => e.BatchIndex)) : "-";

    private static RecordBatchHeader? StoredHeader(string[] parts) =>
        parts[6][0] is not ('=' or '-') && RecordBatchHeader.TryRead(Convert.FromHexString(parts[6]), out var header) ? header : null;

    private static void AssertStored(string[] parts, byte[] sent, byte[]? stored)
    {
        if (parts[6] == "-")
        {
            return;
        }

        Assert.NotNull(stored);
        var kafka =
            parts[6][0] == '='
                ? sent.AsSpan(0, int.Parse(parts[6].AsSpan(1), CultureInfo.InvariantCulture)).ToArray()
                : Convert.FromHexString(parts[6]);
        Assert.Equal(kafka.Length, stored.Length);
        const int From = RecordBatchHeader.MagicAt;
        Assert.Equal(Convert.ToHexString(kafka.AsSpan(From)), Convert.ToHexString(stored.AsSpan(From)));
    }
}
