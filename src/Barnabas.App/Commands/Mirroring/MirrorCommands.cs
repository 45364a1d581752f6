using System.CommandLine;
using Barnabas.App.Commands.Completion;
using Barnabas.App.Commands.Mirroring.Copying;
using Barnabas.Client.Administering.Mirroring;

namespace Barnabas.App.Commands.Mirroring;

/// <summary><c>barnabas mirror</c>. Stateless.</summary>
internal static class MirrorCommands
{
    public static Command CreateCommand() => new("mirror", "Mirror topics from another cluster, and fail over")
    {
        MirrorCreateCommand.CreateCommand(), MirrorStatusCommands.CreateListCommand(), MirrorStatusCommands.CreateStatusCommand(),
        MirrorControlCommands.CreatePauseCommand(), MirrorControlCommands.CreateResumeCommand(), MirrorPromoteCommand.CreateCommand(),
        MirrorFailbackCommand.CreateCommand(), MirrorControlCommands.CreateResyncCommand(), MirrorControlCommands.CreateDeleteCommand(),
        MirrorRunCommand.CreateCommand(), MirrorSkipCommand.CreateCommand(),
    };

    /// <summary>Creates the argument that names an existing exact-mode mirror.</summary>
    public static Argument<string> CreateNameArgument() =>
        new Argument<string>("mirror") { Description = "The name of the mirror" }.Complete(async (admin, token) =>
            (await new MirrorAdmin(admin).ListAsync(token).ConfigureAwait(false)).Select(mirror => mirror.Name));
}
