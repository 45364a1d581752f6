using System.Text.RegularExpressions;
using Barnabas.Conformance.Support;
using Barnabas.Shared;

namespace Barnabas.Conformance.Pages;

/// <summary>
/// Runs the commands of documentation pages in a temporary folder that contains the executable. Maps the pages' ports to free ports, their
/// host names to localhost, and system directories into that folder. Owned by a test.
/// </summary>
internal sealed partial class PageRunner : IDisposable
{
    /// <summary>Replaces the ellipsis that pages use in place of a secret.</summary>
    public const string Password = "sesame";

    private const int DefaultPort = 9092;
    private readonly TempFolder _folder = new();
    private readonly Dictionary<int, int> _ports = [];
    private readonly List<ChildProcess> _started = [];

    /// <summary>Creates the folder, optionally with a link to the built executable.</summary>
    public PageRunner(bool linkExecutable = true)
    {
        // With --listen, the controller uses the next port, so these ports are mapped in pairs.
        foreach (var port in new[] { DefaultPort, DefaultPort + 100, DefaultPort + 200 })
        {
            _ports[port] = Ports.Take();
            _ports[port + 1] = _ports[port] + 1;
        }

        Variables = new() { ["PATH"] = $"{_folder.Path}:{Environment.GetEnvironmentVariable("PATH")}" };
        Brokers = Adapt($"127.0.0.1:{DefaultPort}");
        if (linkExecutable)
        {
            File.CreateSymbolicLink(At("barnabas"), Checkout.Program);
        }
    }

    /// <summary>The environment variables of subsequent commands.</summary>
    public Dictionary<string, string> Variables { get; }

    /// <summary>The bootstrap servers of commands that specify none.</summary>
    public string Brokers { get; set; }

    /// <summary>Returns the broker's ready log line, or null if the broker is not ready yet.</summary>
    public static string? FindReadyLine(ChildProcess broker) =>
        broker.Output.Split('\n').LastOrDefault(line => line.Contains("\"message\":\"ready\"", StringComparison.Ordinal));

    /// <summary>Waits until all brokers are ready. Fails the test if one exits.</summary>
    public static void WaitUntilReady(params ChildProcess[] brokers)
    {
        Polling.Until(() => brokers.Any(broker => broker.HasExited) || brokers.All(broker => FindReadyLine(broker) is not null));
        foreach (var exited in brokers.Where(broker => broker.HasExited))
        {
            Assert.Fail($"the broker exited with {exited.WaitForExit()}\n{exited.Output}\n{exited.Errors}");
        }
    }

    /// <summary>Stops the brokers with SIGTERM, and asserts that they exit cleanly.</summary>
    public static void Stop(params ChildProcess[] brokers)
    {
        Array.ForEach(brokers, broker => broker.Signal(ChildProcess.SigTerm));
        Assert.All(brokers, broker => Assert.Equal(0, broker.WaitForExit()));
    }

    /// <summary>Returns the actual path of a file that a page refers to.</summary>
    public string At(string name) => Path.Combine(_folder.Path, Adapt(name));

    /// <summary>Replaces the ports, host names, system directories and secrets in a page's text.</summary>
    public string Adapt(string text)
    {
        text = Port()
            .Replace(text, match =>
            {
                var port = int.Parse(match.Value);
                return $"{(_ports.TryGetValue(port, out var mapped) ? mapped : _ports[port] = Ports.Take())}";
            });
        return SystemFolder().Replace(Host().Replace(text, "localhost"), match => _folder.Path + match.Value).Replace("…", Password);
    }

    /// <summary>Writes the adapted texts to a file. In a properties file, a later key overrides an earlier one.</summary>
    public void Write(string name, params string[] texts)
    {
        Directory.CreateDirectory(Path.GetDirectoryName(At(name))!);
        File.WriteAllLines(At(name), texts.Select(Adapt));
    }

    /// <summary>Starts a long-running command without waiting for it.</summary>
    public ChildProcess Launch(string command)
    {
        _started.Add(ChildProcess.Start("sh", ["-c", $"exec {Adapt(command)}"], _folder.Path, Variables));
        return _started[^1];
    }

    /// <summary>Starts a broker with <c>--strict</c>, so that unknown keys are errors, and waits until it is ready.</summary>
    public ChildProcess Start(string command)
    {
        var broker = Launch($"{command.Split('#')[0].TrimEnd()} --strict");
        WaitUntilReady(broker);
        return broker;
    }

    /// <summary>Runs shell commands, stopping at the first failure.</summary>
    public CommandResult TryRun(string commands) =>
        Command.Run(
            "env",
            [
                .. Variables.Select(variable => $"{variable.Key}={variable.Value}"),
                $"KAFKA_BOOTSTRAP_SERVERS={Brokers}",
                "sh",
                "-e",
                "-c",
                $"cd '{_folder.Path}'\n{Adapt(commands)}",
            ]
        );

    /// <summary>Runs shell commands that must succeed, and returns their standard output.</summary>
    public string Run(string commands) => TryRun(commands).Succeeded().Text;

    /// <summary>Produces and consumes one record with the given client options.</summary>
    public void AssertRoundTrip(string options = "", string topic = "greetings") =>
        Assert.Equal(
            "hello\n",
            Run($"echo hello | barnabas produce {topic} {options}\nbarnabas consume {topic} --from start -n 1 {options}")
        );

    public void Dispose()
    {
        _started.ForEach(child => child.Dispose());
        _folder.Dispose();
    }

    [GeneratedRegex(@"(?<=[:= ])(9[0-2]9[2-4]|9080|29092)\b")]
    private static partial Regex Port();

    [GeneratedRegex(@"(?<=://)(192\.168\.[\d.]+|kafka[\w.-]*)(?=:)")]
    private static partial Regex Host();

    [GeneratedRegex(@"(?<=^|[ =:])/(etc|opt|var/lib)/(barnabas|systemd)", RegexOptions.Multiline)]
    private static partial Regex SystemFolder();
}
