using Barnabas.Connect.Capture.MySql.Binlog;
using Barnabas.Connect.Capture.Sources;

namespace Barnabas.Connect.Capture.MySql;

/// <summary>A position in the binlog. Immutable, so it takes ownership of the set.</summary>
internal sealed class GtidPosition(GtidSet transactions, LastTransaction? last = null) : SourcePosition
{
    private readonly GtidSet _transactions = transactions;

    /// <summary>The last transaction before this position, or null if it is not known.</summary>
    public LastTransaction? Last => last;

    public override string? Fingerprint => last?.ToString();

    /// <summary>Returns the position after one more transaction, which was read from a server.</summary>
    public GtidPosition Append(Gtid gtid, uint serverId, TransactionDigest digest)
    {
        var next = ToSet();
        next.Add(gtid);
        return new GtidPosition(next, new LastTransaction(_transactions, gtid, serverId, digest));
    }

    /// <summary>Returns a copy of the transactions before this position.</summary>
    public GtidSet ToSet() => _transactions.Clone();

    public override bool Contains(SourcePosition other) => _transactions.Contains(((GtidPosition)other)._transactions);

    public override bool ContainsTransaction(string transactionId) =>
        _transactions.Contains(GtidSet.Parse(transactionId, _transactions is MariaDbGtidSet));

    public override string ToString() => $"{_transactions}";
}
