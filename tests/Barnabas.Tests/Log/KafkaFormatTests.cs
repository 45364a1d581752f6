using System.Diagnostics;
using System.Globalization;
using Barnabas.Log;
using Barnabas.Protocol.Records;
using Barnabas.Protocol.Records.Compression;
using Barnabas.Shared;

namespace Barnabas.Tests.Log;

/// <summary>Checks that Kafka's dump-log tool and the shared directory decoder can read every file of a log.</summary>
[Trait("Category", "Slow")]
public sealed class KafkaFormatTests : IDisposable
{
    private static readonly string[] ErrorMarkers =
    [
        "mismatch",
        "corrupt",
        "isvalid: false",
        "exception",
        "error",
        "does not have",
        "no message",
        "out of order",
        " is followed by ",
    ];

    private readonly LogFixture _fixture = new() { Config = LogConfig.Default with { SegmentBytes = 15_000, IndexIntervalBytes = 500 } };

    public void Dispose() => _fixture.Dispose();

    [PeerTheory(Need.Kafka), InlineData(false), InlineData(true)]
    public void Kafka_dump_log_finds_no_errors(bool recovered)
    {
        var records = Fill();
        if (recovered)
        {
            _fixture.ReopenAfterCrash();
            _fixture.Append(1);
            records++;
        }

        _fixture.Log.Close();
        var files = Directory.GetFiles(_fixture.Directory).Where(f => !f.EndsWith("-checkpoint")).Order().ToList();
        Assert.True(files.Count(f => f.EndsWith(".log", StringComparison.Ordinal)) > 3);
        Assert.Contains(files, f => f.EndsWith(".txnindex", StringComparison.Ordinal));
        var list = string.Join(',', files);
        var dump = Kafka.Tool(0, null, "dump-log", "--files", list, "--print-data-log", "--deep-iteration");
        AssertNoErrors(dump);
        var offsets = dump.Split('\n')
            .Where(l => l.StartsWith("| offset: ", StringComparison.Ordinal))
            .Select(l => long.Parse(l.Split(' ')[2], CultureInfo.InvariantCulture));
        Assert.Equal(Enumerable.Range(0, records).Select(i => (long)i), offsets);
        var indexes = string.Join(',', files.Where(f => f.EndsWith("index", StringComparison.Ordinal)));
        AssertNoErrors(Kafka.Tool(0, null, "dump-log", "--files", indexes, "--index-sanity-check"));
        AssertNoErrors(Kafka.Tool(0, null, "dump-log", "--files", indexes, "--verify-index-only"));
    }

    [PeerFact(Need.Kafka)]
    public void Directory_dump_decodes_every_file()
    {
        Fill();
        _fixture.Log.Close();
        var tool = WireLab.At("data-dir-dump");
        using var process = Programs.Start(
            new ProcessStartInfo(tool, [Path.GetDirectoryName(_fixture.Directory)!]) { RedirectStandardOutput = true }
        )!;
        var output = process.StandardOutput.ReadToEnd();
        process.WaitForExit();
        Assert.Equal(0, process.ExitCode);
        Assert.DoesNotContain("\"error\"", output);
        Assert.Contains("timeindex", output);
    }

    private static void AssertNoErrors(string dump)
    {
        // dump-log reports the first offset of every later segment as non-consecutive: "-1 is followed by 506".
        var errorLine = dump.Split('\n')
            .Where(l => !l.StartsWith('|') && !l.Trim().StartsWith("-1 is followed by "))
            .FirstOrDefault(l => ErrorMarkers.Any(c => l.Contains(c, StringComparison.OrdinalIgnoreCase)));
        Assert.True(errorLine is null, errorLine);
    }

    /// <summary>
    /// Writes several segments with every codec, leader epochs, idempotent producers, commits and aborts. Returns the record count.
    /// </summary>
    private int Fill()
    {
        for (var i = 0; i < 120; i++)
        {
            var codec = (CompressionType)(i % 5);
            var options = new BatchOptions
            {
                Compression = RecordCompression.IsKnown(codec) ? codec : CompressionType.None,
                ProducerId = i % 3 == 0 ? -1 : 1000 + (i % 3),
                ProducerEpoch = (short)(i % 3 == 0 ? -1 : 0),
                BaseSequence = i % 3 == 0 ? -1 : i / 3 * 10,
            };
            _fixture.Append(10, options, valueBytes: 200, epoch: i / 40, timestampMs: 1_700_000_000_000 + (i * 977 % 5000));
            if (i % 30 == 10)
            {
                var transaction = new BatchOptions
                {
                    ProducerId = 2000 + i,
                    ProducerEpoch = 0,
                    BaseSequence = 0,
                    IsTransactional = true,
                };
                _fixture.Append(2, transaction, epoch: i / 40);
                _fixture.Append(LogFixture.Marker(2000 + i, 0, isAbort: i % 60 == 10), i / 40);
            }
        }

        return (int)_fixture.Log.LogEndOffset;
    }
}
