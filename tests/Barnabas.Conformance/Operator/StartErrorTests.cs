using System.Net;
using System.Net.Sockets;
using Barnabas.Conformance.Support;
using Barnabas.Shared;

namespace Barnabas.Conformance.Operator;

/// <summary>Every operator mistake must end the startup with exit code 1 and a one-line message that says what to do.</summary>
public sealed class StartErrorTests : IDisposable
{
    private readonly TempFolder folder = new();

    [ProgramFact]
    public void Port_in_use_is_reported()
    {
        using var holder = new Socket(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp);
        var port = Ports.Take();
        holder.Bind(new IPEndPoint(IPAddress.Loopback, port));
        holder.Listen();
        Assert.Contains($"{port}", AssertStartFails(["--data", folder.At("data"), .. ListenAt(port)]));
    }

    [ProgramFact]
    public void Unwritable_data_directory_is_reported()
    {
        // No user can create a directory in /proc, whereas root ignores file permissions.
        var text = AssertStartFails(["--data", "/proc/barnabas", .. Listen()]);
        Assert.Contains("/proc/barnabas", text);
        Assert.Contains("choose another directory with --data", text);
    }

    [BrokerFact(Need.Root)]
    public void Full_disk_is_reported()
    {
        var disk = folder.At("disk");
        Directory.CreateDirectory(disk);
        Command.Run("mount", ["-t", "tmpfs", "-o", "size=64k", "tmpfs", disk]).Succeeded();
        try
        {
            File.WriteAllBytes(Path.Combine(disk, "filler"), new byte[60 * 1024]);
            Assert.Contains("full", AssertStartFails(["--data", Path.Combine(disk, "data"), .. Listen()]));
        }
        finally
        {
            Command.Run("umount", [disk]).Succeeded();
        }
    }

    [ProgramFact]
    [Trait("Category", "Slow")]
    public void Data_directory_of_a_running_broker_is_not_touched()
    {
        using var broker = BrokerProcess.Start(BrokerKind.Barnabas);
        var text = AssertStartFails(["--data", broker.DataFolder, .. Listen()]);
        Assert.Contains(broker.DataFolder, text);
        RawConnection.ApiVersions(broker.Port);
    }

    [ProgramTheory]
    [InlineData("cluster.id", "cluster.id=")]
    [InlineData("cluster.id", "#")]
    [InlineData("version", "version=7")]
    [Trait("Category", "Slow")]
    public void Invalid_meta_properties_are_rejected(string key, string line)
    {
        using var broker = BrokerProcess.Start(BrokerKind.Barnabas);
        broker.Terminate();
        var properties = Path.Combine(broker.DataFolder, "meta.properties");
        File.WriteAllLines(properties, [.. File.ReadAllLines(properties).Where(existing => !existing.StartsWith(key)), line]);
        Assert.Contains(key, AssertStartFails(["--data", broker.DataFolder, .. Listen()]));
    }

    [ProgramFact]
    [Trait("Category", "Slow")]
    public void Directories_of_two_clusters_are_rejected()
    {
        using var broker = BrokerProcess.Start(BrokerKind.Barnabas);
        broker.Terminate();
        var second = folder.At("second");
        Directory.CreateDirectory(second);
        var lines = File.ReadLines(Path.Combine(broker.DataFolder, "meta.properties"))
            .Select(line =>
                line.Split('=') switch
                {
                    ["cluster.id", _] => "cluster.id=AQIDBAUGBwgJCgsMDQ4PEA",
                    ["directory.id", _] => "directory.id=AQIDBAUGBwgJCgsMDQ4PEA",
                    _ => line,
                }
            );
        File.WriteAllLines(Path.Combine(second, "meta.properties"), lines);
        AssertStartFails(["--config", $"log.dirs={broker.DataFolder},{second}", .. Listen()]);
    }

    [ProgramFact]
    [Trait("Category", "Slow")]
    public void Directory_of_another_node_is_rejected()
    {
        using var broker = BrokerProcess.Start(BrokerKind.Barnabas);
        broker.Terminate();
        var text = AssertStartFails(["--data", broker.DataFolder, "--config", "node.id=7", .. Listen()]);
        Assert.Contains("node", text);
    }

    [ProgramFact]
    public void Directory_with_foreign_files_is_rejected_and_unchanged()
    {
        var data = folder.At("photos");
        Directory.CreateDirectory(data);
        File.WriteAllText(Path.Combine(data, "holiday.jpg"), "picture");
        Assert.Contains(data, AssertStartFails(["--data", data, .. Listen()]));
        Assert.Equal(["holiday.jpg"], Directory.EnumerateFileSystemEntries(data).Select(Path.GetFileName));
    }

    [ProgramFact]
    public void Unknown_key_in_strict_mode_is_reported_with_its_line_and_the_closest_key()
    {
        var file = folder.At("server.properties");
        File.WriteAllText(file, "# settings\nnum.partitions=3\nlog.retention.hour=5\n");
        var text = AssertStartFails([file, "--strict", "--data", folder.At("data"), .. Listen()]);
        Assert.Contains("server.properties", text);
        Assert.Contains("3", text);
        Assert.Contains("log.retention.hour", text);
        Assert.Contains("log.retention.hours", text);
    }

    [ProgramTheory]
    [InlineData("num.partitions=many", "num.partitions")]
    [InlineData("num.partitions=0", "num.partitions")]
    [InlineData("log.cleanup.policy=shred", "log.cleanup.policy")]
    public void Invalid_value_is_reported_with_its_key(string setting, string expectedKey) =>
        Assert.Contains(expectedKey, AssertStartFails(["--data", folder.At("data"), "--config", setting, .. Listen()]));

    [ProgramFact]
    public void Non_loopback_listener_is_rejected_and_the_override_flag_is_named()
    {
        var text = AssertStartFails(["--data", folder.At("data"), "--listen", $"0.0.0.0:{Ports.Take()}"]);
        Assert.Contains("--insecure-allow-public", text);
    }

    [ProgramFact]
    public void Missing_file_and_unknown_option_are_reported()
    {
        Assert.Contains("missing.properties", AssertStartFails([folder.At("missing.properties"), .. Listen()]));
        using var child = ChildProcess.Start(Checkout.Program, ["start", "--no-such-option"], folder.Path);
        Assert.NotEqual(0, child.WaitForExit());
        Assert.Contains("--no-such-option", child.Output + child.Errors);
    }

    public void Dispose() => folder.Dispose();

    private static string[] ListenAt(int port) => ["--listen", $"127.0.0.1:{port}"];

    private static string[] Listen() => ListenAt(Ports.Take());

    /// <summary>
    /// Asserts that <c>barnabas start</c> exits with code 1 and prints one line without a stack trace, and returns that line.
    /// </summary>
    private string AssertStartFails(string[] arguments)
    {
        using var child = ChildProcess.Start(Checkout.Program, ["start", .. arguments], folder.Path);
        var code = child.WaitForExit();
        var text = child.Errors.Trim();
        Assert.True(code == 1, $"exited with {code}\n{child.Output}\n{text}");
        Assert.True(text.Length > 0 && !text.Contains('\n') && !text.Contains("   at "), $"not one line: {child.Output}\n{text}");
        return text;
    }
}
