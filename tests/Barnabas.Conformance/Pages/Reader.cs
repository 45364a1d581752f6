using System.Text.RegularExpressions;
using Barnabas.Conformance.Support;
using Barnabas.Shared;

namespace Barnabas.Conformance.Pages;

/// <summary>
/// Does what pages say, in an empty folder with the program in it. Their ports become free ones, their hosts this machine, and the system's folders
/// lie in that folder. Owned by a test.
/// </summary>
internal sealed partial class Reader : IDisposable
{
    /// <summary>Stands where pages leave a secret out.</summary>
    public const string Password = "sesame";

    private const int UsualPort = 9092;
    private readonly TemporaryFolder _folder = new();
    private readonly Dictionary<int, int> _ports = [];
    private readonly List<Child> _started = [];

    /// <summary>Begins with the program that was built, or without one.</summary>
    public Reader(bool hasProgram = true)
    {
        // With --listen the controller takes the next port.
        foreach (var port in new[] { UsualPort, UsualPort + 100, UsualPort + 200 })
        {
            _ports[port] = Ports.Take();
            _ports[port + 1] = _ports[port] + 1;
        }

        Variables = new() { ["PATH"] = $"{_folder.Path}:{Environment.GetEnvironmentVariable("PATH")}" };
        Brokers = Adapt($"127.0.0.1:{UsualPort}");
        if (hasProgram)
        {
            File.CreateSymbolicLink(At("barnabas"), Checkout.Program);
        }
    }

    /// <summary>Of every command from now on.</summary>
    public Dictionary<string, string> Variables { get; }

    /// <summary>Whom commands ask that name nobody.</summary>
    public string Brokers { get; set; }

    /// <summary>The line of the log that says that a broker serves clients, or null.</summary>
    public static string? ReadyLine(Child broker) => broker.Output.Split('\n').LastOrDefault(line => line.Contains("\"message\":\"ready\"", StringComparison.Ordinal));

    /// <summary>Returns when brokers serve clients.</summary>
    public static void AwaitReady(params Child[] brokers)
    {
        Patiently.Until(() => brokers.Any(broker => broker.HasExited) || brokers.All(broker => ReadyLine(broker) is not null));
        foreach (var ended in brokers.Where(broker => broker.HasExited))
        {
            Assert.Fail($"the broker ended with {ended.WaitForExit()}\n{ended.Output}\n{ended.Errors}");
        }
    }

    /// <summary>Ends brokers cleanly.</summary>
    public static void Stop(params Child[] brokers)
    {
        Array.ForEach(brokers, broker => broker.Signal(Child.SigTerm));
        Assert.All(brokers, broker => Assert.Equal(0, broker.WaitForExit()));
    }

    /// <summary>Where a file is that a page names.</summary>
    public string At(string name) => Path.Combine(_folder.Path, Adapt(name));

    /// <summary>A text of a page, for here.</summary>
    public string Adapt(string text)
    {
        text = Port().Replace(text, found =>
        {
            var port = int.Parse(found.Value);
            return $"{(_ports.TryGetValue(port, out var own) ? own : _ports[port] = Ports.Take())}";
        });
        return SystemFolder().Replace(Host().Replace(text, "localhost"), found => _folder.Path + found.Value).Replace("…", Password);
    }

    /// <summary>Writes a file of texts. In a file of properties a later key goes before an earlier one.</summary>
    public void Write(string name, params string[] texts)
    {
        Directory.CreateDirectory(Path.GetDirectoryName(At(name))!);
        File.WriteAllLines(At(name), texts.Select(Adapt));
    }

    /// <summary>Starts a command that goes on running.</summary>
    public Child Launch(string command)
    {
        _started.Add(Child.Start("sh", ["-c", $"exec {Adapt(command)}"], _folder.Path, Variables));
        return _started[^1];
    }

    /// <summary>Starts a broker, for which a key that is unknown is an error; returns when it serves clients.</summary>
    public Child Start(string command)
    {
        var broker = Launch($"{command.Split('#')[0].TrimEnd()} --strict");
        AwaitReady(broker);
        return broker;
    }

    /// <summary>Runs commands until one fails.</summary>
    public CommandResult Try(string commands) => Command.Run(
        "env",
        [
            .. Variables.Select(variable => $"{variable.Key}={variable.Value}"), $"KAFKA_BOOTSTRAP_SERVERS={Brokers}",
            "sh", "-e", "-c", $"cd '{_folder.Path}'\n{Adapt(commands)}",
        ]);

    /// <summary>Runs commands that must succeed; what they printed.</summary>
    public string Run(string commands) => Try(commands).Succeeded().Text;

    /// <summary>A record is written and read again, by a client with these options.</summary>
    public void Greet(string options = "", string topic = "greetings") =>
        Assert.Equal("hello\n", Run($"echo hello | barnabas produce {topic} {options}\nbarnabas consume {topic} --from start -n 1 {options}"));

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
