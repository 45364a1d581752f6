using System.Runtime.CompilerServices;

namespace Barnabas.Client.JsonSchema;

/// <summary>
/// Compares what a type writes with a schema. It ignores whatever depends on the value, such as a null or a property that may be omitted.
/// Owned by one call.
/// </summary>
internal sealed class TypeComparison
{
    private readonly Dictionary<(SchemaShape Written, SchemaShape Schema), string?> _results = [];
    private string? _warning;

    /// <summary>Returns the first difference as a sentence, or null. It is fatal if the schema rejects the type's values.</summary>
    /// <param name="written">The result of <see cref="ExportedSchema.DescribeOutput"/>.</param>
    /// <param name="schema">The schema.</param>
    public static (string? Difference, bool IsFatal) Run(SchemaShape written, SchemaShape schema)
    {
        var comparison = new TypeComparison();
        return comparison.Compare(written, schema, "$") is { } difference ? (difference, true) : (comparison._warning, false);
    }

    private string? Compare(SchemaShape written, SchemaShape schema, string path)
    {
        RuntimeHelpers.EnsureSufficientExecutionStack();

        // A pair that is still being compared belongs to a recursive type, and counts as a match.
        return _results.TryAdd((written, schema), null)
            ? _results[(written, schema)] = CompareOnce(written, schema, path)
            : _results[(written, schema)];
    }

    private string? CompareOnce(SchemaShape written, SchemaShape schema, string path)
    {
        if (written.All is [var referenced])
        {
            return Compare(referenced, schema, path);
        }

        if (written.Branches is not [])
        {
            return RequireOne(written.Branches.ConvertAll(each => Compare(each, schema, path)));
        }

        if ((written.Types & schema.Types & ~JsonTypes.Null) == 0 && (written.Types & schema.Types) != schema.Types)
        {
            return $"The type writes {path} as {SchemaShape.Describe(written.Types)}, but the schema allows "
                + $"{SchemaShape.Describe(schema.Types)}.";
        }

        return schema.All.Select(each => Compare(written, each, path)).FirstOrDefault(each => each is not null)
            ?? RequireOne(schema.Branches.FindAll(each => each.Types != JsonTypes.Null).ConvertAll(each => Compare(written, each, path)))
            ?? (written.Types == JsonTypes.Any && written.Properties is [] ? null : CompareContent(written, schema, path));
    }

    private static string? RequireOne(List<string?> differences) => differences.Contains(null) ? null : differences.FirstOrDefault();

    private string? CompareContent(SchemaShape written, SchemaShape schema, string path)
    {
        if (written.Types.HasFlag(JsonTypes.Object) && CompareProperties(written, schema, path) is { } difference)
        {
            return difference;
        }

        return written is { Items: { } items } && written.Types.HasFlag(JsonTypes.Array) && schema.Items is { Types: not JsonTypes.None }
            ? Compare(items, schema.Items, $"{path}[]")
            : null;
    }

    private string? CompareProperties(SchemaShape written, SchemaShape schema, string path)
    {
        foreach (var property in written.Properties.Where(each => each.IsRequired))
        {
            var declared = schema.FindProperty(property.Name);
            var similar = schema.Properties.Find(each => each.Name.Equals(property.Name, StringComparison.OrdinalIgnoreCase));
            if (declared is null && (schema.IsClosed || similar is not null))
            {
                var difference =
                    $"The type writes the property {path}.{property.Name}, which the schema lacks."
                    + (similar is null ? "" : $" The schema has {similar.Name}, so check the naming policy.");
                if (schema.IsClosed || (similar!.IsRequired && written.FindProperty(similar.Name) is null))
                {
                    return difference;
                }

                _warning ??= difference;
            }

            if (Compare(property.Shape, declared?.Shape ?? schema.Additional ?? SchemaShape.Any, $"{path}.{property.Name}") is { } inner)
            {
                return inner;
            }
        }

        return written.IsClosed && schema.Properties.Find(each => each.IsRequired && written.FindProperty(each.Name) is null) is { } missing
            ? $"The schema requires the property {path}.{missing.Name}, which the type lacks."
            : null;
    }
}
