using Barnabas.Connect.Capture.MySql.Wire;

namespace Barnabas.Connect.Capture.MySql.Binlog;

/// <summary>Reads the start of a rows event, which suffices to skip the rows of a table that is not captured. Stateless.</summary>
internal static class RowsEvent
{
    /// <summary>Returns the table ID of a rows event or of a table map.</summary>
    /// <exception cref="BinlogException">The event is truncated.</exception>
    public static ulong GetTableId(in BinlogEvent source) =>
        source.Body.Length >= TableMap.TableIdBytes
            ? new FieldReader(source.Body).ReadUnsigned(TableMap.TableIdBytes)
            : throw BinlogException.Create(source, new InvalidDataException("it has no table ID"));
}
