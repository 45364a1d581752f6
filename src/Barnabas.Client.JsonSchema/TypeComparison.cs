using System.Runtime.CompilerServices;

namespace Barnabas.Client.JsonSchema;

/// <summary>
/// Compares everything that a type can write with a schema, except nulls. A difference that only some values have, such as one in a
/// property that may be omitted, is not fatal. Owned by one call.
/// </summary>
internal sealed class TypeComparison
{
    private readonly Dictionary<(SchemaShape Written, SchemaShape Schema), Difference?> _results = [];

    /// <summary>Returns the worst difference as a sentence, or null. It is fatal if the schema rejects the type's values.</summary>
    /// <param name="written">The result of <see cref="ExportedSchema.DescribeOutput"/>.</param>
    /// <param name="schema">The schema.</param>
    public static (string? Difference, bool IsFatal) Run(SchemaShape written, SchemaShape schema) =>
        new TypeComparison().Compare(written, schema, "$") is var (text, isFatal) ? (text, isFatal) : default;

    private static int Rank(Difference? difference) =>
        difference is null ? 0
        : difference.IsFatal ? 2
        : 1;

    private static Difference? Tolerate(Difference? difference) => difference is null ? null : difference with { IsFatal = false };

    // Naming policies differ in case and in separators.
    private static string Normalize(string name) => name.Replace("_", "").Replace("-", "").ToUpperInvariant();

    private static Difference? CompareName(string name, SchemaShape written, SchemaShape schema, string path)
    {
        var similar = schema.Properties.Find(each => Normalize(each.Name) == Normalize(name) && written.FindProperty(each.Name) is null);
        return schema.FindProperty(name) is null && (schema.IsClosed || similar is not null)
            ? new(
                $"The type writes the property {path}.{name}, which the schema lacks."
                    + (similar is null ? "" : $" The schema has {similar.Name}, so check the naming policy."),
                schema.IsClosed || similar!.IsRequired
            )
            : null;
    }

    private Difference? Compare(SchemaShape written, SchemaShape schema, string path)
    {
        RuntimeHelpers.EnsureSufficientExecutionStack();

        // A pair that is still being compared belongs to a recursive type, and counts as a match.
        return _results.TryAdd((written, schema), null)
            ? _results[(written, schema)] = ListDifferences(written, schema, path).MaxBy(Rank)
            : _results[(written, schema)];
    }

    private IEnumerable<Difference?> ListDifferences(SchemaShape written, SchemaShape schema, string path)
    {
        if (written.All is [var referenced])
        {
            return [Compare(referenced, schema, path)];
        }

        if (written.Branches is not [])
        {
            var branches = written.Branches.ConvertAll(each => Compare(each, schema, path));
            return branches.TrueForAll(each => each is { IsFatal: true }) ? branches : branches.Select(Tolerate);
        }

        if ((written.Types & schema.Types & ~JsonTypes.Null) == 0 && (written.Types & schema.Types) != schema.Types)
        {
            var (actual, allowed) = (SchemaShape.Describe(written.Types), SchemaShape.Describe(schema.Types));
            return [new($"The type writes {path} as {actual}, but the schema allows {allowed}.", true)];
        }

        return
        [
            .. schema.All.Select(each => Compare(written, each, path)),
            schema.Branches.Where(each => each.Types != JsonTypes.Null).Select(each => Compare(written, each, path)).MinBy(Rank),
            .. written.Types == JsonTypes.Any && written.Properties is [] ? [] : CompareContent(written, schema, path),
        ];
    }

    private IEnumerable<Difference?> CompareContent(SchemaShape written, SchemaShape schema, string path)
    {
        foreach (var (name, _, shape, isAlwaysWritten) in written.Properties.Where(each => each.Shape.Types != JsonTypes.None))
        {
            var allowed = schema.FindProperty(name)?.Shape ?? schema.Additional ?? SchemaShape.Any;
            var difference = new[] { CompareName(name, written, schema, path), Compare(shape, allowed, $"{path}.{name}") }.MaxBy(Rank);
            yield return isAlwaysWritten ? difference : Tolerate(difference);
        }

        if (written.IsClosed && schema.Properties.Find(each => each.IsRequired && written.FindProperty(each.Name) is null) is { } missing)
        {
            yield return new($"The schema requires the property {path}.{missing.Name}, which the type lacks.", true);
        }

        yield return Tolerate(CompareElements(JsonTypes.Object, written.Additional, schema.Additional, ".*"));
        yield return CompareElements(JsonTypes.Array, written.Items, schema.Items, "[]");

        Difference? CompareElements(JsonTypes container, SchemaShape? own, SchemaShape? allowed, string step) =>
            written.Types.HasFlag(container) && own is { Types: not JsonTypes.None } && allowed is { Types: not JsonTypes.None }
                ? Compare(own, allowed, path + step)
                : null;
    }

    private sealed record Difference(string Text, bool IsFatal);
}
