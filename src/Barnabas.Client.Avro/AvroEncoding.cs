using System.Collections;
using System.Globalization;
using System.Numerics;
using System.Text;
using Avro;
using Avro.Generic;
using Avro.Specific;
using Avro.Util;
using Encoder = Avro.IO.Encoder;

namespace Barnabas.Client.Avro;

/// <summary>
/// Encodes generic records and generated classes. The library's writers take the first branch of a union that resembles a value, truncate
/// a decimal to its fixed type, and take the fields of any record by position. Stateless and thread-safe.
/// </summary>
internal static class AvroEncoding
{
    private const long Exact = 0,
        Inexact = 1,
        Mismatch = long.MaxValue;

    private static readonly UTF8Encoding StrictUtf8 = new(encoderShouldEmitUTF8Identifier: false, throwOnInvalidBytes: true);

    /// <exception cref="AvroException">The value does not fit the schema, or is nested too deeply to be read.</exception>
    public static void Write(Schema schema, object? value, Encoder output, int depth = 0)
    {
        if (depth > AvroPayloadCheck.MaxDepth)
        {
            throw new AvroException(
                $"The value is nested more than {AvroPayloadCheck.MaxDepth} levels deep. Remove a cycle, or flatten the value."
            );
        }

        switch (schema, value)
        {
            case (UnionSchema union, _):
                var branch = SelectBranch(union, value);
                output.WriteUnionIndex(branch);
                Write(union[branch], value, output, depth);
                break;
            case (LogicalSchema { LogicalType: UnknownLogicalType } unknown, _):
                Write(unknown.BaseSchema, value, output, depth);
                break;
            case var _ when Rank(schema, value) == Mismatch:
                Write(schema, FindEqualValue(schema, value) ?? throw CreateMismatch(schema, value), output, depth);
                break;
            case (LogicalSchema logical, DateTime time) when AvroTimes.FindUnit(logical) is not null:
                output.WriteLong(AvroTimes.ToNumber(logical, time));
                break;
            case (LogicalSchema logical, not null):
                Write(logical.BaseSchema, logical.LogicalType.ConvertToBaseValue(value, logical), output, depth);
                break;
            case (RecordSchema record, not null):
                WriteRecord(record, value, output, depth + 1);
                break;
            case (EnumSchema symbols, not null):
                output.WriteEnum(symbols.Ordinal((value as GenericEnum)?.Value ?? value.ToString()));
                break;
            case (ArraySchema array, IList items):
                output.WriteArrayStart();
                output.SetItemCount(items.Count);
                foreach (var item in items)
                {
                    output.StartItem();
                    Write(array.ItemSchema, item, output, depth + 1);
                }

                output.WriteArrayEnd();
                break;
            case (MapSchema map, not null):
                WriteMap(
                    map,
                    value as IDictionary ?? new Dictionary<string, object>((IDictionary<string, object>)value),
                    output,
                    depth + 1
                );
                break;
            default:
                WriteScalar(value, output);
                break;
        }
    }

    /// <summary>Names a type for a message, without its fields or items.</summary>
    public static string Describe(Schema schema) =>
        schema switch
        {
            UnionSchema union => $"[{string.Join(", ", union.Schemas.Select(Describe))}]",
            LogicalSchema { LogicalTypeName: "decimal" } number =>
                $"decimal (precision {GetPrecision(number)}, scale {GetScale(number)}) in {Describe(number.BaseSchema)}",
            LogicalSchema logical => $"{logical.LogicalTypeName} in {Describe(logical.BaseSchema)}",
            FixedSchema sized when AvroUnits.Find(sized) is { } unit => $"{sized.Fullname} ({sized.Size} bytes, {unit})",
            FixedSchema sized => $"{sized.Fullname} ({sized.Size} bytes)",
            _ => schema.Fullname,
        };

    private static void WriteScalar(object? value, Encoder output)
    {
        switch (value)
        {
            case bool flag:
                output.WriteBoolean(flag);
                break;
            case int number:
                output.WriteInt(number);
                break;
            case long number:
                output.WriteLong(number);
                break;
            case float number:
                output.WriteFloat(number);
                break;
            case double number:
                output.WriteDouble(number);
                break;
            case string text:
                WriteText(text, output);
                break;
            case byte[] bytes:
                output.WriteBytes(bytes);
                break;
            case GenericFixed bytes:
                output.WriteFixed(bytes.Value);
                break;
        }
    }

    private static void WriteText(string text, Encoder output)
    {
        try
        {
            output.WriteBytes(StrictUtf8.GetBytes(text));
        }
        catch (EncoderFallbackException error)
        {
            throw new AvroException($"The string has half of a surrogate pair at index {error.Index}. Remove that character.");
        }
    }

    private static void WriteRecord(RecordSchema schema, object value, Encoder output, int depth)
    {
        var own = (RecordSchema)GetSchema(value)!;
        if (!ReferenceEquals(own, schema) && !own.Fields.Select(each => each.Name).SequenceEqual(schema.Fields.Select(each => each.Name)))
        {
            throw new AvroException($"The record {own.Fullname} has other fields than the serde's schema. Create it with that schema.");
        }

        foreach (var field in schema.Fields)
        {
            var content = value is GenericRecord generic ? generic.GetValue(field.Pos) : ((ISpecificRecord)value).Get(field.Pos);
            try
            {
                Write(field.Schema, content, output, depth);
            }
            catch (AvroException error) when (error.InnerException is null)
            {
                throw new AvroException($"The field {field.Name} of {schema.Fullname} cannot be written. {error.Message}", error);
            }
        }
    }

    private static void WriteMap(MapSchema schema, IDictionary entries, Encoder output, int depth)
    {
        output.WriteMapStart();
        output.SetItemCount(entries.Count);
        foreach (DictionaryEntry entry in entries)
        {
            output.StartItem();
            WriteText(
                entry.Key as string ?? throw new AvroException($"A map has a key of the type {entry.Key.GetType().Name}. Use strings."),
                output
            );
            Write(schema.ValueSchema, entry.Value, output, depth);
        }

        output.WriteMapEnd();
    }

    private static int SelectBranch(UnionSchema union, object? value)
    {
        var (best, lowest) = (-1, Mismatch);
        for (var i = 0; i < union.Count && lowest != Exact; i++)
        {
            if (Rank(union[i], value) is var rank && rank < lowest)
            {
                (best, lowest) = (i, rank);
            }
        }

        if (best >= 0)
        {
            return best;
        }

        for (var i = 0; i < union.Count && lowest != Exact; i++)
        {
            if (FindEqualValue(union[i], value) is { } equal && Rank(union[i], equal) is var rank && rank < lowest)
            {
                (best, lowest) = (i, rank);
            }
        }

        return best >= 0 ? best : throw CreateMismatch(union, value);
    }

    /// <summary>Returns the same value in a representation that the type holds, or null.</summary>
    private static object? FindEqualValue(Schema schema, object? value) =>
        AvroConversions.Convert(schema, value) is { } equal && Rank(schema, equal) != Mismatch ? equal : null;

    /// <summary>Returns how well a type holds a value, without looking at fields or items. Lower is better.</summary>
    private static long Rank(Schema schema, object? value) =>
        (schema, value) switch
        {
            (LogicalSchema { LogicalType: UnknownLogicalType } unknown, _) => Rank(unknown.BaseSchema, value),
            (LogicalSchema logical, not null) when logical.LogicalType.IsInstanceOfLogicalType(value) => RankLogical(logical, value),
            (EnumSchema symbols, GenericEnum symbol) when !symbols.Contains(symbol.Value) => Mismatch,
            (EnumSchema symbols, Enum or string) when symbols.Contains(value.ToString()) => value.GetType().FullName == symbols.Fullname
                ? Exact
                : Inexact,
            (FixedSchema sized, GenericFixed bytes) when bytes.Value.Length != sized.Size => Mismatch,
            (NamedSchema, _) => GetSchema(value) is { } own && own.Tag == schema.Tag && own.Fullname == schema.Fullname ? Exact : Mismatch,
            _ => GetTag(value) == schema.Tag ? Exact : Mismatch,
        };

    private static long RankLogical(LogicalSchema schema, object value) =>
        value switch
        {
            AvroDecimal number => Fits(schema, number) ? Exact : Mismatch,

            // A date is read as midnight in UTC, which is another instant.
            DateTime { Kind: DateTimeKind.Local } when schema.LogicalTypeName == "date" => TimeSpan.TicksPerDay,
            DateTime time => RankTime(schema, time.Ticks),
            TimeSpan { Ticks: < 0 or >= TimeSpan.TicksPerDay } when AvroTimes.FindUnit(schema) is not null => Mismatch,
            TimeSpan time => RankTime(schema, time.Ticks),
            _ => Exact,
        };

    // If every branch truncates a time, the smallest unit loses the least.
    private static long RankTime(LogicalSchema schema, long ticks) =>
        AvroTimes.FindUnit(schema) is { } unit && ticks % unit != 0 ? unit : Exact;

    private static bool Fits(LogicalSchema schema, AvroDecimal number) =>
        number.Scale == GetScale(schema)
        && BigInteger.Abs(number.UnscaledValue).ToString(CultureInfo.InvariantCulture).Length <= GetPrecision(schema)
        && (schema.BaseSchema is not FixedSchema sized || number.UnscaledValue.GetByteCount() <= sized.Size);

    private static int GetPrecision(LogicalSchema schema) => int.Parse(schema.GetProperty("precision"), CultureInfo.InvariantCulture);

    private static int GetScale(LogicalSchema schema) => int.Parse(schema.GetProperty("scale") ?? "0", CultureInfo.InvariantCulture);

    private static Schema? GetSchema(object? value) =>
        value switch
        {
            GenericRecord record => record.Schema,
            ISpecificRecord record => record.Schema,
            GenericEnum symbol => symbol.Schema,
            SpecificFixed bytes => bytes.Schema,
            GenericFixed bytes => bytes.Schema,
            _ => null,
        };

    private static Schema.Type? GetTag(object? value) =>
        value switch
        {
            null => Schema.Type.Null,
            bool => Schema.Type.Boolean,
            int => Schema.Type.Int,
            long => Schema.Type.Long,
            float => Schema.Type.Float,
            double => Schema.Type.Double,
            string => Schema.Type.String,
            byte[] => Schema.Type.Bytes,
            IList => Schema.Type.Array,
            IDictionary or IDictionary<string, object> => Schema.Type.Map,
            _ => null,
        };

    private static AvroException CreateMismatch(Schema schema, object? value)
    {
        var actual = value switch
        {
            // The library prints one character for each place.
            AvroDecimal { Scale: < 0 or > 100 } number => $"a decimal with scale {number.Scale}",
            AvroDecimal number => $"the decimal {number} with scale {number.Scale}",
            decimal number => string.Create(CultureInfo.InvariantCulture, $"the decimal {number}"),
            TimeSpan time => $"the time {time}",
            _ => GetSchema(value)?.Fullname ?? value?.GetType().Name ?? "null",
        };
        return new($"The Avro type {Describe(schema)} cannot hold {actual}. Change the value or the schema.");
    }
}
