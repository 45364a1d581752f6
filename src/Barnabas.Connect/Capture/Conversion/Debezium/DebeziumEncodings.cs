using Barnabas.Connect.Capture.Config;
using Barnabas.Connect.Capture.Config.Output;
using static Barnabas.Connect.Capture.Conversion.SettingRule;

namespace Barnabas.Connect.Capture.Conversion.Debezium;

/// <summary>Converts Kafka Connect's key and value converters. Owned by one conversion.</summary>
internal sealed class DebeziumEncodings(ForeignSettings connector, ForeignSettings worker, ConvertedFile output)
{
    public const string Json = "org.apache.kafka.connect.json.JsonConverter",
        Avro = "io.confluent.connect.avro.AvroConverter",
        String = "org.apache.kafka.connect.storage.StringConverter";

    private const string AvroNulls = "ignore.default.for.nullables";

    private static readonly string[] Binary =
    [
        "io.debezium.converters.BinaryDataConverter",
        "io.debezium.converters.ByteBufferConverter",
        "io.debezium.converters.ByteArrayConverter",
        "org.apache.kafka.connect.converters.ByteArrayConverter",
    ];

    private static readonly SettingRule[] Rules =
    [
        Error(
            "decimal.format",
            "consumers would receive precise decimals in Base64; decimal.handling.mode=double writes numbers",
            "base64"
        ),
        Error("encoding converter.encoding", "consumers would receive UTF-8", "UTF-8", "UTF8"),
        Error(
            "key.subject.name.strategy value.subject.name.strategy",
            "schemas would be registered under TOPIC-key and TOPIC-value",
            "io.confluent.kafka.serializers.subject.TopicNameStrategy"
        ),
        Error(
            "auto.register.schemas connect.meta.data",
            "a capture registers its own schemas, so schema IDs and partitions could change",
            "true"
        ),
        Error(
            "use.latest.version use.schema.id rule.*",
            "a capture registers its own schemas, and applies no rules such as encryption",
            "false",
            "-1"
        ),
        Error(
            "basic.auth.credentials.source bearer.auth.*",
            "set registry.username and registry.password, or registry.token",
            "USER_INFO",
            "URL",
            "STATIC_TOKEN"
        ),
        Error("schema.registry.ssl.*", "key stores are not supported for the registry; put the CA in registry.tls.ca, as PEM"),
        Warning(
            "enhanced.avro.schema.support scrub.invalid.names normalize.schemas",
            "schemas may get new IDs, which moves Avro keys",
            "false"
        ),
        DebeziumRules.NullDefaults,
        Warning(AvroNulls, DebeziumRules.NullDefaults.Effect!, "true"),
        Unneeded("plugin.version schemas.enable schemas.cache.* schema.registry.url basic.auth.user.info"),
    ];

    private bool _scrubsNames;

    public void Convert(SourceKind kind, bool isVersion1)
    {
        Convert("key", kind);
        Convert("value", kind);

        // With Avro, a capture adjusts names by default, as only Debezium 1 does.
        if (output.Values.ContainsKey("registry.url") && !isVersion1 && !_scrubsNames)
        {
            foreach (var key in (string[])["schema.name.adjustment.mode", "field.name.adjustment.mode"])
            {
                output.Set(key, output.Values.GetValueOrDefault(key) is { Length: > 0 } mode ? mode : "none");
            }
        }
    }

    private void Convert(string part, SourceKind kind)
    {
        // Kafka Connect reads a converter's options only from the file that names its class.
        var key = $"{part}.converter";
        var owner = connector.Find(key) is null ? worker : connector;
        var (type, options) = (owner.Take(key), owner.TakeSection(key + '.'));
        connector
            .TakeAll(key + ".*")
            .ForEach(option => output.Warn(option.Label, $"omitted, because Kafka Connect ignores it without the connector's own {key}"));
        var effect = part == "key" ? "consumers receive other keys in other partitions" : "consumers cannot read the values";
        var encoding = type?.Value switch
        {
            null or Json or "JsonConverter" or "Json" => options.Take("schemas.enable") switch
            {
                null => "json-with-schema",
                var flag when flag.Is("true") => "json-with-schema",
                var flag => flag.Is("false") ? "json" : null,
            },
            Avro => "avro",
            String or "StringConverter" or "String" => "string",
            var name when Binary.Contains(name) && output.Values.ContainsKey("outbox.tables") => "string",
            _ => null,
        };
        output.Set($"{part}.encoding", encoding);
        if (type is null)
        {
            output.Warn(key, $"JSON with schemas is assumed, and {effect} if that is wrong; specify the worker's file as the second file");
        }
        else if (encoding is null)
        {
            var labels = options.TakeAll().Select(option => option.Label).Prepend(type.Label);
            output.Reject(
                string.Join(", ", labels),
                $"the converter or its schemas.enable is not supported, so {effect}; set {part}.encoding"
            );
        }
        else if (Binary.Contains(type.Value))
        {
            ConvertDelegate(type, options, kind);
        }
        else if (encoding == "avro")
        {
            _scrubsNames |= options.Find("scrub.invalid.names")?.Is("true") == true;
            ConvertRegistry(type, options);
        }

        var nulls = encoding == "avro" ? AvroNulls : DebeziumRules.NullDefaults.Keys;
        if (part == "value" && encoding is not (null or "string") && options.Find(nulls) is null)
        {
            output.Warn($"{key}.{nulls}", DebeziumRules.NullDefaults.Effect!);
        }

        output.Report(options, Rules);
    }

    /// <summary>A binary converter passes everything except bytes to a second converter, whereas a capture has one encoding.</summary>
    private void ConvertDelegate(ForeignSetting type, ForeignSettings options, SourceKind kind)
    {
        var settings = options.TakeAll("delegate.converter.type*");
        output.Omit(settings);
        var outboxes = output.Values["outbox.tables"];
        var hasRows = outboxes != DebeziumTransforms.AllTables && outboxes != output.Values.GetValueOrDefault("tables");
        var hasObjects =
            output.Values.GetValueOrDefault("outbox.table.expand.json.payload", "").Equals("true", StringComparison.OrdinalIgnoreCase)
            || output.Values.GetValueOrDefault(OutboxSettings.PlacementKey, "").Contains(":envelope", StringComparison.OrdinalIgnoreCase);
        if (hasRows || hasObjects)
        {
            output.Reject(
                type.Label,
                "consumers would receive other tables, envelopes and expanded payloads as text; capture only binary payloads"
            );
        }
        else if (settings.Count > 0)
        {
            output.Warn(type.Label, "a capture has no delegate converter, so consumers receive a column that is not binary as plain text");
        }

        if (kind != SourceKind.PostgreSql && output.Values.GetValueOrDefault("include.schema.changes") != "false")
        {
            output.Set("include.schema.changes", "false");
            output.Warn(type.Label, "consumers receive no DDL records, which have no binary form");
        }
    }

    private void ConvertRegistry(ForeignSetting type, ForeignSettings options)
    {
        if (options.Take("schema.registry.url") is { } url && !url.Value.Contains('@'))
        {
            SetShared("registry.url", url);
        }
        else
        {
            output.Set("registry.url", "");
            output.Reject(
                type.Label,
                "schema.registry.url is missing or has credentials; set registry.url, registry.username and registry.password"
            );
        }

        SetShared("registry.token", options.Take("bearer.auth.token"));
        if (options.Take("basic.auth.user.info", "schema.registry.basic.auth.user.info") is not { } user)
        {
            return;
        }

        var colon = Base.Text.Placeholders.Replace(user.Value, placeholder => new string('_', placeholder.Text.Length)).IndexOf(':');
        if (colon < 0)
        {
            output.Reject(user.Label, "the value cannot be split at a colon; set registry.username and registry.password");
            return;
        }

        SetShared("registry.username", user with { Value = user.Value[..colon] });
        SetShared("registry.password", user with { Value = user.Value[(colon + 1)..] });
    }

    private void SetShared(string key, ForeignSetting? setting)
    {
        if (setting is not null && output.Values.TryGetValue(key, out var other) && other != output.Translate(setting))
        {
            output.Reject(setting.Label, $"a capture has one {key}, so consumers might not find the schemas of keys");
        }

        output.Copy(key, setting);
    }
}
