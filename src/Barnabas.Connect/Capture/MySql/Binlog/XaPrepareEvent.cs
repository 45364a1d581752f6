using Barnabas.Connect.Capture.MySql.Wire;

namespace Barnabas.Connect.Capture.MySql.Binlog;

/// <summary>The end of the rows of an XA transaction.</summary>
/// <param name="IsOnePhase">Whether the event also commits the transaction, as after XA COMMIT … ONE PHASE.</param>
/// <param name="Xa">The transaction.</param>
internal readonly record struct XaPrepareEvent(bool IsOnePhase, XaId Xa)
{
    /// <exception cref="BinlogException">The event is invalid.</exception>
    public static XaPrepareEvent Parse(in BinlogEvent source)
    {
        try
        {
            var fields = new FieldReader(source.Body);
            return new XaPrepareEvent(fields.ReadByte() != 0, XaId.Read(ref fields, lengthBytes: 4));
        }
        catch (InvalidDataException error)
        {
            throw BinlogException.Create(source, error);
        }
    }
}
