namespace Barnabas.Connect.Capture.MySql.Binlog;

/// <summary>The binlog is corrupt, or contains something that this version cannot decode. The event must not be skipped.</summary>
internal sealed class BinlogException(string message, Exception? inner = null) : Exception(message, inner)
{
    /// <summary>Creates the exception for an event whose fields are invalid.</summary>
    public static BinlogException Create(in BinlogEvent source, InvalidDataException error) =>
        new($"the binlog event of type {(int)source.Type} at offset {source.Position} is invalid: {error.Message}", error);
}
