using System.Text.RegularExpressions;
using Barnabas.Conformance.Support;
using Barnabas.Shared;

namespace Barnabas.Conformance.Security;

/// <summary>
/// Runs the quickstart commands of docs/secure/authentication.md verbatim. They run on an isolated host, because they use the default
/// ports.
/// </summary>
[Trait("Category", "Slow")]
public sealed partial class PageTests : IDisposable
{
    private const string StartPrefix = "barnabas start ",
        FailsMarker = "# fails";
    private readonly TempFolder folder = new();
    private readonly Dictionary<string, string> path;

    public PageTests()
    {
        // Put the programs on the PATH, as on the reader's host.
        Directory.CreateDirectory(folder.At("bin"));
        Directory.CreateDirectory(folder.At("reader"));
        path = new() { ["PATH"] = $"{folder.At("bin")}:{Environment.GetEnvironmentVariable("PATH")}" };
        AddProgram("barnabas", Checkout.Program);
        if (CanRun("kafka-console-consumer.sh"))
        {
            AddProgram("kafka-console-consumer.sh", $"{ApacheKafka.Launcher} console-consumer");
        }
    }

    [VirtualHostsFact]
    public void Quickstart_creates_users_and_ACLs_in_at_most_ten_commands()
    {
        string[] commands = [.. Snippets.Under("docs/secure/authentication.md", "Quickstart").SelectMany(Snippets.Commands)];
        Assert.InRange(commands.Length, 5, 10);
        using var machine = new VirtualHosts(1);
        ChildProcess? broker = null;
        try
        {
            foreach (var command in commands.Where(CanRun))
            {
                var running = machine.Start(
                    1,
                    "sh",
                    ["-c", command.StartsWith(StartPrefix, StringComparison.Ordinal) ? $"exec {command}" : command],
                    folder.At("reader"),
                    path
                );
                if (command.StartsWith(StartPrefix, StringComparison.Ordinal))
                {
                    broker = running;
                    Polling.Until(() => broker.HasExited || broker.Output.Contains("\"ready\"", StringComparison.Ordinal));
                    Assert.False(broker.HasExited, broker.Errors);
                    continue;
                }

                using (running)
                {
                    running.CloseInput();
                    var code = running.WaitForExit();
                    Assert.True(
                        code == 0 != command.Contains(FailsMarker, StringComparison.Ordinal),
                        $"{command}\nexited with {code}\n{running.Output}\n{running.Errors}"
                    );
                    Assert.True(
                        !ConsumesRecords().IsMatch(command) || running.Output.Contains("hello\n", StringComparison.Ordinal),
                        $"{command}\nread {running.Output}"
                    );
                }
            }
        }
        finally
        {
            broker?.Dispose();
        }
    }

    public void Dispose() => folder.Dispose();

    /// <summary>Commands of Kafka's tools or kcat are skipped if those are not installed.</summary>
    private static bool CanRun(string command) =>
        Needs.GetSkipReason(
            command.StartsWith("kafka-", StringComparison.Ordinal) ? [Need.Kafka]
            : command.StartsWith("kcat", StringComparison.Ordinal) ? [Need.Kcat]
            : []
        )
            is null;

    private void AddProgram(string name, string command)
    {
        File.WriteAllText(folder.At($"bin/{name}"), $"#!/bin/sh\nexec {command} \"$@\"\n");
        if (!OperatingSystem.IsWindows())
        {
            File.SetUnixFileMode(folder.At($"bin/{name}"), UnixFileMode.UserRead | UnixFileMode.UserExecute);
        }
    }

    [GeneratedRegex(" consume |^kcat .*-C|console-consumer")]
    private static partial Regex ConsumesRecords();
}
