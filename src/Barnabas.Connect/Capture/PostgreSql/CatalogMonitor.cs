using Barnabas.Connect.Capture.Config;
using Barnabas.Connect.Capture.PostgreSql.Catalog;
using Barnabas.Connect.Capture.PostgreSql.Connections;
using Barnabas.Connect.Capture.Sources;
using Npgsql;
using static Barnabas.Connect.Capture.PostgreSql.Catalog.CatalogChangeKind;

namespace Barnabas.Connect.Capture.PostgreSql;

/// <summary>Compares each listing with the known catalog, and reacts to the changes. Stateless.</summary>
internal sealed class CatalogMonitor(QueryConnection connection, CatalogScope scope, CaptureSettings settings)
{
    /// <summary>Lists the captured tables, and passes the new image and the reactions to the tracker.</summary>
    /// <exception cref="ConnectException">An outbox may have had events that the stream did not deliver.</exception>
    public async Task<List<CatalogTable>> ListAsync(Publication publication, Action<string> warn, CancellationToken cancellationToken)
    {
        List<StreamedPartition> visible = await FindVisibleAsync(cancellationToken);
        List<CatalogTable> tables = await publication.UpdateAsync(warn, cancellationToken);

        // The published events of an outbox are history, which a renamed label does not change.
        List<EnumLabel> labels = await new TableCatalog(connection, scope).ReadLabelsAsync(
            tables.Where(table => !settings.Output.IsOutbox(table.Name)),
            cancellationToken
        );

        List<StreamedPartition> settled = await FindSettledAsync(visible, tables, cancellationToken);

        // The stream can mark each table only once between two listings, which limits the attempts.
        while (!await TryAdvanceAsync(tables, labels, settled, cancellationToken)) { }

        return tables;
    }

    private async Task<bool> TryAdvanceAsync(
        List<CatalogTable> tables,
        List<EnumLabel> labels,
        List<StreamedPartition> settled,
        CancellationToken cancellationToken
    )
    {
        CatalogImage before = scope.Tracker.Image;
        CatalogImage after = before.WithListing(tables, labels, settled);
        HashSet<CatalogChange> changes = CatalogDelta.Compare(before, after);
        List<CatalogChange> detached = [.. changes.Where(change => change.Kind == Detached)];
        HashSet<uint> read = [.. changes.Where(change => change.Kind is Added or Replaced or Interrupted).Select(change => change.Oid)];
        ulong lsn = detached.Count + read.Count == 0 ? 0 : await connection.GetWalEndAsync(cancellationToken);
        HashSet<uint> relabeled =
        [
            .. labels.Where(label => changes.Contains(new(LabelRenamed, label.Oid))).SelectMany(label => label.Tables),
        ];

        List<CatalogReaction> reactions = [];
        foreach (CatalogTable table in tables)
        {
            bool Has(CatalogChangeKind kind) => changes.Contains(new(kind, table.Oid));
            if (Has(Omitted) && settings.Output.IsOutbox(table.Name))
            {
                RequireAcceptedOmission(table, before.Omissions[table.Oid]);
            }

            if (Has(Joined) && settings.Output.IsOutbox(table.Name))
            {
                await VerifyOutboxAsync(table, cancellationToken);
            }

            // The pipeline reads a new name anyway. Under snapshot=never, the request warns about the rows that precede its publication.
            if (Has(Replaced) || (!settings.TakesSnapshots && Has(Added)))
            {
                reactions.Add(new(table.Name, SnapshotCause.TableReplaced));
            }
            else if (Has(Interrupted))
            {
                reactions.Add(new(table.Name, SnapshotCause.RowsChanged));
            }

            bool hasDetached = detached.Exists(change => change.Oid == table.Oid);
            bool wasListed = before.PartitionedTables.Contains(table.Oid);
            if (await ReactToPartitionsAsync(table, changes, wasListed, hasDetached, cancellationToken) is { } reaction)
            {
                reactions.Add(reaction);
            }

            if (relabeled.Contains(table.Oid))
            {
                reactions.Add(Request(table, SnapshotCause.RowsChanged, $"An enum value of {table.Name} was renamed"));
            }
        }

        return scope.Tracker.TryAdvance(
            before,
            after,
            reactions,
            detached.ToDictionary(change => new PartitionId(change.Oid, change.Partition), _ => lsn),
            tables.Where(table => read.Contains(table.Oid)).ToDictionary(table => table.Name, _ => lsn)
        );
    }

    private static CatalogReaction Request(CatalogTable table, SnapshotCause cause, string problem) =>
        new(table.Name, cause, $"{problem}, which PostgreSQL does not publish.");

    private async Task<CatalogReaction?> ReactToPartitionsAsync(
        CatalogTable table,
        HashSet<CatalogChange> changes,
        bool wasListed,
        bool hasDetached,
        CancellationToken cancellationToken
    )
    {
        bool Has(CatalogChangeKind kind, Partition partition) => changes.Contains(new(kind, table.Oid, partition.Oid));
        bool IsAttached(Partition partition) => partition.MayBeAttached && (Has(Attached, partition) || Has(Reattached, partition));

        // The first snapshot of a table reads its attached rows. It does not remove the streamed rows of a detached partition.
        foreach (Partition partition in wasListed ? table.Partitions.Where(IsAttached) : [])
        {
            if (await MayHaveHadRowsAsync(partition, Has(Reattached, partition), cancellationToken))
            {
                return Request(
                    table,
                    SnapshotCause.RowsChanged,
                    $"Partition {partition.Name} was attached to {table.Name} and may have had rows"
                );
            }
        }

        if (hasDetached || table.Partitions.Any(partition => Has(Reattached, partition) && Has(Rewritten, partition)))
        {
            return Request(table, SnapshotCause.RowsRemoved, $"A partition of {table.Name} was dropped or detached");
        }

        // VACUUM FULL and a truncation of the whole table look the same, and need no snapshot.
        return table.Partitions.FirstOrDefault(partition => Has(Rewritten, partition)) is { } rewritten
            ? new CatalogReaction(
                table.Name,
                null,
                $"Partition {rewritten.Name} was truncated or rewritten. PostgreSQL publishes only a truncation of the whole table. "
                    + $"If the partition was truncated separately, run: barnabas capture snapshot {settings.Name} {table.Name}"
            )
            : null;
    }

    /// <summary>Tools such as pg_partman routinely attach empty tables, which need no snapshot.</summary>
    private async Task<bool> MayHaveHadRowsAsync(Partition partition, bool isReattached, CancellationToken cancellationToken)
    {
        try
        {
            // VACUUM empties the file of a partition whose rows were deleted while it was detached.
            string deleted = isReattached ? $"pg_stat_get_tuples_deleted({partition.Oid})" : "0";
            return await connection.QueryValueAsync($"SELECT pg_relation_size({partition.Oid}) + {deleted}", cancellationToken) != "0";
        }
        catch (SourceUnavailableException failure) when (CallGuard.HasState(failure, PostgresErrorCodes.LockNotAvailable))
        {
            // The stream must not depend on a lock, and a needless snapshot is harmless.
            return true;
        }
    }

    /// <summary>Returns the partitions whose transactions a later listing sees. A commit is streamed before it is visible.</summary>
    private async Task<List<StreamedPartition>> FindVisibleAsync(CancellationToken cancellationToken)
    {
        ILookup<string, StreamedPartition> streamed = scope.Tracker.Image.Streamed.ToLookup(partition => $"{partition.TransactionId}");
        string ids = string.Join(", ", streamed.Select(group => SqlText.Literal(group.Key)));
        string sql = $"SELECT id FROM unnest(ARRAY[{ids}]::xid[]) id, pg_current_snapshot() s WHERE {SqlText.IsVisible("id", "s")}";
        return streamed.Count == 0 ? [] : [.. (await connection.QueryAsync(sql, cancellationToken)).SelectMany(row => streamed[row[0]])];
    }

    /// <summary>
    /// Returns the visible entries that no later listing needs. The stream also delivers the rows of an unlisted table, such as an
    /// unreadable one, so each of its partitions keeps one entry until the table is listed or dropped.
    /// </summary>
    private async Task<List<StreamedPartition>> FindSettledAsync(
        List<StreamedPartition> visible,
        List<CatalogTable> tables,
        CancellationToken cancellationToken
    )
    {
        uint[] unlisted = [.. visible.Select(item => item.Id.Table).Except(tables.Select(table => table.Oid))];
        if (unlisted.Length == 0)
        {
            return visible;
        }

        string sql = $"SELECT oid FROM pg_class WHERE oid = ANY ({SqlText.OidArray(unlisted)})";
        HashSet<string> existing = [.. (await connection.QueryAsync(sql, cancellationToken)).Select(row => row[0])];
        IEnumerable<StreamedPartition> kept = visible
            .Where(item => existing.Contains($"{item.Id.Table}"))
            .OrderByDescending(item => item.TransactionId)
            .DistinctBy(item => item.Id);
        return [.. visible.Except(kept)];
    }

    /// <summary>The LSN distinguishes the interruptions of one outbox, and a replay of the stream finds the same LSN.</summary>
    private void RequireAcceptedOmission(CatalogTable table, ulong lsn) =>
        settings.AcceptedRisks.Require(
            $"outbox-{table.Oid}-{table.Membership}{(lsn == 0 ? "" : $"-{lsn}")}",
            $"The outbox {table.Name} was changed while it had a name that the capture does not select. The capture omitted the events "
                + "of that period, and a snapshot finds only those whose rows still exist. Let the application repeat the others."
        );

    /// <summary>Requires that an outbox has been published since its creation, or has never had a row.</summary>
    private async Task VerifyOutboxAsync(CatalogTable table, CancellationToken cancellationToken)
    {
        string member = $"m WHERE m.oid = {table.Membership}";
        string bySchema =
            connection.Version.Major < 15
                ? "false"
                : $"EXISTS (SELECT FROM pg_publication_namespace {member} AND age(created.xmin) BETWEEN 0 AND age(m.xmin))";

        // A system column is as old as its table. Only a rewrite, or a VACUUM, which sets reltuples, can empty a table's file.
        string sql = $"""
            SELECT EXISTS (SELECT FROM pg_publication {member}) OR {bySchema}
                OR EXISTS (SELECT FROM pg_publication_rel {member} AND m.xmin = created.xmin)
                OR NOT EXISTS (SELECT FROM pg_class
                    WHERE oid = ANY ({SqlText.OidArray(table.Partitions.Select(partition => partition.Oid).Append(table.Oid))})
                        AND relkind = 'r' AND (relfilenode <> oid OR reltuples >= 0 OR pg_relation_size(oid) > 0))
            FROM pg_attribute created WHERE attrelid = {table.Oid} AND attnum = -1
            """;
        if (await connection.QueryValueAsync(sql, cancellationToken) != "t")
        {
            settings.AcceptedRisks.Require(
                $"outbox-{table.Oid}-{table.Membership}",
                $"The outbox {table.Name} has joined the publication, and may have had events before that. PostgreSQL does not stream "
                    + "them, and a snapshot finds only those whose rows still exist. Let the application repeat the others."
            );
        }
    }
}
