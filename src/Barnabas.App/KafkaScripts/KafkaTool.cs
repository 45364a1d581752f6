using Barnabas.App.ClientConfig;
using Barnabas.App.Commands;
using Barnabas.App.Parsing;

namespace Barnabas.App.KafkaScripts;

/// <summary>One of Kafka's tools. Immutable.</summary>
/// <param name="Name">Without <c>.sh</c>.</param>
/// <param name="Options">What it takes, as <see cref="ToolOptions"/> reads it.</param>
/// <param name="Instead">Options of Kafka's tool that there are not here, and what does the same.</param>
/// <param name="Does">Runs it; the exit code of the process.</param>
internal sealed record KafkaTool(
    string Name, string Options, IReadOnlyDictionary<string, string> Instead, Func<ToolOptions, TextWriter, CancellationToken, Task<int>> Does)
{
    /// <summary>The version of Kafka whose tools are meant: scripts read it to know which options there are.</summary>
    private const string KafkaVersion = "4.4.0";

    /// <summary>Words of which the first of a call is one, instead of an option that says what to do.</summary>
    public string Words { get; init; } = "";

    /// <summary>Options with a short name, for the tool that has some.</summary>
    public IReadOnlyDictionary<string, string> ShortNames { get; init; } = new Dictionary<string, string>();

    /// <summary>The clients that the tool creates.</summary>
    public ClientKinds Clients { get; init; }

    /// <summary>Runs the tool, and returns the exit code of the process. Throws only for a bug.</summary>
    public Task<int> RunAsync(string[] args, TextWriter output, CancellationToken cancellationToken)
    {
        ToolOptions? given = null;
        return ToolRun.RunAsync(
            () => RunAsync(args, given = ToolOptions.Parse(this, args), output, cancellationToken), fault => given!.Explain(fault),
            cancellationToken);
    }

    private async Task<int> RunAsync(string[] args, ToolOptions given, TextWriter output, CancellationToken cancel)
    {
        if (given.Has("version"))
        {
            output.WriteLine($"{KafkaVersion} (barnabas {ProgramVersion.Text})");
            return 0;
        }

        if (args.Length == 0 || given.Has("help"))
        {
            Console.Error.WriteLine($"{Name} is barnabas here, and takes {(Words.Length > 0 ? $"{Words.Replace(" ", ", ", StringComparison.Ordinal)}, and " : "")}"
                + $"these options of Kafka's tool: {string.Join(' ', ToolOptions.Describe(Options))}");
            return 1;
        }

        return await Does(given, output, cancel).ConfigureAwait(false);
    }
}
