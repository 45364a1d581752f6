using Barnabas.Shared;

namespace Barnabas.Conformance.Support;

/// <summary>
/// The executable of the last release. The first test that uses it builds it from the git history into artifacts. Safe for any thread.
/// </summary>
internal static class ReleasedProgram
{
    private static readonly Lazy<string> Built = new(Build);

    /// <summary>The path of the executable. Skips the test if the git history is missing.</summary>
    public static string Path => Needs.Require(Built, Need.ReleaseHistory).Value;

    private static string Build()
    {
        var folder = Checkout.At($"artifacts/releases/{Needs.ReleasedCommit}");
        var program = System.IO.Path.Combine(folder, "artifacts", "barnabas", "barnabas");
        if (!File.Exists(program))
        {
            var archive = $"{Directory.CreateDirectory(folder).FullName}.tar";
            Command.Run("git", ["-C", Checkout.Root, "archive", "--output", archive, Needs.ReleasedCommit]).Succeeded();
            Command.Run("tar", ["-xf", archive, "-C", folder]).Succeeded();
            File.Delete(archive);
            Command.Run("env", ["BARNABAS_BUILD=managed", "BARNABAS_ANALYZE=false", System.IO.Path.Combine(folder, "barnabas"), "version"],
                limit: TimeSpan.FromMinutes(15)).Succeeded();
        }

        return program;
    }
}
