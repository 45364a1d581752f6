namespace Barnabas.Connect.Capture.Rows;

/// <summary>
/// One version of a table's definition. Immutable. Formats and the pipeline cache by instance, so a source reuses an instance
/// until the definition changes.
/// </summary>
/// <param name="name">The name of the table.</param>
/// <param name="columns">The columns, in the order of a row's values.</param>
/// <param name="key">The ordinals of the primary key's columns, in key order. It is empty for a table without a key.</param>
internal sealed class Table(TableName name, Column[] columns, int[] key)
{
    public TableName Name { get; } = name;

    public Column[] Columns { get; } = columns;

    public int[] Key { get; } = key;

    /// <summary>A text that changes if the same row would get a record with another key.</summary>
    public string KeyDefinition { get; } =
        string.Join(", ", key.Select(slot => $"{columns[slot].Name} {columns[slot].Type}({columns[slot].Scale})"));
}
