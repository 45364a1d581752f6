using System.CommandLine;
using System.CommandLine.Help;
using Barnabas.App.Commands;
using Barnabas.App.Commands.Administration;
using Barnabas.App.Commands.Bench;
using Barnabas.App.Commands.Capture;
using Barnabas.App.Commands.Cluster;
using Barnabas.App.Commands.Completion;
using Barnabas.App.Commands.Connectors;
using Barnabas.App.Commands.Declarations;
using Barnabas.App.Commands.Doctor;
using Barnabas.App.Commands.Kubernetes;
using Barnabas.App.Commands.LogFiles;
using Barnabas.App.Commands.Migration;
using Barnabas.App.Commands.Mirroring;
using Barnabas.App.Commands.ProduceConsume;
using Barnabas.App.Commands.Schedules;
using Barnabas.App.Commands.Schemas;
using Barnabas.App.Commands.Security;
using Barnabas.App.Commands.Tiering;
using Barnabas.App.Output;
using Barnabas.App.Parsing;
using Barnabas.App.Start;
using Barnabas.App.Web;

namespace Barnabas.App;

/// <summary>The command tree of the program. Parses a command line, and runs the command or reports a usage error. Stateless.</summary>
internal static class CommandLine
{
    /// <summary>The parser's configuration. Response files are disabled, because a record key or a position may start with @.</summary>
    public static ParserConfiguration Parsing { get; } = new() { ResponseFileTokenReplacer = null };

    /// <summary>Runs a command, and returns the exit code of the process. Throws only for a bug.</summary>
    /// <param name="args">The command line.</param>
    /// <param name="output">Receives the help and the output of the <c>cluster</c> commands.</param>
    /// <param name="cancellationToken">Interrupts the command.</param>
    public static Task<int> RunAsync(string[] args, TextWriter output, CancellationToken cancellationToken)
    {
        var parsed = Parse(args);

        // A shell requests completions for a line that is still incomplete.
        var isCompletion = args is [var first, ..] && first.StartsWith("[suggest", StringComparison.Ordinal);
        if (!isCompletion && UsageErrors.Find(parsed, args) is { } error)
        {
            var exitCode = ErrorOutput.Report(error);
            return Task.FromResult(
                parsed.CommandResult.Command.Name == CanStopCommand.Name ? CanStopCommand.Unknown
                : args is [MigrateCommand.Name, ..] ? MigrateCommand.Incomplete
                : exitCode
            );
        }

        // Scripts read exit code 0 of these commands as a positive result, so a stray -h must not succeed.
        var failureCode = args switch
        {
            ["cluster", CanStopCommand.Name, _, _, ..] => CanStopCommand.Unknown,
            [MigrateCommand.Name, _, _, _, ..] => MigrateCommand.Incomplete,
            ["health", _, _, ..] => 1,
            _ => 0,
        };
        if (failureCode != 0 && parsed.Action is HelpAction)
        {
            ErrorOutput.Report($"-h and --help cannot be combined with other arguments of {parsed.CommandResult.Command.Name}");
            return Task.FromResult(failureCode);
        }

        var configuration = new InvocationConfiguration
        {
            EnableDefaultExceptionHandler = false,
            Output = output,
            ProcessTerminationTimeout = args is ["capture" or "mirror", "run", ..]
                ? ConnectorProcess.ShutdownTimeout
                : CommandRunner.ShutdownTimeout,
        };
        return parsed.InvokeAsync(configuration, cancellationToken);
    }

    /// <summary>Returns the error in a command line without running it; null if there is none.</summary>
    public static string? FindUsageError(string[] args) => UsageErrors.Find(Parse(args), args);

    public static RootCommand CreateRoot()
    {
        var root = new RootCommand("Barnabas is an event streaming platform compatible with Apache Kafka.")
        {
            StartOptions.ForStart().Command,
            ConsoleCommand.CreateCommand(),
            TopicCommands.CreateCommand(),
            ProduceCommand.CreateCommand(),
            ConsumeCommand.CreateCommand(),
            GroupCommands.CreateCommand(),
            ScheduleCommands.CreateCommand(),
            SchemaCommands.CreateCommand(),
            CaptureCommands.CreateCommand(),
            MirrorCommands.CreateCommand(),
            TierCommands.CreateCommand(),
            ConfigCommands.CreateCommand(),
            UserCommands.CreateCommand(),
            CertCommands.CreateCommand(),
            AclCommands.CreateCommand(),
            QuotaCommands.CreateCommand(),
            ApplyCommand.CreateCommand(),
            ExportCommand.CreateCommand(),
            TransactionCommands.CreateCommand(),
            LogCommands.CreateCommand(),
            BenchCommand.CreateCommand(),
            DoctorCommand.CreateCommand(),
            CompletionCommand.CreateCommand(),
            HealthCommand.CreateCommand(),
            ClusterCommands.CreateCommand(),
            MigrateCommand.CreateCommand(),
            KubernetesCommands.CreateCommand(),
            CreateVersionCommand(),
            CreateHelpCommand(),
        };

        // Outside Windows, /h and /? are file paths, not requests for help.
        var help = root.Options.OfType<HelpOption>().First();
        help.Aliases.Remove("/h");
        help.Aliases.Remove("/?");
        return root;
    }

    // Former command names are replaced before parsing, because the parser has no hidden aliases: it lists an alias in the help, and prints
    // no help at all for a hidden command.
    private static ParseResult Parse(string[] args) =>
        CreateRoot()
            .Parse(
                args switch
                {
                    [] => ["--help"],
                    ["cluster", RecoverQuorumCommand.FormerName, .. var rest] => ["cluster", RecoverQuorumCommand.Name, .. rest],
                    _ => args,
                },
                Parsing
            );

    private static Command CreateVersionCommand()
    {
        var version = new Command("version", "Print the version");
        version.SetAction(_ => Console.Out.WriteLine($"barnabas {ProgramVersion.Text}"));
        return version;
    }

    private static Command CreateHelpCommand()
    {
        var names = new Argument<string[]>("command")
        {
            Description = "The command, such as 'topic create'",
            Arity = ArgumentArity.ZeroOrMore,
        };
        var help = new Command("help", "Show the help of a command") { names };
        help.SetAction(
            (parsed, cancellationToken) =>
                RunAsync([.. parsed.GetValue(names) ?? [], "--help"], parsed.InvocationConfiguration.Output, cancellationToken)
        );
        return help;
    }
}
