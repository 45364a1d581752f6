using Barnabas.Connect.Capture.Rows;

namespace Barnabas.Connect.Capture.PostgreSql.Catalog;

/// <summary>The values of <c>pg_class.relreplident</c>, which determine the old row of an update or delete.</summary>
internal enum ReplicaIdentity
{
    Default = 'd',
    Full = 'f',
    Index = 'i',
    Nothing = 'n',
}

/// <summary>A column of a table's key.</summary>
/// <param name="Name">The column.</param>
/// <param name="Type">The type in SQL, quoted by the server.</param>
/// <param name="OperatorSchema">The schema of the operators that order the type.</param>
/// <param name="IsGenerated">True for a generated column.</param>
internal sealed record KeyColumn(string Name, string Type, string OperatorSchema, bool IsGenerated);

/// <summary>A column of a table.</summary>
/// <param name="Number">The number of the column, which a rename keeps.</param>
/// <param name="Name">The column.</param>
/// <param name="CanSelect">True if the capture's user may read the column.</param>
/// <param name="IsPublished">True if the publication sends the column.</param>
/// <param name="FiltersRows">True if the publication's row filter reads the column.</param>
internal sealed record CatalogColumn(int Number, string Name, bool CanSelect, bool IsPublished, bool FiltersRows)
{
    /// <summary>False only if the column is as it was created with its table, and that table has kept its name, schema and owner.</summary>
    public bool IsAltered { get; init; }

    /// <summary>True if the column was added or changed after the transaction that created its table.</summary>
    public bool IsAlteredLater { get; init; }

    /// <summary>True if the column may have been renamed after <c>CREATE TABLE</c>, even in the same transaction.</summary>
    public bool IsAlteredByStatement { get; init; }

    /// <summary>The type, with its modifier.</summary>
    public string Type { get; init; } = "";
}

/// <summary>A partition that stores rows.</summary>
/// <param name="Name">The partition.</param>
/// <param name="Identity">Its replica identity, which it does not inherit.</param>
/// <param name="IsLogged">False for an unlogged or foreign table, whose changes are not in the WAL.</param>
internal sealed record Partition(TableName Name, ReplicaIdentity Identity, bool IsLogged)
{
    public uint Oid { get; init; }

    /// <summary>The number of the partition's data file, which TRUNCATE and every rewrite replace.</summary>
    public uint FileNode { get; init; }

    /// <summary>False only if the partition and each level above it were created as partitions, so that it never had other rows.</summary>
    public bool MayBeAttached { get; init; }

    /// <summary>The transactions that attached the partition and each level above it.</summary>
    public string Attachment { get; init; } = "";
}

/// <summary>What the system catalogs say about a table. Immutable.</summary>
internal sealed record CatalogTable(uint Oid, TableName Name, ReplicaIdentity Identity)
{
    /// <summary>True for a partition, which only the stream reads from the catalog.</summary>
    public bool IsPartition { get; init; }

    public bool IsPartitioned { get; init; }

    public bool IsLogged { get; init; }

    /// <summary>True if the capture's user has the owner's privileges, which it needs to publish the table.</summary>
    public bool IsOwned { get; init; }

    public bool CanUseSchema { get; init; }

    /// <summary>True if the capture's user may read the whole table.</summary>
    public bool CanSelect { get; init; }

    /// <summary>The columns. They are read only if the settings exclude columns, or if <see cref="CanSelect"/> is false.</summary>
    public IReadOnlyList<CatalogColumn> Columns { get; init; } = [];

    /// <summary>The tables from which this table inherits, at any level. They are read only if the settings exclude columns.</summary>
    public IReadOnlyList<TableName> Ancestors { get; init; } = [];

    /// <summary>True if row-level security applies to the capture's user.</summary>
    public bool HasRowSecurity { get; init; }

    public bool HasVirtualColumn { get; init; }

    /// <summary>
    /// The OID of the catalog row that puts the table in the publication, or null. It changes if the table leaves and returns.
    /// </summary>
    public uint? Membership { get; init; }

    /// <summary>
    /// The columns of the replica identity's index, or else of the primary key. A deferrable primary key is no key, because two rows
    /// may share it during a transaction.
    /// </summary>
    public IReadOnlyList<KeyColumn> IdentityKey { get; init; } = [];

    public IReadOnlyList<KeyColumn> PrimaryKey { get; init; } = [];

    /// <summary>True if the old row of a delete has every column of the primary key.</summary>
    public bool LogsPrimaryKey => PrimaryKey.Count > 0 && PrimaryKey.All(part => IdentityKey.Any(other => other.Name == part.Name));

    /// <summary>The key of the records.</summary>
    public IReadOnlyList<KeyColumn> Key { get; init; } = [];

    public IReadOnlyList<Partition> Partitions { get; init; } = [];

    /// <summary>The table in a FROM clause. The tables that inherit from it are captured separately, but its partitions are not.</summary>
    public string Sql => (IsPartitioned ? "" : "ONLY ") + SqlText.Quote(Name);
}
