using Barnabas.Messages.Schemas;

namespace Barnabas.Messages.Generator;

/// <summary>
/// Computes the minimum encoded size of a value across all versions, which is used to validate array counts before allocating.
/// </summary>
internal static class Sizes
{
    /// <summary>Returns the minimum size of one element of <paramref name="field"/>, at least 1.</summary>
    public static int GetMinElementBytes(FieldSchema field, MessageSchema message)
    {
        var minBytes = int.MaxValue;
        for (var version = message.Versions.Lowest; version <= message.Versions.Highest; version++)
        {
            if (field.Versions.Contains(version))
            {
                minBytes = Math.Min(minBytes, GetMinValueBytes(field, message, version));
            }
        }

        return Math.Max(1, minBytes == int.MaxValue ? 1 : minBytes);
    }

    private static int GetMinValueBytes(FieldSchema field, MessageSchema message, short version)
    {
        var flexible = message.Flexible.Contains(version);
        return field.Kind switch
        {
            FieldKind.Bool or FieldKind.Int8 => 1,
            FieldKind.Int16 or FieldKind.UInt16 or FieldKind.Error => 2,
            FieldKind.Int32 or FieldKind.UInt32 => 4,
            FieldKind.Int64 or FieldKind.Float64 => 8,
            FieldKind.Uuid => 16,
            FieldKind.String => flexible ? 1 : 2,
            FieldKind.Bytes or FieldKind.Records => flexible ? 1 : 4,
            _ => GetMinStructBytes(field.Struct!, message, version),
        };
    }

    private static int GetMinStructBytes(StructSchema schema, MessageSchema message, short version)
    {
        var flexible = message.Flexible.Contains(version);
        var bytes = flexible ? 1 : 0;
        foreach (var field in schema.Fields)
        {
            if (field.Versions.Contains(version) && !field.Tagged.Contains(version))
            {
                bytes += field switch
                {
                    { IsArray: true } => flexible ? 1 : 4,
                    { Kind: FieldKind.Struct } when field.Nullable.Contains(version) => 1,
                    _ => GetMinValueBytes(field, message, version),
                };
            }
        }

        return bytes;
    }
}
