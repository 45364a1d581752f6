using Barnabas.Connect.Capture.MySql.Binlog;
using Barnabas.Connect.Capture.MySql.Statements;
using Barnabas.Connect.Capture.Rows;
using Barnabas.Connect.Capture.Sources;

namespace Barnabas.Connect.Capture.MySql.Streaming;

/// <summary>
/// Decodes the spooled events of a committed transaction, and passes its changes to the sink. Owned by the stream's thread.
/// </summary>
internal sealed class TransactionPublisher(
    StreamContext context,
    MappedTables tables,
    TableLayouts layouts,
    WithheldRenames withheld,
    IChangeSink sink,
    CancellationToken cancellationToken
)
{
    private readonly SchemaChangePublisher _schemaChanges = new(context, layouts, withheld, sink);
    private readonly RowsDecoder _decoder = new();
    private readonly Change _change = new();
    private readonly Row _before = new(),
        _after = new();

    /// <summary>The connection that ran the current transaction, if the binlog has it.</summary>
    public long? Thread { get; set; }

    /// <summary>The meaning of each spooled statement of the current transaction, by its offset in the binlog.</summary>
    public Dictionary<long, Statement> Statements { get; } = [];

    /// <summary>Begins the transaction and writes its changes. The caller commits it.</summary>
    /// <param name="start">The first event of the transaction.</param>
    /// <param name="events">The table maps, rows events and statements of captured tables.</param>
    /// <param name="file">The binlog file of the commit.</param>
    /// <param name="filePosition">The offset for all changes, if the events come from another place in the binlog.</param>
    public void Publish(in GtidEvent start, EventSpool events, string file, long? filePosition)
    {
        _change.Gtid = start.Gtid.ToString();
        _change.File = file;
        sink.BeginAsync(_change.Gtid).Wait();
        while (events.TryRead(out var bytes, out var position))
        {
            cancellationToken.ThrowIfCancellationRequested();
            var next = new BinlogEvent(bytes, position, position + bytes.Length);
            _change.TimestampUs = start.CommitMicros != 0 ? start.CommitMicros : next.Timestamp * 1_000_000L;
            _change.ServerId = next.ServerId;
            _change.FilePosition = filePosition ?? position;
            if (next.Kind == BinlogEventKind.TableMap)
            {
                // A prepared XA transaction may have been stored under other settings.
                var table = tables.Add(next);
                table.Layout = table.IsCaptured ? layouts.Get(table.Map, next) : null;
            }
            else if (next.Kind == BinlogEventKind.Query)
            {
                _schemaChanges.Publish(_change, QueryEvent.Parse(next, context.Collations), Statements[position]);
            }
            else if (tables.Find(next)?.Layout is { } layout)
            {
                PublishRows(next, layout);
            }
        }
    }

    private void PublishRows(in BinlogEvent rows, RowLayout layout)
    {
        _decoder.Open(rows, layout);
        if (!_decoder.HasAllColumns)
        {
            throw new ConnectException(
                $"transaction {_change.Gtid} changes table {layout.Table.Name}, but the binlog has only some columns of the rows; set "
                    + $"binlog_row_image=FULL for the server and every session, then {ServerHistory.ResetRemedy}"
            );
        }

        _change.Kind = _decoder.Operation;
        _change.Table = layout.Table;
        _change.Sql = null;
        _change.Thread = Thread;
        _change.Before = _change.Kind == ChangeKind.Insert ? null : _before;
        _change.After = _change.Kind == ChangeKind.Delete ? null : _after;
        for (_change.RowIndex = 0; _decoder.Next(_before, _after); _change.RowIndex++)
        {
            sink.WriteAsync(_change).Wait();
        }
    }
}
