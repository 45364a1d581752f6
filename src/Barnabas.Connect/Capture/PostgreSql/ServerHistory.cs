using System.Globalization;
using System.Text;
using Barnabas.Connect.Capture.PostgreSql.Connections;
using Barnabas.Connect.Capture.Sources;
using Npgsql.Replication;

namespace Barnabas.Connect.Capture.PostgreSql;

/// <summary>Verifies that a server's WAL continues the WAL that the capture has published. Stateless.</summary>
internal static class ServerHistory
{
    /// <summary>The entry of the checkpoint's state that holds the timeline of its position.</summary>
    public const string TimelineKey = "timeline";

    // Decoding starts at the oldest transaction that the slot retains, and sends nothing until it ends.
    private static readonly TimeSpan DecodingTimeout = TimeSpan.FromHours(1);

    /// <summary>Returns a text that a primary shares with its standbys, and with no other cluster or database.</summary>
    public static string GetIdentity(ReplicationSystemIdentification server) => $"{server.SystemId}/{server.DbName}";

    public static byte[] EncodeTimeline(ReplicationSystemIdentification server) => Encoding.ASCII.GetBytes($"{server.Timeline}");

    /// <summary>Verifies the server, and returns its timeline for <see cref="TimelineKey"/> if that has changed.</summary>
    /// <exception cref="ConnectException">The server has another history.</exception>
    public static async Task<byte[]?> VerifyAsync(
        WalConnection wal,
        Endpoint endpoint,
        SourceCheckpoint checkpoint,
        CancellationToken cancellationToken
    )
    {
        ReplicationSystemIdentification server = await wal.IdentifyAsync(cancellationToken);
        var position = (LsnPosition)checkpoint.Position;

        // The ID of a transaction is the start of its commit record, which must exist if a part of the transaction is published.
        if (checkpoint.SplitTransactions.Any(id => !position.ContainsTransaction(id)))
        {
            position = new LsnPosition(position.Value + 1);
        }

        if (GetIdentity(server) != checkpoint.Identity)
        {
            throw new ConnectException(
                $"Position {position} belongs to system and database {checkpoint.Identity}, but PostgreSQL at {endpoint} is "
                    + $"{GetIdentity(server)}. Correct the source setting, unless the database has moved. {Remedies.Reset}"
            );
        }

        uint timeline = uint.Parse(checkpoint.State[TimelineKey], CultureInfo.InvariantCulture);
        if (server.Timeline == timeline)
        {
            VerifyEnd(server, position, endpoint);
            return null;
        }

        LsnPosition? fork =
            server.Timeline < timeline ? null : await wal.FindSwitchPointAsync(server.Timeline, timeline, cancellationToken);
        return fork is not null && fork.Contains(position)
            ? EncodeTimeline(server)
            : throw new ConnectException(
                $"The capture has published timeline {timeline} up to position {position}, but PostgreSQL at {endpoint} is on timeline "
                    + $"{server.Timeline}, which {(fork is null ? "does not continue it" : $"left it at {fork}")}. A failover or a restore "
                    + $"may have lost published transactions. {Remedies.Reset}"
            );
    }

    /// <summary>
    /// Compares the transactions that the slot still has before a position with the last one that the stream delivered. A server that
    /// was restored from a copy of its files keeps its timeline and its slot, and writes other transactions at the same LSNs.
    /// </summary>
    /// <exception cref="ConnectException">The transactions differ.</exception>
    public static async Task VerifyLastCommitAsync(
        Endpoint endpoint,
        ObjectNames names,
        LsnPosition confirmed,
        LsnPosition position,
        CancellationToken cancellationToken
    )
    {
        if (position.Last is not { } last || Math.Max(confirmed.Value, last.Lsn) >= position.Value)
        {
            return;
        }

        // A Begin message has its tag, the LSN of the commit and the time of the commit.
        await using QueryConnection connection = await QueryConnection.OpenAsync(endpoint, DecodingTimeout, cancellationToken);
        List<string[]> found = await connection.QueryAsync(
            $"""
            SELECT encode(substring(data FROM 2 FOR 16), 'hex') FROM pg_logical_slot_peek_binary_changes(
                {SqlText.Literal(names.Slot)}, '{position}', NULL, 'proto_version', '1',
                'publication_names', {SqlText.Literal(SqlText.Quote(names.Publication))})
            WHERE get_byte(data, 0) = ascii('B') AND substring(data FROM 2 FOR 8) >= int8send({last.Lsn})
                AND substring(data FROM 2 FOR 8) < int8send({position.Value})
            LIMIT 2
            """,
            cancellationToken
        );
        string[] expected = last.Timestamp != 0 && last.Lsn >= confirmed.Value ? [$"{last.Lsn:x16}{last.Timestamp:x16}"] : [];
        if (!found.Select(row => row[0]).SequenceEqual(expected))
        {
            throw new ConnectException(
                $"PostgreSQL at {endpoint} has other transactions before position {position} than the capture has published. The server "
                    + $"may have been restored from a backup. {Remedies.Reset}"
            );
        }
    }

    /// <exception cref="ConnectException">The server's WAL ends before the position.</exception>
    public static void VerifyEnd(ReplicationSystemIdentification server, LsnPosition position, Endpoint endpoint)
    {
        if ((ulong)server.XLogPos < position.Value)
        {
            throw new ConnectException(
                $"The WAL of PostgreSQL at {endpoint} ends at {server.XLogPos}, before position {position}. "
                    + $"The server may have been restored from a backup. {Remedies.Reset}"
            );
        }
    }
}
