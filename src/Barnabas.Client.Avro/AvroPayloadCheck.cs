using Avro;

namespace Barnabas.Client.Avro;

/// <summary>
/// Walks a payload before Apache.Avro decodes it. The library allocates whatever length or count a payload announces, and its recursion is
/// unbounded. A decoder could limit the lengths, but it does not see the nesting of records. Owned by one call.
/// </summary>
internal ref struct AvroPayloadCheck
{
    public const int MaxDepth = 256;

    private const int FreeValues = 1 << 16,
        ValuesPerByte = 8;

    private ReadOnlySpan<byte> _rest;

    // Nulls and empty records take no bytes, so the length of the payload does not limit their number.
    private long _valuesLeft;

    private AvroPayloadCheck(ReadOnlySpan<byte> payload)
    {
        _rest = payload;
        _valuesLeft = FreeValues + ((long)ValuesPerByte * payload.Length);
    }

    /// <exception cref="InvalidDataException">The payload is not exactly one value of the schema, or exceeds a limit.</exception>
    public static void Run(Schema schema, ReadOnlySpan<byte> payload)
    {
        var check = new AvroPayloadCheck(payload);
        check.Walk(schema, 0);
        if (!check._rest.IsEmpty)
        {
            throw Malformed($"{check._rest.Length} bytes follow the value");
        }
    }

    /// <summary>Returns the position of the branch with which a payload starts.</summary>
    /// <exception cref="InvalidDataException">The union has no such branch.</exception>
    public static int ReadBranch(UnionSchema union, ReadOnlySpan<byte> payload) => new AvroPayloadCheck(payload).ReadIndex(union.Count);

    private static InvalidDataException Malformed(string reason) => new($"The Avro data cannot be read: {reason}.");

    private void Walk(Schema schema, int depth)
    {
        if (depth > MaxDepth)
        {
            throw Malformed($"it is nested more than {MaxDepth} levels deep");
        }

        if (--_valuesLeft < 0)
        {
            throw Malformed("it has too many values for its size");
        }

        // A logical type is no further value, because the registered schema may have one that the writer's lacks.
        while (schema is LogicalSchema logical)
        {
            schema = logical.BaseSchema;
        }

        switch (schema.Tag)
        {
            case Schema.Type.Null:
                break;
            case Schema.Type.Boolean:
                Skip(1);
                break;
            case Schema.Type.Int:
                if (ReadLong() is < int.MinValue or > int.MaxValue)
                {
                    throw Malformed("an int has more than 32 bits");
                }

                break;
            case Schema.Type.Long:
                ReadLong();
                break;
            case Schema.Type.Float:
                Skip(sizeof(float));
                break;
            case Schema.Type.Double:
                Skip(sizeof(double));
                break;
            case Schema.Type.Bytes or Schema.Type.String:
                Skip(ReadLong());
                break;
            case Schema.Type.Fixed:
                Skip(((FixedSchema)schema).Size);
                break;
            case Schema.Type.Enumeration:
                ReadIndex(((EnumSchema)schema).Count);
                break;
            case Schema.Type.Union:
                var union = (UnionSchema)schema;
                Walk(union[ReadIndex(union.Count)], depth);
                break;
            case Schema.Type.Array:
                WalkBlocks(((ArraySchema)schema).ItemSchema, hasKeys: false, depth + 1);
                break;
            case Schema.Type.Map:
                WalkBlocks(((MapSchema)schema).ValueSchema, hasKeys: true, depth + 1);
                break;
            default:
                foreach (var field in ((RecordSchema)schema).Fields)
                {
                    Walk(field.Schema, depth + 1);
                }

                break;
        }
    }

    private void WalkBlocks(Schema items, bool hasKeys, int depth)
    {
        for (var count = ReadLong(); count != 0; count = ReadLong())
        {
            if (count < 0)
            {
                // A negative count is followed by the block's size in bytes.
                ReadLong();
                count = count == long.MinValue ? long.MaxValue : -count;
            }

            for (; count > 0; count--)
            {
                Skip(hasKeys ? ReadLong() : 0);
                Walk(items, depth);
            }
        }
    }

    private void Skip(long length) =>
        _rest =
            length >= 0 && length <= _rest.Length
                ? _rest[(int)length..]
                : throw Malformed($"it needs {length} bytes, but {_rest.Length} remain");

    private int ReadIndex(int count) =>
        ReadLong() is var index && index >= 0 && index < count
            ? (int)index
            : throw Malformed($"a union or an enum has no position {index}");

    private long ReadLong()
    {
        var bits = 0UL;
        for (var i = 0; i < Math.Min(_rest.Length, 10); i++)
        {
            bits |= (ulong)(_rest[i] & 0x7F) << (7 * i);

            // The tenth byte holds only the last of 64 bits.
            if (_rest[i] < (i < 9 ? 0x80 : 2))
            {
                _rest = _rest[(i + 1)..];
                return (long)(bits >> 1) ^ -(long)(bits & 1);
            }
        }

        throw Malformed("a number is truncated or too long");
    }
}
