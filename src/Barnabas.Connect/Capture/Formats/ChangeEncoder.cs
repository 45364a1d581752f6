using System.Runtime.CompilerServices;
using System.Text;
using Barnabas.Base.Bytes;
using Barnabas.Connect.Capture.Config;
using Barnabas.Connect.Capture.Formats.Canal;
using Barnabas.Connect.Capture.Formats.Debezium;
using Barnabas.Connect.Capture.Pipeline;
using Barnabas.Connect.Capture.Routing;
using Barnabas.Connect.Capture.Rows;

namespace Barnabas.Connect.Capture.Formats;

/// <summary>Decides which records a change becomes, and passes each to the format. Owned by one pipeline.</summary>
/// <param name="settings">The settings. The constructor throws a <see cref="ConnectException"/> for invalid routing.</param>
internal sealed class ChangeEncoder(CaptureSettings settings) : IChangeEncoder
{
    private const int MaxRetainedBytes = 2 << 20;

    private readonly Router _router = new(settings);
    private readonly DebeziumValues _values = new(settings.DecimalHandling, settings.Source.Kind == SourceKind.PostgreSql);
    private readonly CanalText _text = new(settings.TimeZone);
    private readonly ByteWriter _value = new();
    private readonly ByteWriter _key = new();
    private readonly ByteWriter _oldKey = new();
    private readonly ConditionalWeakTable<Table, TablePlan> _plans = [];

    public TopicRoute? Route(Change change) =>
        change switch
        {
            { Kind: ChangeKind.Ddl } => _router.GetDdlTopic(change.Table.Name),

            // These consumers execute the DDL among the rows, and would fail to truncate a table that they have just renamed.
            { IsImpliedByDdl: true } when settings is { Format: CaptureFormat.Canal, Canal: not null } => null,
            _ => _router.GetTopic(change.Table.Name),
        };

    public void Encode(Change change, TopicLayout topic, bool keyOnly, IRecordWriter output)
    {
        _value.Release(MaxRetainedBytes);
        if (change.Kind is ChangeKind.Truncate or ChangeKind.Ddl)
        {
            EncodeStatement(change, topic, output);
            return;
        }

        var plan = GetPlan(change.Table);
        var fields = plan.Fields.GetImage(keyOnly);
        var row = (change.After ?? change.Before)!;
        var key = WriteKey(_key, plan.Fields, row);
        var target = new RecordTarget(output, plan.Partitioner.GetPartition(row, key, topic, _text), key);
        if (ChangesKey(change))
        {
            var oldKey = WriteKey(_oldKey, plan.Fields, change.Before!);
            var oldPartition = plan.Partitioner.GetPartition(change.Before!, oldKey, topic, _text);
            if (settings.Format == CaptureFormat.Debezium || oldPartition != target.Partition)
            {
                var old = new RecordTarget(output, oldPartition, oldKey) { HeaderName = "__debezium.newkey"u8, HeaderValue = key };
                plan.Format.WriteRow(change, ChangeKind.Delete, fields, old);
                plan.Format.WriteRow(
                    change,
                    ChangeKind.Insert,
                    fields,
                    target with
                    {
                        HeaderName = "__debezium.oldkey"u8,
                        HeaderValue = oldKey,
                    }
                );
                return;
            }
        }

        plan.Format.WriteRow(change, change.Kind, fields, target);
    }

    public string? DescribeKey(Change change) =>
        change.Table.Key.Length == 0
            ? null
            : Encoding.UTF8.GetString(WriteKey(_key, GetPlan(change.Table).Fields, (change.After ?? change.Before)!));

    private static bool ChangesKey(Change change)
    {
        if (change is not { Before: { } before, After: { } after })
        {
            return false;
        }

        foreach (var slot in change.Table.Key)
        {
            if (before.GetKind(slot) != ValueKind.Absent && !before.ValueEquals(slot, after, slot))
            {
                return true;
            }
        }

        return false;
    }

    private void EncodeStatement(Change change, TopicLayout topic, IRecordWriter output)
    {
        var format = CreateFormat(change.Table);
        if (settings.Format == CaptureFormat.Canal && (change.PrecedesSnapshot || change.IsImpliedByDdl))
        {
            // Canal's consumers execute the statement for the whole table. It would erase the later rows of any other partition.
            if (FindOnlyPartition(change, topic) is { } only)
            {
                format.WriteStatement(change, new RecordTarget(output, only, default));
            }

            return;
        }

        if (change.Kind == ChangeKind.Ddl || settings.Format == CaptureFormat.Canal)
        {
            format.WriteStatement(change, new RecordTarget(output, _router.DdlPartition, default));
            return;
        }

        // A compacted topic rejects a record without a key.
        foreach (var partition in _router.GetPartitions(change.Table.Name, topic))
        {
            format.WriteStatement(change, new RecordTarget(output, partition, topic.IsCompacted ? "{}"u8 : default));
        }
    }

    /// <summary>Returns the partition that has all rows of a table, or null if there are several.</summary>
    private int? FindOnlyPartition(Change change, TopicLayout topic)
    {
        if (change.PrecedesSnapshot && GetPlan(change.Table).Partitioner is Partitioner.Fixed single)
        {
            return single.Partition;
        }

        return _router.GetPartitions(change.Table.Name, topic).ToList() is [var partition] ? partition : null;
    }

    private ReadOnlySpan<byte> WriteKey(ByteWriter buffer, TableFields fields, Row row)
    {
        buffer.Reset();
        if (fields.Key.Length > 0)
        {
            DebeziumFormat.WriteObject(buffer, _values, fields.Key, row);

            // Partitioning and compaction depend on the bytes of a key, so they must equal those that Debezium wrote to the same topic.
            buffer.EscapeSurrogates();
        }

        return buffer.Written;
    }

    private TablePlan GetPlan(Table table)
    {
        if (!_plans.TryGetValue(table, out var plan))
        {
            plan = new TablePlan(new TableFields(table), CreateFormat(table), _router.CreatePartitioner(table));
            _plans.Add(table, plan);
        }

        return plan;
    }

    private ITableFormat CreateFormat(Table table) =>
        settings.Format == CaptureFormat.Canal
            ? new CanalFormat(table, _text, _value)
            : new DebeziumFormat(settings, table.Name, _values, _value);

    private sealed record TablePlan(TableFields Fields, ITableFormat Format, Partitioner Partitioner);
}
