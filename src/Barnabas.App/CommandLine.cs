using System.CommandLine;
using System.CommandLine.Help;
using System.CommandLine.Parsing;
using Barnabas.App.Commands;

namespace Barnabas.App;

/// <summary>
/// The command line for help, for every command but those that are read by hand, and for calls that are wrong. Stateless.
/// </summary>
internal static class CommandLine
{
    // Response files are off: a key or a position may start with @.
    private static readonly ParserConfiguration Parsing = new() { ResponseFileTokenReplacer = null };

    /// <summary>Runs a command, and returns the exit code of the process. Throws only for a bug.</summary>
    public static Task<int> RunAsync(string[] args, CancellationToken cancellationToken)
    {
        var root = NewRoot();

        // A shell requests completions for a line that is still incomplete.
        return args is [var first, ..] && first.StartsWith("[suggest", StringComparison.Ordinal)
            ? InvokeAsync(root.Parse(args, Parsing), cancellationToken) : RunAsync(root, args, cancellationToken);
    }

    /// <summary>Returns the error in a command line without running it; null if there is none.</summary>
    public static string? FindFault(string[] args) => FindFault(NewRoot().Parse(args, Parsing));

    /// <summary>Creates all commands.</summary>
    public static RootCommand NewRoot()
    {
        var root = new RootCommand("Barnabas: Apache Kafka's protocol, files and quorum in one program.")
        {
            Start(), TopicCommands.New(), ProduceCommand.New(), ConsumeCommand.New(), GroupCommands.New(), ConfigCommands.New(),
            UserCommands.New(), CertCommands.New(), AclCommands.New(), QuotaCommands.New(), TransactionCommands.New(), LogCommands.New(), BenchCommand.New(),
            DoctorCommand.New(), CompletionCommand.New(), Health(), Cluster(),
            Version(),
        };
        root.Add(Help(root));

        // Elsewhere they are paths.
        var help = root.Options.OfType<HelpOption>().First();
        help.Aliases.Remove("/h");
        help.Aliases.Remove("/?");
        return root;
    }

    private static async Task<int> RunAsync(RootCommand root, string[] args, CancellationToken cancellationToken)
    {
        var commands = root.Subcommands.Select(command => command.Name).ToList();
        if (args is [var name, ..] && !name.StartsWith('-') && !commands.Contains(name))
        {
            return WrongCall.Tell(WrongCall.Command(name, commands));
        }

        var parsed = root.Parse(args.Length == 0 ? ["--help"] : args, Parsing);
        return FindFault(parsed) is { } wrong ? WrongCall.Tell(wrong) : await InvokeAsync(parsed, cancellationToken).ConfigureAwait(false);
    }

    private static Task<int> InvokeAsync(ParseResult parsed, CancellationToken cancellationToken) => parsed.InvokeAsync(
        new InvocationConfiguration { EnableDefaultExceptionHandler = false, ProcessTerminationTimeout = ToolRun.ShutdownTimeout },
        cancellationToken);

    private static string? FindFault(ParseResult parsed) =>
        MissingCommand(parsed) ?? UnknownOption(parsed) ?? (parsed.Errors is [var error, ..] ? TextOf(error) : null);

    private static string TextOf(ParseError error)
    {
        var option = error.SymbolResult as OptionResult ?? error.SymbolResult?.Parent as OptionResult;
        var type = option is null ? null : Nullable.GetUnderlyingType(option.Option.ValueType) ?? option.Option.ValueType;
        return option is { Tokens: [var given] } && (type == typeof(int) || type == typeof(long))
            && !error.Message.StartsWith(option.Option.Name, StringComparison.Ordinal)
            ? $"{option.Option.Name} {given.Value}: expected a whole number" : error.Message;
    }

    // A noun without its verb, or with one that it does not have.
    private static string? MissingCommand(ParseResult parsed)
    {
        var noun = parsed.CommandResult.Command;
        if (noun.Action is not null || noun.Subcommands.Count == 0 || parsed.Errors.Count == 0)
        {
            return null;
        }

        var verbs = noun.Subcommands.Select(each => each.Name).ToList();
        var name = noun is RootCommand ? "barnabas" : noun.Name;
        return parsed.UnmatchedTokens is not [var word, ..] || word.StartsWith('-') ? $"{name} needs one of {string.Join(", ", verbs)}"
            : $"{name} has no command '{word}'; " + (Suggestions.FindCommand(word, verbs) is { } nearest ? $"did you mean '{nearest}'?"
                : name == "topic" && word is "produce" or "consume" ? $"did you mean 'barnabas {word}'?"
                : $"there are {string.Join(", ", verbs)}");
    }

    // What looks like an option and is none is not taken for a name or a file.
    private static string? UnknownOption(ParseResult parsed)
    {
        var command = parsed.CommandResult.Command;
        var given = command.Arguments.SelectMany(argument => parsed.GetResult(argument)?.Tokens ?? []).Select(token => token.Value);
        if (parsed.UnmatchedTokens.Concat(given).FirstOrDefault(word => word.Length > 1 && word[0] == '-') is not { } option)
        {
            return null;
        }

        var known = command.Options.SelectMany(each => each.Aliases.Prepend(each.Name)).ToList();
        var shown = command.Options.Where(each => !each.Hidden).Select(each => each.Name).DefaultIfEmpty("--help");
        option = option.Split('=')[0];
        return $"{command.Name} has no option {option}"
            + (option is "-t" or "--topic" && command.Arguments is [{ Name: "topic" }, ..] ? "; the topic is the first argument"
                : known.Contains(option) ? $" in this place; write options after '{command.Name}' and before any --"
                : Suggestions.FindOption(command.Name, option, known) is { } nearest ? $"; did you mean {nearest}?"
                : $"; there are {string.Join(", ", shown)}");
    }

    private static Command Start() => new("start", "Runs a broker and its controller in the foreground, until SIGTERM, SIGINT or SIGHUP")
    {
        new Argument<string?>("server.properties")
        {
            Description = "Kafka's configuration file; without one, the defaults of a single node",
            Arity = ArgumentArity.ZeroOrOne,
        },
        new Option<string?>("--data") { Description = "The data directory; ./data by default", HelpName = "DIR" },
        new Option<string?>("--listen")
        {
            Description = "Where clients connect; 127.0.0.1:9092 by default. The controller takes the next port; 0 takes free ports",
            HelpName = "[HOST:]PORT",
        },
        new Option<int?>("--nodes")
        {
            Description = "Runs so many nodes, 3 or 5, as processes below this one, with three replicas of every topic; clients connect to the "
                + "port of --listen and those after it",
            HelpName = "3",
        },
        new Option<string?>("--user")
        {
            Description = "Lets in only who logs in with a password (SCRAM); a new cluster begins with this user, who may do everything, and whose password "
                + "is asked for, or read from standard input",
            HelpName = "NAME",
        },
        new Option<string?>(PasswordInput.FileOption) { Description = "Holds that password in its first line", HelpName = "FILE" },
        new Option<string?>(LoginFile.Option) { Description = "Makes that password, and writes a file with all that a client needs to log in", HelpName = "FILE" },
        new Option<string?>("--tls") { Description = "Has clients connect with TLS; the file has the key and certificate of this node", HelpName = "FILE" },
        new Option<string[]>("--config") { Description = "Sets a key of the configuration; may be repeated", HelpName = "KEY=VALUE" },
        new Option<bool>("--strict") { Description = "Refuses keys that are unknown, in place of warning" },
        new Option<bool>("--verbose") { Description = "Logs everything, with stack traces" },
        new Option<bool>("--quiet") { Description = "Logs warnings and errors only" },
        new Option<bool>("--insecure-allow-public")
        {
            Description = "Lets listeners without authentication be open to other machines",
        },
    };

    private static Command Health()
    {
        var health = WithClusterFlags(new("health", "Exit with 0 if a broker serves clients, and otherwise with 1; for containers"));
        health.Add(new Option<string?>(HealthCommand.FormerOption) { Hidden = true });
        return health;
    }

    private static Command WithClusterFlags(Command command)
    {
        ClusterFlags.Shared.AddTo(command);
        return command;
    }

    private static Command Cluster() => new("cluster", "Helps with several nodes")
    {
        WithClusterFlags(new Command(
            "can-stop", "Check whether the cluster tolerates stopping nodes. Exit with 0 for yes, 1 for no, and 2 if that is unknown")
        {
            new Argument<string[]>("node") { Description = "Node IDs", Arity = ArgumentArity.OneOrMore },
        }),
        RecoverQuorum("recover-quorum", isHidden: false),
        RecoverQuorum("rescue", isHidden: true),
    };

    private static Command RecoverQuorum(string name, bool isHidden)
    {
        var command = new Command(name, "Recover from the permanent loss of a majority of the controllers")
        {
            new Argument<string?>("server.properties") { Description = "The node's configuration file", Arity = ArgumentArity.ZeroOrOne },
            new Option<string?>("--data") { Description = "The data directory", HelpName = "DIR" },
            new Option<string[]>("--config") { Description = "Set a configuration key", HelpName = "KEY=VALUE" },
            new Option<bool>("--execute") { Description = "Apply the change" },
        };
        command.Hidden = isHidden;
        return command;
    }

    private static Command Version()
    {
        var version = new Command("version", "Prints the version");
        version.SetAction(_ => Console.Out.WriteLine($"barnabas {ProgramVersion.Text}"));
        return version;
    }

    private static Command Help(RootCommand root)
    {
        var topic = new Argument<string[]>("command") { Arity = ArgumentArity.ZeroOrMore };
        var help = new Command("help", "Explains a command") { topic };
        help.SetAction((parsed, cancellationToken) => RunAsync(root, [.. parsed.GetValue(topic) ?? [], "--help"], cancellationToken));
        return help;
    }
}
