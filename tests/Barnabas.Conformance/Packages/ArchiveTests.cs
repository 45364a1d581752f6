using System.Text;
using System.Text.Json;
using Barnabas.Conformance.Support;
using Barnabas.Shared;

namespace Barnabas.Conformance.Packages;

/// <summary>An archive, unpacked where there is no checkout, does the main job.</summary>
[Trait("Category", "Slow")]
public sealed class ArchiveTests : IDisposable
{
    private readonly TemporaryFolder folder = new();

    public void Dispose() => folder.Dispose();

    [BrokerFact(Need.Linux, Need.Kcat)]
    public void The_archive_for_x64_runs() => Use(Archives.Unpack("linux-x64", folder.Path));

    [BrokerFact(Need.Linux, Need.Kcat, Need.Arm64)]
    public void The_archive_for_arm64_runs() =>
        Use(Archives.Unpack("linux-arm64", folder.Path), "qemu-aarch64", "-L", "/usr/aarch64-linux-gnu");

    private static void Use(string unpacked, params string[] emulator)
    {
        string[] command = [.. emulator, Path.Combine(unpacked, "barnabas"), "start", "server.properties", "--listen", "127.0.0.1:0"];
        using var broker = Child.Start(command[0], command[1..], unpacked);
        Patiently.Until(() => broker.HasExited || broker.Output.Contains("\"ready\"", StringComparison.Ordinal));
        Assert.False(broker.HasExited, broker.Errors);
        var ready = broker.Output.Split('\n').Single(line => line.Contains("\"ready\"", StringComparison.Ordinal));
        var address = JsonDocument.Parse(ready).RootElement.GetProperty("clients")[0].GetString()!;
        Command.Run("kcat", ["-b", address, "-P", "-t", "greetings"], Encoding.ASCII.GetBytes("hello\n")).Succeeded();
        Assert.Equal("hello\n", Command.Run("kcat", ["-b", address, "-C", "-t", "greetings", "-e", "-q"]).Succeeded().Text);
        Assert.True(Directory.Exists(Path.Combine(unpacked, "data", "greetings-0")));
        broker.Signal(Child.SigTerm);
        Assert.Equal(0, broker.WaitForExit());
    }
}
