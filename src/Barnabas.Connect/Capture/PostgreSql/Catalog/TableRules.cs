using Barnabas.Connect.Capture.Config;
using Barnabas.Connect.Capture.Rows;
using Barnabas.Connect.Capture.Sources;
using static Barnabas.Connect.Capture.PostgreSql.SqlText;

namespace Barnabas.Connect.Capture.PostgreSql.Catalog;

/// <summary>The conditions under which a table can be captured. Stateless.</summary>
internal static class TableRules
{
    /// <summary>Returns the errors that forbid publishing a table. Most of them would cause the application's UPDATE to fail.</summary>
    public static IEnumerable<Finding> CheckDefinition(CatalogTable table, Version version)
    {
        string alter = $"ALTER TABLE {Quote(table.Name)}";
        if (!table.IsLogged)
        {
            yield return new(true, $"table {table.Name} is unlogged, so its changes are not in the WAL", $"{alter} SET LOGGED");
        }

        if (table.IsPartitioned && table.Identity is ReplicaIdentity.Index or ReplicaIdentity.Nothing)
        {
            yield return new(
                true,
                $"partitioned table {table.Name} does not have its primary key as its replica identity",
                $"{alter} REPLICA IDENTITY DEFAULT"
            );
        }
        else if (table.IsPartitioned && table.Key.Count == 0)
        {
            yield return new(
                true,
                $"partitioned table {table.Name} has no primary key, so UPDATE would fail in each new partition once "
                    + "the table is published; add a primary key, or add the table to tables.exclude"
            );
        }
        else if (table.Identity == ReplicaIdentity.Nothing || (table.Identity != ReplicaIdentity.Full && table.Key.Count == 0))
        {
            yield return new(
                true,
                $"table {table.Name} has no replica identity, so UPDATE and DELETE would fail once it is published",
                $"{alter} REPLICA IDENTITY {(table.Key.Count == 0 ? "FULL" : "DEFAULT")}"
            );
        }

        if (version.Major < 18 && table.IdentityKey.FirstOrDefault(column => column.IsGenerated) is { } generated)
        {
            yield return new(
                true,
                $"the key of table {table.Name} contains the generated column {generated.Name}, which PostgreSQL "
                    + "publishes only from version 18; add the table to tables.exclude"
            );
        }

        if (
            table.HasVirtualColumn
            && (table.Identity == ReplicaIdentity.Full || table.Partitions.Any(partition => partition.Identity == ReplicaIdentity.Full))
        )
        {
            yield return new(
                true,
                $"table {table.Name} has a virtual generated column and REPLICA IDENTITY FULL, so UPDATE and DELETE "
                    + "would fail once it is published; use a primary key as its replica identity, or add the table to tables.exclude"
            );
        }

        foreach (Partition partition in table.Partitions)
        {
            if (!partition.IsLogged)
            {
                yield return new(
                    true,
                    $"partition {partition.Name} of table {table.Name} is unlogged or foreign, so its changes are not "
                        + "in the WAL; replace the partition, or add the table to tables.exclude"
                );
            }
            else if (partition.Identity is ReplicaIdentity.Index or ReplicaIdentity.Nothing)
            {
                yield return new(
                    true,
                    $"partition {partition.Name} does not have the replica identity of table {table.Name}",
                    GetIdentitySql(table, partition)
                );
            }
        }
    }

    /// <summary>Returns the errors that prevent a snapshot of a table.</summary>
    public static IEnumerable<Finding> CheckAccess(CatalogTable table, CaptureSettings settings, TableFilter filter)
    {
        string user = settings.Source.User;
        if (settings.TakesSnapshots && !table.CanUseSchema)
        {
            yield return new(
                true,
                $"user {user} cannot use schema {table.Name.Schema}",
                $"GRANT USAGE ON SCHEMA {Quote(table.Name.Schema)} TO {Quote(user)}"
            );
        }

        if (settings.TakesSnapshots && !table.CanSelect && FindMissingGrant(table, filter) is { } privilege)
        {
            yield return new(
                true,
                $"user {user} cannot read table {table.Name}",
                $"GRANT {privilege} ON {Quote(table.Name)} TO {Quote(user)}"
            );
        }

        if (settings.TakesSnapshots && table.HasRowSecurity)
        {
            yield return new(
                true,
                $"row-level security would hide rows of table {table.Name} from a snapshot",
                $"ALTER ROLE {Quote(user)} BYPASSRLS"
            );
        }
    }

    /// <summary>Returns a warning for each partition whose old rows have nulls outside the key, although they appear complete.</summary>
    public static IEnumerable<Finding> CheckOldRows(CatalogTable table) =>
        from partition in table.Partitions
        where table.Identity == ReplicaIdentity.Full && partition.Identity == ReplicaIdentity.Default
        select new Finding(
            false,
            $"partition {partition.Name} lacks the REPLICA IDENTITY FULL of table {table.Name}, so its old rows have only the key",
            GetIdentitySql(table, partition)
        );

    /// <summary>Returns a warning if the records of a table cannot have its primary key as their key.</summary>
    public static IEnumerable<Finding> CheckKey(CatalogTable table)
    {
        if (table is { PrimaryKey.Count: > 0, IdentityKey.Count: > 0, LogsPrimaryKey: false })
        {
            yield return new(
                false,
                $"PostgreSQL does not log the primary key of a deleted row of table {table.Name}, so the key of its "
                    + $"records is that of the replica identity: {string.Join(", ", table.Key.Select(part => part.Name))}; another "
                    + "identity changes the key, and causes a new snapshot",
                $"ALTER TABLE {Quote(table.Name)} REPLICA IDENTITY FULL"
            );
        }
    }

    /// <summary>Returns the warning about TOAST placeholders, whose SQL alters the table and its partitions.</summary>
    public static Finding DescribeToast(TableName table, IEnumerable<TableName> altered) =>
        new(
            false,
            $"table {table} has large (TOAST) values, and an update that does not change them has a placeholder in their place",
            string.Join("; ", altered.Select(name => $"ALTER TABLE {Quote(name)} REPLICA IDENTITY FULL"))
        );

    /// <summary>Returns the privilege that a snapshot lacks, or null if the user may read every column that it needs.</summary>
    private static string? FindMissingGrant(CatalogTable table, TableFilter filter)
    {
        List<CatalogColumn> needed =
        [
            .. table.Columns.Where(column =>
                column.FiltersRows
                || (
                    column.IsPublished
                    && (!filter.ExcludesColumn(table.Name, column.Name) || table.Key.Any(part => part.Name == column.Name))
                )
            ),
        ];
        List<string> missing = [.. needed.Where(column => !column.CanSelect).Select(column => Quote(column.Name))];
        if (missing.Count == 0)
        {
            // Even a query without columns needs the privilege for one column.
            return table.Columns.Any(column => column.CanSelect) ? null : "SELECT";
        }

        return missing.Count == table.Columns.Count ? "SELECT" : $"SELECT ({string.Join(", ", missing)})";
    }

    private static string GetIdentitySql(CatalogTable table, Partition partition) =>
        $"ALTER TABLE {Quote(partition.Name)} REPLICA IDENTITY {(table.Identity == ReplicaIdentity.Full ? "FULL" : "DEFAULT")}";
}
