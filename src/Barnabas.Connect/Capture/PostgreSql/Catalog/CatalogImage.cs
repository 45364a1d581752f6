using System.Collections.Immutable;
using Barnabas.Connect.Capture.Rows;

namespace Barnabas.Connect.Capture.PostgreSql.Catalog;

/// <summary>The table that last had a name. Immutable.</summary>
/// <param name="Oid">The table.</param>
/// <param name="Membership">Its <see cref="CatalogTable.Membership"/>, or null if the stream has omitted changes of the table.</param>
/// <param name="Key">The columns of its key.</param>
/// <param name="FormerKeys">The earlier keys under this name, newest first. A listing is ahead of the stream, which may need them.</param>
internal sealed record TableBinding(
    uint Oid,
    uint? Membership,
    ImmutableArray<string> Key,
    ImmutableArray<ImmutableArray<string>> FormerKeys
)
{
    /// <summary>The columns of each known key, newest first.</summary>
    public IEnumerable<ImmutableArray<string>> Keys => Key.IsEmpty ? FormerKeys : FormerKeys.Prepend(Key);
}

/// <summary>The OIDs of a partitioned table and of a partition that stores its rows.</summary>
internal readonly record struct PartitionId(uint Table, uint Partition);

/// <summary>What shows that a partition has changed.</summary>
/// <param name="FileNode">Its <see cref="Partition.FileNode"/>.</param>
/// <param name="Attachment">Its <see cref="Partition.Attachment"/>, or null in the state of a release that did not store it.</param>
internal readonly record struct PartitionVersion(uint FileNode, string? Attachment);

/// <summary>A partition that no listing had shown when a transaction delivered rows from it.</summary>
internal readonly record struct StreamedPartition(long TransactionId, PartitionId Id);

/// <summary>Every name that a table and its columns have had, oldest first. A partition has the names of its tables. Immutable.</summary>
/// <param name="Tables">The names of the table.</param>
/// <param name="Columns">The names of its columns, each with the number that a rename keeps.</param>
internal sealed record NameHistory(ImmutableArray<TableName> Tables, ImmutableArray<(int Number, string Name)> Columns)
{
    /// <summary>The latest name of each column.</summary>
    public List<string> LatestColumns => [.. Columns.GroupBy(column => column.Number).Select(names => names.Last().Name)];
}

/// <summary>A label of an enum type. Immutable.</summary>
/// <param name="Oid">The label, which a rename keeps.</param>
/// <param name="Literal">Its text in quotes, which keep an empty label from becoming an empty entry of the state.</param>
/// <param name="Tables">The OIDs of the tables that publish its type.</param>
internal sealed record EnumLabel(uint Oid, string Literal, IEnumerable<uint> Tables);

/// <summary>
/// What the capture knows of the system catalogs. The stream has no DDL, so the capture stores this image with its position, and compares
/// it with the next one. Immutable.
/// </summary>
internal sealed record CatalogImage
{
    private const int MaxFormerKeys = 8;

    /// <summary>The image before the first listing.</summary>
    public static CatalogImage Empty { get; } = new();

    /// <summary>The last table of each name that was ever listed. An entry outlasts its table, as the topic does.</summary>
    public ImmutableDictionary<TableName, TableBinding> Tables { get; init; } = [];

    /// <summary>
    /// The known tables whose changes the stream has omitted since they were last listed. Each has the commit LSN at which the stream last
    /// described it under an unselected name, or 0 in the state of a release that did not store it.
    /// </summary>
    public ImmutableDictionary<uint, ulong> Omissions { get; init; } = [];

    /// <summary>The names whose table has changed under another selected name, or under which another table has changed.</summary>
    public ImmutableHashSet<TableName> Diverted { get; init; } = [];

    /// <summary>The partitioned tables of the last listing, which may have no partitions.</summary>
    public ImmutableHashSet<uint> PartitionedTables { get; init; } = [];

    /// <summary>The partitions of the last listing.</summary>
    public ImmutableDictionary<PartitionId, PartitionVersion> Partitions { get; init; } = [];

    /// <summary>The partitions that only the stream has shown. A listing that sees their transactions must contain them.</summary>
    public ImmutableHashSet<StreamedPartition> Streamed { get; init; } = [];

    /// <summary>The <see cref="EnumLabel.Literal"/> of each label of the last listing.</summary>
    public ImmutableDictionary<uint, string> Labels { get; init; } = [];

    /// <summary>The names of each table and partition that has had a hidden column. A reset keeps them.</summary>
    public ImmutableDictionary<uint, NameHistory> Names { get; init; } = [];

    /// <summary>For each of the user's publications, the LSN from which it is known to publish partitions through their root.</summary>
    public ImmutableDictionary<string, ulong> ValidatedLsns { get; init; } = [];

    /// <summary>Returns the image after a listing.</summary>
    /// <param name="tables">The captured tables.</param>
    /// <param name="labels">The labels that they publish.</param>
    /// <param name="settled">The entries of <see cref="Streamed"/> that no later listing needs.</param>
    public CatalogImage WithListing(
        IReadOnlyList<CatalogTable> tables,
        IEnumerable<EnumLabel> labels,
        IEnumerable<StreamedPartition> settled
    ) =>
        this with
        {
            Tables = Tables.SetItems(
                tables.Select(table => KeyValuePair.Create(table.Name, Bind(table))).Where(entry => !Tables.Contains(entry))
            ),
            Omissions = Omissions.RemoveRange(tables.Select(table => table.Oid)),
            Diverted = Diverted.Except(tables.Select(table => table.Name)),
            PartitionedTables = KeepIfEqual(PartitionedTables, [.. tables.Where(table => table.IsPartitioned).Select(table => table.Oid)]),
            Partitions = KeepIfEqual(
                Partitions,
                (
                    from table in tables
                    from partition in table.Partitions
                    select KeyValuePair.Create(
                        new PartitionId(table.Oid, partition.Oid),
                        new PartitionVersion(partition.FileNode, partition.Attachment)
                    )
                ).ToImmutableDictionary()
            ),
            Streamed = Streamed.Except(settled),
            Labels = KeepIfEqual(Labels, labels.ToImmutableDictionary(label => label.Oid, label => label.Literal)),
        };

    /// <summary>Returns the image after a table changed under a name that is not selected. Each of its names then lacks changes.</summary>
    public CatalogImage WithOmittedChanges(uint oid, ulong commitLsn)
    {
        List<KeyValuePair<TableName, TableBinding>> names = [.. Tables.Where(entry => entry.Value.Oid == oid)];
        return names.Count == 0
            ? this
            : this with
            {
                Tables = Tables.SetItems(
                    from entry in names
                    where entry.Value.Membership is not null
                    select KeyValuePair.Create(entry.Key, entry.Value with { Membership = null })
                ),
                Omissions = Omissions.SetItem(oid, commitLsn),
            };
    }

    /// <summary>Returns the image whose history of a table includes a name and some columns.</summary>
    public CatalogImage WithNames(uint oid, TableName name, IEnumerable<CatalogColumn> columns)
    {
        NameHistory old = Names.GetValueOrDefault(oid) ?? new([], []);
        NameHistory history = new([.. old.Tables.Union([name])], [.. old.Columns.Union(columns.Select(item => (item.Number, item.Name)))]);
        bool hasGrown = history.Tables.Length > old.Tables.Length || history.Columns.Length > old.Columns.Length;
        return hasGrown ? this with { Names = Names.SetItem(oid, history) } : this;
    }

    // A flush, for which the stream waits, skips a part that is the same object.
    private static ImmutableHashSet<T> KeepIfEqual<T>(ImmutableHashSet<T> old, ImmutableHashSet<T> current) =>
        old.SetEquals(current) ? old : current;

    private static ImmutableDictionary<TKey, TValue> KeepIfEqual<TKey, TValue>(
        ImmutableDictionary<TKey, TValue> old,
        ImmutableDictionary<TKey, TValue> current
    )
        where TKey : notnull => old.Count == current.Count && current.All(old.Contains) ? old : current;

    private TableBinding Bind(CatalogTable table)
    {
        ImmutableArray<string> key = [.. table.Key.Select(part => part.Name)];
        if (!Tables.TryGetValue(table.Name, out TableBinding? old))
        {
            return new TableBinding(table.Oid, table.Membership, key, []);
        }

        // Arrays are compared by reference, so an unchanged binding keeps its arrays.
        return old.Key.SequenceEqual(key)
            ? old with
            {
                Oid = table.Oid,
                Membership = table.Membership,
            }
            : new TableBinding(table.Oid, table.Membership, key, [.. old.Keys.Take(MaxFormerKeys)]);
    }
}
