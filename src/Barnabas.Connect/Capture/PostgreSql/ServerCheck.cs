using System.Globalization;
using Barnabas.Connect.Capture.Config;
using Barnabas.Connect.Capture.PostgreSql.Catalog;
using Barnabas.Connect.Capture.PostgreSql.Connections;
using Barnabas.Connect.Capture.Rows;
using Barnabas.Connect.Capture.Sources;
using static Barnabas.Connect.Capture.PostgreSql.SqlText;

namespace Barnabas.Connect.Capture.PostgreSql;

/// <summary>Finds the problems that <c>capture check</c> reports, and changes nothing. Stateless.</summary>
internal sealed class ServerCheck(QueryConnection connection, CaptureSettings settings, ObjectNames names, CatalogScope scope)
{
    private const int MinMajorVersion = 14;
    private const string NeedsRestart = "and a change needs a restart of the server";

    /// <summary>Returns the problems, in an order in which their SQL can run.</summary>
    public async Task<List<Finding>> RunAsync(CancellationToken cancellationToken)
    {
        if (connection.Version.Major < MinMajorVersion)
        {
            return [new(true, $"PostgreSQL {connection.Version} is not supported; upgrade to version {MinMajorVersion} or later")];
        }

        List<CatalogTable> tables = await new TableCatalog(connection, scope).ListAsync(cancellationToken);
        List<Finding> findings =
        [
            .. await CheckServerAsync(cancellationToken),
            .. tables
                .SelectMany(table => TableRules.CheckDefinition(table, connection.Version))
                .Concat(tables.SelectMany(table => TableRules.CheckAccess(table, settings, scope.Filter)))
                .Select(finding => finding with { IsTolerable = true }),
            .. await new Publication(connection, settings, scope).CheckAsync(tables, cancellationToken),
            .. tables.SelectMany(TableRules.CheckKey),
            .. tables.SelectMany(TableRules.CheckOldRows),
            .. await CheckToastAsync(tables, cancellationToken),
        ];
        return [.. findings.Distinct()];
    }

    /// <summary>Older minor versions can silently omit a table that was published during a concurrent transaction.</summary>
    private static int GetMinMinorVersion(int major) =>
        major switch
        {
            14 => 18,
            15 => 13,
            16 => 9,
            17 => 5,
            _ => 0,
        };

    private async Task<List<Finding>> CheckServerAsync(CancellationToken cancellationToken)
    {
        string[] row = (
            await connection.QueryAsync(
                $"""
                SELECT current_setting('wal_level'), current_setting('max_slot_wal_keep_size'), current_setting('server_encoding'),
                    rolsuper OR rolreplication OR EXISTS (SELECT FROM pg_roles WHERE rolname = 'rds_replication' AND pg_has_role(oid, 'USAGE')),
                    current_setting('max_replication_slots'),
                    (SELECT count(*) FROM pg_replication_slots WHERE slot_name <> {Literal(names.Slot)} AND NOT temporary),
                    current_setting('max_wal_senders'),
                    (SELECT count(*) FROM pg_stat_replication WHERE application_name <> {Literal(names.Application)}),
                    current_setting('synchronous_standby_names')
                FROM pg_roles WHERE rolname = session_user
                """,
                cancellationToken
            )
        )[0];
        List<Finding> findings = [];
        if (row[0] != "logical")
        {
            findings.Add(new(true, $"wal_level is {row[0]}, {NeedsRestart}", "ALTER SYSTEM SET wal_level = logical"));
        }

        if (row[3] != "t")
        {
            string user = settings.Source.User;
            findings.Add(new(true, $"user {user} lacks the REPLICATION attribute", $"ALTER ROLE {Quote(user)} REPLICATION"));
        }

        findings.AddRange(CheckCapacity("max_replication_slots", row[4], row[5]));
        findings.AddRange(CheckCapacity("max_wal_senders", row[6], row[7]));
        var slot = new ReplicationSlot(connection, names);
        switch (await slot.ReadAsync(cancellationToken))
        {
            case { IsCompatible: false }:
                findings.Add(slot.DescribeForeign());
                break;
            case { IsInvalidated: true }:
                // A first start replaces its own slot. A resumption stops when it connects, with an error that names its position.
                findings.Add(new(false, $"replication slot {names.Slot} is invalidated; reset the capture with --to snapshot"));
                break;
            case { } existing when !await new Publication(connection, settings, scope).ExistsAsync(cancellationToken):
                findings.Add(slot.DescribeUnusable(existing) with { IsTolerable = true });
                break;
        }

        if (row[1] == "-1")
        {
            findings.Add(
                new(
                    false,
                    "max_slot_wal_keep_size is unlimited, so a stopped capture can fill the server's disk; choose a limit, "
                        + "and then reload the configuration",
                    "ALTER SYSTEM SET max_slot_wal_keep_size = '10GB'"
                )
            );
        }

        if (row[2] == "SQL_ASCII")
        {
            findings.Add(new(false, "the database's encoding is SQL_ASCII, so a value that is not UTF-8 stops the capture"));
        }

        if (row[8].Contains('*'))
        {
            findings.Add(
                new(
                    false,
                    "synchronous_standby_names contains *, so commits may wait for the capture instead of a standby; "
                        + "list the standbys by name"
                )
            );
        }

        int major = connection.Version.Major;
        int minor = connection.Version.Minor;
        if (minor < GetMinMinorVersion(major))
        {
            findings.Add(
                new(
                    false,
                    $"PostgreSQL {major}.{minor} can omit changes of a table that is added to a running capture; "
                        + $"upgrade to {major}.{GetMinMinorVersion(major)} or later"
                )
            );
        }

        return findings;
    }

    /// <summary>The stream needs one slot and one WAL sender. A snapshot briefly needs another of each.</summary>
    private IEnumerable<Finding> CheckCapacity(string setting, string limit, string used)
    {
        int needed = int.Parse(used, CultureInfo.InvariantCulture) + (settings.TakesSnapshots ? 2 : 1);
        if (int.Parse(limit, CultureInfo.InvariantCulture) < needed)
        {
            yield return new(
                true,
                $"{setting} is {limit} but must be at least {needed}, {NeedsRestart}",
                $"ALTER SYSTEM SET {setting} = {needed + 8}"
            )
            {
                IsTolerable = true,
            };
        }
    }

    /// <summary>Warns about the tables that already store values out of line. Almost every table could do so.</summary>
    private async Task<IEnumerable<Finding>> CheckToastAsync(List<CatalogTable> tables, CancellationToken cancellationToken)
    {
        List<string[]> rows = await connection.QueryAsync(
            """
            SELECT n.nspname, c.relname
            FROM pg_class c JOIN pg_namespace n ON n.oid = c.relnamespace JOIN pg_class t ON t.oid = c.reltoastrelid
            WHERE c.relreplident <> 'f' AND t.relpages + pg_stat_get_tuples_inserted(t.oid) > 0
            """,
            cancellationToken
        );
        HashSet<TableName> toasted = [.. rows.Select(row => new TableName(row[0], row[1]))];
        return from table in tables
            where table.Identity != ReplicaIdentity.Full && !table.HasVirtualColumn
            let all = table.Partitions.Select(partition => partition.Name).Prepend(table.Name).ToList()
            where all.Exists(toasted.Contains)
            select TableRules.DescribeToast(table.Name, all);
    }
}
