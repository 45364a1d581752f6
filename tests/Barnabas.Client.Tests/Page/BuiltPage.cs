using System.Diagnostics;
using System.Text.RegularExpressions;
using Barnabas.Shared;
using Microsoft.CodeAnalysis;
using Microsoft.CodeAnalysis.CSharp;

namespace Barnabas.Client.Tests.Page;

/// <summary>
/// Compiles the unmodified C# snippets of a page together, and runs each in a separate process. Owned by the test class that uses it.
/// </summary>
public partial class BuiltPage : IDisposable
{
    /// <summary>The implicit usings of a project, and the address of the test's broker.</summary>
    private const string Project = """
        global using System;
        global using System.Threading;
        global using System.Threading.Tasks;

        static class Given
        {
            public static string Server => Environment.GetCommandLineArgs()[2];
        }
        """;

    private readonly TempFolder _folder = new();
    private readonly List<string> _snippets;

    /// <summary>Compiles a page.</summary>
    /// <param name="snippets">The page's C# blocks.</param>
    /// <param name="readers">A <c>Reader</c> class with the members that snippets assume. A snippet may shadow them.</param>
    /// <param name="usings">The using directives for snippets that have none.</param>
    /// <param name="adapt">Adapts a snippet for a test.</param>
    internal BuiltPage(string[] snippets, string readers = "class Reader;", string usings = "", Func<string, string>? adapt = null)
    {
        // Programs that reference packages are run by the package tests.
        _snippets = [.. snippets.Where(snippet => !snippet.StartsWith("#:package", StringComparison.Ordinal))];
        Assert.NotEmpty(_snippets);
        var classes = _snippets.Select((snippet, i) => WrapInClass(adapt?.Invoke(snippet) ?? snippet, i, usings));
        var main =
            $"Func<Task>[] snippets = [{string.Join(", ", _snippets.Select((_, i) => $"Snippet{i}.Run"))}]; "
            + $"await snippets[int.Parse(args[0])]();";
        var compilation = CSharpCompilation.Create(
            "page",
            classes.Concat([Project, readers, main]).Select(text => CSharpSyntaxTree.ParseText(text)),
            ((string)AppContext.GetData("TRUSTED_PLATFORM_ASSEMBLIES")!)
                .Split(Path.PathSeparator)
                .Select(path => MetadataReference.CreateFromFile(path)),
            Options
        );
        var compiled = compilation.Emit(Path.Join(_folder.Path, "page.dll"));
        Errors = string.Join('\n', compiled.Diagnostics.Where(found => found.Severity >= DiagnosticSeverity.Warning));

        // Copy the client and its dependencies.
        foreach (var library in Directory.GetFiles(AppContext.BaseDirectory, "*.dll"))
        {
            File.Copy(library, Path.Join(_folder.Path, Path.GetFileName(library)));
        }
    }

    /// <summary>The options of a new project. Like the SDK's, they accept a library that was built for an earlier runtime.</summary>
    public static CSharpCompilationOptions Options { get; } =
        new(
            OutputKind.ConsoleApplication,
            nullableContextOptions: NullableContextOptions.Enable,
            specificDiagnosticOptions: [new("CS1701", ReportDiagnostic.Suppress)]
        );

    /// <summary>The compiler's errors and warnings.</summary>
    public string Errors { get; }

    public void Dispose()
    {
        _folder.Dispose();
        GC.SuppressFinalize(this);
    }

    /// <summary>Runs the one snippet that contains <paramref name="text"/>, against the broker on <paramref name="port"/>.</summary>
    internal Process Run(string text, int port, Action<ProcessStartInfo>? configure = null)
    {
        Assert.True(Errors.Length == 0, Errors);
        var program = _snippets.IndexOf(_snippets.Single(snippet => snippet.Contains(text, StringComparison.Ordinal)));
        var runtime = Path.Join(AppContext.BaseDirectory, "Barnabas.Client.Tests.runtimeconfig.json");
        var start = new ProcessStartInfo("dotnet", ["exec", "--runtimeconfig", runtime, "page.dll", $"{program}", $"127.0.0.1:{port}"])
        {
            RedirectStandardOutput = true,
            WorkingDirectory = _folder.Path,
        };
        configure?.Invoke(start);
        return Programs.Start(start);
    }

    [GeneratedRegex("^using [A-Za-z.]+;\n", RegexOptions.Multiline)]
    private static partial Regex Using();

    private static string WrapInClass(string snippet, int number, string pageUsings)
    {
        var text = snippet.Replace("\"localhost:9092\"", "Given.Server");
        var usings = string.Concat(Using().Matches(text).Select(match => match.Value));
        return $$"""
            {{(usings.Length > 0 ? usings : pageUsings)}}
            class Snippet{{number}} : Reader
            {
                public static async Task Run()
                {
                    await Task.Yield();
                    {{Using().Replace(text, "")}}
                }
            }
            """;
    }
}
