using Barnabas.Connect.Capture.Config;
using Barnabas.Connect.Capture.PostgreSql.Catalog;
using Barnabas.Connect.Capture.PostgreSql.Connections;
using Barnabas.Connect.Capture.Rows;
using Barnabas.Connect.Capture.Sources;

namespace Barnabas.Connect.Capture.PostgreSql.Streaming;

/// <summary>The captured table of a partition.</summary>
/// <param name="Table">The table.</param>
/// <param name="IsCertain">False if the partition may have been a separate table at a pending change.</param>
internal sealed record PartitionRoot(CatalogTable Table, bool IsCertain);

/// <summary>
/// Finds the tables of partitions that are streamed under their own names. The server applies a publication as it was at each change,
/// so <c>publish_via_partition_root</c> does not affect older WAL. Owned by the stream.
/// </summary>
internal sealed class PartitionRoots(
    QueryConnection connection,
    CatalogScope scope,
    CaptureSettings settings,
    string slot,
    WarningLog warnings
)
{
    private (long TransactionId, uint Oid) _described;

    // The table that the same transaction described before, or 0. A server that publishes through the root describes it first.
    private uint _preceding;
    private ulong _validatedLsn;

    /// <summary>The start of the current transaction, which may precede a change of the publication although its commit does not.</summary>
    public ulong FirstLsn { get; set; }

    private bool IsPastTakeover => FirstLsn >= _validatedLsn;

    /// <summary>Stores the position from which the publication is known to be valid. Only earlier changes are in doubt.</summary>
    public async Task StartAsync(CancellationToken cancellationToken)
    {
        if (!scope.Tracker.Image.ValidatedLsns.TryGetValue(scope.Publication, out _validatedLsn))
        {
            _validatedLsn = await connection.GetWalEndAsync(cancellationToken);
            scope.Tracker.Update(image => image with { ValidatedLsns = image.ValidatedLsns.Add(scope.Publication, _validatedLsn) });
        }
    }

    /// <summary>Returns the root for the next Relation message, or null if the changes belong to the described table itself.</summary>
    public async Task<PartitionRoot?> FindAsync(long transactionId, uint oid, CancellationToken cancellationToken)
    {
        _preceding = _described.TransactionId == transactionId ? _described.Oid : 0;
        _described = (transactionId, oid);

        // Every pending change sees the catalog rows that precede catalog_xmin. The age of a very old row can be negative.
        // No later transaction can write to a table before an attachment in the transaction that created that table.
        // Functions such as pg_partition_root ignore the query's snapshot, so concurrent DDL would make an attachment look old.
        List<string[]> rows = await connection.QueryAsync(
            $"""
            WITH RECURSIVE links AS (
                SELECT inhparent, xmin FROM pg_inherits WHERE inhrelid = {oid} AND NOT inhdetachpending
                UNION ALL
                SELECT i.inhparent, i.xmin FROM links JOIN pg_inherits i ON i.inhrelid = links.inhparent AND NOT inhdetachpending)
            SELECT c.oid, n.nspname, c.relname, attached.precedes IS NOT FALSE,
                (SELECT age(p.xmin) BETWEEN 0 AND attached.age FROM pg_publication p WHERE pubname = {SqlText.Literal(scope.Publication)})
            FROM pg_class c JOIN pg_namespace n ON n.oid = c.relnamespace, (
                SELECT min(age(i.xmin)) AS age, bool_and(i.xmin = created.xmin AND age(i.xmin) > age('{transactionId}'::xid)) AS precedes
                FROM links i JOIN pg_attribute created ON attrelid = {oid} AND attnum = -1
                JOIN pg_replication_slots ON slot_name = {SqlText.Literal(slot)} AND age(i.xmin) BETWEEN 0 AND age(catalog_xmin)) attached
            WHERE c.oid IN (SELECT inhparent FROM links) AND c.relkind = 'p' AND NOT c.relispartition
            """,
            cancellationToken
        );
        if (rows is not [var row] || !scope.Filter.Includes(new TableName(row[1], row[2])))
        {
            return null;
        }

        uint root = uint.Parse(row[0], provider: null);
        if (
            _preceding == root
            || await new TableCatalog(connection, scope).FindAsync(root, cancellationToken) is not { Membership: not null } table
        )
        {
            return null;
        }

        // If the publication has not changed since the attachment, only the changes of the separate table have its name.
        bool isCertain = row[3] == "t" || table.Partitions.Any(partition => partition.Oid == oid && !partition.MayBeAttached);
        return isCertain || (row[4] == "t" && !IsPastTakeover) ? new PartitionRoot(table, isCertain) : null;
    }

    /// <exception cref="ConnectException">The operator has not confirmed that a partition's pending changes are its table's.</exception>
    public void RequireAttachment(uint oid, CatalogTable root) =>
        settings.AcceptedRisks.Require(
            $"attachment-{oid}-{root.Oid}",
            $"Partition {root.Partitions.FirstOrDefault(partition => partition.Oid == oid)?.Name} was attached to {root.Name} recently, "
                + "and the stream does not show whether a pending change precedes that. Such a change would be published as one of "
                + $"{root.Name}. {Remedies.Reset}"
        );

    /// <summary>
    /// Checks a table that may be a former partition, whose rows precede a recent change of the publication. Neither the stream
    /// nor the catalog shows a former attachment, so only the columns can indicate it.
    /// </summary>
    /// <exception cref="ConnectException">The changes would be lost, or would publish a column that the probable root hides.</exception>
    public async Task CheckFormerPartitionAsync(uint oid, TableName name, string[] columns, CancellationToken cancellationToken)
    {
        foreach (TableName root in IsPastTakeover ? [] : await FindFormerRootsAsync(oid, columns, cancellationToken))
        {
            foreach (string column in scope.Filter.Includes(name) ? columns : [])
            {
                if (scope.Filter.FindRule(root, column) is var rule && scope.Filter.Reveals(name, column, rule))
                {
                    throw new ConnectException(
                        $"{UncertainExclusion.CreateError(rule, name, [column]).Message} An entry must match an existing column, "
                            + $"so if {name} was dropped, write ({root}|{name}).{column} as the entry."
                    );
                }
            }

            string problem =
                $"The stream has changes of {name}, which has the columns of {root}. If it was a partition before "
                + $"publish_via_partition_root was set, consumers of {root} lack those changes.";
            bool isOutbox = settings.Output.IsOutbox(root);
            if (!scope.Filter.Includes(name) || (isOutbox && !settings.Output.IsOutbox(name)))
            {
                settings.AcceptedRisks.Require(
                    $"partition-{oid}",
                    $"{problem} To publish them as those of a separate table, add {name} to tables{(isOutbox ? " and outbox.tables" : "")}."
                );
            }

            warnings.Warn(problem);
        }
    }

    private async Task<List<TableName>> FindFormerRootsAsync(uint oid, string[] columns, CancellationToken cancellationToken)
    {
        // A settled column is unchanged since its table's creation or since the pending changes. DETACH PARTITION changes every column.
        // A partition had each settled column of its root, and each of its other columns corresponds to one that is not settled.
        // It may lack columns if the publication allows column lists, or if the root is newer than the change, as after a replacement.
        List<string[]> rows = await connection.QueryAsync(
            $"""
            WITH horizon AS (SELECT age(catalog_xmin) FROM pg_replication_slots WHERE slot_name = {SqlText.Literal(slot)}),
            columns AS NOT MATERIALIZED (
                SELECT attrelid, a.attname = ANY (ARRAY[{string.Join(", ", columns.Select(SqlText.Literal))}]::name[]) AS streamed,
                    a.attisdropped OR a.attgenerated <> '' AS optional,
                    age(s.xmin) BETWEEN 0 AND age('{_described.TransactionId}'::xid) AS newer,
                    a.xmin = s.xmin AND a.cmin = s.cmin OR age(a.xmin) NOT BETWEEN 0 AND horizon.age AS settled
                FROM horizon, pg_attribute a JOIN pg_attribute s USING (attrelid) WHERE a.attnum > 0 AND s.attnum = -1)
            SELECT c.oid, n.nspname, c.relname FROM pg_partitioned_table JOIN pg_class c ON c.oid = partrelid
            JOIN pg_namespace n ON n.oid = c.relnamespace
            JOIN pg_publication p ON pubname = {SqlText.Literal(scope.Publication)} AND age(p.xmin) BETWEEN 0 AND (TABLE horizon)
            WHERE NOT c.relispartition AND NOT EXISTS (SELECT FROM pg_partitioned_table WHERE partrelid = {oid})
                AND NOT EXISTS (SELECT FROM columns WHERE attrelid = {oid} AND settled AND NOT optional)
                AND (SELECT bool_or(streamed) AND bool_and(streamed OR optional OR NOT settled OR newer OR NOT p.puballtables)
                    AND count(*) FILTER (WHERE streamed OR NOT settled) >= {columns.Length} FROM columns WHERE attrelid = c.oid)
            """,
            cancellationToken
        );
        return rows.Exists(row => row[0] == $"{_preceding}")
            ? []
            : [.. rows.Select(row => new TableName(row[1], row[2])).Where(scope.Filter.Includes)];
    }
}
