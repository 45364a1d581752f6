using Barnabas.Shared;

namespace Barnabas.Conformance.Support;

/// <summary>
/// The executables of releases. The first test that uses one builds it from the git history into artifacts. Safe for any thread.
/// </summary>
internal static class ReleasedProgram
{
    private static readonly Lazy<string> Last = new(() => Build(Needs.ReleasedCommit));
    private static readonly Lazy<string> Earlier = new(() => Build(Needs.CommitBeforeJournal));

    /// <summary>The path of the last release. Skips the test if the git history is missing.</summary>
    public static string Path => Needs.Require(Last, Need.ReleaseHistory).Value;

    /// <summary>The path of the last release without the shared journal. Skips the test if the git history is missing.</summary>
    public static string PathBeforeJournal => Needs.Require(Earlier, Need.ReleaseHistory).Value;

    private static string Build(string commit)
    {
        var folder = Checkout.At($"artifacts/releases/{commit}");
        var program = System.IO.Path.Combine(folder, "artifacts", "barnabas", "barnabas");
        if (!File.Exists(program))
        {
            Command.Run(Checkout.At("tests/prepare-release"), [commit], limit: TimeSpan.FromMinutes(15)).Succeeded();
            Command
                .Run(
                    "env",
                    ["BARNABAS_BUILD=managed", "BARNABAS_ANALYZE=false", System.IO.Path.Combine(folder, "barnabas"), "version"],
                    limit: TimeSpan.FromMinutes(15)
                )
                .Succeeded();
        }

        return program;
    }
}
