using System.Text.RegularExpressions;
using Barnabas.Conformance.Support;
using Barnabas.Shared;

namespace Barnabas.Conformance.Packages;

/// <summary>
/// A temporary folder outside the repository whose projects restore the NuGet packages of <c>./package</c> and those in the local cache.
/// <c>./test --long</c> builds the packages. Owned by the test class that uses it.
/// </summary>
public sealed class PackedPackages : IDisposable
{
    private readonly TempFolder _folder = new();

    public PackedPackages()
    {
        // A fixture cannot skip its tests, so they declare the need themselves.
        if (Needs.GetSkipReason([Need.LongRun]) is not null)
        {
            return;
        }

        var cache = Command.Run("dotnet", ["nuget", "locals", "global-packages", "--list"]).Succeeded().Text.Split(':', 2)[1].Trim();
        File.WriteAllText(
            _folder.At("nuget.config"),
            $"""
            <configuration>
              <packageSources>
                <clear />
                <add key="cache" value="{cache}" />
                <add key="packed" value="{Checkout.At("artifacts/packages")}" />
              </packageSources>
              <packageSourceMapping>
                <clear />
                <packageSource key="cache"><package pattern="*" /></packageSource>
                <packageSource key="packed"><package pattern="Barnabas*" /></packageSource>
              </packageSourceMapping>
            </configuration>
            """
        );
    }

    public void Dispose() => _folder.Dispose();

    /// <summary>Creates an empty subfolder, which inherits the package source.</summary>
    internal string CreateFolder(string name) => Directory.CreateDirectory(_folder.At(name)).FullName;

    /// <summary>Runs <c>dotnet</c> and returns its output. Fails the test with the complete output if the command fails.</summary>
    internal string RunDotnet(string folder, params string[] arguments)
    {
        var environment = new Dictionary<string, string>
        {
            // Use a separate package cache, because the global one may hold another build with the same version number.
            ["NUGET_PACKAGES"] = _folder.At("packages"),

            // Build servers would outlive the command and keep its output pipes open.
            ["MSBUILDDISABLENODEREUSE"] = "1",
            ["UseSharedCompilation"] = "false",
        };
        using var child = ChildProcess.Start("dotnet", arguments, folder, environment);

        // Compiling to native code takes more than five minutes on a busy machine.
        var code = child.WaitForExit(TimeSpan.FromMinutes(15));
        Assert.True(code == 0, $"dotnet {string.Join(' ', arguments)} exited with {code}\n{child.Output}\n{child.Errors}");
        return child.Output;
    }

    /// <summary>Returns the C# block of a Markdown page that starts with the given text.</summary>
    internal static string ReadExample(string page, string prefix)
    {
        const RegexOptions Lines = RegexOptions.Singleline | RegexOptions.Multiline;
        var programs = Regex.Matches(File.ReadAllText(Checkout.At(page)), "^```csharp\n(.*?)^```", Lines);
        return programs.Select(program => program.Groups[1].Value).Single(text => text.StartsWith(prefix, StringComparison.Ordinal));
    }
}
