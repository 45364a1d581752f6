using Barnabas.Connect.Capture.MySql.Wire;

namespace Barnabas.Connect.Capture.MySql.Binlog;

/// <summary>The ID of an XA transaction. Both parts are lowercase hexadecimal.</summary>
internal readonly record struct XaId(string GlobalId, string Branch, int Format)
{
    private const int MaxPartBytes = 64;

    /// <summary>Reads an ID whose two lengths have <paramref name="lengthBytes"/> bytes each.</summary>
    public static XaId Read(ref FieldReader fields, int lengthBytes)
    {
        var format = (int)fields.ReadUInt32();
        var global = fields.ReadUnsigned(lengthBytes);
        var branch = fields.ReadUnsigned(lengthBytes);
        return global > MaxPartBytes || branch > MaxPartBytes
            ? throw new InvalidDataException($"the parts of an XA ID have {global} and {branch} bytes")
            : new XaId(
                Convert.ToHexStringLower(fields.ReadBytes((int)global)),
                Convert.ToHexStringLower(fields.ReadBytes((int)branch)),
                format
            );
    }

    /// <summary>Returns the text that both servers log after XA COMMIT and XA ROLLBACK.</summary>
    public override string ToString() => $"X'{GlobalId}',X'{Branch}',{Format}";
}
