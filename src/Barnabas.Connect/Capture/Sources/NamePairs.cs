using System.Text;
using Barnabas.Connect.Capture.Rows;

namespace Barnabas.Connect.Capture.Sources;

/// <summary>
/// Stores table names and pairs of further names in a source's state: the number of tables, and then every name. NUL, which no name
/// contains, separates the fields. Stateless.
/// </summary>
internal static class NamePairs
{
    public static byte[] Serialize(TableName[] tables, (string First, string Second)[] pairs) =>
        Encoding.UTF8.GetBytes(
            string.Join(
                '\0',
                tables
                    .Select(table => (First: table.Schema, Second: table.Name))
                    .Concat(pairs)
                    .SelectMany(pair => (string[])[pair.First, pair.Second])
                    .Prepend($"{tables.Length}")
            )
        );

    public static (TableName[] Tables, (string First, string Second)[] Pairs) Parse(byte[] bytes)
    {
        var fields = Encoding.UTF8.GetString(bytes).Split('\0');
        var count = int.Parse(fields[0], provider: null);
        string[][] pairs = [.. fields.Skip(1).Chunk(2)];
        return (
            [.. pairs.Take(count).Select(pair => new TableName(pair[0], pair[1]))],
            [.. pairs.Skip(count).Select(pair => (pair[0], pair[1]))]
        );
    }
}
