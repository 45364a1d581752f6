using System.Text.RegularExpressions;
using Barnabas.Messages;
using Microsoft.CodeAnalysis;
using Microsoft.CodeAnalysis.CSharp;
using Microsoft.CodeAnalysis.CSharp.Syntax;

namespace Barnabas.Tests.Conventions;

/// <summary>Checks that each API has one handler, in a file of the same name, and that every handler is registered.</summary>
[Trait("Category", "Slow")]
public sealed class HandlerTests
{
    // A generic handler serves several APIs, whose registration the page of APIs shows.
    private static readonly (string Path, string Class)[] Handlers =
    [
        .. from file in Sources.CSharp("src/Barnabas.Broker/Handlers")
        from type in file.Tree.DescendantNodes().OfType<ClassDeclarationSyntax>()
        where
            type.Identifier.Text.EndsWith("Handler", StringComparison.Ordinal)
            && !type.Modifiers.Any(SyntaxKind.AbstractKeyword)
            && type.TypeParameterList is null
        select (file.Path, type.Identifier.Text),
    ];

    [Fact]
    public void Every_handler_is_named_after_its_API_and_its_file()
    {
        var apis = Enum.GetNames<ApiKey>().ToHashSet(StringComparer.Ordinal);
        var misplaced = Handlers
            .Where(handler => Path.GetFileNameWithoutExtension(handler.Path) != handler.Class)
            .Select(handler => $"{handler.Path}: {handler.Class} belongs in a file of the same name");
        var unknown = Handlers
            .Where(handler => !apis.Contains(GetApiName(TrimSuffix(handler.Class))))
            .Select(handler => $"{handler.Path}: there is no API {GetApiName(TrimSuffix(handler.Class))}");
        var duplicated = Handlers
            .GroupBy(handler => handler.Class)
            .Where(group => group.Count() > 1)
            .Select(group => $"{group.Key} is declared twice: {string.Join(", ", group.Select(handler => handler.Path))}");
        Sources.AssertNone("One handler file per API:", misplaced.Concat(unknown).Concat(duplicated));
    }

    [Fact]
    public void Every_handler_is_registered_in_API_key_order()
    {
        var list = Sources.CSharp("src/Barnabas.Broker/Handlers").Single(file => Path.GetFileName(file.Path) == "ApiHandlers.cs");
        var listed = Regex.Matches(list.Text, @"=> new (\w+)Handler\(").Select(line => line.Groups[1].Value).ToList();
        Assert.Equal(listed.OrderBy(name => Enum.Parse<ApiKey>(GetApiName(name))), listed);
        Sources.AssertNone("Not registered in ApiHandlers.cs:", Handlers.Select(h => TrimSuffix(h.Class)).Except(listed));
    }

    private static string TrimSuffix(string handler) => handler[..^"Handler".Length];

    // Fetch on the controller listener replicates the metadata log, and has a separate handler.
    private static string GetApiName(string name) => name == "QuorumFetch" ? "Fetch" : name;
}
