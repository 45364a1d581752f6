using Barnabas.Connect.Capture.Config;
using Barnabas.Connect.Capture.MySql.Binlog;
using Barnabas.Connect.Capture.MySql.Schema;
using Barnabas.Connect.Capture.MySql.Snapshots;
using Barnabas.Connect.Capture.MySql.Wire;
using Barnabas.Connect.Capture.Rows;
using Barnabas.Connect.Capture.Sources;

namespace Barnabas.Connect.Capture.MySql.Checks;

/// <summary>Validates the captured tables. Stateless.</summary>
internal static class TableChecks
{
    public static string DescribeSystemVersioning(TableName table) =>
        $"table {table} is system-versioned, so its binlog mixes history rows with current rows; add the table to tables.exclude";

    /// <summary>Returns the reasons why the rows of a table cannot be captured.</summary>
    public static IEnumerable<string> FindObstacles(TableDefinition table, TableFilter filter) =>
        [
            .. table.IsSystemVersioned ? [DescribeSystemVersioning(table.Name)] : (string[])[],
            .. from entry in table.Columns.Index()
            let column = entry.Item
            where column.CharacterSet is { } name && !CharacterSet.Get(name).IsSupported
            where !filter.ExcludesColumn(table.Name, column.Name) || table.Key.Any(part => part.Ordinal == entry.Index)
            select $"column {column.Name} of {table.Name} has the unsupported character set {column.CharacterSet}; convert the column to "
                + "utf8mb4, or add it to columns.exclude",
        ];

    public static IEnumerable<Finding> Check(MySqlSession session, CaptureSettings settings, GrantChecks grants)
    {
        var tables = Catalog.ListTables(session, settings.Tables);
        if (tables.Count == 0)
        {
            return [new Finding(false, "tables matches no table that the user can see; check the patterns and the privilege SELECT")];
        }

        return Check(session, settings, grants, tables, [.. tables.Select(table => table.Schema).Distinct()]);
    }

    public static IEnumerable<Finding> Check(
        MySqlSession session,
        CaptureSettings settings,
        GrantChecks grants,
        List<TableName> tables,
        string[] databases
    )
    {
        Finding[] findings =
        [
            .. settings.TakesSnapshots && (!session.IsMariaDb || MariaDbSnapshot.UsesXa(session)) ? grants.CheckLocks(databases) : [],
            .. tables.SelectMany(table =>
                (
                    Catalog.Describe(session, table) switch
                    {
                        { IsReadable: true } definition => Check(session, definition, settings.Tables),

                        // The table may have been dropped since it was listed.
                        null when !Catalog.ListTables(session, settings.Tables).Contains(table) => [],
                        _ => [grants.CreateFinding(settings.TakesSnapshots, "SELECT", Catalog.Quote(table))],
                    }
                ).Select(finding => finding with { Table = table })
            ),
        ];

        // A filter hides changes without any sign, so not even a capture that has run before may continue.
        return CheckBinlogFilters(grants, databases).Concat(findings.Select(finding => finding with { IsTolerable = true }));
    }

    private static IEnumerable<Finding> CheckBinlogFilters(GrantChecks grants, string[] databases) =>
        from status in grants.TryReadBinlogStatus() ?? []
        from database in databases
        let option = FindExcludingOption(database, status[2], status[3])
        where option is not null
        select new Finding(
            true,
            $"{option} keeps database {database} out of the binlog; remove it from the server's option file, and restart the server"
        );

    private static string? FindExcludingOption(string database, string? included, string? ignored)
    {
        if (included is [_, ..])
        {
            return included.Split(',').Contains(database) ? null : "binlog_do_db";
        }

        return ignored?.Split(',').Contains(database) == true ? "binlog_ignore_db" : null;
    }

    private static IEnumerable<Finding> Check(MySqlSession session, TableDefinition table, TableFilter filter)
    {
        var quoted = Catalog.Quote(table.Name);
        foreach (var obstacle in FindObstacles(table, filter))
        {
            yield return new Finding(true, obstacle);
        }

        if (table.Key.Length == 0)
        {
            yield return new Finding(
                false,
                $"table {table.Name} has no primary key, so its records have no key and an interrupted snapshot starts again",
                $"ALTER TABLE {quoted} ADD COLUMN `row_id` BIGINT UNSIGNED NOT NULL AUTO_INCREMENT PRIMARY KEY"
            );
        }

        if (table.Engine.ToUpperInvariant() is not ("INNODB" or "ROCKSDB"))
        {
            yield return new Finding(
                false,
                $"table {table.Name} uses the non-transactional engine {table.Engine}, so its snapshot can show a row ahead of "
                    + "the stream",
                $"ALTER TABLE {quoted} ENGINE=InnoDB"
            );
        }

        // MySQL logs the effects of foreign keys from version 9.6.
        if (table.Cascades.Count > 0 && (session.IsMariaDb || session.Version < new Version(9, 6)))
        {
            yield return new Finding(
                false,
                $"table {table.Name} has a foreign key with {string.Join(" and ", table.Cascades)}, whose changes are missing from "
                    + "the binlog; change these rows in the application, or let consumers follow the parent table"
            );
        }
    }
}
