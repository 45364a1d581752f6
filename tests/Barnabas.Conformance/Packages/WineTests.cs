using System.Text.RegularExpressions;
using Barnabas.Shared;

namespace Barnabas.Conformance.Packages;

/// <summary>Runs the builds for win-x64, which <c>./test --long</c> publishes to <c>artifacts/windows</c>, under Wine.</summary>
[Trait("Category", "Slow")]
public sealed class WineTests : IDisposable
{
    private const string Program = "Barnabas.App/barnabas.exe",
        Data = "my data";
    private static readonly string[] Settings =
    [
        "log.cleaner.backoff.ms=100",
        "log.segment.delete.delay.ms=0",
        "offsets.topic.num.partitions=1",
    ];
    private readonly TempFolder _folder = new();
    private readonly Dictionary<string, string> _environment;
    private readonly ChildProcess _boot;
    private string _address = "";

    public WineTests()
    {
        _environment = new() { ["WINEPREFIX"] = _folder.At("prefix"), ["WINEDEBUG"] = "-all" };

        // Without the override, a new prefix offers to download Mono and Gecko. The shell keeps Wine's services running, which would
        // otherwise inherit the output of a command and outlive it.
        var setup = new Dictionary<string, string>(_environment) { ["WINEDLLOVERRIDES"] = "mscoree,mshtml,winemenubuilder.exe=" };
        _boot = ChildProcess.Start("wine", ["cmd", "/k", "echo booted"], _folder.At(""), setup);
        Polling.Until(() => _boot.Output.Contains("booted", StringComparison.Ordinal));
    }

    public void Dispose()
    {
        _boot.WriteLine("exit");
        _boot.CloseInput();
        using (var stop = ChildProcess.Start("wineserver", ["--wait"], environment: _environment))
        {
            stop.WaitForExit();
        }

        _boot.WaitForExit();
        _boot.Dispose();
        _folder.Dispose();
    }

    [PeerTheory(Need.LongRun, Need.Wine)]
    [InlineData(false), InlineData(true)]
    public void Broker_creates_produces_consumes_compacts_deletes_and_restarts(bool isEmbedded)
    {
        using (var broker = StartBroker(isEmbedded))
        {
            Run("topic create Orders gone -c cleanup.policy=compact -c segment.ms=1 -c min.cleanable.dirty.ratio=0");
            var rejected = Run("topic create orders aux.events", exitCode: 1);
            Assert.Contains("differ only in letter case", rejected);
            Assert.Contains("device name", rejected);

            Produce("Orders", "a=1", "b=1", "a=2");
            Produce("Orders", "c=1");
            Polling.Until(() => Consume("Orders") == "b=1 a=2 c=1");

            Produce("gone", "old=1");
            using (var reader = Start(Program, ["consume", "gone", "--from", "start", "-b", _address]))
            {
                Polling.Until(() => reader.Output.Contains('1'));
                Run("topic delete gone --execute");
            }

            Polling.Until(() => Directory.GetDirectories(_folder.At(Data), "gone-*").Length == 0);
            Produce("Gone", "new=1");
            Stop(broker, isEmbedded);
        }

        // Disposal kills this broker, so the last one recovers its logs.
        using (StartBroker(isEmbedded))
        {
            Produce("Gone", "new=2");
        }

        using var recovered = StartBroker(isEmbedded);
        Assert.Equal("b=1 a=2 c=1", Consume("Orders"));
        Assert.Equal("new=1 new=2", Consume("Gone -g readers"));
        Stop(recovered, isEmbedded);
    }

    private ChildProcess Start(string program, string[] arguments) =>
        ChildProcess.Start("wine", [Checkout.At($"artifacts/windows/{program}"), .. arguments], _folder.At(""), _environment);

    private ChildProcess StartBroker(bool isEmbedded)
    {
        var broker = isEmbedded
            ? Start("Barnabas.EmbeddedHost/Barnabas.EmbeddedHost.exe", [Data, .. Settings])
            : Start(Program, ["start", "--listen", "0", "--data", Data, .. Settings.Select(setting => $"--config={setting}")]);
        Polling.Until(() => broker.HasExited || FindAddress().Success);
        Assert.False(broker.HasExited, broker.Output + broker.Errors);
        _address = FindAddress().Value;
        return broker;

        Match FindAddress() => Regex.Match(broker.Output, @"(?<=\bready\b.*)127\.0\.0\.1:\d+");
    }

    private void Stop(ChildProcess broker, bool isEmbedded)
    {
        if (isEmbedded)
        {
            broker.CloseInput();
        }
        else
        {
            const int SigInt = 2; // Wine delivers it as Ctrl-C.
            broker.Signal(SigInt);
        }

        Assert.True(broker.WaitForExit() == 0, broker.Errors);
        Assert.DoesNotMatch("(?i)denied|failed|offline", broker.Output + broker.Errors);
        Assert.True(File.Exists(_folder.At($"{Data}/.kafka_cleanshutdown")), broker.Errors);
        Assert.Empty(Directory.GetFiles(_folder.At(Data), ".unlinked-*"));
    }

    private void Produce(string topic, params string[] records) => Run($"produce {topic} -f %k=%v", input: records);

    private string Consume(string topic) => Run($"consume {topic} --from start -e -o %k=%v").ReplaceLineEndings(" ").Trim();

    // Returns the output, or the errors of a command that must fail.
    private string Run(string command, int exitCode = 0, string[]? input = null)
    {
        using var child = Start(Program, [.. command.Split(' '), "-b", _address]);
        Array.ForEach(input ?? [], child.WriteLine);
        child.CloseInput();
        Assert.True(child.WaitForExit() == exitCode, $"{command}\n{child.Output}\n{child.Errors}");
        return exitCode == 0 ? child.Output : child.Errors;
    }
}
