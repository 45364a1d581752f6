using System.Text;
using System.Text.Json;
using Barnabas.Connect.Capture.Config.Output;
using Barnabas.Connect.Capture.Formats.Encodings;

namespace Barnabas.Connect.Capture.Takeover;

/// <summary>The parts of a schema that determine the bytes and the meaning of a value, in Kafka Connect's terms. Immutable.</summary>
internal sealed record DeclaredType(string Type, string? Name = null, string? Scale = null)
{
    private static readonly string[] Integers = ["int8", "int16", "int32", "int64"];

    public bool IsOptional { get; private init; }

    /// <summary>The position of null in an Avro union.</summary>
    public int? NullBranch { get; private init; }

    public DeclaredType? Items { get; private init; }

    public (string Name, DeclaredType Type)[] Fields { get; private init; } = [];

    public string[] FieldNames => Array.ConvertAll(Fields, each => each.Name);

    /// <summary>Reads the text that the capture would publish, so that both sides of a comparison pass the same parser.</summary>
    public static DeclaredType From(RecordSchema schema, RecordEncoding encoding) =>
        encoding == RecordEncoding.Avro
            ? FromAvro(schema.AvroText)
            : FromConnect(JsonAccess.Parse([.. schema.JsonPrefix, .. "0}"u8]).Find("schema"));

    public static DeclaredType FromConnect(JsonElement schema) =>
        new(schema.FindText("type") ?? "unknown", schema.FindText("name"), schema.Find("parameters").FindText("scale"))
        {
            IsOptional = schema.Find("optional").ValueKind == JsonValueKind.True,
            Items = schema.Find("items").HasValue() ? FromConnect(schema.Find("items")) : null,
            Fields = Array.ConvertAll(schema.Find("fields").GetItems(), each => (each.FindText("field") ?? "", FromConnect(each))),
        };

    public static DeclaredType FromAvro(string text) => FromAvro(JsonAccess.Parse(Encoding.UTF8.GetBytes(text)), []);

    public DeclaredType? Find(string name) => Array.Find(Fields, each => each.Name == name).Type;

    /// <summary>Returns true if this schema correctly describes the bytes of every value that is written with another.</summary>
    public bool Describes(DeclaredType written) =>
        (Type == written.Type || (Array.IndexOf(Integers, written.Type) is >= 0 and var width && Array.IndexOf(Integers, Type) > width))
        && (Name == written.Name || Type is "struct" or "string")
        && (Scale, NullBranch) == (written.Scale, written.NullBranch)
        && (IsOptional || !written.IsOptional)
        && (written.Items is null || Items?.Describes(written.Items) == true)
        && FieldNames.SequenceEqual(written.FieldNames)
        && Fields.Zip(written.Fields).All(pair => pair.First.Type.Describes(pair.Second.Type));

    public override string ToString() =>
        $"{Type}{(Items is null ? "" : $" of {Items}")}{(Name is null ? "" : $" {Name}")}{(Scale is null ? "" : $" with scale {Scale}")}";

    private static DeclaredType FromAvro(JsonElement schema, Dictionary<string, DeclaredType> records)
    {
        if (schema.GetItems() is { Length: > 0 } branches)
        {
            var index = Array.FindIndex(branches, branch => $"{branch}" == "null");
            return branches.Length == 2 && index >= 0
                ? FromAvro(branches[1 - index], records) with
                {
                    IsOptional = true,
                    NullBranch = index,
                }
                : new("union");
        }

        var name = schema.FindText("connect.type") ?? schema.FindText("type") ?? $"{schema}";
        if (records.TryGetValue(name.Split('.')[^1], out var defined))
        {
            return defined;
        }

        var kind = name switch
        {
            "int" => "int32",
            "long" => "int64",
            "record" => "struct",
            "" => "unknown",
            _ => name,
        };
        var type = new DeclaredType(kind, schema.FindText("connect.name") ?? schema.FindText("logicalType"), schema.FindText("scale"))
        {
            Items = schema.Find("items").HasValue() ? FromAvro(schema.Find("items"), records) : null,
            Fields = Array.ConvertAll(schema.Find("fields").GetItems(), each =>
                (each.FindText("name") ?? "", FromAvro(each.Find("type"), records))
            ),
        };
        if (name == "record" && schema.FindText("name") is { } own)
        {
            records[own.Split('.')[^1]] = type;
        }

        return type;
    }
}
