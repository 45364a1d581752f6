using System.Globalization;
using Barnabas.Connect.Capture.MySql.Wire;
using Barnabas.Connect.Capture.Sources;

namespace Barnabas.Connect.Capture.MySql.Checks;

/// <summary>Validates the version and the global variables of a server. Stateless.</summary>
internal static class SettingChecks
{
    private const int ShortRetentionSeconds = 24 * 3600;
    private const int AdvisedRetentionSeconds = 7 * 24 * 3600;

    /// <summary>Returns an error if the server is too old for the other checks and for capture.</summary>
    public static Finding? CheckVersion(bool isMariaDb, Version version)
    {
        // MariaDB 10.5 introduced binlog_row_metadata. MySQL 8.0.20 omits YEAR from the signedness bits of a table map, so the numbers
        // after such a column would be decoded with the sign of another column.
        var (product, minimum) = isMariaDb ? ("MariaDB", new Version(10, 5)) : ("MySQL", new Version(8, 0, 22));
        return version >= minimum ? null : new Finding(true, $"the server's version is {version}; upgrade to {product} {minimum} or later");
    }

    public static IEnumerable<Finding> Check(MySqlSession session, uint replicaId)
    {
        var values = session.Query("SHOW GLOBAL VARIABLES").ToDictionary(row => row[0]!, row => row[1] ?? "", StringComparer.Ordinal);
        var set = session.IsMariaDb ? "SET GLOBAL" : "SET PERSIST";
        var persistence = session.IsMariaDb ? " (also correct it in the option file)" : "";
        if (values["log_bin"] != "ON")
        {
            yield return new Finding(true, "log_bin is OFF; add log_bin=binlog to the server's option file, and restart the server");
        }

        (string Name, string Value)[] expected =
        [
            ("binlog_format", "ROW"),
            ("binlog_row_image", "FULL"),
            ("binlog_row_metadata", "FULL"),
            // Without it, MySQL's executed set is not a prefix of the binlog, so a snapshot has no exact position.
            ("binlog_order_commits", "ON"),
            // Without it, the binlog has a key column that a snapshot cannot see.
            ("show_gipk_in_create_table_and_information_schema", "ON"),
        ];
        foreach (var (name, value) in expected)
        {
            if (values.TryGetValue(name, out var actual) && actual != value)
            {
                // The stream detects each transaction that one of the row settings affects.
                yield return new Finding(true, $"{name} is {actual}{persistence}", $"{set} {name}={value}")
                {
                    IsTolerable = name is "binlog_format" or "binlog_row_image" or "binlog_row_metadata",
                };
            }
        }

        if (values.TryGetValue("gtid_mode", out var mode) && mode != "ON")
        {
            // MySQL changes the mode only one step at a time.
            string[] modes = ["OFF", "OFF_PERMISSIVE", "ON_PERMISSIVE", "ON"];
            var steps = modes.Skip(Array.IndexOf(modes, mode) + 1).Select(step => $"; SET PERSIST gtid_mode={step}");
            yield return new Finding(
                true,
                $"gtid_mode is {mode} (reset a capture that already has a position, because it cannot read changes without GTIDs)",
                "SET PERSIST enforce_gtid_consistency=ON" + string.Concat(steps)
            );
        }

        if (values["server_id"] == replicaId.ToString(CultureInfo.InvariantCulture))
        {
            yield return new Finding(true, $"the capture's replica ID {replicaId} is the server's own ID; set another source.server.id");
        }

        // MariaDB 10.5 has only the variable in days.
        var hasSeconds = values.TryGetValue("binlog_expire_logs_seconds", out var seconds);
        if (
            hasSeconds
            && long.Parse(seconds!, CultureInfo.InvariantCulture) is > 0 and < ShortRetentionSeconds
            && values.GetValueOrDefault("binlog_expire_logs_auto_purge") != "OFF"
        )
        {
            yield return new Finding(
                false,
                $"binlog_expire_logs_seconds is {seconds}, so a longer outage requires a new snapshot{persistence}",
                $"{set} binlog_expire_logs_seconds={AdvisedRetentionSeconds}"
            );
        }

        var updates = values.ContainsKey("log_replica_updates") ? "log_replica_updates" : "log_slave_updates";
        if (
            values.GetValueOrDefault(updates) == "OFF"
            && (values["read_only"] != "OFF" || values.GetValueOrDefault("gtid_slave_pos") is [_, ..])
        )
        {
            yield return new Finding(
                false,
                $"{updates} is OFF, so the binlog omits the changes that this server replicates; add {updates}=ON to the "
                    + "server's option file, and restart the server"
            );
        }
    }
}
