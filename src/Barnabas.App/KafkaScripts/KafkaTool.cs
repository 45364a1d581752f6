using Barnabas.App.ClientConfig;
using Barnabas.App.Commands;

namespace Barnabas.App.KafkaScripts;

/// <summary>One of Kafka's scripts. Immutable.</summary>
/// <param name="Name">The name, without <c>.sh</c>.</param>
/// <param name="Options">The accepted options, in the syntax of <see cref="ToolOptions"/>.</param>
/// <param name="Alternatives">Unsupported options of Kafka's script, each with an alternative.</param>
/// <param name="Action">Runs the script, and returns the exit code.</param>
internal sealed record KafkaTool(
    string Name,
    string Options,
    IReadOnlyDictionary<string, string> Alternatives,
    Func<ToolOptions, TextWriter, CancellationToken, Task<int>> Action
)
{
    /// <summary>The Kafka version that <c>--version</c> reports. Scripts read it to choose their options.</summary>
    private const string KafkaVersion = "4.4.0";

    /// <summary>The subcommands, separated by spaces, for a script that takes its action as the first argument.</summary>
    public string Subcommands { get; init; } = "";

    /// <summary>Maps short option names to long ones.</summary>
    public IReadOnlyDictionary<string, string> ShortNames { get; init; } = new Dictionary<string, string>();

    /// <summary>The clients that the tool creates.</summary>
    public ClientKinds Clients { get; init; }

    /// <summary>Runs the tool, and returns the exit code of the process. Throws only for a bug.</summary>
    public Task<int> RunAsync(string[] args, TextWriter output, CancellationToken cancellationToken)
    {
        ToolOptions? arguments = null;
        return CommandRunner.RunAsync(
            () => RunAsync(args, arguments = ToolOptions.Parse(this, args), output, cancellationToken),
            exception => arguments!.Explain(exception),
            cancellationToken
        );
    }

    private async Task<int> RunAsync(string[] args, ToolOptions arguments, TextWriter output, CancellationToken cancellationToken)
    {
        if (arguments.Has("version"))
        {
            output.WriteLine($"{KafkaVersion} (barnabas {ProgramVersion.Text})");
            return 0;
        }

        if (args.Length == 0 || arguments.Has("help"))
        {
            Console.Error.WriteLine(
                $"{Name} is provided by barnabas. "
                    + $"It supports {(Subcommands.Length > 0 ? $"{Subcommands.Replace(" ", ", ", StringComparison.Ordinal)}, and " : "")}"
                    + $"these options of Kafka's tool: {string.Join(' ', ToolOptions.Describe(Options))}"
            );
            return 1;
        }

        return await Action(arguments, output, cancellationToken).ConfigureAwait(false);
    }
}
