using Barnabas.Connect.Capture.PostgreSql.Catalog;
using Barnabas.Connect.Capture.PostgreSql.Connections;
using Barnabas.Connect.Capture.PostgreSql.Values;
using Barnabas.Connect.Capture.Rows;

namespace Barnabas.Connect.Capture.PostgreSql.Streaming;

/// <summary>
/// The tables of the stream. A Relation message precedes a table's first change and follows each schema change, and describes the table
/// as it was at that change. Owned by the stream.
/// </summary>
internal sealed class RelationCache(QueryConnection connection, CatalogScope scope, PartitionRoots? roots)
{
    private const uint FirstUserOid = 16384;
    private const int VisibilityPollMs = 20;
    private const int MaxVisibilityPolls = 250;

    private readonly TableCatalog _catalog = new(connection, scope);
    private readonly TypeCatalog _types = new(connection);
    private readonly Dictionary<uint, Relation?> _relations = [];
    private readonly Dictionary<uint, string> _baseTypes = [];
    private long _invisibleTransaction;
    private bool? _canReadLocks;

    /// <summary>True if records have schemas, which show the defaults of the columns.</summary>
    public bool NeedsDefaults { get; init; }

    /// <summary>Returns a table, or null if it is not selected.</summary>
    public Relation? Get(uint oid) =>
        _relations.TryGetValue(oid, out Relation? relation)
            ? relation
            : throw new InvalidDataException($"a change refers to table {oid}, which the server has not described");

    /// <summary>Returns the table of a change, or null if it is not selected.</summary>
    /// <exception cref="ConnectException">The change may belong to a partitioned table or to a separate table.</exception>
    public Relation? GetChanged(uint oid)
    {
        Relation? relation = Get(oid);
        if (relation?.Root is { IsCertain: false, Table: var root })
        {
            roots!.RequireAttachment(oid, root);
            _relations[oid] = relation = relation.WithCertainRoot();
        }

        return relation;
    }

    /// <summary>Starts a transaction, none of whose changes precedes an LSN.</summary>
    public void Begin(ulong firstLsn) => roots?.FirstLsn = firstLsn;

    /// <summary>Reads a Type message, which precedes a Relation message. An empty schema means a domain over a built-in type.</summary>
    public void ReadType(MessageReader reader)
    {
        uint oid = reader.ReadUInt32();
        string schema = reader.ReadString();
        string name = reader.ReadString();
        if (schema == "")
        {
            _baseTypes[oid] = name;
        }
    }

    /// <summary>Reads a Relation message, and returns the table's OID.</summary>
    public Task<uint> ReadRelationAsync(MessageReader reader, long transactionId, CancellationToken cancellationToken)
    {
        uint oid = reader.ReadUInt32();
        var name = new TableName(reader.ReadString(), reader.ReadString());
        var identity = (ReplicaIdentity)reader.ReadTag();
        var fields = new Field[reader.ReadUInt16()];
        for (int i = 0; i < fields.Length; i++)
        {
            fields[i] = new Field((reader.ReadTag() & 1) != 0, reader.ReadString(), reader.ReadUInt32(), (int)reader.ReadUInt32());
        }

        return AddAsync(transactionId, oid, name, identity, fields, cancellationToken);
    }

    private async Task<uint> AddAsync(
        long transactionId,
        uint oid,
        TableName name,
        ReplicaIdentity identity,
        Field[] fields,
        CancellationToken cancellationToken
    )
    {
        // Only the catalog shows whether a table is a partition, so the lookup of its root must see the transaction too.
        bool isSelected = scope.Filter.Includes(name);
        if (roots is not null || (isSelected && DependsOnCatalog(identity, fields)))
        {
            await WaitForCatalogAsync(transactionId, oid, cancellationToken);
        }

        if (roots is not null && await roots.FindAsync(transactionId, oid, cancellationToken) is { } root)
        {
            // An attached partition may have another column order. A dropped or renamed column keeps its place.
            List<ColumnDeclaration> columns = await _catalog.ReadDeclarationsAsync(root.Table.Oid, cancellationToken);
            int GetRank(Field field) => columns.FindIndex(column => column.Name == field.Name);
            Queue<Field> ranked = new(fields.Where(field => GetRank(field) >= 0).OrderBy(GetRank));
            Field[] ordered = Array.ConvertAll(fields, field => GetRank(field) < 0 ? field : ranked.Dequeue());
            Relation table = await CreateAsync(root.Table.Oid, root.Table.Name, identity, ordered, cancellationToken);
            _relations[oid] = table.ForPartition(root, Array.ConvertAll(fields, field => Array.IndexOf(ordered, field)));
            _baseTypes.Clear();
            return oid;
        }

        if (roots is not null)
        {
            await roots.CheckFormerPartitionAsync(oid, name, Array.ConvertAll(fields, field => field.Name), cancellationToken);
        }

        if (!isSelected && scope.Filter.HidesColumns)
        {
            scope.Exclusions.Observe(oid, name, [.. fields.Select(field => field.Name)], null);
        }

        _relations[oid] = isSelected ? await CreateAsync(oid, name, identity, fields, cancellationToken) : null;
        _baseTypes.Clear();
        return oid;
    }

    private bool DependsOnCatalog(ReplicaIdentity identity, Field[] fields) =>
        NeedsDefaults || NeedsDefinition(identity, fields) || fields.Any(field => field.Type >= FirstUserOid);

    // Besides the key, the definition reveals renames, which matter only if columns are excluded.
    private bool NeedsDefinition(ReplicaIdentity identity, Field[] fields) =>
        identity == ReplicaIdentity.Full || fields.Count(field => field.IsIdentity) > 1 || scope.Filter.HidesColumns;

    /// <summary>
    /// The server streams a transaction before other sessions see its DDL, especially while its commit waits for a synchronous standby.
    /// The wait is limited, because the server may count the capture as that standby.
    /// </summary>
    private async Task WaitForCatalogAsync(long transactionId, uint oid, CancellationToken cancellationToken)
    {
        _canReadLocks ??=
            await connection.QueryValueAsync(
                "SELECT has_table_privilege('pg_locks', 'SELECT') AND has_function_privilege('pg_lock_status()', 'EXECUTE')",
                cancellationToken
            ) == "t";

        // Only the locks show that a transaction has not changed the table's definition, which makes the wait unnecessary.
        string sql = _canReadLocks.Value
            ? $"""
                SELECT true FROM pg_locks own JOIN pg_locks ddl USING (virtualtransaction)
                WHERE own.transactionid = '{transactionId}' AND own.granted AND ddl.relation = {oid} AND ddl.mode = 'AccessExclusiveLock'
                """
            : $"SELECT true FROM pg_current_snapshot() s WHERE NOT ({SqlText.IsVisible($"'{transactionId}'::xid", "s")})";
        for (
            int polls = 0;
            transactionId != _invisibleTransaction && await connection.QueryValueAsync(sql, cancellationToken) == "t";
            polls++
        )
        {
            _invisibleTransaction = polls == MaxVisibilityPolls ? transactionId : 0;
            await Task.Delay(VisibilityPollMs, cancellationToken);
        }
    }

    private async Task<Relation> CreateAsync(
        uint oid,
        TableName name,
        ReplicaIdentity identity,
        Field[] fields,
        CancellationToken cancellationToken
    )
    {
        // The catalog may be ahead of the stream. A column that it no longer has keeps its previous details.
        List<ColumnDeclaration> declarations =
            NeedsDefaults || scope.Filter.OmitsUnknownTypes ? await _catalog.ReadDeclarationsAsync(oid, cancellationToken) : [];
        Column[] previous = _relations.GetValueOrDefault(oid)?.Table.Columns ?? [];
        List<(string Name, ServerType Type)> columns = [];
        foreach (Field field in fields)
        {
            string? baseName = _baseTypes.GetValueOrDefault(field.Type);
            ServerType type = await _types.ResolveAsync(field.Type, field.Modifier, baseName, cancellationToken);
            if (type.IsDropped && declarations.Find(column => column.Name == field.Name) is { } successor)
            {
                // Migrations commonly replace an enum type. The values of the old type are as public as those of its successor.
                ServerType later = await _types.ResolveAsync(successor.Type, successor.Modifier, null, cancellationToken);
                type = type with { Column = type.Column with { HasUnknownType = later.Column.HasUnknownType } };
            }

            if (declarations.Find(column => column.Name == field.Name && column.Type == field.Type) is { } declaration)
            {
                type = declaration.Refine(type);
            }
            else if (Array.Find(previous, column => column.Name == field.Name && column.TypeText == type.Column.TypeText) is { } old)
            {
                type = type with { Column = type.Column with { IsNullable = old.IsNullable, Default = old.Default } };
            }
            else if (declarations.Find(column => column.Name == field.Name) is { } retyped)
            {
                type = (type.Column.HasPortableDefault ? retyped : retyped with { DefaultSql = "" }).Refine(type);
            }

            columns.Add((field.Name, type));
        }

        string[] marked = [.. fields.Where(field => field.IsIdentity).Select(field => field.Name)];
        bool isFull = identity == ReplicaIdentity.Full;
        bool hasExclusions = scope.Filter.HidesColumns;
        CatalogTable? table = NeedsDefinition(identity, fields) ? await _catalog.FindAsync(oid, cancellationToken) : null;
        string[]? current = table?.Key.Select(column => column.Name).ToArray();
        if (hasExclusions)
        {
            scope.Exclusions.Observe(oid, name, [.. fields.Select(field => field.Name)], table);
            if (table is not null && scope.Exclusions.IsNew(table))
            {
                // The table from which this one derives may have changed since the last listing.
                await _catalog.ListAsync(cancellationToken);
                scope.Exclusions.Observe(table);
                scope.Exclusions.Verify(table);
            }
        }

        // The message lacks the order of the key's columns, and may mark further columns. The catalog has the key, but may be ahead of the
        // stream, so a key is accepted only if it agrees with the message.
        bool marksMore = isFull || (identity == ReplicaIdentity.Index && scope.PrefersPrimaryKey);
        bool Agrees(string[]? key) => key is { Length: > 0 } && key.All(marked.Contains) && (marksMore || key.Length == marked.Length);
        IEnumerable<string[]> known = scope.Tracker.Image.Tables.GetValueOrDefault(name)?.Keys.Select(key => key.ToArray()) ?? [];
        string[]? agreed = isFull && current is [] ? current : known.Prepend(current).FirstOrDefault(Agrees);
        string[] key = agreed ?? (isFull ? [] : marked);
        return new Relation(new TableLayout(name, columns, key, scope.Filter), [.. fields.Select(field => field.IsIdentity)]);
    }

    private readonly record struct Field(bool IsIdentity, string Name, uint Type, int Modifier);
}
