using Barnabas.Schemas.Protobuf;
using Google.Protobuf;
using Google.Protobuf.Reflection;

namespace Barnabas.Schemas.Tests.Protobuf;

internal static class ProtoSamples
{
    public const string Proto3 = "syntax = 'proto3'; ";
    public const string CustomOption = """
        import "google/protobuf/descriptor.proto";
        message O { optional O o = 1; repeated sint32 n = 2 [packed = true]; optional string s = 3; }
        extend google.protobuf.FileOptions { optional O o = 5000; }

        """;

    public static readonly string[] All =
    [
        """
            syntax = "proto3"; package shop.v1; // A comment.
            import public "google/protobuf/timestamp.proto"; import "confluent/meta.proto";
            option java_package = "sh" 'op'; option optimize_for = CODE_SIZE;
            message Order {
              message Line { repeated sint64 sizes = 1 [packed = false]; }
              map<string, Line> by_name = 9;
              message Note { }
              optional string user_id = 1 [json_name = "u", (confluent.field_meta).tags = "PII", (confluent.field_meta).doc = "é"];
              oneof pay { bytes card = 4; State state = 3; }
              map<int32, State> states = 2 [(confluent.field_meta) = { params { key: "a" value: "b" } params { key: "c" value: "d" } }];
              google.protobuf.Timestamp at = 010; /* Octal. */ reserved 20 to max, 12; reserved "old";
            }
            enum State { option allow_alias = true; NEW = 0; PAID = 5; DONE = 5 [deprecated = true]; LOST = -1; reserved -9 to -3; }
            service Shop { rpc Put (stream Order) returns (Order.Note) { option deprecated = true; }
              rpc Get (Order) returns (stream Order); }
            """,
        CustomOption
            + """
                option (o) = { n: [-1, 0x10] o < s: "\u00e9\n" > };
                extend google.protobuf.ExtensionRangeOptions { optional float weight = 5001; }
                extend google.protobuf.OneofOptions { optional group Tag = 5002 { optional fixed64 id = 1; } }
                message Old {
                  required double d = 1 [default = 1e+10]; optional float f = 2 [default = -inf];
                  optional bytes b = 3 [default = "\377\x00'"];
                  extend Old { optional group Extra = 100 { } repeated int32 more = 101; }
                  repeated group Item = 4 { optional uint64 u = 1 [default = 18446744073709551615]; }
                  oneof choice { option (tag).id = 7; group Pick = 8 { } string s = 5 [default = ""]; E e = 6 [default = B]; }
                  extensions 100 to 199, 300 to max [(weight) = .1];
                  enum E { B = 2; A = 1; }
                }
                """,
        """
            edition = "2023"; option features.enum_type = CLOSED;
            message M {
              M m = 1 [features.message_encoding = DELIMITED]; int32 r = 2 [features.field_presence = LEGACY_REQUIRED];
              map<string, string> raw = 3 [features.utf8_validation = NONE]; reserved old; enum E { A = 1; }
            }
            """,
    ];

    public static ProtobufSchema Parse(string text, params ResolvedReference[] references) => ProtobufSchema.Parse(text, references);

    public static string Reject(string text) => Assert.Throws<InvalidSchemaException>(() => Parse(text)).Message;

    public static string Repeat(int count, Func<int, string> item) => string.Concat(Enumerable.Range(20_000, count).Select(item));

    /// <summary>Builds the descriptor and its imports with Google.Protobuf.</summary>
    public static FileDescriptor Build(ProtobufSchema schema)
    {
        OrderedDictionary<string, ByteString> files = [];
        AddImports(schema.File);
        return FileDescriptor.BuildFromByteStrings([.. files.Values, ByteString.FromBase64(schema.SerializedText)])[^1];

        void AddImports(ProtoFile file)
        {
            foreach (var (path, imported) in file.ImportedFiles)
            {
                AddImports(imported);
                files[path] = ByteString.CopyFrom([
                    .. DescriptorWriter.Write(imported),
                    .. Wrap(1, ByteString.CopyFromUtf8(path).ToByteArray()),
                ]);
            }
        }
    }

    public static byte[] Wrap(int number, byte[] content)
    {
        List<byte> bytes = [];
        Schemas.Protobuf.WireFormat.Write(bytes, new(number, WireType.Bytes, 0, content));
        return [.. bytes];
    }

    public static void AssertStable(ProtobufSchema schema)
    {
        var (again, normalized) = (Parse(schema.Text), Parse(schema.NormalizedText));
        Assert.Equal(schema.Text, again.Text);
        Assert.Equal(schema.NormalizedText, again.NormalizedText);
        Assert.Equal(schema.SerializedText, again.SerializedText);
        var described = Parse(schema.SerializedText);
        Assert.Equal(schema.CompactText, described.CompactText);
        Assert.Equal(schema.NormalizedText, described.NormalizedText);
        Assert.Equal(described.Text, Parse(described.SerializedText).Text);
        Assert.Equal(ListMessages(schema), ListMessages(described));
        Assert.Equal(schema.NormalizedText, normalized.NormalizedText);
        Assert.Equal(ListMessages(schema), ListMessages(normalized));
        Assert.Empty(schema.FindIncompatibilities(normalized));

        static IEnumerable<string> ListMessages(ProtobufSchema schema) =>
            schema.File.Nodes.OfType<ProtoMessage>().Select(type => type.FullName);
    }
}
