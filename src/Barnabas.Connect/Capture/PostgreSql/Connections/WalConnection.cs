using System.Text;
using Npgsql.Replication;
using Npgsql.Replication.Internal;
using Npgsql.Replication.PgOutput;
using NpgsqlTypes;

namespace Barnabas.Connect.Capture.PostgreSql.Connections;

/// <summary>A connection to a WAL sender. Owned by the caller that opened it; any thread may call <see cref="Confirm"/>.</summary>
internal sealed class WalConnection : IAsyncDisposable
{
    // Npgsql sends the status from a timer, so the server's wal_sender_timeout does not expire while the sink applies backpressure.
    private static readonly TimeSpan StatusInterval = TimeSpan.FromMilliseconds(500);

    private readonly LogicalReplicationConnection _connection;
    private readonly CallGuard _guard;
    private readonly MessageBuffer _buffer = new();
    private IAsyncEnumerator<XLogDataMessage>? _messages;
    private int _length;

    private WalConnection(Endpoint endpoint, TimeSpan lockTimeout)
    {
        _guard = new CallGuard(endpoint);
        _connection = new LogicalReplicationConnection(endpoint.GetConnectionString(lockTimeout))
        {
            WalReceiverStatusInterval = StatusInterval,
        };
    }

    /// <summary>The pgoutput message that <see cref="ReadAsync"/> received. Its parser may overwrite it.</summary>
    public Span<byte> Message => _buffer.Bytes.AsSpan(0, _length);

    /// <summary>The LSN of the WAL record that caused <see cref="Message"/>.</summary>
    public ulong MessageLsn { get; private set; }

    /// <summary>
    /// The highest LSN of a message or keepalive. Npgsql reads no further than the requested message, and a message's LSN is not after
    /// its transaction's commit. Between transactions, every transaction before this LSN has therefore been read.
    /// </summary>
    public ulong ReceivedLsn => (ulong)_connection.LastReceivedLsn;

    public static async Task<WalConnection> OpenAsync(Endpoint endpoint, TimeSpan lockTimeout, CancellationToken cancellationToken)
    {
        var result = new WalConnection(endpoint, lockTimeout);
        try
        {
            await result._guard.RunAsync(result._connection.Open(result._guard.Token), isConnecting: true, cancellationToken);
            return result;
        }
        catch
        {
            await result.DisposeAsync();
            throw;
        }
    }

    public Task<ReplicationSystemIdentification> IdentifyAsync(CancellationToken cancellationToken) =>
        _guard.RunAsync(_connection.IdentifySystem(_guard.Token), cancellationToken);

    /// <summary>Returns the LSN at which a timeline left an earlier one, or null if the earlier one is not its ancestor.</summary>
    public async Task<LsnPosition?> FindSwitchPointAsync(uint timeline, uint earlier, CancellationToken cancellationToken)
    {
        TimelineHistoryFile file = await _guard.RunAsync(_connection.TimelineHistory(timeline, _guard.Token), cancellationToken);
        return Encoding
            .UTF8.GetString(file.Content)
            .Split('\n')
            .Select(line => line.Split('\t'))
            .Where(fields => fields.Length > 1 && fields[0] == $"{earlier}")
            .Select(fields => LsnPosition.Parse(fields[1]))
            .FirstOrDefault();
    }

    /// <summary>Creates a temporary slot, and returns its snapshot, which can be imported until this connection closes.</summary>
    public async Task<(string Name, LsnPosition Position)> ExportSnapshotAsync(CancellationToken cancellationToken)
    {
        PgOutputReplicationSlot slot = await _guard.RunAsync(
            _connection.CreatePgOutputReplicationSlot(
                $"barnabas_snapshot_{Guid.NewGuid():N}",
                temporarySlot: true,
                LogicalSlotSnapshotInitMode.Export,
                twoPhase: false,
                _guard.Token
            ),
            cancellationToken
        );
        return (slot.SnapshotName!, new LsnPosition((ulong)slot.ConsistentPoint));
    }

    /// <summary>Prepares the stream, which the first <see cref="ReadAsync"/> starts.</summary>
    public void Subscribe(ObjectNames names, LsnPosition position)
    {
        Confirm(position);

        // Npgsql's own decoder allocates for each value, so the messages are read as bytes.
        _messages = _connection
            .StartLogicalReplication(
                new PgOutputReplicationSlot(names.Slot),
                _guard.Token,
                new NpgsqlLogSequenceNumber(position.Value),
                [new("proto_version", "1"), new("publication_names", SqlText.Quote(names.Publication))]
            )
            .GetAsyncEnumerator(CancellationToken.None);
    }

    /// <summary>Receives the next message. The task is already complete if the message was buffered.</summary>
    public Task ReadAsync(CancellationToken cancellationToken)
    {
        Task read = ReadMessageAsync();
        return read.IsCompletedSuccessfully ? read : _guard.RunAsync(read, isConnecting: false, cancellationToken);
    }

    /// <summary>Allows the server to discard the WAL before a position.</summary>
    public void Confirm(LsnPosition position) => _connection.SetReplicationStatus(new NpgsqlLogSequenceNumber(position.Value));

    public ValueTask DisposeAsync() => _guard.CloseAsync(_connection.DisposeAsync);

    private async Task ReadMessageAsync()
    {
        try
        {
            if (!await _messages!.MoveNextAsync())
            {
                throw new EndOfStreamException("The server ended the replication stream");
            }

            XLogDataMessage message = _messages.Current;
            MessageLsn = (ulong)message.WalStart;
            _buffer.Trim(_length);
            int length = (int)message.Data.Length;
            for (_length = 0; _length < length; )
            {
                Memory<byte> free = _buffer.GetFree(_length);
                int count = await message.Data.ReadAsync(free[..Math.Min(free.Length, length - _length)]);
                _length += count > 0 ? count : throw new EndOfStreamException("The server sent an incomplete message");
            }
        }
        catch (Exception failure) when (failure is NullReferenceException or InvalidOperationException)
        {
            // A status update that fails between two reads closes the connection, which Npgsql's next read does not expect.
            throw new IOException("The server closed the replication stream");
        }
    }
}
