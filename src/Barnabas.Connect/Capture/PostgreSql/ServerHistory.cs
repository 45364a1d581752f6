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

    /// <summary>Returns a text that a primary shares with its standbys, and with no other cluster or database.</summary>
    public static string GetIdentity(ReplicationSystemIdentification server) => $"{server.SystemId}/{server.DbName}";

    public static byte[] EncodeTimeline(ReplicationSystemIdentification server) => Encoding.ASCII.GetBytes($"{server.Timeline}");

    /// <summary>Verifies the server, and returns its timeline for <see cref="TimelineKey"/> if that has changed.</summary>
    /// <exception cref="ConnectException">The server has another history.</exception>
    public static async Task<byte[]?> VerifyAsync(
        WalConnection wal, Endpoint endpoint, SourceCheckpoint checkpoint, CancellationToken cancellationToken)
    {
        ReplicationSystemIdentification server = await wal.IdentifyAsync(cancellationToken);
        var position = (LsnPosition)checkpoint.Position;
        if (GetIdentity(server) != checkpoint.Identity)
        {
            throw new ConnectException(
                $"Position {position} belongs to system and database {checkpoint.Identity}, but PostgreSQL at {endpoint} is "
                + $"{GetIdentity(server)}. Correct the source setting, unless the database has moved. {Remedies.Reset}");
        }

        uint timeline = uint.Parse(checkpoint.State[TimelineKey], CultureInfo.InvariantCulture);
        if (server.Timeline == timeline)
        {
            VerifyEnd(server, position, endpoint);
            return null;
        }

        LsnPosition? fork = server.Timeline < timeline ? null
            : await wal.FindSwitchPointAsync(server.Timeline, timeline, cancellationToken);
        return fork is not null && fork.Contains(position) ? EncodeTimeline(server) : throw new ConnectException(
            $"The capture has published timeline {timeline} up to position {position}, but PostgreSQL at {endpoint} is on timeline "
            + $"{server.Timeline}, which {(fork is null ? "does not continue it" : $"left it at {fork}")}. A failover or a restore may "
            + $"have lost published transactions. {Remedies.Reset}");
    }

    /// <exception cref="ConnectException">The server's WAL ends before the position.</exception>
    public static void VerifyEnd(ReplicationSystemIdentification server, LsnPosition position, Endpoint endpoint)
    {
        if ((ulong)server.XLogPos < position.Value)
        {
            throw new ConnectException($"The WAL of PostgreSQL at {endpoint} ends at {server.XLogPos}, before position {position}. "
                + $"The server may have been restored from a backup. {Remedies.Reset}");
        }
    }
}
