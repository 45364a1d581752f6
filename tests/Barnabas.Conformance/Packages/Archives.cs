using Barnabas.Conformance.Support;
using Barnabas.Shared;

namespace Barnabas.Conformance.Packages;

/// <summary>Provides the archives of <c>./package</c>. The first test that needs the linux-x64 archive builds it. Stateless.</summary>
internal static class Archives
{
    private static readonly Lazy<CommandResult> BuildResult = new(() =>
        Command.Run(Checkout.At("package"), ["linux-x64"], limit: TimeSpan.FromMinutes(20))
    );

    /// <summary>
    /// Builds the archive once, and waits for that build. Tests cannot download the native compiler, so a caller must declare
    /// <see cref="Need.NativeProgram"/>.
    /// </summary>
    public static void Build()
    {
        // ./test --long builds all packages before the tests start.
        if (Needs.GetSkipReason([Need.LongRun]) is not null)
        {
            BuildResult.Value.Succeeded();
        }
    }

    /// <summary>Unpacks the archive of a platform into a folder, and returns the directory that contains the executable.</summary>
    public static string Unpack(string platform, string folder)
    {
        if (platform == "linux-x64")
        {
            Build();
        }

        var archive = Directory.GetFiles(Checkout.At("artifacts/packages"), $"barnabas-*-{platform}.tar.gz").Single();
        Command.Run("tar", ["-xzf", archive, "-C", folder]).Succeeded();
        return Directory.GetDirectories(folder, $"barnabas-*-{platform}").Single();
    }

    /// <summary>Asserts that the folder <c>docs</c> in a folder has exactly the pages and images of the manual.</summary>
    public static void AssertContainsManual(string folder)
    {
        Assert.Equal(List(Checkout.Root).Except(["docs/build"]), List(folder));

        static IEnumerable<string> List(string parent) =>
            Directory
                .EnumerateFiles(Path.Join(parent, "docs"), "*", SearchOption.AllDirectories)
                .Select(path => Path.GetRelativePath(parent, path))
                .Order(StringComparer.Ordinal);
    }
}
