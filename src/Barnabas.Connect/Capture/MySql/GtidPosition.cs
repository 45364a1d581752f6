using Barnabas.Connect.Capture.MySql.Binlog;
using Barnabas.Connect.Capture.Sources;

namespace Barnabas.Connect.Capture.MySql;

/// <summary>A position in the binlog. Immutable, so it takes ownership of the set.</summary>
internal sealed class GtidPosition(GtidSet transactions) : SourcePosition
{
    private readonly GtidSet _transactions = transactions;

    /// <summary>Returns a copy of the transactions before this position.</summary>
    public GtidSet ToSet() => _transactions.Clone();

    public override bool Contains(SourcePosition other) => _transactions.Contains(((GtidPosition)other)._transactions);

    public override string ToString() => $"{_transactions}";
}
