using Barnabas.Conformance.Support;
using Barnabas.Shared;

namespace Barnabas.Conformance.Packages;

/// <summary>
/// Provides the output of <c>./package</c>. The first test that needs them builds the linux-x64 archive and the NuGet packages. Stateless.
/// </summary>
internal static class Archives
{
    private static readonly Lazy<CommandResult> BuildResult = new(
        () => Command.Run(Checkout.At("package"), ["linux-x64", "nuget"], limit: TimeSpan.FromMinutes(20)));

    /// <summary>Builds the packages once, and waits for that build.</summary>
    public static void Build() => BuildResult.Value.Succeeded();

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
}
