using Barnabas.Schemas.Protobuf;
using Google.Protobuf;
using Google.Protobuf.Reflection;
using static Barnabas.Schemas.Tests.Protobuf.ProtoSamples;

namespace Barnabas.Schemas.Tests.Protobuf;

/// <summary>BARNABAS_SEED replays a run.</summary>
public sealed class ProtobufCampaignTests
{
    private const int Rounds = 1000;

    private static readonly string[] Types =
        "int32 int64 uint32 uint64 bool E sint32 sint64 fixed32 sfixed32 fixed64 sfixed64 float double string bytes N".Split(' ');

    private readonly Random _random;

    public ProtobufCampaignTests(ITestOutputHelper output)
    {
        var seed = int.TryParse(Environment.GetEnvironmentVariable("BARNABAS_SEED"), out var value) ? value : Random.Shared.Next();
        output.WriteLine($"BARNABAS_SEED={seed}");
        _random = new(seed);
    }

    [Fact]
    [Trait("Category", "Slow")]
    public void A_mutated_schema_is_rejected_with_a_position_or_is_stable()
    {
        var descriptors = Array.ConvertAll(All, text => Convert.FromBase64String(Parse(text).SerializedText));
        var accepted = 0;
        for (var i = 0; i < 4 * Rounds; i++)
        {
            var text = (i % 4) switch
            {
                0 => new string(Mutate(Pick(All).ToCharArray(), (char)_random.Next(256))),
                1 => string.Join(' ', Mutate(Pick(All).Split(' '), Pick(Pick(All).Split(' ')))),
                2 => string.Join(';', Mutate(Pick(All).Split(';'), Pick(Pick(All).Split(';')))),
                _ => Convert.ToBase64String(Mutate(Pick(descriptors), (byte)_random.Next(256))),
            };
            ProtobufSchema schema;
            try
            {
                schema = Parse(text);
            }
            catch (InvalidSchemaException e)
            {
                Assert.StartsWith("line ", e.Message);
                AssertStableIfTolerated(text);
                continue;
            }

            AssertStable(schema);
            Build(schema);
            accepted++;
        }

        Assert.InRange(accepted, Rounds / 5, 3 * Rounds);
    }

    [Fact]
    public void A_compatible_reader_reads_the_data_of_the_writer()
    {
        var compatible = 0;
        for (var i = 0; i < Rounds; i++)
        {
            var fields = Enumerable.Range(1, 6).Select(CreateField).ToArray();
            var writer = CreateSchema(fields);
            var index = _random.Next(fields.Length);
            fields[index] = CreateField(index + 1, _random.Next(2) == 0 ? fields[index].Type : null);
            var reader = CreateSchema(fields);
            if (reader.FindIncompatibilities(writer).Count == 0)
            {
                Read(Build(reader).MessageTypes[0], Write(Build(writer).MessageTypes[0]));
                compatible++;
            }
        }

        Assert.InRange(compatible, Rounds / 5, Rounds * 4 / 5);
    }

    private static void AssertStableIfTolerated(string text)
    {
        try
        {
            text = ProtobufSchema.Parse(text, [], isStored: true).Text;
        }
        catch (InvalidSchemaException)
        {
            return;
        }

        Assert.Equal(text, ProtobufSchema.Parse(text, [], isStored: true).Text);
    }

    private T Pick<T>(T[] items) => items[_random.Next(items.Length)];

    private T[] Mutate<T>(T[] items, T other)
    {
        var at = _random.Next(items.Length);
        return _random.Next(4) switch
        {
            0 => [.. items[..at], .. items[(at + 1)..]],
            1 => [.. items[..at], other, .. items[at..]],
            2 => [.. items[..at], Pick(items), .. items[(at + 1)..]],
            _ => [.. items[..at], other, .. items[(at + 1)..]],
        };
    }

    private (string Type, string Text) CreateField(int number) => CreateField(number, null);

    private (string Type, string Text) CreateField(int number, string? type)
    {
        type ??= Pick(number <= 4 ? [.. Types, "N", "N", "N"] : Types[..^1]);
        var label = Pick(["optional", "optional", "required", "repeated", "", ""]);
        var packed = label == "repeated" && !Types[^3..].Contains(type) ? Pick(["", "[packed = true]"]) : "";
        return (type, _random.Next(8) == 0 ? ";" : $"{label} {type} f{number} = {number} {packed};");
    }

    private static ProtobufSchema CreateSchema((string Type, string Text)[] fields)
    {
        return Parse($"message M {{ {Format(..4)} }} message N {{ {Format(4..)} }} enum E {{ A = 0; B = 1; }}");

        string Format(Range range)
        {
            var inOneof = fields[range].ToLookup(field => field.Text[0] == ' ', field => field.Text);
            return $"{string.Concat(inOneof[false])} oneof o {{ bool last = 9; {string.Concat(inOneof[true])} }}";
        }
    }

    // Every scalar is 1, which all types can hold and which each family of types encodes differently.
    private ByteString Write(MessageDescriptor type)
    {
        var chosen = Pick([.. type.Oneofs[0].Fields]);
        return Encode(output =>
        {
            foreach (var field in type.Fields.InFieldNumberOrder())
            {
                if (field.IsRequired || field == chosen || (field.ContainingOneof is null && _random.Next(4) > 0))
                {
                    var isPacked = field.IsRepeated && field.IsPacked;
                    output.WriteTag((uint)(field.FieldNumber << 3) | (isPacked ? 2 : GetCodec(field).WireType));
                    (isPacked ? stream => stream.WriteBytes(Encode(GetCodec(field).Write)) : GetCodec(field).Write)(output);
                }
            }
        });
    }

    private bool Read(MessageDescriptor type, ByteString bytes)
    {
        using var input = bytes.CreateCodedInput();
        HashSet<FieldDescriptor> seen = [];
        while (input.ReadTag() is > 0 and var tag)
        {
            if (type.FindFieldByNumber((int)(tag >> 3)) is not { } field)
            {
                input.SkipLastField();
                continue;
            }

            var codec = GetCodec(field);
            var isPacked = field.IsRepeated && codec.WireType != 2 && (tag & 7) == 2;
            Assert.True(isPacked || codec.WireType == (tag & 7));
            Assert.True(codec.Read(isPacked ? input.ReadBytes().CreateCodedInput() : input));
            seen.Add(field);
        }

        Assert.InRange(seen.Count(field => field.ContainingOneof is not null), 0, 1);
        Assert.DoesNotContain(type.Fields.InFieldNumberOrder().Except(seen), field => field.IsRequired);
        return true;
    }

    private (uint WireType, Action<CodedOutputStream> Write, Func<CodedInputStream, bool> Read) GetCodec(FieldDescriptor field) =>
        field.FieldType switch
        {
            FieldType.Message => (
                2,
                output => output.WriteBytes(Write(field.MessageType)),
                input => Read(field.MessageType, input.ReadBytes())
            ),
            FieldType.String or FieldType.Bytes => (2, output => output.WriteString("1"), input => input.ReadString() == "1"),
            FieldType.Float => (5, output => output.WriteFloat(1), input => input.ReadFloat() == 1),
            FieldType.Double => (1, output => output.WriteDouble(1), input => input.ReadDouble() == 1),
            FieldType.Fixed32 or FieldType.SFixed32 => (5, output => output.WriteFixed32(1), input => input.ReadFixed32() == 1),
            FieldType.Fixed64 or FieldType.SFixed64 => (1, output => output.WriteFixed64(1), input => input.ReadFixed64() == 1),
            FieldType.SInt32 or FieldType.SInt64 => (0, output => output.WriteSInt64(1), input => input.ReadSInt64() == 1),
            _ => (0, output => output.WriteInt64(1), input => input.ReadInt64() == 1),
        };

    private static ByteString Encode(Action<CodedOutputStream> write)
    {
        using var bytes = new MemoryStream();
        using var output = new CodedOutputStream(bytes);
        write(output);
        output.Flush();
        return ByteString.CopyFrom(bytes.ToArray());
    }
}
