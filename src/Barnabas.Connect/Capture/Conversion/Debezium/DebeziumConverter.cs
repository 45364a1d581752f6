using Barnabas.Connect.Capture.Config;

namespace Barnabas.Connect.Capture.Conversion.Debezium;

/// <summary>Converts a connector, and writes out the defaults of Debezium that differ from a capture's. Stateless.</summary>
internal static class DebeziumConverter
{
    public const string ClassKey = "connector.class";

    private const string SameKeys =
        "tombstones.on.delete include.schema.changes message.key.columns schema.name.adjustment.mode field.name.adjustment.mode";

    /// <exception cref="ConnectException">The connector is not one of a supported database.</exception>
    public static void Convert(ForeignSettings input, ForeignSettings worker, ConvertedFile output)
    {
        var kind = input.Take(ClassKey)!.Value switch
        {
            "io.debezium.connector.mysql.MySqlConnector" or "MySqlConnector" or "MySql" => SourceKind.MySql,
            "io.debezium.connector.mariadb.MariaDbConnector" or "MariaDbConnector" or "MariaDb" => SourceKind.MariaDb,
            "io.debezium.connector.postgresql.PostgresConnector" or "PostgresConnector" or "Postgres" => SourceKind.PostgreSql,
            _ => throw new ConnectException(
                $"{ClassKey} is not supported; a capture replaces Debezium's MySqlConnector, MariaDbConnector or PostgresConnector"
            ),
        };
        var isVersion1 = input.Find("topic.prefix") is null;
        ConvertName(input, output);
        ConvertSource(kind, input, output);
        new DebeziumFilters(input, output).Convert(kind);
        ConvertSnapshot(input, output);
        output.Copy("skipped.operations", input.Take("skipped.operations"), "t");
        ConvertValues(kind, input, output);
        new DebeziumTransforms(input, output).Convert();
        new DebeziumEncodings(input, worker, output).Convert(kind, isVersion1);
        ConvertProducer(input, worker, output);
        output.Report(input, DebeziumRules.Connector);
        output.Report(worker, DebeziumRules.Worker);
    }

    private static void ConvertName(ForeignSettings input, ConvertedFile output)
    {
        var name = input.Take(ForeignKeys.GetNames("name"));
        output.Copy("name", name);
        if (name is null)
        {
            output.Reject("topic.prefix", "the setting is missing; set name to the prefix of the topics");
        }
        else if (name.Key == "database.server.name")
        {
            output.Set("schema.name.adjustment.mode", "avro");
            output.Warn(name.Label, "the file is for Debezium 1, but consumers receive the fields and schemas of Debezium 3.3");
        }
    }

    private static void ConvertSource(SourceKind kind, ForeignSettings input, ConvertedFile output)
    {
        var source = new SourceConverter(input, output);
        var user = source.TakeUrlPart("database.user", Uri.EscapeDataString);
        var host = source.TakeUrlPart("database.hostname", name =>
            Uri.CheckHostName(name) == UriHostNameType.IPv6 ? $"[{name.Trim('[', ']')}]" : name
        );
        var port = input.Take("database.port") is { } number ? ':' + output.Translate(number) : "";
        var url = $"{kind.ToString().ToLowerInvariant()}://{user}@{host}{port}";
        if (kind != SourceKind.PostgreSql)
        {
            source.Write(url, new("database.ssl.mode", kind == SourceKind.MySql ? "preferred" : "disable", "database.ssl.mode"));
            output.Copy("source.allow.public.key.retrieval", input.Take(ForeignKeys.GetNames("source.allow.public.key.retrieval")));
            return;
        }

        // This setting is common in files for PostgreSQL, which streams no DDL.
        output.Omit(input.Take("include.schema.changes"));
        source.Write(
            $"{url}/{source.TakeUrlPart("database.dbname", Uri.EscapeDataString)}",
            new("database.sslmode", "prefer", "database.sslmode")
        );
        if (input.Take("plugin.name") is { } plugin && (plugin.Is("pgoutput") || plugin.HasPlaceholder))
        {
            output.Copy("source.slot", input.Take(ForeignKeys.GetNames("source.slot")), "debezium");
            output.Copy("source.publication", input.Take(ForeignKeys.GetNames("source.publication")), "dbz_publication");
        }
        else
        {
            output.Warn(
                "plugin.name",
                "only a slot of pgoutput can be continued, so consumers miss changes unless you run 'barnabas capture reset FILE --to now "
                    + "--execute', and let the connector pass that position"
            );
        }

        output.Copy("include.unknown.datatypes", input.Take("include.unknown.datatypes"), "false");
        if (!output.Values["include.unknown.datatypes"].Equals("false", StringComparison.OrdinalIgnoreCase))
        {
            output.Warn("include.unknown.datatypes", "consumers receive PostgreSQL's text for a column of an unknown type");
        }
    }

    private static void ConvertSnapshot(ForeignSettings input, ConvertedFile output)
    {
        var mode = input.Take("snapshot.mode");
        var readsRows = mode?.Is("initial", "exported", "always", "when_needed", "initial_only") ?? true;
        output.Set("snapshot", readsRows ? "once" : "never");
        switch (mode?.Value.ToLowerInvariant())
        {
            case null or "initial" or "exported":
                break;
            case "never" or "no_data" or "schema_only" or "recovery" or "schema_only_recovery":
                output.Omit(input.Take("snapshot.include.collection.list"));
                break;
            case "always" or "when_needed":
                output.Warn(
                    mode.Label,
                    "consumers receive a further snapshot only when you request one; a capture stops if its position is lost"
                );
                break;
            case "initial_only":
                output.Reject(mode.Label, "consumers would also receive every change after the snapshot");
                break;
            default:
                output.Reject(
                    mode.Label,
                    "the mode has no equivalent, so consumers would receive all changes and no snapshot; check snapshot"
                );
                break;
        }
    }

    private static void ConvertValues(SourceKind kind, ForeignSettings input, ConvertedFile output)
    {
        CopyMode("decimal.handling.mode", "precise", ["precise", "string", "double"]);
        CopyMode("time.precision.mode", null, ["adaptive", "adaptive_time_microseconds", "connect"]);
        CopyMode("bigint.unsigned.handling.mode", kind == SourceKind.PostgreSql ? null : "long", ["long", "precise"]);
        CopyMode("event.converting.failure.handling.mode", "warn", ["fail", "warn"]);
        output.Set("field.name.adjustment.mode", input.Take("sanitize.field.names")?.Is("true") == true ? "avro" : null);
        input.TakeAll(SameKeys).ForEach(setting => output.Copy(setting.Key, setting));

        // The rules report any other mode.
        void CopyMode(string key, string? fallback, string[] modes) =>
            output.Copy(key, input.Find(key) is { } mode && (mode.HasPlaceholder || mode.Is(modes)) ? input.Take(key) : null, fallback);
    }

    private static void ConvertProducer(ForeignSettings input, ForeignSettings worker, ConvertedFile output)
    {
        List<ForeignSetting> own = [.. worker.TakeSection("producer.").TakeAll(), .. input.TakeSection("producer.override.").TakeAll()];

        // The worker may have another principal than its producers, so their credentials are never mixed.
        var security = own.Exists(setting => setting.IsIn(ProducerConverter.SecurityKeys))
            ? []
            : worker.TakeAll(ProducerConverter.SecurityKeys);
        ProducerConverter.Convert(new ForeignSettings([.. worker.TakeAll("bootstrap.servers"), .. security, .. own]), output);
    }
}
