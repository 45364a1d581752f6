using Barnabas.Shared;

namespace Barnabas.Conformance.Support;

/// <summary>The program of the last release, built from git history by the first test that uses it and kept under artifacts. Any thread.</summary>
internal static class ReleasedProgram
{
    private static readonly Lazy<string> Built = new(Build);

    /// <summary>The executable. It skips the test where the history is absent.</summary>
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
