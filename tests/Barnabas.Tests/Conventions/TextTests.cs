using System.Text.RegularExpressions;
using Microsoft.CodeAnalysis;
using Microsoft.CodeAnalysis.CSharp.Syntax;

namespace Barnabas.Tests.Conventions;

/// <summary>Checks all text files for unfinished work, local paths and whitespace errors.</summary>
public sealed class TextTests
{
    // The words are concatenated so that this file does not match itself.
    private static readonly Regex Unfinished = new($@"\b({"TO" + "DO"}|{"FIX" + "ME"}|{"HA" + "CK"})\b|{"NotImpl" + "emented"}Exception");

    // The excluded directory is where Kafka's container image keeps its settings.
    private static readonly Regex LocalPath = new(
        $@"(?<![\w./~-])/({"wo" + "rk"}|{"ho" + "me"}|{"ro" + "ot"}|{"Us" + "ers"}|mnt(?!/shared/config))/\w"
    );

    // The pattern matches the folder in a path, and as a quoted segment from which code builds a path.
    private static readonly Regex CiFolder = new(
        @"(\.\.[/\\]+|(\.\.[""']|\.parent)\s*[,/]\s*[""'])shared\b|\bshared[""']?\s*[,/]\s*[""']?(peers|tools)\b"
    );

    [Fact]
    public void Only_the_CI_script_names_the_folder_of_programs_outside_the_checkout() =>
        Sources.AssertNone(
            "Locate external programs through a variable, such as KAFKA_HOME:",
            Lines(CiFolder, file => file.Path != ".ci/run")
        );

    [Fact]
    public void No_file_marks_unfinished_work() =>
        Sources.AssertNone("Finish the work, or remove it and document the limitation:", Lines(Unfinished, file => file.Path != "LICENSE"));

    [Fact]
    public void No_file_contains_a_local_path() =>
        Sources.AssertNone("Use paths relative to the checkout:", Lines(LocalPath, file => !file.Path.EndsWith("-lock.json")));

    [Fact]
    public void Text_files_end_with_one_newline_and_have_no_tabs_or_trailing_spaces()
    {
        var findings =
            from file in Sources.CSharp()
            let lines = file.Text.Split('\n')
            from finding in lines
                .Select((line, index) => line.TrimEnd(' ', '\t', '\r') != line || line.StartsWith('\t') ? $"{file.Path}:{index + 1}" : null)
                .Append(
                    file.Text.EndsWith('\n') && !file.Text.EndsWith("\n\n", StringComparison.Ordinal) ? null : $"{file.Path}: end of file"
                )
            where finding is not null
            select finding;
        Sources.AssertNone("Indent with spaces, remove trailing whitespace, and end each file with one newline:", findings);
    }

    /// <summary>Raw string literals are exempt, because a line break would change their value.</summary>
    [Fact]
    [Trait("Category", "Slow")]
    public void Code_lines_have_at_most_140_columns()
    {
        var findings =
            from file in Sources.CSharp()
            from line in file.Tree.SyntaxTree.GetText().Lines
            where line.Span.Length > 140 && !file.Tree.FindToken(line.Start + 140).Parent!.AncestorsAndSelf().Any(IsRawString)
            select $"{file.Path}:{line.LineNumber + 1}";
        Sources.AssertNone("Wrap these lines:", findings);

        static bool IsRawString(SyntaxNode node) =>
            node is LiteralExpressionSyntax or InterpolatedStringExpressionSyntax
            && node.GetFirstToken().Text.TrimStart('$').StartsWith("\"\"\"", StringComparison.Ordinal);
    }

    [Fact]
    [Trait("Category", "Slow")]
    public void No_statement_chains_three_conditional_operators()
    {
        var findings =
            from file in Sources.CSharp("src")
            from conditional in file.Tree.DescendantNodes().OfType<ConditionalExpressionSyntax>()
            where Count(conditional) >= 3
            select file.GetLocation(conditional);
        Sources.AssertNone("Use guard clauses or a switch expression:", findings);

        static int Count(ExpressionSyntax expression) =>
            expression switch
            {
                ParenthesizedExpressionSyntax inner => Count(inner.Expression),
                ConditionalExpressionSyntax conditional => 1 + Count(conditional.WhenTrue) + Count(conditional.WhenFalse),
                _ => 0,
            };
    }

    private static IEnumerable<string> Lines(Regex pattern, Func<SourceFile, bool> isIncluded) =>
        from file in Sources.All
        where isIncluded(file) && pattern.IsMatch(file.Text)
        from line in file.Text.Split('\n').Select((text, index) => (Text: text, Number: index + 1))
        where pattern.IsMatch(line.Text)
        select $"{file.Path}:{line.Number}: {line.Text.Trim()}";
}
