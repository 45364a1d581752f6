using System.Globalization;
using System.Numerics;
using Avro;
using Avro.Generic;

namespace Barnabas.Client.Avro;

/// <summary>Converts a value to the representation that an Avro type needs, if the value stays the same. Stateless.</summary>
internal static class AvroConversions
{
    /// <summary>Returns null if the type has no equal value. The caller checks the range of a logical type.</summary>
    public static object? Convert(Schema schema, object? value) =>
        (AvroUnits.AsKnownLogical(schema)?.LogicalTypeName, value) switch
        {
            (_, decimal number) => Convert(schema, new AvroDecimal(number)),
            ("decimal", AvroDecimal number) => Rescale(schema, number),
            (null, AvroDecimal number) when schema is FixedSchema sized => ToFixed(sized, Rescale(schema, number)),
            ("timestamp-millis" or "timestamp-micros", DateTimeOffset time) => time.UtcDateTime,
            ("date", DateOnly date) => date.ToDateTime(default, DateTimeKind.Utc),
            ("time-millis" or "time-micros", TimeOnly time) => time.ToTimeSpan(),
            (null, _) => Widen(AvroUnits.GetBase(schema).Tag, value),
            _ => null,
        };

    private static object? Widen(Schema.Type type, object? value) =>
        (type, value) switch
        {
            (Schema.Type.Long, int number) => (object)(long)number,
            (Schema.Type.Double, int number) => (double)number,
            (Schema.Type.Double, float number) => (double)number,
            _ => null,
        };

    private static AvroDecimal? Rescale(Schema schema, AvroDecimal number)
    {
        if (
            !int.TryParse(schema.GetProperty("precision"), CultureInfo.InvariantCulture, out var precision)
            || !int.TryParse(schema.GetProperty("scale") ?? "0", CultureInfo.InvariantCulture, out var scale)
        )
        {
            return null;
        }

        if (number.UnscaledValue.IsZero)
        {
            return new AvroDecimal(BigInteger.Zero, scale);
        }

        // Counting the digits first keeps the power of ten small, whatever the value's scale is.
        var added = (long)scale - number.Scale;
        var digits = BigInteger.Abs(number.UnscaledValue).ToString(CultureInfo.InvariantCulture).Length + added;
        if (digits < 1 || digits > precision)
        {
            return null;
        }

        var factor = BigInteger.Pow(10, (int)Math.Abs(added));
        var (unscaled, lost) = added >= 0 ? (number.UnscaledValue * factor, 0) : BigInteger.DivRem(number.UnscaledValue, factor);
        return lost.IsZero ? new AvroDecimal(unscaled, scale) : (AvroDecimal?)null;
    }

    // The library resolves the name of a fixed decimal to its underlying type.
    private static GenericFixed? ToFixed(FixedSchema schema, AvroDecimal? number)
    {
        if (number?.UnscaledValue is not { } unscaled || unscaled.GetByteCount() > schema.Size)
        {
            return null;
        }

        var bytes = new byte[schema.Size];
        Array.Fill(bytes, unscaled.Sign < 0 ? byte.MaxValue : byte.MinValue);
        unscaled.TryWriteBytes(bytes.AsSpan(schema.Size - unscaled.GetByteCount()), out _, isBigEndian: true);
        return new(schema, bytes);
    }
}
