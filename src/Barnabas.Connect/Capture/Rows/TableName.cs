namespace Barnabas.Connect.Capture.Rows;

/// <summary>The name of a table, unquoted and in the server's spelling.</summary>
/// <param name="Schema">The database in MySQL and MariaDB, or the schema in PostgreSQL.</param>
/// <param name="Name">The table. It is empty for a DDL statement that concerns no single table.</param>
internal readonly record struct TableName(string Schema, string Name)
{
    /// <summary>Returns <c>schema.table</c>, which patterns match and messages show. It is not valid SQL.</summary>
    public override string ToString() => $"{Schema}.{Name}";
}
