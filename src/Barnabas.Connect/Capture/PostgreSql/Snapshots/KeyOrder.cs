using Barnabas.Connect.Capture.PostgreSql.Catalog;
using static Barnabas.Connect.Capture.PostgreSql.SqlText;

namespace Barnabas.Connect.Capture.PostgreSql.Snapshots;

/// <summary>The order in which a snapshot reads a table, and the stored key after which it resumes. Immutable.</summary>
/// <remarks>A stored key consists of the key's definition and the text of its values, separated by NUL, which no text contains.</remarks>
internal sealed class KeyOrder(uint table, IReadOnlyList<KeyColumn> key)
{
    private readonly string _definition = $"{table} {string.Join(", ", key.Select(column => $"{Quote(column.Name)} {column.Type}"))}";

    public string Clause => key.Count == 0 ? "" : $"ORDER BY {string.Join(", ", key.Select(column => Quote(column.Name)))}";

    public string Encode(IEnumerable<string> values) => string.Join('\0', values.Prepend(_definition));

    /// <summary>Returns the condition for the rows after a stored key. A key of another table or definition selects all rows.</summary>
    public string GetCondition(string? afterKey)
    {
        if (afterKey?.Split('\0') is not [var definition, .. var texts] || definition != _definition || texts.Length == 0)
        {
            return "true";
        }

        // An unqualified operator could compare an extension's type, such as citext, as text and thus in another order than the index.
        string[] names = [.. key.Select(column => Quote(column.Name))];
        string[] values = [.. key.Select((column, i) => $"{Literal(texts[i])}::{column.Type}")];
        string Operator(int i, string symbol) => $"OPERATOR({Quote(key[i].OperatorSchema)}.{symbol})";
        if (key.All(column => column.OperatorSchema == key[0].OperatorSchema))
        {
            return $"({string.Join(", ", names)}) {Operator(0, ">")} ({string.Join(", ", values)})";
        }

        // A row comparison can name only one schema.
        string Compare(int i, string symbol) => $"{names[i]} {Operator(i, symbol)} {values[i]}";
        string After(int i) => i == key.Count - 1 ? Compare(i, ">") : $"({Compare(i, ">=")} AND ({Compare(i, ">")} OR {After(i + 1)}))";
        return After(0);
    }
}
