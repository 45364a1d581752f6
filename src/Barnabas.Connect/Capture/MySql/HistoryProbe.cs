using System.Globalization;
using Barnabas.Connect.Capture.MySql.Binlog;
using Barnabas.Connect.Capture.MySql.Wire;

namespace Barnabas.Connect.Capture.MySql;

/// <summary>
/// Reads the last transaction before a position again. A server that was restored from a backup assigns the lost GTIDs to new
/// transactions, so the GTIDs alone do not prove that it continues the published history. Owned by the session's thread.
/// </summary>
internal sealed class HistoryProbe(ServerConnector connector, MySqlSession control, CancellationToken cancellationToken)
{
    private const int MaxCandidates = 3;

    public uint ServerId { get; } = uint.Parse(control.QueryValue("SELECT @@global.server_id")!, CultureInfo.InvariantCulture);

    /// <summary>Verifies the last transaction of a position, and returns the position with that transaction if the server has it.</summary>
    /// <exception cref="ConnectException">The server has another transaction with that GTID.</exception>
    public GtidPosition Verify(GtidPosition position)
    {
        var transactions = position.ToSet();
        if (position.Last is not { } last)
        {
            return new GtidPosition(transactions, Find(transactions));
        }

        // A purged transaction cannot be compared. A restored server is unlikely to have purged exactly up to the position.
        var found = Read(last.Before, last.Gtid, transactions);
        return found is null || !last.Contradicts(found)
            ? new GtidPosition(transactions, found ?? last)
            : throw new ConnectException(
                $"{connector.Host} has another transaction with GTID {last.Gtid} than the capture has read before position '{position}', "
                    + $"so the server was restored or its binlog was reset; use another host, or {ServerHistory.ResetRemedy}"
            );
    }

    // A restored server uses its own GTIDs again, so they come first.
    private LastTransaction? Find(GtidSet transactions)
    {
        var uuid = control.IsMariaDb ? (Guid?)null : Guid.Parse(control.QueryValue("SELECT @@global.server_uuid")!);
        return transactions
            .GetLast()
            .OrderByDescending(gtid => control.IsMariaDb ? gtid.ServerId == ServerId : gtid.Source == uuid)
            .Take(MaxCandidates)
            .Select(gtid => Read(transactions.WithoutLast(gtid), gtid, transactions))
            .FirstOrDefault(last => last is not null);
    }

    private LastTransaction? Read(GtidSet before, Gtid wanted, GtidSet transactions)
    {
        using var session = connector.Open(cancellationToken);
        using var stream = BinlogStream.StartFinite(session, before);
        try
        {
            while (stream.TryNext(out var next))
            {
                if (next.Kind != BinlogEventKind.Gtid)
                {
                    continue;
                }

                var start = GtidEvent.Parse(next);
                if (start.Gtid == wanted)
                {
                    return new LastTransaction(before, wanted, ServerId, ReadDigest(stream, start));
                }

                if (!transactions.Contains(start.Gtid))
                {
                    break;
                }
            }
        }
        catch (Exception error) when (error is BinlogException or MySqlServerException { Code: ErrorCodes.CannotSendBinlog })
        {
            // The stream reports such a problem if it also affects the transactions after the position.
        }

        return null;
    }

    private static TransactionDigest ReadDigest(BinlogStream stream, in GtidEvent start)
    {
        var digest = TransactionDigest.Start(start);
        while (!digest.IsComplete && stream.TryNext(out var next) && next.Kind != BinlogEventKind.Gtid)
        {
            digest.Add(next);
        }

        return digest;
    }
}
