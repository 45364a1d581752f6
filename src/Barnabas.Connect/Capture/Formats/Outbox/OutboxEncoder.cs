using System.Buffers.Text;
using System.Text;
using Barnabas.Client.Partitioners;
using Barnabas.Connect.Capture.Config;
using Barnabas.Connect.Capture.Config.Output;
using Barnabas.Connect.Capture.Formats.Encodings;
using Barnabas.Connect.Capture.Pipeline;
using Barnabas.Connect.Capture.Routing;
using Barnabas.Connect.Capture.Rows;
using Barnabas.Protocol.Records;

namespace Barnabas.Connect.Capture.Formats.Outbox;

/// <summary>Turns each new row of an outbox table into one event, as Debezium's <c>EventRouter</c> does. Owned by one encoder.</summary>
internal sealed class OutboxEncoder : ITableEncoder
{
    private const int MaxRoutes = 10_000;
    private const int MaxRouteBytes = 1000;

    private readonly OutboxSettings _outbox;
    private readonly Table _table;
    private readonly Router _router;
    private readonly RecordWriters _writers;
    private readonly OutboxValue _value;
    private readonly Dictionary<string, RecordSchema> _inherited;
    private readonly Field? _timestamp;
    private readonly TextColumn _route;
    private readonly TextColumn? _partition;
    private readonly List<(byte[] Name, TextColumn Column)> _headers = [];
    private readonly Dictionary<string, (TopicRoute Topic, string Value)> _routes = new(StringComparer.Ordinal);

    /// <exception cref="ConnectException">The table lacks a column that the settings name.</exception>
    public OutboxEncoder(CaptureSettings settings, Table table, Router router, RecordWriters writers, InheritedKeys inherited)
    {
        (_outbox, _table, _router, _writers) = (settings.Output.Outbox!, table, router, writers);
        Key = Find("outbox.table.field.event.key", _outbox.KeyColumn);
        KeySchema = new RecordSchema(writers.Key.Describe(Key.Column), isKey: true);
        _inherited = inherited.Find(table.Name, KeySchema);
        _route = FindText("outbox.route.by.field", _outbox.RouteColumn);
        _timestamp = _outbox.TimestampColumn is { } time ? Find("outbox.table.field.event.timestamp", time) : null;
        if (
            _timestamp?.Column
            is not (null or { Type: ColumnType.DateTime or ColumnType.Timestamp } or { Type: ColumnType.Integer, Length: 8 })
        )
        {
            throw new ConnectException(
                $"outbox.table.field.event.timestamp names {table.Name}.{_outbox.TimestampColumn}, whose type is "
                    + $"{_timestamp.Column.TypeText}. Choose a timestamp, or a BIGINT of milliseconds."
            );
        }

        List<(string, Field)> envelope = [];
        _headers.Add(("id"u8.ToArray(), FindText("outbox.table.field.event.id", _outbox.IdColumn)));
        foreach (var (name, placement, alias) in _outbox.Fields)
        {
            var column = FindText(OutboxSettings.PlacementKey, name);
            switch (placement)
            {
                case OutboxPlacement.Header:
                    _headers.Add((Encoding.UTF8.GetBytes(alias), column));
                    break;
                case OutboxPlacement.Envelope:
                    envelope.Add((alias, column.Field));
                    break;
                default:
                    _partition = column;
                    break;
            }
        }

        _value = new OutboxValue(settings, Find("outbox.table.field.event.payload", _outbox.PayloadColumn), envelope, writers.Value);
    }

    public Field Key { get; }

    public RecordSchema KeySchema { get; }

    public string KeyDefinition => "outbox";

    /// <summary>The column that determines the partition.</summary>
    public string PartitionColumn => (_partition?.Field ?? Key).Column.Name;

    public TopicRoute? Route(Change change, IRecordWriter output)
    {
        if (change.Kind == ChangeKind.Update)
        {
            var problem = $"A row of the outbox {_table.Name} was updated, but only an insert is an event.";
            output.Warn(
                _outbox.StopsAtUpdate
                    ? throw new ConnectException($"{problem} To ignore updates, set outbox.table.op.invalid.behavior=warn.")
                    : $"{problem} The capture ignores such updates."
            );
        }

        return change.Kind is ChangeKind.Insert or ChangeKind.Read ? GetRoute(change.After!, output).Topic : null;
    }

    public void Encode(Change change, TopicLayout topic, bool keyOnly, IRecordWriter output)
    {
        var row = change.After!;
        _writers.Key.Data.Begin(_inherited.GetValueOrDefault(topic.Name, KeySchema), output);
        _writers.Key.Write(KeySchema.Root, Key, row, output);
        var key = _writers.Key.Data.End();
        output.Write(
            GetPartition(row, key, topic),
            key,
            _value.Write(row, GetRoute(row, output).Value, output),
            GetTimestampMs(row, topic, output)
        );
        foreach (var (name, column) in _headers)
        {
            output.AddHeader(name, GetText(column, row));
        }
    }

    public string GetId(Row row) => Encoding.UTF8.GetString(GetText(_headers[0].Column, row).Span);

    private (TopicRoute Topic, string Value) GetRoute(Row row, IRecordWriter output)
    {
        var text = GetText(_route, row).Span;
        if (text.Length > MaxRouteBytes)
        {
            throw new ConnectException(
                $"A value of {_table.Name}.{_outbox.RouteColumn} has {text.Length} bytes, but a route can have {MaxRouteBytes}. "
                    + "Set outbox.route.by.field to another column."
            );
        }

        Span<char> letters = stackalloc char[text.Length];
        letters = letters[..Encoding.UTF8.GetChars(text, letters)];
        if (!_routes.GetAlternateLookup<ReadOnlySpan<char>>().TryGetValue(letters, out var route))
        {
            if (_routes.Count == MaxRoutes)
            {
                _routes.Clear();
            }

            var value = letters.ToString();
            _routes[value] = route = (_router.GetOutboxTopic(value, _table.Name), value);
            if (value.Length == 0)
            {
                output.Warn($"A row of {_table.Name} has no {_outbox.RouteColumn}. Such events go to the topic '{route.Topic.Name}'.");
            }
        }

        return route;
    }

    private int GetPartition(Row row, OptionalBytes key, TopicLayout topic)
    {
        if (_partition is null || GetText(_partition, row) is not { HasValue: true } text)
        {
            return key.HasValue ? KeyPartitioner.GetPartition(key.Span, KeyHash.Murmur2, topic.Partitions) : 0;
        }

        return
            Utf8Parser.TryParse(text.Span, out int partition, out var length) && length == text.Length && (uint)partition < topic.Partitions
            ? partition
            : throw new ConnectException(
                $"{_table.Name}.{PartitionColumn} is '{Encoding.UTF8.GetString(text.Span[..Math.Min(text.Length, 40)])}', but the topic "
                    + $"{topic.Name} has the partitions 0 to {topic.Partitions - 1}. Add partitions, or change "
                    + $"{OutboxSettings.PlacementKey}."
            );
    }

    // Kafka has no timestamps before 1970.
    private long? GetTimestampMs(Row row, TopicLayout topic, IRecordWriter output)
    {
        var milliseconds = (_timestamp is null ? ValueKind.Null : row.GetKind(_timestamp.Slot)) switch
        {
            ValueKind.Integer => row.GetInteger(_timestamp!.Slot),
            ValueKind.CivilTime when row.GetCivilTime(_timestamp!.Slot) is { IsZeroDate: false } time => time.UnixMilliseconds,
            _ => -1,
        };
        if (milliseconds >= 0 && milliseconds - (output.NowUs / 1000) > topic.MaxFutureMs)
        {
            output.Warn(
                $"{_table.Name}.{_outbox.TimestampColumn} has a time beyond message.timestamp.after.max.ms of the topic {topic.Name}. Such "
                    + "an event gets the processing time. A column without a time zone counts as UTC."
            );
            return null;
        }

        return milliseconds < 0 ? null : milliseconds;
    }

    private OptionalBytes GetText(TextColumn column, Row row)
    {
        _writers.Header.Data.Reset();
        _writers.Header.Write(column.Schema, column.Field, row, null);
        return _writers.Header.Data.End();
    }

    private TextColumn FindText(string key, string name)
    {
        var field = Find(key, name);
        return new TextColumn(field, _writers.Header.Describe(field.Column));
    }

    private Field Find(string key, string name)
    {
        var fields = Field.GetImage(_table);
        return Array.Find(fields, field => field.Column.Name == name)
            ?? throw new ConnectException(
                $"The outbox {_table.Name} has no captured column {name}. In {key}, name one of: "
                    + $"{string.Join(", ", fields.Select(field => field.Column.Name))}."
            );
    }

    private sealed record TextColumn(Field Field, ConnectSchema Schema);
}
