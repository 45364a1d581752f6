using System.Runtime.CompilerServices;
using System.Text;
using Barnabas.Connect.Capture.Config;
using Barnabas.Connect.Capture.Formats.Outbox;
using Barnabas.Connect.Capture.Masking;
using Barnabas.Connect.Capture.Pipeline;
using Barnabas.Connect.Capture.Routing;
using Barnabas.Connect.Capture.Rows;

namespace Barnabas.Connect.Capture.Formats;

/// <summary>Omits the skipped operations, masks each other change, and passes it to its table's encoder. Owned by one pipeline.</summary>
internal sealed class ChangeEncoder : IChangeEncoder
{
    private readonly CaptureSettings _settings;
    private readonly Router _router;
    private readonly RecordWriters _writers;
    private readonly StatementEncoder _statements;
    private readonly ValueMasker _masks = new();
    private readonly ConditionalWeakTable<Table, TablePlan> _plans = [];
    private (Table? Table, TablePlan Plan) _last;
    private InheritedKeys _inherited = new([], default);

    /// <exception cref="ConnectException">The routing settings are invalid.</exception>
    public ChangeEncoder(CaptureSettings settings)
    {
        _settings = settings;
        _router = new Router(settings);
        _writers = new RecordWriters(settings);
        _statements = new StatementEncoder(settings, _router, _writers);
    }

    public void Inherit(IEnumerable<InheritedKey> keys)
    {
        _inherited = new InheritedKeys(keys, _settings.Output.KeyEncoding);
        _plans.Clear();
        _last = default;
    }

    public TopicRoute? Route(Change change) =>
        change switch
        {
            { Kind: ChangeKind.Ddl } => _settings.Output.WritesDdl ? _router.GetDdlTopic(change.Table.Name) : null,
            { Kind: ChangeKind.Truncate } when !_settings.Output.WritesTruncations(_settings.Format) => null,
            _ when _settings.Output.IsOutbox(change.Table.Name) => null,

            // These consumers execute the DDL among the rows, and would fail to truncate a table that they have just renamed.
            { IsImpliedByDdl: true } when _settings is { Format: CaptureFormat.Canal, Canal: not null, Output.WritesDdl: true } => null,
            _ => _router.GetTopic(change.Table.Name),
        };

    public TopicRoute? RouteRow(Change change, IRecordWriter output)
    {
        if (_settings.Output.SkippedOperations.Contains(change.Kind))
        {
            return null;
        }

        // Only the topic of an outbox event depends on the row.
        var plan = GetPlan(change.Table);
        return plan.Encoder.Route(plan is { Masker: { } masker, Encoder: OutboxEncoder } ? masker.Mask(change) : change, output);
    }

    public void Encode(Change change, TopicLayout topic, bool keyOnly, IRecordWriter output)
    {
        if (change.Kind is ChangeKind.Truncate or ChangeKind.Ddl)
        {
            _statements.Encode(change, topic, output);
            return;
        }

        var plan = GetPlan(change.Table);
        var masked = plan.Masker?.Mask(change) ?? change;
        foreach (var slot in plan.RequiredSlots)
        {
            if (masked.Before?.GetKind(slot) == ValueKind.Null || masked.After?.GetKind(slot) == ValueKind.Null)
            {
                plan = AllowNull(change.Table, plan, slot);
            }
        }

        plan.Encoder.Encode(masked, topic, keyOnly, output);
    }

    public string? DescribeKey(Change change)
    {
        // A message shows only what a record would, because a primary key can be masked or excluded.
        var plan = GetPlan(change.Table);
        var masked = plan.Masker?.Mask(change) ?? change;
        var row = (masked.After ?? masked.Before)!;
        return plan.Encoder switch
        {
            OutboxEncoder outbox => outbox.GetId(row),
            RowEncoder { Key: { Table.Key.Length: > 0 } key } => Encoding.UTF8.GetString(key.WriteJson(row)),
            _ => null,
        };
    }

    public string GetKeyDefinition(Table table) => GetPlan(table).KeyDefinition;

    /// <summary>Returns the encoder of a table's masked changes, whose ordinals can differ from the table's.</summary>
    /// <exception cref="ConnectException">The settings do not fit the table.</exception>
    public ITableEncoder GetEncoder(Table table) => GetPlan(table).Encoder;

    // PostgreSQL's log lacks constraints, and its catalog can show a NOT NULL constraint that is newer than the row.
    private TablePlan AllowNull(Table table, TablePlan plan, int slot)
    {
        Column[] columns = [.. plan.Table.Columns];
        columns[slot] = columns[slot] with { IsNullable = true };
        plan = CreatePlan(new Table(table.Name, columns, table.Key)) with { KeyDefinition = plan.KeyDefinition, Masker = plan.Masker };
        _plans.AddOrUpdate(table, plan);
        _last = (table, plan);
        return plan;
    }

    private TablePlan GetPlan(Table table)
    {
        if (table != _last.Table)
        {
            _last = (table, _plans.GetOrAdd(table, static (added, encoder) => encoder.CreateMaskedPlan(added), this));
        }

        return _last.Plan;
    }

    private TablePlan CreateMaskedPlan(Table table)
    {
        var masker = ChangeMasker.Create(table, _masks);
        var plan = CreatePlan(masker?.Table ?? table) with { Masker = masker };

        // The real value would reveal what the mask hides, and the masked value could give several rows one key.
        var key = (plan.Encoder as RowEncoder)?.Key.Table.Key ?? [];
        return key.Select(slot => plan.Table.Columns[slot]).FirstOrDefault(column => column.Mask is not null) is { } masked
            ? throw new ConnectException(
                $"message.key.columns names the masked column {masked.Name} of {table.Name}. Choose another column, or remove its mask."
            )
            : plan;
    }

    private TablePlan CreatePlan(Table table)
    {
        var declared = _settings.Output.Aliases.Apply(table);
        ITableEncoder encoder = _settings.Output.IsOutbox(table.Name)
            ? new OutboxEncoder(_settings, declared, _router, _writers, _inherited)
            : new RowEncoder(_settings, declared, _router, _writers, _inherited);
        var required = Enumerable
            .Range(0, table.Columns.Length)
            .Where(slot => _settings.Output.HasSchemas && !table.Columns[slot].IsNullable);
        return new TablePlan(table, encoder, encoder.KeyDefinition, [.. required]);
    }

    private sealed record TablePlan(
        Table Table,
        ITableEncoder Encoder,
        string KeyDefinition,
        int[] RequiredSlots,
        ChangeMasker? Masker = null
    );
}
