using System.Text.RegularExpressions;

namespace Barnabas.Tests.App.Commands;

/// <summary>Runs the commands that a message recommends. Stateless.</summary>
internal static class PrintedCommands
{
    /// <summary>Returns the arguments of each command that a text quotes.</summary>
    public static List<string[]> Find(string text) =>
        [
            .. Regex
                .Matches(text, "'barnabas ((?: '[^' ]+'|[^'])+)'")
                .Select(match => match.Groups[1].Value.Split(' ').Select(word => word.Trim('\'')).ToArray()),
        ];

    /// <summary>Runs a command, and runs it again with <c>--execute</c> if it only prints a plan.</summary>
    public static async Task<ShellResult> ApplyAsync(string[] command, string brokers)
    {
        string[] line = command.Contains("--brokers") ? command : AddOptions(command, "--brokers", brokers);
        var result = await InProcessCommands.RunAsync(line);
        return result.Errors.Contains("Add --execute", StringComparison.Ordinal)
            ? await InProcessCommands.RunAsync(AddOptions(line, "--execute"))
            : result;
    }

    /// <summary>Runs every command that a text quotes. Each must succeed.</summary>
    public static async Task ApplyAllAsync(string text, string brokers)
    {
        Assert.NotEmpty(Find(text));
        foreach (var command in Find(text))
        {
            var result = await ApplyAsync(command, brokers);
            Assert.True(result.Code == 0, $"{string.Join(' ', command)}: {result.Errors}");
        }
    }

    private static string[] AddOptions(string[] command, params string[] options) =>
        [.. command.TakeWhile(word => word != "--"), .. options, .. command.SkipWhile(word => word != "--")];
}
