using System.Text.RegularExpressions;
using Barnabas.Conformance.Support;
using Barnabas.Shared;

namespace Barnabas.Conformance.Packages;

/// <summary>
/// The NuGet packages of <c>./package</c>, and an empty folder outside the checkout whose programs find them beside what is published.
/// Owned by the class of tests that asked for it.
/// </summary>
public sealed class PackedPackages : IDisposable
{
    private readonly TemporaryFolder _folder = new();

    public PackedPackages()
    {
        Archives.Build();
        File.WriteAllText(_folder.At("nuget.config"), $"""
            <configuration>
              <packageSources>
                <add key="packed" value="{Checkout.At("artifacts/packages")}" />
              </packageSources>
            </configuration>
            """);
    }

    public void Dispose() => _folder.Dispose();

    /// <summary>Makes an empty folder in which the packages are found.</summary>
    internal string Folder(string name) => Directory.CreateDirectory(_folder.At(name)).FullName;

    /// <summary>Runs <c>dotnet</c> to its end; the test fails, with all that it printed, unless it succeeds.</summary>
    internal string Dotnet(string folder, params string[] arguments)
    {
        var environment = new Dictionary<string, string>
        {
            // Packages are unpacked into a folder of their own: another build of the same version may have been installed before.
            ["NUGET_PACKAGES"] = _folder.At("packages"),

            // Nothing that a command starts outlives it, and nothing makes its output wait for an end.
            ["MSBUILDDISABLENODEREUSE"] = "1",
            ["UseSharedCompilation"] = "false",
        };
        using var child = Child.Start("dotnet", arguments, folder, environment);

        // Compiling to native code takes more than five minutes on a busy machine.
        var code = child.WaitForExit(TimeSpan.FromMinutes(15));
        Assert.True(code == 0, $"dotnet {string.Join(' ', arguments)} ended with {code}\n{child.Output}\n{child.Errors}");
        return child.Output;
    }

    /// <summary>The program in a page for people that begins with the given words, as it stands there.</summary>
    internal static string Program(string page, string beginning)
    {
        const RegexOptions Lines = RegexOptions.Singleline | RegexOptions.Multiline;
        var programs = Regex.Matches(File.ReadAllText(Checkout.At(page)), "^```csharp\n(.*?)^```", Lines);
        return programs.Select(program => program.Groups[1].Value).Single(text => text.StartsWith(beginning, StringComparison.Ordinal));
    }
}
