using Barnabas.Shared;
using Microsoft.CodeAnalysis;
using Microsoft.CodeAnalysis.CSharp.Syntax;

namespace Barnabas.Tests.Conventions;

/// <summary>Checks that tests run the code blocks that users copy from the documentation.</summary>
[Trait("Category", "Slow")]
public sealed class SnippetTests
{
    /// <summary>The blocks that no test runs completely, each identified by its page and by text that it contains.</summary>
    private static readonly (string Page, string Text, string Reason)[] NotRun =
    [
        ("docs/deploy/systemd.md", "sudo systemctl enable", "needs systemd; a test runs the other lines, and then the unit's command"),
        ("docs/deploy/docker.md", "docker load", "needs Docker; ImageTests read the image with skopeo and run it with runc"),
        ("docs/deploy/docker.md", "docker compose", "needs Docker; ComposeTests run the file's services with runc"),
        ("docs/deploy/docker.md", "new KafkaContainer(", "needs Docker; ContainerTests start the image as Testcontainers does"),
        ("docs/deploy/docker.md", "new KafkaBuilder(", "needs Docker; ContainerTests start the image as Testcontainers does"),
        ("docs/deploy/docker.md", "image: barnabas", "needs Docker; a test starts a broker with its environment variables"),
        ("docs/develop/other-clients.md", "package main", "needs Go and franz-go's source, which the suite does not install"),
        ("docs/get-started/tutorial-dotnet.md", "dotnet nuget add source", "changes the user's NuGet configuration"),
        ("docs/get-started/tutorial-dotnet.md", "dotnet new console", "needs nuget.org; TutorialTests compile and run the sources"),
        ("docs/develop/embedded-broker.md", "git clone URL", "the repository has no public URL yet; a test runs the other line"),
        ("docs/reference/benchmarks.md", "bench/", "runs for minutes and needs an idle host"),
        ("docs/internals/history.md", "./test ", "runs the tests"),
        ("docs/internals/simulation.md", "./test ", "runs the tests"),
        ("docs/internals/wire.md", "api Metadata", "a part of a schema, with explanations beside it"),
    ];

    [Fact]
    public void Every_code_block_is_used_by_a_test_or_exempted()
    {
        var tested = (
            from file in Sources.CSharp("tests")
            where file.Text.Contains(nameof(Snippets), StringComparison.Ordinal)
            from call in file.Tree.DescendantNodes().OfType<InvocationExpressionSyntax>()
            let arguments = call
                .ArgumentList.Arguments.Select(argument => (argument.Expression as LiteralExpressionSyntax)?.Token.Value as string)
                .ToArray()
            where arguments is [not null, not null]
            from text in Extract(call.Expression.NormalizeWhitespace().ToString(), arguments[0]!, arguments[1]!)
            select (Page: arguments[0]!, Text: text)
        ).ToHashSet();
        var blocks = Sources
            .All.Select(file => file.Path)
            .Where(path =>
                path == "README.md"
                || (path.StartsWith("docs/", StringComparison.Ordinal) && path.EndsWith(".md", StringComparison.Ordinal))
            )
            .SelectMany(Snippets.ReadAll)
            .Where(block => block.Language != "mermaid")
            .ToList();
        var exempted = NotRun.ToLookup(
            entry => entry,
            entry => blocks.FindAll(block => block.Page == entry.Page && block.Text.Contains(entry.Text, StringComparison.Ordinal))
        );

        Sources.AssertNone(
            $"Run these blocks in a test through {nameof(Snippets)}, or exempt them in {nameof(NotRun)}:",
            blocks
                .Except(exempted.SelectMany(entry => entry.Single()))
                .Where(block => !tested.Contains((block.Page, block.Text)))
                .Select(block => $"{block.Page}:{block.Line}")
        );
        Sources.AssertNone(
            "These exemptions match no code block:",
            exempted.Where(entry => entry.Single().Count == 0).Select(entry => $"{entry.Key}")
        );
    }

    private static string[] Extract(string method, string page, string selector) =>
        method switch
        {
            $"{nameof(Snippets)}.{nameof(Snippets.With)}" => [Snippets.With(page, selector)],
            $"{nameof(Snippets)}.{nameof(Snippets.In)}" => Snippets.In(page, selector),
            $"{nameof(Snippets)}.{nameof(Snippets.Under)}" => Snippets.Under(page, selector),
            _ => [],
        };
}
