using System.Text;
using System.Text.Json;
using System.Text.RegularExpressions;
using Barnabas.Conformance.Pages;
using Barnabas.Conformance.Support;
using Barnabas.Shared;

namespace Barnabas.Conformance.Packages;

/// <summary>Unpacks the release archives outside the repository, and produces and consumes a record with each.</summary>
[Trait("Category", "Slow")]
public sealed class ArchiveTests : IDisposable
{
    private readonly TempFolder _folder = new();

    public void Dispose() => _folder.Dispose();

    [BrokerFact(Need.Linux, Need.NativeProgram)]
    public void X64_archive_runs_as_documented()
    {
        using var runner = CreateRunnerWithArchive();
        var commands = Snippets.Commands(Snippets.With("docs/get-started/install.md", "./barnabas start server.properties"));
        var broker = runner.Launch($"sh -e -c '{string.Join('\n', commands[..^1])}\nexec {commands[^1]} --listen 9092'");
        PageRunner.WaitUntilReady(broker);
        runner.AssertRoundTrip();
        PageRunner.Stop(broker);
        Assert.Single(Directory.GetDirectories(runner.At("."), "barnabas-*"), unpacked =>
            Directory.Exists(Path.Join(unpacked, "data", "greetings-0"))
        );
    }

    [BrokerFact(Need.Linux, Need.NativeProgram)]
    public void Symbols_archive_has_the_debug_information_of_the_packaged_program()
    {
        var folder = Archives.Unpack("linux-x64", _folder.Path);
        Command
            .Run("tar", ["-xzf", Checkout.At($"artifacts/packages/{Path.GetFileName(folder)}.symbols.tar.gz"), "-C", _folder.Path])
            .Succeeded();
        var buildId = Regex.Match(Describe("barnabas"), @"Build ID: \w+").Value;
        Assert.NotEmpty(buildId);
        Assert.Matches($@"(?s)\.debug_line.*{buildId}", Describe("barnabas.dbg"));

        string Describe(string file) => Command.Run("readelf", ["--sections", "--notes", Path.Join(folder, file)]).Succeeded().Text;
    }

    [BrokerFact(Need.Linux, Need.NativeProgram)]
    public void Systemd_unit_finds_the_executable_and_configuration_at_the_documented_paths()
    {
        using var runner = CreateRunnerWithArchive();
        var commands = Snippets.Commands(Snippets.With("docs/deploy/systemd.md", "sudo systemctl enable").Replace("sudo ", ""));
        runner.Run($"mkdir -p /etc/systemd/system /var/lib/barnabas\n{string.Join('\n', commands[..^1])}");
        var unit = File.ReadLines(runner.At($"/etc/systemd/system/{commands[^1].Split(' ')[^1]}.service"))
            .Select(line => line.Split('=', 2))
            .ToLookup(line => line[0], line => line[^1]);
        runner.Start($"env -C {unit["WorkingDirectory"].Single()} {unit["ExecStart"].Single()} --listen 9092");
        runner.AssertRoundTrip();
        Assert.True(Directory.Exists(runner.At("/var/lib/barnabas/data/greetings-0")));
    }

    [BrokerFact(Need.Linux, Need.NativeProgram)]
    public void Archive_credits_what_it_contains()
    {
        var unpacked = Archives.Unpack("linux-x64", _folder.Path);
        Assert.Contains("Apache Kafka", File.ReadAllText(Path.Join(unpacked, "NOTICE")));
        var notices = File.ReadAllText(Path.Join(unpacked, "THIRD-PARTY-NOTICES.txt"));
        Assert.All(["Zstandard, of which", "LZ4, of which", ".NET Runtime uses third-party", "notices of microsoft.aspnetcore"], text =>
            Assert.Contains(text, notices)
        );
    }

    [BrokerFact(Need.Linux, Need.NativeProgram)]
    public void Archive_contains_the_manual_and_the_changelog()
    {
        var unpacked = Archives.Unpack("linux-x64", _folder.Path);
        Archives.AssertContainsManual(unpacked);
        Assert.True(File.Exists(Path.Join(unpacked, "CHANGELOG.md")));
    }

    [BrokerFact(Need.Linux, Need.Kcat, Need.Arm64)]
    public void Arm64_archive_runs_in_an_emulator() =>
        AssertRoundTrip(Archives.Unpack("linux-arm64", _folder.Path), "qemu-aarch64", "-L", "/usr/aarch64-linux-gnu");

    private static PageRunner CreateRunnerWithArchive()
    {
        Archives.Build();
        var runner = new PageRunner();
        var archive = Directory.GetFiles(Checkout.At("artifacts/packages"), "barnabas-*-linux-x64.tar.gz").Single();
        File.CreateSymbolicLink(runner.At(Path.GetFileName(archive)), archive);
        return runner;
    }

    private static void AssertRoundTrip(string unpacked, params string[] emulator)
    {
        string[] command = [.. emulator, Path.Combine(unpacked, "barnabas"), "start", "server.properties", "--listen", "127.0.0.1:0"];
        using var broker = ChildProcess.Start(command[0], command[1..], unpacked);
        Polling.Until(() => broker.HasExited || broker.Output.Contains("\"ready\"", StringComparison.Ordinal));
        Assert.False(broker.HasExited, broker.Errors);
        var ready = broker.Output.Split('\n').Single(line => line.Contains("\"ready\"", StringComparison.Ordinal));
        var address = JsonDocument.Parse(ready).RootElement.GetProperty("clients")[0].GetString()!;
        Command.Run("kcat", ["-b", address, "-P", "-t", "greetings"], Encoding.ASCII.GetBytes("hello\n")).Succeeded();
        Assert.Equal("hello\n", Command.Run("kcat", ["-b", address, "-C", "-t", "greetings", "-e", "-q"]).Succeeded().Text);
        Assert.True(Directory.Exists(Path.Combine(unpacked, "data", "greetings-0")));
        broker.Signal(ChildProcess.SigTerm);
        Assert.Equal(0, broker.WaitForExit());
    }
}
