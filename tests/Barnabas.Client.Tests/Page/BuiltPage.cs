using System.Diagnostics;
using System.Text.RegularExpressions;
using Barnabas.Shared;
using Microsoft.CodeAnalysis;
using Microsoft.CodeAnalysis.CSharp;

namespace Barnabas.Client.Tests.Page;

/// <summary>
/// The programs and snippets of a page as they stand there, compiled together. Each can be run in a process of its own. Owned by the class
/// of tests that asked for it.
/// </summary>
public partial class BuiltPage : IDisposable
{
    /// <summary>What a project brings along, and where the broker of a test is.</summary>
    private const string Project = """
        global using System;
        global using System.Threading;
        global using System.Threading.Tasks;

        static class Given
        {
            public static string Server => Environment.GetCommandLineArgs()[2];
        }
        """;

    private readonly DirectoryInfo _folder = Directory.CreateTempSubdirectory("barnabas-page-");
    private readonly List<string> _snippets;

    /// <summary>Compiles a page.</summary>
    /// <param name="snippets">Its blocks of C#.</param>
    /// <param name="readers">A class <c>Reader</c> with what snippets take from the reader's program; they may have their own of the same name.</param>
    /// <param name="usings">For snippets that have none.</param>
    /// <param name="adapt">Changes a snippet for a test.</param>
    internal BuiltPage(string[] snippets, string readers = "class Reader;", string usings = "", Func<string, string>? adapt = null)
    {
        // A program that names packages is run by the tests of those.
        _snippets = [.. snippets.Where(snippet => !snippet.StartsWith("#:package", StringComparison.Ordinal))];
        Assert.NotEmpty(_snippets);
        var classes = _snippets.Select((snippet, i) => ClassOf(adapt?.Invoke(snippet) ?? snippet, i, usings));
        var main = $"Func<Task>[] snippets = [{string.Join(", ", _snippets.Select((_, i) => $"Snippet{i}.Run"))}]; await snippets[int.Parse(args[0])]();";
        var compilation = CSharpCompilation.Create(
            "page",
            classes.Concat([Project, readers, main]).Select(text => CSharpSyntaxTree.ParseText(text)),
            ((string)AppContext.GetData("TRUSTED_PLATFORM_ASSEMBLIES")!).Split(Path.PathSeparator).Select(path => MetadataReference.CreateFromFile(path)),
            new CSharpCompilationOptions(OutputKind.ConsoleApplication, nullableContextOptions: NullableContextOptions.Enable));
        var compiled = compilation.Emit(Path.Join(_folder.FullName, "page.dll"));
        Errors = string.Join('\n', compiled.Diagnostics.Where(found => found.Severity >= DiagnosticSeverity.Warning));

        // The client with all that it needs.
        foreach (var library in Directory.GetFiles(AppContext.BaseDirectory, "*.dll"))
        {
            File.Copy(library, Path.Join(_folder.FullName, Path.GetFileName(library)));
        }
    }

    /// <summary>What the compiler does not like.</summary>
    public string Errors { get; }

    public void Dispose()
    {
        _folder.Delete(recursive: true);
        GC.SuppressFinalize(this);
    }

    /// <summary>Runs the one program that has a text in it, against a broker on this port.</summary>
    internal Process Run(string text, int port)
    {
        Assert.True(Errors.Length == 0, Errors);
        var program = _snippets.IndexOf(_snippets.Single(snippet => snippet.Contains(text, StringComparison.Ordinal)));
        var runtime = Path.Join(AppContext.BaseDirectory, "Barnabas.Client.Tests.runtimeconfig.json");
        return Programs.Start(new ProcessStartInfo("dotnet", ["exec", "--runtimeconfig", runtime, "page.dll", $"{program}", $"127.0.0.1:{port}"])
        {
            RedirectStandardOutput = true, WorkingDirectory = _folder.FullName,
        })!;
    }

    [GeneratedRegex("^using [A-Za-z.]+;\n", RegexOptions.Multiline)]
    private static partial Regex Using();

    private static string ClassOf(string snippet, int number, string usingsOfPage)
    {
        var text = snippet.Replace("\"localhost:9092\"", "Given.Server");
        var usings = string.Concat(Using().Matches(text).Select(match => match.Value));
        return $$"""
            {{(usings.Length > 0 ? usings : usingsOfPage)}}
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
