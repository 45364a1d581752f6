using Barnabas.Conformance.Support;
using Barnabas.Shared;

namespace Barnabas.Conformance.Packages;

/// <summary>What <c>./package</c> builds; what every machine can run is built by the first test that asks. Stateless.</summary>
internal static class Archives
{
    private static readonly Lazy<CommandResult> Built = new(
        () => Command.Run(Checkout.At("package"), ["linux-x64", "nuget"], limit: TimeSpan.FromMinutes(20)));

    /// <summary>Returns when the packages are built.</summary>
    public static void Build() => Built.Value.Succeeded();

    /// <summary>Unpacks the archive of a platform into a folder; where the program lies then.</summary>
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
