using System.Collections.Concurrent;
using System.Text;
using Barnabas.Connect.Capture.Config;
using Barnabas.Connect.Capture.PostgreSql.Catalog;
using Barnabas.Connect.Capture.PostgreSql.Connections;
using Barnabas.Connect.Capture.Sources;
using Npgsql;

namespace Barnabas.Connect.Capture.PostgreSql.Streaming;

/// <summary>
/// Stores the partitions of each table with the position. PostgreSQL publishes nothing when a partition is attached, detached, dropped or
/// truncated, so the capture compares listings. Owned by the calls that list tables; the stream calls <see cref="Observe"/>.
/// </summary>
/// <remarks>
/// The key of an entry has the OIDs of the table and the partition. Its value is the partition's file node. A second entry has its
/// <see cref="Partition.Attachment"/>.
/// </remarks>
internal sealed class KnownPartitions(QueryConnection connection, IReadOnlyDictionary<string, byte[]> state, CaptureSettings settings)
{
    private const string Prefix = "partition/";
    private const string AttachmentPrefix = "attached-";

    private readonly StreamedPartitions _streamed = new(connection, state);

    // The end of the WAL when a listing first lacked a partition. The snapshot of that listing covers the earlier changes.
    private readonly ConcurrentDictionary<string, ulong> _removalLsns = [];
    private List<string> _visible = [];
    private volatile Dictionary<string, byte[]> _entries = state
        .Where(entry =>
            entry.Key.StartsWith(Prefix, StringComparison.Ordinal) || entry.Key.StartsWith(AttachmentPrefix, StringComparison.Ordinal)
        )
        .ToDictionary();

    /// <summary>Returns the entries of tables. A partitioned table has one for itself, because it may have no partition.</summary>
    public static IEnumerable<KeyValuePair<string, byte[]>> CreateEntries(List<CatalogTable> tables) =>
        tables
            .Where(table => table.IsPartitioned)
            .SelectMany(table =>
                table
                    .Partitions.SelectMany(partition =>
                        new[]
                        {
                            KeyValuePair.Create(GetKey(table, partition), Encoding.ASCII.GetBytes(partition.FileNode)),
                            KeyValuePair.Create(AttachmentPrefix + GetKey(table, partition), Encoding.ASCII.GetBytes(partition.Attachment)),
                        }
                    )
                    .Append(new(GetKey(table), "0"u8.ToArray()))
            );

    /// <summary>Notes that a change of a table has come from one of its partitions.</summary>
    public void Observe(uint table, uint partition, long transactionId, ulong lsn, IChangeSink sink)
    {
        string key = GetKey(table, partition);
        if (!_entries.ContainsKey(key) && lsn >= _removalLsns.GetValueOrDefault(key))
        {
            _streamed.Add(key, transactionId, sink);
        }
    }

    /// <summary>Selects the observed partitions that the next listing must contain. Call it before that listing is read.</summary>
    public async Task BeginListingAsync(CancellationToken cancellationToken) =>
        _visible = await _streamed.ListVisibleAsync(cancellationToken);

    /// <summary>Compares a listing with the previous one, and returns the consequences.</summary>
    public async Task<List<Action<IChangeSink>>> CompareAsync(List<CatalogTable> tables, CancellationToken cancellationToken)
    {
        Dictionary<string, byte[]> current = new(CreateEntries(tables));
        string[] removed = [.. _entries.Keys.Union(_visible.Select(_streamed.Take)).Where(key => !current.ContainsKey(key))];
        if (removed.Length > 0)
        {
            ulong lsn = ulong.Parse(
                await connection.QueryValueAsync("SELECT pg_current_wal_lsn() - '0/0'", cancellationToken),
                provider: null
            );
            Array.ForEach(removed, key => _removalLsns[key] = lsn);
        }

        List<Action<IChangeSink>> actions = [];
        foreach (CatalogTable table in tables.Where(table => _entries.ContainsKey(GetKey(table))))
        {
            void Request(SnapshotCause cause, string problem)
            {
                actions.Add(sink => sink.Warn($"{problem}, which PostgreSQL does not publish."));
                actions.Add(sink => sink.RequestSnapshot(table.Name, cause));
            }

            if (await FindAttachedAsync(table, cancellationToken) is { } attached)
            {
                Request(SnapshotCause.RowsChanged, $"Partition {attached.Name} was attached to {table.Name} and may have had rows");
            }
            else if (
                removed.Any(key => key.StartsWith(GetKey(table), StringComparison.Ordinal))
                || table.Partitions.Any(partition => IsReattached(table, partition) && IsRewritten(table, partition))
            )
            {
                Request(SnapshotCause.RowsRemoved, $"A partition of {table.Name} was dropped or detached");
            }
            else if (table.Partitions.FirstOrDefault(partition => IsRewritten(table, partition)) is { } rewritten)
            {
                // VACUUM FULL and a truncation of the whole table look the same, and need no snapshot.
                actions.Add(sink =>
                    sink.Warn(
                        $"Partition {rewritten.Name} was truncated or rewritten. PostgreSQL publishes only a truncation of the whole "
                            + $"table. If the partition was truncated separately, run: barnabas capture snapshot "
                            + $"{settings.Name} {table.Name}"
                    )
                );
            }
        }

        actions.AddRange(removed.Concat(_visible).Select(key => (Action<IChangeSink>)(sink => sink.SetState(key, null))));
        actions.AddRange(
            current
                .Where(entry => !entry.Value.AsSpan().SequenceEqual(_entries.GetValueOrDefault(entry.Key)))
                .Select(entry => (Action<IChangeSink>)(sink => sink.SetState(entry.Key, entry.Value)))
        );
        _entries = current;
        return actions;
    }

    private static string GetKey(CatalogTable table, Partition? partition = null) => GetKey(table.Oid, partition?.Oid);

    private static string GetKey(uint table, uint? partition) => $"{Prefix}{table}/{partition}";

    private bool HasChanged(string key, string value) => _entries.TryGetValue(key, out byte[]? stored) && !Ascii.Equals(stored, value);

    private bool IsRewritten(CatalogTable table, Partition partition) => HasChanged(GetKey(table, partition), partition.FileNode);

    private bool IsReattached(CatalogTable table, Partition partition) =>
        HasChanged(AttachmentPrefix + GetKey(table, partition), partition.Attachment);

    /// <summary>Tools such as pg_partman routinely attach empty tables, which need no snapshot.</summary>
    private async Task<Partition?> FindAttachedAsync(CatalogTable table, CancellationToken cancellationToken)
    {
        bool IsNew(Partition partition) => !_entries.ContainsKey(GetKey(table, partition)) || IsReattached(table, partition);
        foreach (Partition partition in table.Partitions.Where(item => item.MayBeAttached && IsNew(item)))
        {
            try
            {
                // VACUUM empties the file of a partition whose rows were deleted while it was detached.
                string deleted = IsReattached(table, partition) ? $"pg_stat_get_tuples_deleted({partition.Oid})" : "0";
                if (await connection.QueryValueAsync($"SELECT pg_relation_size({partition.Oid}) + {deleted}", cancellationToken) != "0")
                {
                    return partition;
                }
            }
            catch (SourceUnavailableException failure) when (CallGuard.HasState(failure, PostgresErrorCodes.LockNotAvailable))
            {
                // The stream must not depend on a lock, and a needless snapshot is harmless.
                return partition;
            }
        }

        return null;
    }
}
