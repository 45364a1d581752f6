using static Barnabas.Connect.Capture.Conversion.SettingRule;

namespace Barnabas.Connect.Capture.Conversion.Debezium;

/// <summary>The settings of Debezium and Kafka Connect that have no equivalent. The first rule for a key applies. Immutable.</summary>
internal static class DebeziumRules
{
    private const string SnapshotFilters = "snapshot.select.statement.overrides* snapshot.include.collection.list snapshot.query.mode*";

    private const string MovedKeys = "and keys with such a column would move to other partitions";

    private static readonly SettingRule Headers = Warning(
        "header.converter",
        "consumers receive the values of headers as text",
        "org.apache.kafka.connect.storage.SimpleHeaderConverter"
    );

    public static SettingRule NullDefaults { get; } =
        Warning("replace.null.with.default", "consumers receive a NULL as null, not as its column's default", "false");

    public static SettingRule[] Worker { get; } =
    [
        Headers,
        Error(
            "transforms* column.* table.* database.* schema.* snapshot.* skipped.*",
            "a worker has no such setting; move it to the connector's file"
        ),
        Unneeded("*"),
    ];

    public static SettingRule[] Connector { get; } =
    [
        // Hidden data.
        Error(
            SnapshotFilters,
            "a snapshot would publish all rows and columns of every captured table; set snapshot=never, and never request "
                + "a snapshot or reset to one",
            "select_all"
        ),
        Error("gtid.source.includes gtid.source.excludes", "consumers would receive the transactions of every server"),
        Error("slot.stream.params", "consumers would receive any changes that these parameters omit"),
        Error("database.initial.statements", "a capture does not run the statements, so a role that they set would not limit snapshots"),
        Error("converters post.processors", "a capture runs no Java classes, so consumers would receive the original values"),
        Error("skip.messages.without.change", "consumers would also receive the updates that change no published column", "false"),
        Error(
            "database.include.list database.exclude.list database.whitelist database.blacklist schema.include.list schema.exclude.list "
                + "schema.whitelist schema.blacklist table.whitelist table.blacklist column.whitelist column.blacklist",
            "the list repeats another, or is for another kind of database; consumers would receive any data that only this list hides"
        ),
        // Other topics or types.
        Error(
            "topic.naming.strategy topic.delimiter",
            "records would go to NAME.DATABASE.TABLE or NAME.SCHEMA.TABLE; see topics.regex",
            ".",
            "io.debezium.schema.SchemaTopicNamingStrategy",
            "io.debezium.schema.DefaultTopicNamingStrategy"
        ),
        Error("time.precision.mode", $"consumers would receive times as the numbers of the mode adaptive, {MovedKeys}"),
        Error("decimal.handling.mode", $"consumers would receive decimals as in the mode precise, {MovedKeys}"),
        Error("binary.handling.mode", $"consumers would receive binary columns as bytes, which JSON has in Base64, {MovedKeys}", "bytes"),
        Error("bigint.unsigned.handling.mode", $"consumers would receive BIGINT UNSIGNED as an integer, {MovedKeys}"),
        Error("interval.handling.mode", $"consumers would receive intervals in microseconds, {MovedKeys}", "numeric"),
        Error(
            "unavailable.value.placeholder toasted.value.placeholder",
            "consumers would receive __debezium_unavailable_value, and could store it as a value",
            "__debezium_unavailable_value"
        ),
        Error(
            "column.propagate.source.type datatype.propagate.source.type",
            $"schemas would lack the source types, {MovedKeys} if they have schemas"
        ),
        // The connection.
        Error("slot.drop.on.stop", "stopping the connector drops its slot, so consumers would miss the pending changes", "false"),
        Error("database.ssl.truststore*", "key stores are not supported for the database; put the CA in source.tls.ca, as PEM"),
        Error(
            "database.ssl* database.useSSL database.requireSSL",
            "a capture has only source.tls and source.tls.ca, and no client certificate",
            "false"
        ),
        // Records and fields that consumers no longer receive.
        Headers,
        Warning(
            "heartbeat.interval.ms",
            "the heartbeat topic receives no records; an idle capture advances its position without them",
            "0"
        ),
        Warning("heartbeat.action.query", "a capture does not run the query, so consumers receive no changes from it"),
        Warning("provide.transaction.metadata", "the transaction topic receives no records, and the field transaction is null", "false"),
        Warning("include.query", "the field source.query is null", "false"),
        Warning("include.schema.comments", "schemas and DDL records have no parsed comments", "false"),
        Warning("extended.headers.enabled", "records have no __debezium.context headers", "false"),
        Warning("sourceinfo.struct.maker source.struct.version", "the field source has the standard fields of Debezium 3.3", "v2"),
        Warning("hstore.handling.mode", "consumers receive hstore values as PostgreSQL's text"),
        Warning("money.fraction.digits", "money values have the fractional digits of lc_monetary"),
        Warning("enable.time.adjuster", "consumers receive years below 100 unchanged", "false"),
        Warning(
            "database.connectionTimeZone database.serverTimezone",
            "consumers receive TIMESTAMP values in UTC, and DATETIME values unshifted",
            "UTC"
        ),
        Warning("message.prefix.*", "consumers receive no logical decoding messages"),
        Warning("database.names", "only the connector for SQL Server reads this setting, so it does not limit the tables"),
        Warning("table.ignore.builtin", "consumers receive no changes of system tables", "true"),
        Warning("publish.via.partition.root", "the rows of partitions go to the topic of their table", "true"),
        Warning("signal.*", "signals start no snapshot; use 'barnabas capture snapshot'"),
        Warning("notification.* openlineage.* custom.metric.tags", "a capture reports only through its status and its metrics", "false"),
        // Operation.
        Warning("topic.creation.*", "a new topic gets the broker's defaults; create it first to choose its partitions and settings"),
        Warning(
            "publication.autocreate.mode",
            "consumers receive a new table only after you add it to the publication",
            "all_tables",
            "disabled"
        ),
        Warning("replica.identity.autoset.values", "a capture does not alter tables, so a new table's old rows may have only the key"),
        Warning("event.converting.failure.handling.mode", "a capture logs a warning about a value that it cannot convert"),
        Warning("flush.lsn.source", "a capture advances the slot, so the server removes the published WAL", "true"),
        Warning("guardrail.collections.max", "a capture does not limit the number of tables", "0"),
        Warning("snapshot.locking.mode", "a snapshot takes the capture's own locks, which briefly block writes on MySQL", "minimal"),
        Warning(
            "errors.tolerance event.processing.failure.handling.mode event.deserialization.failure.handling.mode "
                + "inconsistent.schema.handling.mode",
            "a capture stops at a change that it cannot publish, and never skips it",
            "none",
            "fail"
        ),
        // A capture derives its own replica ID, so that it never disconnects a connector that is still running.
        Unneeded("database.server.id* database.server.name database.dbname database.tcpKeepAlive database.query.timeout.ms"),
        Unneeded(
            "database.protocol database.jdbc.driver connector.adapter connect.* connection.validation.timeout.ms use.nongraceful.disconnect"
        ),
        Unneeded(
            "name tasks.* errors.* config.* offset.* offsets.* exactly.once.support transaction.* admin.override.* consumer.override.*"
        ),
        Unneeded("transforms.* predicates* header.converter.* internal.* connector.plugin.version retriable.* executor.* guardrail.*"),
        Unneeded("schema.history.* database.history* schema.refresh.mode binlog.buffer.size gtid.source.filter.dml.events read.only"),
        Unneeded("max.batch.size max.queue.size* poll.interval.ms query.fetch.size min.row.count.to.stream.results streaming.delay.ms"),
        Unneeded("snapshot.delay.ms snapshot.fetch.size snapshot.lock* snapshot.max.threads snapshot.mode.* snapshot.isolation.mode"),
        Unneeded("snapshot.tables.order.by.row.count incremental.snapshot.* heartbeat.topics.prefix topic.heartbeat.* topic.transaction"),
        Unneeded("slot.* publication.name plugin.name status.update.interval.ms xmin.fetch.interval.ms lsn.flush.* topic.cache.size"),
        // JSON has no comments, so files use keys for them.
        Unneeded("_* //* #*"),
    ];
}
