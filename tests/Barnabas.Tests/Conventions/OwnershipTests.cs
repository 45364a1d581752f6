using System.Text.RegularExpressions;
using Microsoft.CodeAnalysis;
using Microsoft.CodeAnalysis.CSharp;
using Microsoft.CodeAnalysis.CSharp.Syntax;

namespace Barnabas.Tests.Conventions;

/// <summary>Checks that every class with mutable fields documents which loop or thread may use it.</summary>
[Trait("Category", "Slow")]
public sealed class OwnershipTests
{
    private static readonly string[] Folders = ["src/Barnabas.Log", "src/Barnabas.Cluster", "src/Barnabas.Broker/Network"];

    private static readonly Regex Statement = new(@"\b(owned by|immutable|stateless|thread-safe|any thread)\b", RegexOptions.IgnoreCase);

    [Fact]
    public void Stateful_classes_name_their_owner()
    {
        var findings =
            from file in Sources.CSharp(Folders)
            from type in file.Tree.DescendantNodes().OfType<ClassDeclarationSyntax>()
            where IsStateful(type) && type.Parent is not ClassDeclarationSyntax && !NamesAnOwner(type)
            select $"{file.GetLocation(type)}: {type.Identifier.Text}";
        Sources.AssertNone(
            "Add \"Owned by ...\", \"Immutable\", \"Stateless\", \"Thread-safe\" or \"Any thread\" to the summary of:",
            findings
        );
    }

    private static bool IsStateful(ClassDeclarationSyntax type) =>
        type
            .Members.OfType<FieldDeclarationSyntax>()
            .Any(field =>
                !field.Modifiers.Any(SyntaxKind.ReadOnlyKeyword)
                && !field.Modifiers.Any(SyntaxKind.StaticKeyword)
                && !field.Modifiers.Any(SyntaxKind.ConstKeyword)
            );

    private static bool NamesAnOwner(ClassDeclarationSyntax type)
    {
        var comment = string.Concat(type.GetLeadingTrivia().Where(t => t.HasStructure).Select(t => t.ToFullString()));
        return Statement.IsMatch(Regex.Replace(comment, @"\s*///\s*", " "));
    }
}
