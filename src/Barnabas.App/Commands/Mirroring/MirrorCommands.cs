using System.CommandLine;

namespace Barnabas.App.Commands.Mirroring;

/// <summary><c>barnabas mirror</c>. Stateless.</summary>
internal static class MirrorCommands
{
    public static Command CreateCommand() => new("mirror", "Mirror topics from another cluster, and fail over")
    {
    };
}
