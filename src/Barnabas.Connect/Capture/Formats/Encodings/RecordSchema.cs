using System.Text;
using Barnabas.Connect.Capture.Pipeline;

namespace Barnabas.Connect.Capture.Formats.Encodings;

/// <summary>The schema of a whole key or value, with its forms for each encoding. Owned by one encoder.</summary>
internal sealed class RecordSchema(ConnectSchema root, bool isKey = false)
{
    public ConnectSchema Root => root;

    public bool IsKey => isKey;

    /// <summary>True for the envelope of a truncation whose table's columns are not known.</summary>
    public bool LacksColumns { get; init; }

    /// <summary>The schema that the configured encoding publishes in place of <see cref="Root"/>, or null.</summary>
    public InheritedKey? Inherited { get; init; }

    /// <summary>The bytes of <c>{"schema":…,"payload":</c>.</summary>
    public byte[] JsonPrefix => field ??= CreateJsonPrefix(Inherited?.Text ?? $"{{{Describe(root)}}}");

    public string AvroText => field ??= Inherited?.Text ?? AvroSchemaText.Create(root);

    /// <summary>The ID in the topic that was written last. Each session has other topic instances, and so requests the ID again.</summary>
    public (TopicLayout? Topic, int Id) Registration { get; set; }

    public static byte[] CreateJsonPrefix(string schema) => Encoding.UTF8.GetBytes($"{{\"schema\":{schema},\"payload\":");

    // The text is part of a key, which determines the partition. Even the order of the properties must therefore be Connect's.
    private static string Describe(ConnectSchema schema)
    {
        var fields = schema.Fields.Select(each => $"{{{Describe(each.Schema)},\"field\":{JsonText.Quote(each.Name)}}}");
        return JsonText.JoinProperties(
            ("type", $"\"{schema.Type.ToString().ToLowerInvariant()}\""),
            ("items", schema.Items is null ? null : $"{{{Describe(schema.Items)}}}"),
            ("fields", schema.Type == ConnectType.Struct ? $"[{string.Join(',', fields)}]" : null),
            ("optional", schema.IsOptional ? "true" : "false"),
            ("name", JsonText.Quote(schema.Name)),
            ("version", schema.Version?.ToString(provider: null)),
            ("doc", JsonText.Quote(schema.Doc)),
            ("parameters", JsonText.CreateMap(schema.Parameters)),
            ("default", schema.Default)
        );
    }
}
