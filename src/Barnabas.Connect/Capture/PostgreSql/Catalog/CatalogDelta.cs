using Barnabas.Connect.Capture.Rows;

namespace Barnabas.Connect.Capture.PostgreSql.Catalog;

/// <summary>The changes of the catalog that PostgreSQL does not publish.</summary>
internal enum CatalogChangeKind
{
    /// <summary>A new or renamed table has a name that no listing had.</summary>
    Added,

    /// <summary>A table has the name of another table.</summary>
    Replaced,

    /// <summary>A table has its former name, but was unpublished or changed under another name in between.</summary>
    Interrupted,

    /// <summary>A table is not known to have been in the publication without a gap. One of the kinds above precedes this one.</summary>
    Joined,

    /// <summary>A listed table has changed under an unselected name. This replaces <see cref="Joined"/>.</summary>
    Omitted,

    /// <summary>A table has a new partition.</summary>
    Attached,

    /// <summary>A partition was detached and attached again.</summary>
    Reattached,

    /// <summary>A partition was truncated or rewritten.</summary>
    Rewritten,

    /// <summary>A partition was detached or dropped, or its table is no longer listed.</summary>
    Detached,

    /// <summary>A label of an enum type has another text.</summary>
    LabelRenamed,
}

/// <summary>A difference between two images.</summary>
/// <param name="Kind">What has changed.</param>
/// <param name="Oid">The table, or the label for <see cref="CatalogChangeKind.LabelRenamed"/>.</param>
/// <param name="Partition">The partition, or 0.</param>
internal readonly record struct CatalogChange(CatalogChangeKind Kind, uint Oid, uint Partition = 0);

/// <summary>Compares two images of the catalog. Stateless.</summary>
internal static class CatalogDelta
{
    /// <summary>Returns the changes that a listing has found.</summary>
    public static HashSet<CatalogChange> Compare(CatalogImage before, CatalogImage after) =>
        [.. CompareTables(before, after), .. ComparePartitions(before, after), .. CompareLabels(before, after)];

    private static IEnumerable<CatalogChange> CompareTables(CatalogImage before, CatalogImage after)
    {
        ILookup<uint, uint?> memberships = before.Tables.Values.ToLookup(table => table.Oid, table => table.Membership);
        foreach ((TableName name, TableBinding table) in after.Tables)
        {
            CatalogChangeKind? kind = before.Tables.GetValueOrDefault(name) switch
            {
                null => CatalogChangeKind.Added,
                var old when old.Oid != table.Oid => CatalogChangeKind.Replaced,
                var old when old.Membership != table.Membership => CatalogChangeKind.Interrupted,
                _ when before.Diverted.Contains(name) && !after.Diverted.Contains(name) => CatalogChangeKind.Interrupted,
                _ => null,
            };
            if (kind is not null)
            {
                yield return new(kind.Value, table.Oid);
            }

            if (!memberships[table.Oid].Contains(table.Membership) && !before.Omissions.ContainsKey(table.Oid))
            {
                yield return new(CatalogChangeKind.Joined, table.Oid);
            }
        }

        foreach (uint oid in before.Omissions.Keys.Where(oid => !after.Omissions.ContainsKey(oid)))
        {
            yield return new(CatalogChangeKind.Omitted, oid);
        }
    }

    private static IEnumerable<CatalogChange> ComparePartitions(CatalogImage before, CatalogImage after)
    {
        foreach ((PartitionId id, PartitionVersion version) in after.Partitions)
        {
            if (!before.Partitions.TryGetValue(id, out PartitionVersion old))
            {
                yield return new(CatalogChangeKind.Attached, id.Table, id.Partition);
                continue;
            }

            if (old.Attachment is not null && old.Attachment != version.Attachment)
            {
                yield return new(CatalogChangeKind.Reattached, id.Table, id.Partition);
            }

            if (old.FileNode != version.FileNode)
            {
                yield return new(CatalogChangeKind.Rewritten, id.Table, id.Partition);
            }
        }

        IEnumerable<PartitionId> expected = before.Partitions.Keys.Union(before.Streamed.Except(after.Streamed).Select(item => item.Id));
        foreach (PartitionId id in expected.Where(id => !after.Partitions.ContainsKey(id)))
        {
            yield return new(CatalogChangeKind.Detached, id.Table, id.Partition);
        }
    }

    private static IEnumerable<CatalogChange> CompareLabels(CatalogImage before, CatalogImage after) =>
        from label in after.Labels
        where before.Labels.GetValueOrDefault(label.Key, label.Value) != label.Value
        select new CatalogChange(CatalogChangeKind.LabelRenamed, label.Key);
}
