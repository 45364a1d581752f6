using System.Buffers;
using System.Text;
using Barnabas.App.Commands;
using Barnabas.App.Records;
using Barnabas.Base.Text;
using Barnabas.Broker.Config.Loading;

namespace Barnabas.App;

/// <summary>Says in one sentence what is wrong with a call of the program, and what was probably meant. Stateless.</summary>
internal static class WrongCall
{
    private static readonly string[] Options = ["--data", "--listen", "--config", "--verbose", "--quiet", "--strict", "--insecure-allow-public", "--nodes", "--user", "--password-file", "--tls", "--save"];

    /// <summary>What other programs call the same thing.</summary>
    private static readonly Dictionary<string, string> OtherNames = new()
    {
        ["--port"] = "--listen", ["-p"] = "--listen", ["--host"] = "--listen", ["--address"] = "--listen", ["--bind"] = "--listen",
        ["--bootstrap-server"] = "--listen", ["--data-dir"] = "--data", ["--dir"] = "--data", ["-d"] = "--data", ["--log-dirs"] = "--data",
        ["--log-dir"] = "--data", ["--override"] = "--config", ["--set"] = "--config", ["-c"] = "--config", ["--debug"] = "--verbose",
        ["--brokers"] = "--nodes", ["--replicas"] = "--nodes", ["-n"] = "--nodes", ["-v"] = "--verbose", ["--silent"] = "--quiet", ["-q"] = "--quiet", ["--ssl"] = "--tls", ["--cert"] = "--tls", ["--insecure"] = "--insecure-allow-public",
    };

    /// <summary>Writes the sentence where errors go; the exit code of the process.</summary>
    public static int Tell(string sentence)
    {
        // It may quote names that others gave.
        var shown = new ArrayBufferWriter<byte>();
        Terminal.Write(Encoding.UTF8.GetBytes(sentence), shown);
        Console.Error.WriteLine($"barnabas: {Encoding.UTF8.GetString(shown.WrittenSpan)}");
        return 1;
    }

    /// <summary>For an option that <c>start</c> does not have.</summary>
    public static string Option(string name)
    {
        var key = name.TrimStart('-').Replace('-', '.');
        var hint = OtherNames.GetValueOrDefault(name) ?? NearestName.Find(name, Options);
        return $"start has no option {name}; " + (hint is not null ? $"did you mean {hint}?"
            : ConfigLoader.IsKnown(key) ? $"a key of the configuration is set with --config {key}=VALUE"
            : "'barnabas help start' lists those that it has");
    }

    /// <summary>For a command that the program does not have.</summary>
    public static string Command(string name, IReadOnlyList<string> commands) =>
        $"there is no command '{name}'; " + (Suggestions.FindCommand(name, commands) is { } nearest ? $"did you mean '{nearest}'?"
            : File.Exists(name) ? $"did you mean 'barnabas start {name}'?"
            : $"there are {string.Join(", ", commands)}, and Kafka's own tools, such as kafka-topics.sh, work with a running broker");
}
