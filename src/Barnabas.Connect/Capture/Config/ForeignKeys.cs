using Barnabas.Base.Text;

namespace Barnabas.Connect.Capture.Config;

/// <summary>Knows the keys of Canal and Debezium, so that their files can be migrated without exposing data. Stateless.</summary>
internal static class ForeignKeys
{
    private const string Reset = "use 'barnabas capture reset FILE --to POSITION' with a GTID set";

    private static readonly string[] OtherBrokers = ["rocketmq.", "rabbitmq.", "pulsarmq."];

    // These filters concern only Canal's parser, or entries that a capture never publishes.
    private static readonly string[] HarmlessFilters = ["druid.ddl", "query.dcl", "query.dml", "table.error", "transaction.entry"];

    /// <summary>Returns true for a line of Canal's files that is safe to ignore. Ignoring a filter could publish excluded data.</summary>
    public static bool IsIgnored(PropertyEntry entry)
    {
        const string Filter = "canal.instance.filter.";
        return entry.Key switch
        {
            "canal.mq.flatMessage" => !IsFalse(entry),
            "kafka.kerberos.enable" => IsFalse(entry),
            "kafka.kerberos.krb5.file" or "kafka.kerberos.jaas.file" => true,

            // The producer is idempotent, so a retry creates no duplicate.
            "kafka.retries" => entry.Value == "0",
            var key when key.StartsWith(Filter, StringComparison.Ordinal) => entry.Value == ""
                || IsFalse(entry)
                || HarmlessFilters.Contains(key[Filter.Length..]),
            var key => OtherBrokers.Append("canal.").Any(prefix => key.StartsWith(prefix, StringComparison.Ordinal)),
        };
    }

    /// <summary>Returns what replaces a key, or null if the key is not known.</summary>
    public static string? FindRemedy(string key) =>
        key switch
        {
            "canal.mq.flatMessage" => "set format=canal for flat messages; Canal's protobuf format is not supported",
            "kafka.kerberos.enable" => "use another kafka.sasl.mechanism; Kerberos is not supported",
            "canal.instance.master.address"
            or "canal.instance.standby.address"
            or "canal.instance.dbUsername"
            or "connector.class"
            or "database.hostname"
            or "database.port"
            or "database.user"
            or "database.dbname" => "use source",
            "canal.instance.dbPassword" or "database.password" => "use source.password",
            "canal.instance.mysql.slaveId" or "database.server.id" => "use source.server.id",
            "canal.instance.master.journal.name"
            or "canal.instance.master.position"
            or "canal.instance.master.timestamp"
            or "canal.instance.master.gtid" => Reset,
            "canal.mq.servers" => "use kafka.bootstrap.servers",
            "topic.prefix" or "database.server.name" => "use name",
            "database.sslmode" or "database.ssl.mode" => "use source.tls",
            "database.sslrootcert" or "database.ssl.truststore" => "use source.tls.ca",
            "slot.name" => "use source.slot",
            "publication.name" => "use source.publication",
            "snapshot.mode" => "use snapshot",
            "table.include.list" or "table.whitelist" => "use tables",
            "table.exclude.list" or "table.blacklist" => "use tables.exclude",
            "database.include.list" or "database.whitelist" or "schema.include.list" or "schema.whitelist" =>
                @"use tables, with a pattern such as shop\\..*",
            "database.exclude.list" or "database.blacklist" or "schema.exclude.list" or "schema.blacklist" =>
                @"use tables.exclude, with a pattern such as audit\\..*",
            "column.exclude.list" or "column.blacklist" or "canal.instance.filter.black.field" => "use columns.exclude",
            "column.include.list" or "column.whitelist" or "canal.instance.filter.field" => "list the other columns in columns.exclude",
            _ when key.StartsWith("column.mask.", StringComparison.Ordinal)
                    || key.StartsWith("column.truncate.", StringComparison.Ordinal) =>
                "list the columns in columns.exclude, or their whole values are published",
            _ when key.StartsWith("transforms", StringComparison.Ordinal) =>
                "transform the records in their consumers, and list the fields that a transformation hides in columns.exclude",
            _ when key.StartsWith("canal.instance.filter.", StringComparison.Ordinal) =>
                "select the data with tables, tables.exclude and columns.exclude",
            _ => null,
        };

    private static bool IsFalse(PropertyEntry entry) => entry.Value.Equals("false", StringComparison.OrdinalIgnoreCase);
}
