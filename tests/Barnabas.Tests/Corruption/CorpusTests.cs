using Barnabas.Broker;
using Barnabas.Shared;
using Barnabas.Tests.Broker.Network;
using Barnabas.Tests.Broker.Platform;

namespace Barnabas.Tests.Corruption;

/// <summary>
/// Checks that directories written by Kafka and by earlier versions of Barnabas still open and serve their recorded contents.
/// BARNABAS_MAKE_CORPUS=NAME creates the archives NAME-clean and NAME-killed from this commit. Existing archives are never regenerated.
/// </summary>
public sealed class CorpusTests
{
    public static TheoryData<string> Archives => [.. Corpus.Names];

    [Theory, MemberData(nameof(Archives))]
    [Trait("Category", "Slow")]
    public async Task Archived_directory_is_still_readable(string name)
    {
        using var folder = new TempFolder();
        var entry = Corpus.Unpack(name, folder.At("corpus"));
        Assert.Contains(entry.Dump, line => line.StartsWith("record ", StringComparison.Ordinal));

        // The clock is set to the time of the archive, because retention, producer expiration and offset expiration depend on it.
        var time = new ManualTime();
        time.Advance(DateTimeOffset.FromUnixTimeMilliseconds(entry.NowMs) - time.GetUtcNow());
        var log = new MemoryStream();
        await using var broker = await EmbeddedBroker.StartAsync(
            new EmbeddedBrokerOptions
            {
                DataDirectory = entry.DataDirectory,
                TimeProvider = time,
                LogOutput = log,
                Config = HistorySettings.BrokerSettings,
            }
        );
        var difference = DumpComparison.AfterRestart(entry.Dump, BrokerDump.Capture(broker.Port));
        Assert.True(difference.Length == 0, $"{name}:\n{difference}\n{System.Text.Encoding.UTF8.GetString(log.ToArray())}");
    }

    [Fact]
    public async Task New_archives_are_created_on_request()
    {
        using var folder = new TempFolder();
        var name = Environment.GetEnvironmentVariable("BARNABAS_MAKE_CORPUS");
        var history = new BrokerHistory(new HistoryOptions(1, DateTimeOffset.UtcNow.AddMinutes(-30).ToUnixTimeMilliseconds(), false));
        var options = new EmbeddedBrokerOptions
        {
            DataDirectory = folder.At("data"),
            Config = new Dictionary<string, string>(HistorySettings.BrokerSettings)
            {
                // The killed directory then has records that are only in the shared journal.
                ["barnabas.log.journal"] = "on",
                ["barnabas.log.journal.checkpoint.ms"] = $"{int.MaxValue}",
            },
        };

        // The broker runs twice, so that there are multiple leader epochs and the killed directory has an earlier clean shutdown.
        await using (var first = await EmbeddedBroker.StartAsync(options))
        {
            history.Run(60, first.Port);
        }

        List<string> picture;
        long nowMs;
        await using (var second = await EmbeddedBroker.StartAsync(options))
        {
            history.Run(60, second.Port);
            history.WaitForLogStartCheckpoint(options.DataDirectory);
            picture = BrokerDump.Capture(second.Port);
            nowMs = DateTimeOffset.UtcNow.ToUnixTimeMilliseconds();

            // The files contain every byte that the process has written, as they would after SIGKILL.
            LiveFolder.Copy(options.DataDirectory, folder.At("killed"));
        }

        Assert.True(history.Counts.Count >= 6, string.Join(", ", history.Counts));
        if (name is not null)
        {
            Corpus.Pack($"{name}-clean", options.DataDirectory, nowMs, picture);
            Corpus.Pack($"{name}-killed", folder.At("killed"), nowMs, picture);
        }
    }
}
