using System.IO.Hashing;
using System.Text;
using Barnabas.Connect.Capture.Config.Output;
using Barnabas.Connect.Capture.Formats.Encodings;
using Barnabas.Connect.Capture.Rows;

namespace Barnabas.Connect.Capture.Formats;

/// <summary>The schema that a table's keys had in a topic before the capture wrote to it. The state stores it.</summary>
/// <param name="Topic">The topic.</param>
/// <param name="Table">The table.</param>
/// <param name="Layout">The result of <see cref="InheritedKeys.GetLayout"/> for the keys that the schema describes.</param>
/// <param name="Text">The exact text of the schema.</param>
/// <param name="Id">The ID of an Avro schema.</param>
internal sealed record InheritedKey(string Topic, string Table, string Layout, string Text, int? Id = null);

/// <summary>Gives keys the schemas of a predecessor, because the schema is part of the bytes that select a partition. Immutable.</summary>
internal sealed class InheritedKeys(IEnumerable<InheritedKey> keys, RecordEncoding encoding)
{
    private readonly ILookup<string, InheritedKey> _byTable = keys.ToLookup(key => key.Table);

    /// <summary>Returns a text that changes if an inherited schema may no longer describe a key. The state stores it.</summary>
    public static string GetLayout(RecordSchema schema, RecordEncoding encoding) =>
        $"{encoding} {XxHash3.HashToUInt64(Encoding.UTF8.GetBytes(Describe(schema.Root))):x}";

    /// <summary>Returns the schemas that replace a table's own, by topic.</summary>
    public Dictionary<string, RecordSchema> Find(TableName table, RecordSchema own) =>
        _byTable[$"{table}"]
            .Where(key => key.Layout == GetLayout(own, encoding))
            .ToDictionary(key => key.Topic, key => new RecordSchema(own.Root, isKey: true) { Inherited = key });

    private static string Describe(ConnectSchema schema) =>
        string.Join(
            ' ',
            schema.Type,
            schema.Type == ConnectType.Struct ? "" : schema.Name,
            schema.IsOptional ? $"{AvroSchemaText.IsNullFirst(schema)}" : "",
            JsonText.CreateMap(schema.Parameters),
            schema.Items is null ? "" : Describe(schema.Items),
            string.Concat(schema.Fields.Select(field => $"({field.Name} {Describe(field.Schema)})"))
        );
}
