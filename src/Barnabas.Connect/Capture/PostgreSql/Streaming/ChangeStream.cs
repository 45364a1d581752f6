using Barnabas.Connect.Capture.PostgreSql.Catalog;
using Barnabas.Connect.Capture.PostgreSql.Connections;
using Barnabas.Connect.Capture.Rows;
using Barnabas.Connect.Capture.Sources;

namespace Barnabas.Connect.Capture.PostgreSql.Streaming;

/// <summary>Decodes version 1 of the pgoutput protocol, which sends only committed transactions. Owned by the stream.</summary>
internal sealed class ChangeStream(
    WalConnection wal,
    RelationCache relations,
    CatalogTracker catalog,
    Func<TableName, bool> isOutbox,
    IChangeSink sink,
    WarningLog warnings,
    LsnPosition start
)
{
    private const long MicrosecondsFrom1970To2000 = 946_684_800_000_000;

    // Npgsql does not report keepalives, so their LSN is polled.
    private static readonly TimeSpan IdleInterval = TimeSpan.FromMilliseconds(100);

    private readonly Change _change = new();
    private readonly Row _before = new();
    private readonly Row _after = new();
    private LsnPosition _position = start;
    private LastCommit _commit = start.Last!;
    private bool _isInTransaction;

    // The table of the preceding message if that was a Relation message, and otherwise 0.
    private uint _described;

    /// <summary>Delivers transactions until a failure or a cancellation.</summary>
    public async Task RunAsync(CancellationToken cancellationToken)
    {
        using var timer = new PeriodicTimer(IdleInterval);
        Task? tick = null;
        try
        {
            while (true)
            {
                cancellationToken.ThrowIfCancellationRequested();
                Task read = wal.ReadAsync(cancellationToken);
                while (!read.IsCompleted && !_isInTransaction)
                {
                    tick ??= timer.WaitForNextTickAsync(CancellationToken.None).AsTask();
                    if (await Task.WhenAny(read, tick) == tick)
                    {
                        tick = null;
                        await ReportAsync(wal.ReceivedLsn);
                    }
                }

                await read;
                await HandleAsync(cancellationToken);
            }
        }
        catch (InvalidDataException failure)
        {
            throw new ConnectException(
                $"The replication stream cannot be decoded after position {_position}: {failure.Message}. {Remedies.Reset}",
                failure
            );
        }
    }

    private ValueTask HandleAsync(CancellationToken cancellationToken)
    {
        var reader = new MessageReader(wal.Message);
        char tag = reader.ReadTag();
        _change.Lsn = wal.MessageLsn;
        (uint described, _described) = (_described, 0);
        switch (tag)
        {
            case 'B' when !_isInTransaction:
                ulong commitLsn = reader.ReadUInt64();
                _commit = _commit with { Lsn = commitLsn, Timestamp = reader.ReadUInt64() };
                _change.TimestampUs = (long)_commit.Timestamp + MicrosecondsFrom1970To2000;
                _change.TransactionId = reader.ReadUInt32();
                relations.Begin(wal.MessageLsn);
                return BeginAsync(commitLsn);
            case 'I' or 'U' or 'D' when _isInTransaction:
                uint oid = reader.ReadUInt32();
                if (relations.GetChanged(oid) is not { } relation)
                {
                    return default;
                }

                // The server describes a partition directly before its first change, which has the OID of either it or its table.
                uint table = relation.Root?.Table.Oid ?? oid;
                if (described != 0 && described != table)
                {
                    catalog.ObservePartition(new(_change.TransactionId ?? 0, new PartitionId(table, described)), wal.MessageLsn);
                }

                return WriteRowAsync(tag, relation, ref reader);
            case 'T' when _isInTransaction:
                return TruncateAsync(ReadTruncatedTables(ref reader));
            case 'C' when _isInTransaction:
                // The flags and the start of the commit record precede its end.
                reader.ReadBytes(9);
                _position = new LsnPosition(reader.ReadUInt64(), _commit);
                _change.LastCommitLsn = _position.Value;
                _isInTransaction = false;
                catalog.Flush(sink);
                return sink.CommitAsync(_position);
            case 'R':
                return DescribeAsync(relations.ReadRelationAsync(reader, _change.TransactionId ?? 0, cancellationToken), described);
            case 'Y':
                relations.ReadType(reader);
                return default;
            case 'O':
                // A transaction that came from a subscription is captured like any other. This message has the LSN that its Begin lacks.
                relations.Begin(wal.MessageLsn);
                return default;
            default:
                throw new InvalidDataException($"a message of type {(int)tag} is unknown or out of order");
        }
    }

    /// <summary>Reports a position between transactions. A keepalive can precede the start while the server reads older WAL.</summary>
    private ValueTask ReportAsync(ulong lsn)
    {
        catalog.Flush(sink);
        _position = lsn > _position.Value ? new LsnPosition(lsn, _position.Last) : _position;
        return sink.HeartbeatAsync(_position);
    }

    private async ValueTask BeginAsync(ulong commitLsn)
    {
        await ReportAsync(commitLsn);
        _isInTransaction = true;
        await sink.BeginAsync(_position.ToString());
    }

    private async ValueTask DescribeAsync(Task<uint> description, uint preceding)
    {
        uint oid = _described = await description;
        Relation? relation = relations.Get(oid);
        if (relation is not null)
        {
            catalog.ObserveName(relation.Root?.Table.Oid ?? oid, relation.Table.Name, _commit.Lsn, isOutbox);
        }
        else
        {
            catalog.ObserveOmission(oid, _commit.Lsn);
        }

        // A partition follows the description of its table, and its changes have that table's name.
        if (preceding == 0 && (relation is null || !isOutbox(relation.Table.Name)))
        {
            foreach (TableName outbox in catalog.GetNames(oid).Where(isOutbox))
            {
                string name = relation is null ? "an unselected name" : $"the name {relation.Table.Name}";
                warnings.Warn(
                    $"The outbox {outbox} has changes under {name}, which are not published as events. If they are events, add that "
                        + "name to tables and outbox.tables, and let the application repeat them."
                );
            }
        }
    }

    private ValueTask WriteRowAsync(char tag, Relation relation, ref MessageReader reader)
    {
        _change.Kind = tag switch
        {
            'I' => ChangeKind.Insert,
            'U' => ChangeKind.Update,
            _ => ChangeKind.Delete,
        };
        _change.Table = relation.Table;
        _change.Before = _change.After = null;
        char image = reader.ReadTag();
        if (image is 'K' or 'O')
        {
            relation.ReadOldRow(ref reader, _change.Before = _before, _change.Lsn);
            image = tag == 'D' ? default : reader.ReadTag();
        }

        if (image != default)
        {
            if (image != 'N' || tag == 'D')
            {
                throw new InvalidDataException($"a change of table {relation.Table.Name} has an unexpected row of kind {(int)image}");
            }

            bool hasWarned = relation.HasUnavailableValues;
            relation.ReadNewRow(ref reader, _change.After = _after, _change.Before, _change.Lsn);
            if (relation.HasUnavailableValues && !hasWarned)
            {
                warnings.Warn(TableRules.DescribeToast(relation.Table.Name, [relation.Table.Name]).ToString());
            }
        }

        return sink.WriteAsync(_change);
    }

    private List<Table> ReadTruncatedTables(ref MessageReader reader)
    {
        uint count = reader.ReadUInt32();

        // The options CASCADE and RESTART IDENTITY add nothing, because the message lists every table.
        reader.ReadTag();
        Dictionary<uint, Relation> truncated = [];
        for (uint i = 0; i < count; i++)
        {
            uint oid = reader.ReadUInt32();
            if (relations.GetChanged(oid) is { } relation)
            {
                truncated[oid] = relation;
            }
        }

        List<Table> tables = [];
        foreach (Relation relation in truncated.Values.DistinctBy(relation => relation.Table.Name))
        {
            if (relation.Root?.Table is { } root && !root.Partitions.All(partition => truncated.ContainsKey(partition.Oid)))
            {
                sink.Warn($"Only some partitions of {root.Name} were truncated, which no record can express.");
                sink.RequestSnapshot(root.Name, SnapshotCause.RowsRemoved);
            }
            else
            {
                tables.Add(relation.Table);
            }
        }

        return tables;
    }

    private async ValueTask TruncateAsync(List<Table> tables)
    {
        _change.Kind = ChangeKind.Truncate;
        _change.Before = _change.After = null;
        foreach (Table table in tables)
        {
            _change.Table = table;
            await sink.WriteAsync(_change);
        }
    }
}
