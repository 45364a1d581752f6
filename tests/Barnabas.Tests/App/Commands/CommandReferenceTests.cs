using System.CommandLine;
using System.Text;
using Barnabas.App;
using Barnabas.Shared;
using Command = System.CommandLine.Command;

namespace Barnabas.Tests.App.Commands;

/// <summary>Generates the command reference from the command tree, so that the page always matches <c>--help</c>.</summary>
public sealed class CommandReferenceTests
{
    private const string Page = "docs/reference/commands.md";
    private const string UpdateCommand = "BARNABAS_UPDATE=1 ./test --only tests --filter CommandReference";

    private static readonly string[] ConnectionOptions = ["--brokers", "--command-config", "-X"];

    [Fact]
    public void Page_matches_the_command_tree()
    {
        var (path, expected) = (Path.Join(Checkout.Root, Page), Generate());
        if (Environment.GetEnvironmentVariable("BARNABAS_UPDATE") == "1")
        {
            Directory.CreateDirectory(Path.GetDirectoryName(path)!);
            File.WriteAllText(path, expected);
        }

        Assert.True(File.ReadAllText(path).ReplaceLineEndings("\n") == expected, $"{Page} is out of date; run {UpdateCommand}");
    }

    [Fact]
    public void Every_visible_command_argument_and_option_has_a_description() =>
        Assert.Empty(
            from entry in GetCommands(CommandLine.CreateRoot(), "")
            from symbol in entry.Command.Children.Prepend(entry.Command)
            where !symbol.Hidden && string.IsNullOrWhiteSpace(symbol.Description)
            select $"{entry.Path}: {symbol.Name}"
        );

    private static IEnumerable<(string Path, Command Command)> GetCommands(Command parent, string prefix) =>
        parent
            .Subcommands.Where(command => !command.Hidden)
            .SelectMany(command => GetCommands(command, $"{prefix}{command.Name} ").Prepend((prefix + command.Name, command)));

    private static string Generate()
    {
        var root = CommandLine.CreateRoot();
        var page = new StringBuilder(
            $"""
            # Commands and flags

            This page lists every `barnabas` command with its arguments, options and defaults. `barnabas COMMAND --help` prints the same text.
            For examples, exit codes and the `kafka-*` scripts, see [Use the command line](../operate/command-line.md).

            <!-- Generated from the command tree. To update it, run: {UpdateCommand} -->

            | Command | Purpose |
            |---|---|

            """
        );
        foreach (var command in root.Subcommands.Where(command => !command.Hidden))
        {
            page.Append($"| [`{command.Name}`](#{command.Name}) | {Escape(command.Description)} |\n");
        }

        page.Append("\n## Connection options\n\nEvery command that connects to a cluster accepts these options.\n");
        AppendTable(page, [], root.Subcommands.First(command => command.Name == "doctor").Options.Where(IsConnectionOption));
        foreach (var (path, command) in GetCommands(root, ""))
        {
            page.Append($"\n{(path.Contains(' ') ? "###" : "##")} {path}\n\n{Escape(command.Description)}.\n");
            if (command.Subcommands.Count == 0 || command.Action is not null)
            {
                AppendUsage(page, path, command);
            }
        }

        return page.ToString().ReplaceLineEndings("\n");
    }

    private static void AppendUsage(StringBuilder page, string path, Command command)
    {
        var options = command.Options.Where(option => !option.Hidden).ToList();
        string[] words =
        [
            "barnabas",
            path,
            .. command.Arguments.Select(FormatArgument),
            .. options.Count > 0 ? ["[options]"] : (string[])[],
        ];
        page.Append($"\nUsage: `{string.Join(' ', words)}`\n");
        AppendTable(page, command.Arguments, options.Where(option => !IsConnectionOption(option)));
        page.Append(options.Exists(IsConnectionOption) ? "\nAccepts the [connection options](#connection-options).\n" : "");
    }

    private static void AppendTable(StringBuilder page, IEnumerable<Argument> arguments, IEnumerable<Option> options)
    {
        var rows = arguments
            .Select(argument => $"| `{argument.Name}` | {Escape(argument.Description)} |\n")
            .Concat(options.Select(option => $"| {FormatNames(option)} | {Describe(option)} |\n"))
            .ToList();
        page.Append(rows.Count > 0 ? $"\n| Name | Description |\n|---|---|\n{string.Concat(rows)}" : "");
    }

    private static bool IsConnectionOption(Option option) => ConnectionOptions.Contains(option.Name);

    private static string FormatArgument(Argument argument)
    {
        var text = $"<{argument.Name}>{(argument.Arity.MaximumNumberOfValues > 1 ? "..." : "")}";
        return argument.Arity.MinimumNumberOfValues == 0 ? $"[{text}]" : text;
    }

    private static string FormatNames(Option option)
    {
        var value =
            option.ValueType == typeof(bool)
                ? ""
                : " "
                    + (
                        option.HelpName?.Replace("|", "\\|", StringComparison.Ordinal)
                        ?? string.Join("\\|", option.GetCompletions(System.CommandLine.Completions.CompletionContext.Empty))
                    );
        return string.Join(", ", option.Aliases.Select(alias => $"`{alias}`").Prepend($"`{option.Name}{value}`"));
    }

    private static string Describe(Option option) =>
        Escape(option.Description)
        + (option.Required ? ". Required" : "")
        + (
            option.ValueType != typeof(bool) && option.HasDefaultValue && $"{option.GetDefaultValue()}" is { Length: > 0 } value
                ? $". Default: {Escape(value)}"
                : ""
        );

    private static string Escape(string? text) =>
        string.Concat((text ?? "").Select(c => c is '\\' or '|' or '*' or '<' ? $"\\{c}" : $"{c}"));
}
