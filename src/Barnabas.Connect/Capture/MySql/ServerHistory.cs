using Barnabas.Connect.Capture.Config;
using Barnabas.Connect.Capture.MySql.Binlog;
using Barnabas.Connect.Capture.MySql.Wire;

namespace Barnabas.Connect.Capture.MySql;

/// <summary>Compares a position with the transactions that a server has. Stateless.</summary>
internal static class ServerHistory
{
    /// <summary>The remedy for changes that the capture can no longer read from the binlog.</summary>
    public const string ResetRemedy = "run 'barnabas capture reset FILE --to snapshot --execute' to read the tables again";

    /// <summary>Returns every transaction that the server has logged, including those that it has purged.</summary>
    public static GtidSet ReadEnd(MySqlSession session) =>
        GtidSet.Parse(
            session.QueryValue(session.IsMariaDb ? "SELECT @@global.gtid_binlog_pos" : "SELECT @@global.gtid_executed")!,
            session.IsMariaDb
        );

    /// <summary>Returns true if MySQL has discarded transactions after the position. MariaDB reports that only in its stream.</summary>
    public static bool HasPurged(MySqlSession session, GtidSet position) =>
        !session.IsMariaDb && !position.Contains(GtidSet.Parse(session.QueryValue("SELECT @@global.gtid_purged")!, isMariaDb: false));

    /// <summary>Rejects a server that cannot continue from the position. The servers themselves accept some such requests.</summary>
    /// <exception cref="ConnectException">The server lacks earlier transactions, or has purged later ones.</exception>
    public static void Validate(MySqlSession session, SourceHost host, GtidSet position, IEnumerable<string> splitTransactions)
    {
        bool Has(GtidSet set) => session.IsMariaDb ? HasLogged(session, set) : ReadEnd(session).Contains(set);
        if (!Has(position) || !splitTransactions.All(id => Has(GtidSet.Parse(id, session.IsMariaDb))))
        {
            throw new ConnectException(
                $"{host} lacks transactions that the capture has already read: the capture is at '{position}', and the server is at "
                    + $"'{ReadEnd(session)}'; use another host, or wait if this one is a lagging replica; after a restore, {ResetRemedy}"
            );
        }

        if (HasPurged(session, position))
        {
            throw CreatePurgedError(host, position);
        }
    }

    public static ConnectException CreatePurgedError(SourceHost host, GtidSet position, Exception? cause = null) =>
        new($"{host} has purged the binlog after position '{position}', so changes of the captured tables are lost; {ResetRemedy}", cause);

    // A promoted replica reuses the sequence numbers of transactions that it never received. The binlog state, which has the last GTID
    // of each domain and server, distinguishes them.
    private static bool HasLogged(MySqlSession session, GtidSet position)
    {
        var logged = Split(session.QueryValue("SELECT @@global.gtid_binlog_state")!).ToList();

        // A replica that was restored from a backup has logged nothing in an idle domain, but can continue where the backup ended.
        var applied = Split(session.QueryValue("SELECT IF(@@global.log_slave_updates, @@global.gtid_slave_pos, '')")!).ToList();
        return Split($"{position}")
            .All(last => applied.Contains(last) || logged.Exists(other => other.Origin == last.Origin && other.Number >= last.Number));

        static IEnumerable<(string Origin, ulong Number)> Split(string gtids) =>
            from gtid in gtids.Split(',', StringSplitOptions.RemoveEmptyEntries | StringSplitOptions.TrimEntries)
            let end = gtid.LastIndexOf('-')
            select (gtid[..end], ulong.Parse(gtid.AsSpan(end + 1)));
    }
}
