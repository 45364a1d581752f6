using System.Text.RegularExpressions;
using Barnabas.Shared;
using Microsoft.CodeAnalysis;
using Microsoft.CodeAnalysis.CSharp;

namespace Barnabas.Client.Tests.Hosting;

/// <summary>What docs/hosting.md shows is one program, with its classes in files of their own.</summary>
public sealed class HostingPageTests
{
    private const string Usings = """
        global using System;
        global using System.Threading;
        global using System.Threading.Tasks;
        global using Barnabas.Client;
        global using Barnabas.Extensions.Hosting;
        global using Microsoft.Extensions.Configuration;
        global using Microsoft.Extensions.DependencyInjection;
        """;

    [Fact]
    public void The_program_on_the_page_compiles()
    {
        var page = File.ReadAllText(Checkout.At("docs/hosting.md"));
        var parts = Regex.Matches(page, "^```csharp\n(.*?)^```", RegexOptions.Singleline | RegexOptions.Multiline)
            .Select(part => part.Groups[1].Value).ToLookup(text => text.StartsWith("public class", StringComparison.Ordinal));
        Assert.Equal((5, 1), (parts[false].Count(), parts[true].Count()));
        var assemblies = ((string)AppContext.GetData("TRUSTED_PLATFORM_ASSEMBLIES")!).Split(Path.PathSeparator);
        var compilation = CSharpCompilation.Create(
            "page",
            new[] { Usings, string.Concat(parts[false]) }.Concat(parts[true]).Select(text => CSharpSyntaxTree.ParseText(text)),
            assemblies.Select(path => MetadataReference.CreateFromFile(path)),
            new CSharpCompilationOptions(OutputKind.ConsoleApplication, nullableContextOptions: NullableContextOptions.Enable));
        Assert.Empty(compilation.GetDiagnostics().Where(found => found.Severity >= DiagnosticSeverity.Warning));
    }
}
