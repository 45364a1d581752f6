using System.Text.RegularExpressions;
using Barnabas.Shared;

namespace Barnabas.Tests.Conventions;

/// <summary>Checks that each promise in the manual names a test that exists.</summary>
public sealed class GuaranteesPageTests
{
    [Fact]
    public void Every_promise_names_existing_tests_and_invariants()
    {
        var classes = Directory
            .EnumerateFiles(Checkout.At("tests"), "*Tests.cs", SearchOption.AllDirectories)
            .Select(Path.GetFileNameWithoutExtension)
            .ToHashSet();
        var invariants = File.ReadAllText(Checkout.At("tests/Barnabas.Simulation/Checkers/Invariant.cs"));
        var cells = File.ReadLines(Checkout.At("docs/reference/guarantees.md"))
            .Select(line => line.Split('|'))
            .Where(row => row is ["", not (" Promise " or "---"), _, _, ""])
            .Select(row => row[3])
            .ToList();

        Assert.NotEmpty(cells);
        Assert.All(cells, cell =>
        {
            var names = Regex.Matches(cell, "`([^`]+)`").Select(match => match.Groups[1].Value).ToList();
            Assert.Contains(names, classes.Contains);
            Assert.All(names.Where(name => !classes.Contains(name)), name => Assert.Contains($"    {name},", invariants));
        });
    }
}
