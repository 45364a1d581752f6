using Barnabas.Connect.Capture.Sources;

namespace Barnabas.Connect.Capture.MySql.Streaming;

/// <summary>
/// The events of XA transactions that are prepared but have no outcome yet. They are stored in the capture's state, because the
/// position moves past them and the server may purge them. Owned by the stream's thread.
/// </summary>
internal sealed class PreparedTransactions
{
    /// <summary>The limit for all prepared transactions together. The state is held in memory.</summary>
    public const int MaxBytes = 32 << 20;

    private const string KeyPrefix = "xa:";

    private readonly Dictionary<string, byte[]> _parts;
    private readonly IChangeSink _sink;
    private long _bytes;

    public PreparedTransactions(IReadOnlyDictionary<string, byte[]> state, IChangeSink sink)
    {
        _parts = state.Where(entry => entry.Key.StartsWith(KeyPrefix, StringComparison.Ordinal)).ToDictionary();
        _bytes = _parts.Values.Sum(part => part.Length - 1L);
        _sink = sink;
    }

    /// <summary>Stores the events of a transaction, which may have none. Returns false if they exceed the limit.</summary>
    public bool TryAdd(string xid, EventSpool events)
    {
        // An earlier transaction with this XID may have ended while its session did not write the binlog.
        TryRemove(xid, null);
        if (_bytes + events.Length > MaxBytes)
        {
            return false;
        }

        _bytes += events.Length;
        foreach (var (index, bytes) in events.Export(IChangeSink.MaxStateValueBytes - 1).Index())
        {
            // The first byte is the version of the format.
            _sink.SetState(GetKey(xid, index), _parts[GetKey(xid, index)] = [1, .. bytes]);
        }

        return true;
    }

    /// <summary>Removes a transaction, and appends its events to the spool if one is given. Returns false for an unknown XID.</summary>
    public bool TryRemove(string xid, EventSpool? events)
    {
        var index = 0;
        for (; _parts.Remove(GetKey(xid, index), out var part); index++)
        {
            events?.Import(part.AsSpan(1));
            _bytes -= part.Length - 1;
            _sink.SetState(GetKey(xid, index), null);
        }

        return index > 0;
    }

    private static string GetKey(string xid, int index) => $"{KeyPrefix}{xid.ToUpperInvariant()}:{index}";
}
