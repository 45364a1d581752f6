using Barnabas.Base;
using Barnabas.Client;
using Barnabas.Connect.Capture.Config;
using Barnabas.Connect.Capture.Config.Output;
using Barnabas.Connect.Capture.Formats;
using Barnabas.Connect.Capture.Pipeline;
using Barnabas.Connect.Capture.Pipeline.State;
using Barnabas.Connect.Capture.Routing;
using Barnabas.Connect.Capture.Sources;
using Barnabas.Connect.Runtime;

namespace Barnabas.Connect.Capture.Takeover;

/// <summary>
/// Compares the output for each table that the capture has not published to its topic with the records that are already there. Debezium's
/// output depends on the DDL that it has parsed, so neither the settings nor the catalog can predict it. Owned by one caller.
/// </summary>
internal sealed class TakeoverCheck(CaptureSettings settings, StoredState state, Admin admin, KafkaClients clients)
{
    private const int RecordsPerTable = 32,
        MaxRecordsPerPartition = 1024;

    private readonly RecordOwners _owners = new(settings);
    private readonly bool _isRepositioned = state.ReadSettings() is { IsRepositioned: true };
    private readonly Dictionary<(string Topic, bool IsKey, int Id), (string? Text, DeclaredType? Type)> _schemas = [];

    public List<Finding> Findings { get; } = [];

    /// <summary>The stored key schemas, as the comparison has updated them.</summary>
    public List<InheritedKey> Keys { get; } = state.ReadInheritedKeys();

    /// <summary>Reads the topics and the registry, and changes neither.</summary>
    /// <inheritdoc cref="SchemaRegistrar.RegisterPendingAsync" path="/exception"/>
    public async Task RunAsync(List<TableRoute> routes, CancellationToken cancellationToken)
    {
        var known = state.ReadTables().Select(table => table.Name).ToHashSet();
        var written = state.ReadDataTopics().ToHashSet();
        var byTopic = routes.Where(route => route.Encoder is not null).ToLookup(route => route.Topic.Name);
        using var registrar = settings.Output.Registry is { } options
            ? new SchemaRegistrar(options, admin, new SchemaLedger(state, null), Warn)
            : null;
        var existing = await admin.Topics.ListAsync(cancellationToken);
        bool IsRouted(string topic) => byTopic.Contains(topic) || _owners.CanHaveEvents(topic);

        // A restart, a failover and a recovery by a reset must not fail. A trial run has had other topics or other tables.
        var isFirstRun = !state.HasRun || (_isRepositioned && !written.Any(IsRouted));
        if (isFirstRun && routes.Count > 0 && !existing.Any(topic => IsRouted(topic.Name)))
        {
            WarnOfMissingTopics(routes, existing.Select(topic => topic.Name).Except(written));
        }

        foreach (var info in existing.OrderBy(topic => topic.Name, StringComparer.Ordinal))
        {
            var hasEvents = !byTopic.Contains(info.Name) && _owners.CanHaveEvents(info.Name);
            var tables = hasEvents ? routes.FindAll(route => route.Outbox is not null) : [.. byTopic[info.Name]];

            // The topics of other applications can fit the template of an outbox, so a restart does not read them again.
            var isNewTopic = !written.Contains(info.Name) && (!hasEvents || _isRepositioned);
            var added = tables.FindAll(route => isNewTopic || !known.Contains(route.Table));
            var topic = new TopicLayout(info.Name, info.Partitions.Count, IsCompacted: false);
            if (added.Count == 0 || await ReadAsync(topic, tables.Count, registrar, cancellationToken) is not { } records)
            {
                continue;
            }

            foreach (var route in added)
            {
                if (_owners.Select(route, records, isShared: tables.Count > 1) is { Count: > 0 } own)
                {
                    Compare(route, topic, own, canStop: isFirstRun || (_isRepositioned && !known.Contains(route.Table)));
                }
                else if (!hasEvents)
                {
                    Warn($"the topic {topic.Name} has no recent record of {route.Table}, so its keys and types cannot be compared");
                }
            }
        }
    }

    private void Warn(string problem) => Findings.Add(new Finding(IsError: false, problem));

    /// <summary>Warns if a reset, or a table's topic with another prefix, indicates a predecessor.</summary>
    private void WarnOfMissingTopics(List<TableRoute> routes, IEnumerable<string> topics)
    {
        var tables = routes.Select(route => Router.ReplaceIllegal($"{route.Table}")).ToHashSet();
        var similar = topics.Where(topic => tables.Contains(string.Join('.', topic.Split('.').TakeLast(2)))).Min(StringComparer.Ordinal);
        if (_isRepositioned || similar is not null)
        {
            Warn(
                $"none of the capture's topics exists, such as {routes[0].Topic.Name}{(similar is null ? "" : $", but {similar} does")}; "
                    + "to continue a predecessor's topics, check name, the routing and kafka.bootstrap.servers"
            );
        }
    }

    private void Compare(TableRoute route, TopicLayout topic, List<ExistingRecord> records, bool canStop)
    {
        var comparison = new TableComparison(settings, topic, records);
        if (route.Encoder is { } encoder)
        {
            comparison.CompareRows(encoder);
        }
        else
        {
            comparison.CompareEvents(route.Outbox!);
        }

        Keys.RemoveAll(key => key.Topic == topic.Name && key.Table == $"{route.Table}");
        Keys.AddRange(comparison.Inherited is { } inherited ? [inherited] : (InheritedKey[])[]);
        comparison.Warnings.ForEach(warning => Warn($"{route.Table} in the topic {topic.Name}: {warning}"));

        // Deleting a capture is a way to start over with other settings. A topic that only fits the template of an outbox can belong to
        // another application, so it stops only a new capture that a reset has set to a predecessor's position.
        var isTakeover = canStop && !records[0].Sample.IsFromCapture;
        var stops = isTakeover && (route.Outbox is null || state.ReadCheckpoint() is { SkipsSnapshot: true });
        Report("keys", comparison.KeyDifferences);
        Report("values", comparison.ValueDifferences);

        void Report(string part, List<string> differences)
        {
            if (differences.Count > 0)
            {
                var id = $"{part}-{topic.Name}";
                var isOpen = isTakeover && !settings.AcceptedRisks.Contains(id);
                var problem =
                    $"the {part} of {route.Table} would differ from those in the topic {topic.Name}: {string.Join("; ", differences)}";
                Findings.Add(
                    new Finding(stops && isOpen, isOpen ? $"{problem}; to continue anyway, add {id} to {AcceptedRisks.Key}" : problem)
                );
            }
        }
    }

    /// <summary>Returns null if the topic has never had a record, or may not be read.</summary>
    private async Task<List<ExistingRecord>?> ReadAsync(
        TopicLayout topic,
        int tables,
        SchemaRegistrar? registrar,
        CancellationToken cancellationToken
    )
    {
        List<SampledRecord>? samples;
        try
        {
            var count = Math.Min(tables * RecordsPerTable, MaxRecordsPerPartition);
            samples = await new TopicSampler(admin, clients).ReadAsync(topic, count, cancellationToken);
        }
        catch (BarnabasException denied) when (denied.Error == ErrorCode.TopicAuthorizationFailed)
        {
            Warn(
                $"the records of {topic.Name} cannot be compared, so keys may move to other partitions; "
                    + "grant Read on the topic before the first run"
            );
            return null;
        }

        List<ExistingRecord> records = [];
        foreach (var sample in samples ?? [])
        {
            records.Add(
                new ExistingRecord(sample, await ParseAsync(sample.Key, isKey: true), await ParseAsync(sample.Value, isKey: false))
            );
        }

        return samples is null ? null : records;

        async Task<RecordPart?> ParseAsync(byte[]? bytes, bool isKey)
        {
            var part = RecordPart.Parse(bytes);
            if (
                part?.SchemaId is not { } id
                || (isKey ? settings.Output.KeyEncoding : settings.Output.ValueEncoding) != RecordEncoding.Avro
            )
            {
                return part;
            }

            if (!_schemas.TryGetValue((topic.Name, isKey, id), out var schema))
            {
                var text = await registrar!.FindTextAsync(topic.Name, isKey, id, cancellationToken);
                _schemas[(topic.Name, isKey, id)] = schema = (text, text is null ? null : DeclaredType.FromAvro(text));
            }

            return part with
            {
                SchemaText = schema.Text,
                Type = schema.Type,
            };
        }
    }
}
