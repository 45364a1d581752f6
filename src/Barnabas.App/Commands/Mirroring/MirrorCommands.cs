using System.CommandLine;
using Barnabas.App.Commands.Completion;
using Barnabas.App.Commands.Mirroring.Copying;
using Barnabas.App.Parsing;
using Barnabas.Operations.Mirroring;

namespace Barnabas.App.Commands.Mirroring;

/// <summary><c>barnabas mirror</c>. Stateless.</summary>
internal static class MirrorCommands
{
    private const int DefaultIdleSeconds = 5;

    public static Command CreateCommand() =>
        new("mirror", "Mirror topics from another cluster, and fail over")
        {
            MirrorCreateCommand.CreateCommand(),
            MirrorStatusCommands.CreateListCommand(),
            MirrorStatusCommands.CreateStatusCommand(),
            MirrorControlCommands.CreatePauseCommand(),
            MirrorControlCommands.CreateResumeCommand(),
            MirrorPromoteCommand.CreateCommand(),
            MirrorFailbackCommand.CreateCommand(),
            MirrorFailbackCommand.CreateDemoteCommand(),
            MirrorControlCommands.CreateResyncCommand(),
            MirrorControlCommands.CreateDeleteCommand(),
            MirrorRunCommand.CreateCommand(),
            MirrorSkipCommand.CreateCommand(),
        };

    /// <summary>Creates the argument that names an existing exact-mode mirror.</summary>
    public static Argument<string> CreateNameArgument() =>
        new Argument<string>("mirror") { Description = "The name of the mirror" }.Complete(
            async (admin, token) => (await new MirrorAdmin(admin).ListAsync(token).ConfigureAwait(false)).Select(mirror => mirror.Name)
        );

    /// <summary>Creates the option for the time after which producers count as stopped.</summary>
    public static Option<int?> CreateIdleOption(string subject) =>
        new Option<int?>("--idle-seconds")
        {
            Description = $"For how long {subject} must have received no record. Default: {DefaultIdleSeconds}",
        }.AtLeast(0);

    /// <summary>Returns the value of an option from <see cref="CreateIdleOption"/>.</summary>
    public static TimeSpan GetIdleTime(ParseResult parsed, Option<int?> option) =>
        TimeSpan.FromSeconds(parsed.GetValue(option) ?? DefaultIdleSeconds);
}
