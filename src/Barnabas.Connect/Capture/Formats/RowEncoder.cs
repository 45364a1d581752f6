using Barnabas.Connect.Capture.Config;
using Barnabas.Connect.Capture.Formats.Canal;
using Barnabas.Connect.Capture.Formats.Debezium;
using Barnabas.Connect.Capture.Pipeline;
using Barnabas.Connect.Capture.Routing;
using Barnabas.Connect.Capture.Rows;

namespace Barnabas.Connect.Capture.Formats;

/// <summary>Gives the rows of an ordinary table their keys and partitions, and passes them to the format. Owned by one encoder.</summary>
internal sealed class RowEncoder : ITableEncoder
{
    private readonly CaptureSettings _settings;
    private readonly RecordWriters _writers;
    private readonly Table _table;
    private ITableFormat? _keyOnlyFormat;

    /// <exception cref="ConnectException">The settings do not fit the table.</exception>
    public RowEncoder(CaptureSettings settings, Table table, Router router, RecordWriters writers, InheritedKeys inherited)
    {
        (_settings, _table, _writers) = (settings, table, writers);
        Topic = router.GetTopic(table.Name);
        Key = new RecordKey(settings, table, writers, inherited, Topic.Name);
        Partitioner = router.CreatePartitioner(Key.Table);
        Format = CreateFormat(keyOnly: false);
    }

    public RecordKey Key { get; }

    public Partitioner Partitioner { get; }

    public TopicRoute Topic { get; }

    public ITableFormat Format { get; }

    public string KeyDefinition => Key.Definition;

    public TopicRoute? Route(Change change, IRecordWriter output) => Topic;

    public void Encode(Change change, TopicLayout topic, bool keyOnly, IRecordWriter output)
    {
        var format = keyOnly ? _keyOnlyFormat ??= CreateFormat(keyOnly) : Format;
        var (before, row) = (change.Before!, (change.After ?? change.Before)!);
        if (
            Key.IsChangedBy(change)
            && (_settings.Format != CaptureFormat.Canal || Locate(before, topic, output).Partition != Locate(row, topic, output).Partition)
        )
        {
            var old = Locate(before, topic, output) with { HeaderName = "__debezium.newkey"u8, HeaderValue = Key.WriteJson(row) };
            format.WriteRow(change, ChangeKind.Delete, old);
            var moved = Locate(row, topic, output) with { HeaderName = "__debezium.oldkey"u8, HeaderValue = Key.WriteJson(before) };
            format.WriteRow(change, ChangeKind.Insert, moved);
        }
        else
        {
            format.WriteRow(change, change.Kind, Locate(row, topic, output));
        }
    }

    private RecordTarget Locate(Row row, TopicLayout topic, IRecordWriter output)
    {
        var key = Key.Write(row, output);
        return new RecordTarget(output, Partitioner.GetPartition(row, key.Span, topic, _writers.CanalText), key);
    }

    private ITableFormat CreateFormat(bool keyOnly)
    {
        var fields = Array.FindAll(Field.GetImage(_table), field =>
            !keyOnly || _table.Key.Contains(field.Slot) || Key.Table.Key.Contains(field.Slot)
        );
        return _settings.Format switch
        {
            CaptureFormat.Canal => new CanalFormat(_table, fields, _writers.CanalText, _writers.CanalMessage),
            CaptureFormat.Flat => new FlatFormat(_settings, _table.Name, fields, _writers),
            _ => new DebeziumFormat(_settings, _table, fields, _writers.Value),
        };
    }
}
