using Barnabas.Connect.Capture.Config;
using Barnabas.Connect.Capture.Config.Output;
using Barnabas.Connect.Capture.Formats;
using Barnabas.Connect.Capture.Formats.Debezium;
using Barnabas.Connect.Capture.Formats.Encodings;
using Barnabas.Connect.Capture.Pipeline;
using Barnabas.Connect.Capture.Pipeline.State;
using Barnabas.Connect.Capture.Routing;
using Barnabas.Connect.Capture.Sources;

namespace Barnabas.Connect.Capture.Operations;

/// <summary>Finds the topics and subjects that would reject the records of a capture. Owned by one <see cref="CaptureCheck"/>.</summary>
internal sealed class EncodingCheck(CaptureSettings settings, CaptureControl control, StoredState state, InheritedKeys inherited)
{
    private readonly List<Finding> _findings = [];

    private bool HasAvroKeys => settings.Output.KeyEncoding == RecordEncoding.Avro;

    private bool HasAvroValues => settings.Output.ValueEncoding == RecordEncoding.Avro;

    public async Task<IEnumerable<Finding>> RunAsync(
        List<TableRoute> routes,
        Dictionary<string, TopicLayout?> topics,
        CancellationToken cancellationToken
    )
    {
        List<(string Topic, RecordSchema? Schema)> schemas = [];
        foreach (var encoder in routes.Select(route => route.Encoder).OfType<RowEncoder>())
        {
            var (name, hasKey) = (encoder.Topic.Name, encoder.Key.Table.Key.Length > 0);
            CheckValidation(topics[name], hasKey);
            var key = inherited.Find(encoder.Key.Table.Name, encoder.Key.Schema).GetValueOrDefault(name, encoder.Key.Schema);
            schemas.AddRange((name, hasKey ? key : null), (name, encoder.Format.Schema));
            if (HasAvroKeys && topics[name] is { IsCompacted: true } && settings.Output.WritesTruncations(settings.Format))
            {
                Warn($"the topic {name} is compacted, so it receives no truncations with Avro keys; add skipped.operations=t");
            }
        }

        if (settings is { Output.WritesDdl: true, Source.Kind: not SourceKind.PostgreSql } && routes.Count > 0)
        {
            var name = new Router(settings).GetDdlTopic(routes[0].Table).Name;
            CheckValidation(await control.FindTopicAsync(name, cancellationToken), hasKey: true);
            var ddl = new DdlFormat(settings, new AvroDataWriter(), new AvroDataWriter());
            schemas.AddRange((name, ddl.KeySchema), (name, ddl.ValueSchema));
        }

        if (settings.Output.Registry is { } options)
        {
            using var registrar = new SchemaRegistrar(options, control.Admin, new SchemaLedger(state, null), Warn);
            if (await TryAsync(() => registrar.ProbeAsync(cancellationToken)))
            {
                foreach (
                    var (topic, schema) in schemas.Where(each => each.Schema is { } used && (used.IsKey ? HasAvroKeys : HasAvroValues))
                )
                {
                    await TryAsync(() => registrar.CheckAsync(topic, schema!, cancellationToken));
                }
            }
        }

        return _findings.Distinct();
    }

    private async Task<bool> TryAsync(Func<Task> call)
    {
        try
        {
            await call();
            return true;
        }
        catch (Exception failure) when (failure is ConnectException or SourceUnavailableException)
        {
            _findings.Add(new Finding(IsError: true, failure.Message.TrimEnd('.')));
            return false;
        }
    }

    private void Warn(string problem) => _findings.Add(new Finding(IsError: false, problem.TrimEnd('.')));

    private void CheckValidation(TopicLayout? topic, bool hasKey)
    {
        if (topic is { ValidatesKeys: true } && hasKey && settings.Format != CaptureFormat.Canal && !HasAvroKeys)
        {
            Reject("key");
        }

        if (topic is { ValidatesValues: true } && !HasAvroValues)
        {
            Reject("value");
        }

        void Reject(string part) =>
            _findings.Add(
                new Finding(
                    IsError: true,
                    $"the topic {topic.Name} requires a schema ID in each {part}; set {part}.encoding=avro with the cluster's registry, "
                        + $"or remove confluent.{part}.schema.validation from the topic"
                )
            );
    }
}
