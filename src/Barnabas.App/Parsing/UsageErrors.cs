using System.CommandLine;
using System.CommandLine.Parsing;
using Barnabas.Broker.Config.Loading;

namespace Barnabas.App.Parsing;

/// <summary>Describes an invalid command line in one message, with a suggestion where possible. Stateless.</summary>
internal static class UsageErrors
{
    /// <summary>Returns the first error in a command line, or null if it is valid.</summary>
    public static string? Find(ParseResult parsed, string[] args) =>
        FindUnknownCommand(parsed.RootCommandResult.Command, args)
        ?? FindMissingSubcommand(parsed)
        ?? FindUnknownOption(parsed)
        ?? FindInvalidAssignment(parsed, args)
        ?? (parsed.Errors is [var error, ..] ? Describe(error, parsed) : null);

    /// <summary>
    /// Reports a flag with a value (<c>--flag=value</c>) and an option with an empty value (<c>--option=</c>). The parser would treat the
    /// flag's value as an argument, and would take the next argument as the option's value.
    /// </summary>
    public static string? FindInvalidAssignment(ParseResult parsed, string[] args)
    {
        foreach (var arg in args)
        {
            if (!arg.StartsWith("--", StringComparison.Ordinal) || arg.IndexOf('=') is not (> 0 and var equals) || IsValue(parsed, arg))
            {
                continue;
            }

            switch (parsed.CommandResult.Command.Options.FirstOrDefault(option => option.Name == arg[..equals]))
            {
                case { Arity.MaximumNumberOfValues: 0 } flag:
                    return $"{flag.Name} takes no value";
                case { Arity.MinimumNumberOfValues: > 0 } option when equals == arg.Length - 1 && !IsValue(parsed, ""):
                    return DescribeMissingValue(option);
            }
        }

        return null;
    }

    /// <summary>Returns the message for an option without its value.</summary>
    public static string DescribeMissingValue(Option option) => $"{option.Name} needs a value: {option.Name} {option.HelpName ?? "VALUE"}";

    private static bool IsValue(ParseResult parsed, string text) => parsed.Tokens.Any(token => token.Value == text);

    private static string Describe(ParseError error, ParseResult parsed)
    {
        var command = parsed.CommandResult.Command;
        var name = command.Parents.FirstOrDefault() is Command parent and not RootCommand ? $"{parent.Name} {command.Name}" : command.Name;
        if (parsed.UnmatchedTokens is [var extra, ..] && command is not RootCommand)
        {
            return command.Arguments is [{ Name: "server.properties" } file]
                ? $"{name} takes one properties file, but got {parsed.GetResult(file)?.Tokens[0].Value} and {extra}"
                : $"unexpected argument '{extra}'; see 'barnabas {name} --help'";
        }

        if (error.SymbolResult is ArgumentResult { Parent: CommandResult, Tokens: [] } missing)
        {
            return $"{name} needs the argument <{missing.Argument.Name}>; see 'barnabas {name} --help'";
        }

        if ((error.SymbolResult as OptionResult ?? error.SymbolResult?.Parent as OptionResult) is not { Option: var option } result)
        {
            return error.Message;
        }

        var type = Nullable.GetUnderlyingType(option.ValueType) ?? option.ValueType;
        return result switch
        {
            { IdentifierTokenCount: 0, Option.Required: true } => $"{name} needs {option.Name} {option.HelpName}",
            { Implicit: false, Tokens: [], IdentifierTokenCount: > 0 } => DescribeMissingValue(option),
            { Tokens: [var given] }
                when (type == typeof(int) || type == typeof(long)) && !error.Message.StartsWith(option.Name, StringComparison.Ordinal) =>
                $"{option.Name} {given.Value}: expected a whole number",
            _ => error.Message,
        };
    }

    private static List<string> GetCommandNames(Command parent) => [.. parent.Subcommands.Select(command => command.Name)];

    private static string? FindUnknownCommand(Command root, string[] args)
    {
        var commands = GetCommandNames(root);
        return args is not [var name, ..] || name.StartsWith('-') || commands.Contains(name)
            ? null
            : $"unknown command '{name}'; "
                + (
                    Suggestions.FindCommand(name, commands) is { } nearest ? $"did you mean '{nearest}'?"
                    : File.Exists(name) ? $"did you mean 'barnabas start {name}'?"
                    : $"the commands are {string.Join(", ", commands)}. Kafka's tools, such as kafka-topics.sh, "
                        + $"also work with a running broker"
                );
    }

    private static string? FindMissingSubcommand(ParseResult parsed)
    {
        var parent = parsed.CommandResult.Command;
        if (parent.Action is not null || parent.Subcommands.Count == 0 || parsed.Errors.Count == 0)
        {
            return null;
        }

        var commands = GetCommandNames(parent);
        var name = parent is RootCommand ? "barnabas" : parent.Name;
        return parsed.UnmatchedTokens is not [var word, ..] || word.StartsWith('-')
            ? $"{name} needs one of {string.Join(", ", commands)}"
            : $"{name} has no command '{word}'; "
                + (
                    Suggestions.FindCommand(word, commands) is { } nearest ? $"did you mean '{nearest}'?"
                    : name == "topic" && word is "produce" or "consume" ? $"did you mean 'barnabas {word}'?"
                    : $"the commands are {string.Join(", ", commands)}"
                );
    }

    // The parser would accept an unknown option as a topic or file name. Only a word after -- is meant as a name.
    private static string? FindUnknownOption(ParseResult parsed)
    {
        var command = parsed.CommandResult.Command;
        var literals = parsed.Tokens.SkipWhile(token => token.Type != TokenType.DoubleDash).Select(token => token.Value).ToHashSet();
        var values = command
            .Arguments.SelectMany(argument => parsed.GetResult(argument)?.Tokens ?? [])
            .Select(token => token.Value)
            .Where(word => !literals.Contains(word));
        if (values.Concat(parsed.UnmatchedTokens).FirstOrDefault(word => word.Length > 1 && word[0] == '-') is not { } option)
        {
            return null;
        }

        option = option.Split('=')[0];
        return $"{command.Name} has no option {option}{GetOptionAdvice(command, option)}";
    }

    private static string GetOptionAdvice(Command command, string option)
    {
        var visible = command.Options.Where(candidate => !candidate.Hidden).ToList();
        var known = visible.SelectMany(candidate => candidate.Aliases.Prepend(candidate.Name)).ToList();
        var key = option.TrimStart('-').Replace('-', '.');
        if (option is "-t" or "--topic" && command.Arguments is [{ Name: "topic" }, ..])
        {
            return "; the topic is the first argument";
        }

        if (known.Contains(option))
        {
            return $" in this position; write options after '{command.Name}' and before any --";
        }

        if (Suggestions.FindOption(command.Name, option, known) is { } nearest)
        {
            return $"; did you mean {nearest}?";
        }

        if (command.Arguments is [{ Name: "server.properties" }] && ConfigLoader.IsKnown(key))
        {
            return $"; set a configuration key with --config {key}=VALUE";
        }

        return $"; the options are {string.Join(", ", visible.Select(candidate => candidate.Name).DefaultIfEmpty("--help"))}";
    }
}
