using System.Globalization;
using Barnabas.Connect.Capture.PostgreSql.Connections;
using Barnabas.Connect.Capture.PostgreSql.Values;
using Barnabas.Connect.Capture.Rows;
using Barnabas.Connect.Capture.Sources;
using static Barnabas.Connect.Capture.PostgreSql.SqlText;

namespace Barnabas.Connect.Capture.PostgreSql.Catalog;

/// <summary>
/// Reads table definitions. The queries lock no table, so they do not wait for DDL, and in a snapshot they return the snapshot's
/// definitions. Stateless.
/// </summary>
internal sealed class TableCatalog(QueryConnection connection, CatalogScope scope)
{
    private readonly string _publication = $"(SELECT oid FROM pg_publication WHERE pubname = {Literal(scope.Publication)})";

    // Column lists and row filters exist from PostgreSQL 15, and generated columns can be published from 18.
    private string IsPublishedSql =>
        $"coalesce(attnum = ANY ({GetMemberSql("prattrs::int2[]", "int2[]")}), attgenerated = '' OR attgenerated = 's' AND "
        + (
            connection.Version.Major < 18
                ? "false)"
                : $"coalesce((SELECT pubgencols = 's' FROM pg_publication WHERE oid = {_publication}), true))"
        );

    /// <summary>Returns the selected tables, in the order of their names.</summary>
    public Task<List<CatalogTable>> ListAsync(CancellationToken cancellationToken) => ListAsync(scope.Filter.Includes, cancellationToken);

    /// <summary>Returns the tables that satisfy a condition, in the order of their names.</summary>
    public async Task<List<CatalogTable>> ListAsync(Func<TableName, bool> isWanted, CancellationToken cancellationToken)
    {
        // The OIDs below 16384 belong to the system catalogs and to information_schema.
        List<string[]> names = await connection.QueryAsync(
            """
            SELECT c.oid, n.nspname, c.relname FROM pg_class c JOIN pg_namespace n ON n.oid = c.relnamespace
            WHERE c.relkind IN ('r', 'p') AND NOT c.relispartition AND c.relpersistence <> 't' AND c.oid >= 16384
            """,
            cancellationToken
        );
        uint[] oids =
        [
            .. from row in names
            let table = (Oid: ParseOid(row[0]), Name: new TableName(row[1], row[2]))
            where isWanted(table.Name) || scope.Exclusions.IsMentioned(table.Oid, table.Name)
            select table.Oid,
        ];
        return (await ReadAsync(oids, cancellationToken)).FindAll(table => isWanted(table.Name));
    }

    /// <summary>Returns every table, partition, view, sequence and foreign table.</summary>
    public async Task<List<CatalogObject>> ListObjectsAsync(CancellationToken cancellationToken)
    {
        Dictionary<TableName, CatalogTable> selected = (await ListAsync(cancellationToken)).ToDictionary(table => table.Name);
        List<string[]> rows = await connection.QueryAsync(
            """
            SELECT n.nspname, c.relname, c.relispartition, c.relkind IN ('r', 'p'), pn.nspname, p.relname
            FROM pg_class c JOIN pg_namespace n ON n.oid = c.relnamespace
            LEFT JOIN pg_inherits i ON i.inhrelid = c.oid AND i.inhseqno = 1
            LEFT JOIN pg_class p ON p.oid = CASE WHEN c.relispartition THEN pg_partition_root(c.oid) ELSE i.inhparent END
            LEFT JOIN pg_namespace pn ON pn.oid = p.relnamespace
            WHERE c.relkind IN ('r', 'p', 'v', 'm', 'S', 'f') AND c.relpersistence <> 't' AND c.oid >= 16384
            """,
            cancellationToken
        );
        return rows.ConvertAll(row =>
        {
            var name = new TableName(row[0], row[1]);
            ObjectKind kind = row[3] == "t" ? ObjectKind.Table : ObjectKind.Other;
            return new CatalogObject(name, row[2] == "t" ? ObjectKind.Partition : kind)
            {
                Parent = row[5] == "" ? null : new TableName(row[4], row[5]),
            }.WithColumns([.. selected.GetValueOrDefault(name)?.Columns.Select(column => column.Name) ?? []], scope.Filter);
        });
    }

    /// <summary>Returns a table, or null if it has been dropped.</summary>
    public async Task<CatalogTable?> FindAsync(uint oid, CancellationToken cancellationToken) =>
        await ReadAsync([oid], cancellationToken) is [var table] ? table : null;

    /// <summary>Verifies that the exclusions can be followed to a table, unless its definition prevents its capture.</summary>
    /// <exception cref="ConnectException">The table may have excluded values under another name.</exception>
    public void VerifyExclusions(CatalogTable table)
    {
        if (!TableRules.CheckDefinition(table, connection.Version).Any())
        {
            scope.Exclusions.Verify(table);
        }
    }

    /// <summary>Returns the columns that pgoutput sends for a table.</summary>
    public async Task<TableLayout> DescribeAsync(CatalogTable table, TypeCatalog types, CancellationToken cancellationToken)
    {
        VerifyExclusions(table);
        List<(string Name, ServerType Type)> columns = [];
        foreach (
            ColumnDeclaration column in (await ReadDeclarationsAsync(table.Oid, cancellationToken)).Where(column => column.IsPublished)
        )
        {
            columns.Add((column.Name, column.Refine(await types.ResolveAsync(column.Type, column.Modifier, null, cancellationToken))));
        }

        bool hasKey = table.Key.All(part => columns.Exists(column => column.Name == part.Name));
        return new TableLayout(table.Name, columns, hasKey ? table.Key.Select(part => part.Name) : [], scope.Filter);
    }

    /// <summary>Returns the columns of a table, or nothing if it has been dropped.</summary>
    public async Task<List<ColumnDeclaration>> ReadDeclarationsAsync(uint oid, CancellationToken cancellationToken)
    {
        // With a table's OID, pg_get_expr would lock that table. Debezium gives no default to a column whose type is a domain.
        List<string[]> rows = await connection.QueryAsync(
            $"""
            SELECT attname, atttypid, atttypmod, {IsPublishedSql}, attnotnull OR typnotnull,
                (SELECT pg_get_expr(adbin, 0) FROM pg_attrdef
                    WHERE adrelid = attrelid AND adnum = attnum AND attgenerated = '' AND typtype <> 'd')
            FROM pg_attribute JOIN pg_type t ON t.oid = atttypid
            WHERE attrelid = {oid} AND attnum > 0 AND NOT attisdropped ORDER BY attnum
            """,
            cancellationToken
        );
        return rows.ConvertAll(row => new ColumnDeclaration(row[0], ParseOid(row[1]), int.Parse(row[2], CultureInfo.InvariantCulture))
        {
            IsPublished = row[3] == "t",
            IsNullable = row[4] != "t",
            DefaultSql = row[5],
        });
    }

    /// <summary>Returns the published columns and the keys of the tables that satisfy a condition.</summary>
    public async Task<List<Table>> DescribeAsync(Func<TableName, bool> isWanted, CancellationToken cancellationToken)
    {
        var types = new TypeCatalog(connection);
        List<Table> tables = [];
        foreach (CatalogTable table in await ListAsync(isWanted, cancellationToken))
        {
            tables.Add((await DescribeAsync(table, types, cancellationToken)).Table);
        }

        return tables;
    }

    /// <summary>Returns the enum labels that tables publish, also within a domain, an array, a range or a composite type.</summary>
    public async Task<List<EnumLabel>> ReadLabelsAsync(IEnumerable<CatalogTable> tables, CancellationToken cancellationToken)
    {
        // The OIDs below 16384 belong to built-in types.
        Dictionary<uint, CatalogTable> byOid = tables.ToDictionary(table => table.Oid);
        List<string[]> columns = await connection.QueryAsync(
            $"""
            WITH RECURSIVE used (relation, name, oid) AS (
                SELECT attrelid, attname, atttypid FROM pg_attribute
                WHERE attrelid = ANY ({OidArray(byOid.Keys)}) AND atttypid >= 16384
                UNION
                SELECT relation, name, part.oid FROM used JOIN pg_type t USING (oid), LATERAL (
                    VALUES (typbasetype), (typelem)
                    UNION ALL SELECT atttypid FROM pg_attribute WHERE attrelid = typrelid
                    UNION ALL SELECT rngsubtype FROM pg_range WHERE t.oid IN (rngtypid, rngmultitypid)) part (oid)
                WHERE part.oid >= 16384)
            SELECT relation, name, oid FROM used JOIN pg_type USING (oid) WHERE typtype = 'e'
            """,
            cancellationToken
        );
        ILookup<uint, uint> users = (
            from row in columns
            let table = byOid[ParseOid(row[0])]
            where !scope.Filter.ExcludesColumn(table.Name, row[1]) || table.Key.Any(part => part.Name == row[1])
            select (Type: ParseOid(row[2]), table.Oid)
        ).ToLookup(use => use.Type, use => use.Oid);
        string types = OidArray(users.Select(type => type.Key));
        string sql = $"SELECT oid, quote_literal(enumlabel), enumtypid FROM pg_enum WHERE enumtypid = ANY ({types})";
        List<string[]> labels = users.Count == 0 ? [] : await connection.QueryAsync(sql, cancellationToken);
        return labels.ConvertAll(row => new EnumLabel(ParseOid(row[0]), row[1], users[ParseOid(row[2])]));
    }

    /// <summary>Returns the condition by which the publication filters a table's rows, or the empty string.</summary>
    public async Task<string> GetRowFilterAsync(CatalogTable table, CancellationToken cancellationToken) =>
        connection.Version.Major < 15
            ? ""
            : await connection.QueryValueAsync(
                $"SELECT pg_get_expr(prqual, prrelid) FROM pg_publication_rel WHERE prrelid = {table.Oid} AND prpubid = {_publication}",
                cancellationToken
            );

    /// <summary>Returns a text that changes if one of the tables or their partitions is rewritten, renamed or altered.</summary>
    public Task<string> GetFingerprintAsync(IEnumerable<CatalogTable> tables, CancellationToken cancellationToken) =>
        connection.QueryValueAsync(
            $"""
            {WithPartitions(OidArray(tables.Select(table => table.Oid)))}
            SELECT sha256(textsend(string_agg(
                (c.oid, c.relfilenode, c.relnamespace, c.relname, a.attname, a.atttypid, a.atttypmod)::text, '' ORDER BY c.oid, a.attnum)))
            FROM tree JOIN pg_class c USING (oid) JOIN pg_attribute a ON a.attrelid = c.oid
            """,
            cancellationToken
        );

    private static string WithPartitions(string oids) =>
        $"""
            WITH RECURSIVE tree (root, oid, path) AS (
                SELECT oid, oid, ARRAY[]::oid[] FROM unnest({oids}) oid
                UNION ALL
                SELECT root, inhrelid, path || inhrelid
                FROM tree JOIN pg_inherits ON inhparent = tree.oid JOIN pg_class c ON c.oid = inhrelid
                WHERE c.relispartition)
            """;

    /// <summary>Returns SQL for a field of the catalog row that puts the table of a column in the publication.</summary>
    private string GetMemberSql(string field, string type) =>
        connection.Version.Major < 15
            ? $"NULL::{type}"
            : $"(SELECT {field} FROM pg_publication_rel WHERE prrelid = attrelid AND prpubid = {_publication})::{type}";

    // A table's row type and its system columns are created together with its columns, and the row type is renamed with the table.
    // CREATE TABLE stores a default in a later command, which also updates the column.
    private async Task<ILookup<string, CatalogColumn>> ReadColumnsAsync(IEnumerable<uint> oids, CancellationToken cancellationToken) =>
        (
            await connection.QueryAsync(
                $"""
                SELECT attrelid, attnum, attname, has_column_privilege(attrelid, attnum, 'SELECT'), {IsPublishedSql},
                    strpos({GetMemberSql("prqual::text", "text")}, ':varattno ' || attnum || ' ') > 0,
                    NOT EXISTS (SELECT FROM pg_attribute s JOIN pg_class c ON c.oid = s.attrelid JOIN pg_type t ON t.oid = c.reltype
                        WHERE s.attrelid = a.attrelid AND s.attnum = -1
                            AND s.xmin = a.xmin AND s.cmin = a.cmin AND s.xmin = t.xmin AND s.cmin = t.cmin),
                    NOT EXISTS (SELECT FROM pg_attribute s WHERE s.attrelid = a.attrelid AND s.attnum = -1 AND s.xmin = a.xmin),
                    format_type(atttypid, atttypmod),
                    NOT EXISTS (SELECT FROM pg_attribute s WHERE s.attrelid = a.attrelid AND s.attnum = -1 AND s.xmin = a.xmin
                        AND (s.cmin = a.cmin OR EXISTS (SELECT FROM pg_attrdef d
                            WHERE d.adrelid = a.attrelid AND d.adnum = a.attnum AND d.xmin = a.xmin AND d.cmin = a.cmin)))
                FROM pg_attribute a WHERE attrelid = ANY ({OidArray(oids)}) AND attnum > 0 AND NOT attisdropped ORDER BY attnum
                """,
                cancellationToken
            )
        ).ToLookup(
            row => row[0],
            row => new CatalogColumn(int.Parse(row[1], provider: null), row[2], row[3] == "t", row[4] == "t", row[5] == "t")
            {
                IsAltered = row[6] == "t",
                IsAlteredLater = row[7] == "t",
                Type = row[8],
                IsAlteredByStatement = row[9] == "t",
            }
        );

    private async Task<ILookup<string, (uint Oid, TableName Name)>> ReadAncestorsAsync(
        IEnumerable<uint> oids,
        CancellationToken cancellationToken
    ) =>
        (
            await connection.QueryAsync(
                $"""
                WITH RECURSIVE ancestors (child, oid) AS (
                    SELECT inhrelid, inhparent FROM pg_inherits WHERE inhrelid = ANY ({OidArray(oids)})
                    UNION SELECT child, inhparent FROM ancestors JOIN pg_inherits ON inhrelid = ancestors.oid)
                SELECT child, n.nspname, c.relname, c.oid
                FROM ancestors JOIN pg_class c USING (oid) JOIN pg_namespace n ON n.oid = c.relnamespace
                """,
                cancellationToken
            )
        ).ToLookup(row => row[0], row => (ParseOid(row[3]), new TableName(row[1], row[2])));

    private async Task ObserveAsync(List<CatalogTable> tables, CancellationToken cancellationToken)
    {
        // A table may precede the one from which it inherits a renamed column.
        tables.ForEach(scope.Exclusions.Observe);
        tables.ForEach(scope.Exclusions.Observe);
        foreach (CatalogTable table in tables)
        {
            if (scope.Exclusions.FindUnnumbered(table) is { Count: > 0 } partitions)
            {
                ILookup<string, CatalogColumn> columns = await ReadColumnsAsync(partitions, cancellationToken);
                partitions.ForEach(oid => scope.Exclusions.AddNames(oid, table.Name, columns[$"{oid}"]));
            }
        }
    }

    private async Task<List<CatalogTable>> ReadAsync(uint[] wanted, CancellationToken cancellationToken)
    {
        string oids = OidArray(wanted);
        string bySchema =
            connection.Version.Major < 15
                ? "NULL"
                : $"(SELECT oid FROM pg_publication_namespace WHERE pnnspid = n.oid AND pnpubid = {_publication})";
        List<string[]> tables = await connection.QueryAsync(
            $"""
            SELECT c.oid, n.nspname, c.relname, c.relreplident, c.relkind = 'p', c.relpersistence = 'p', pg_has_role(c.relowner, 'USAGE'),
                has_schema_privilege(n.oid, 'USAGE'), has_table_privilege(c.oid, 'SELECT'), row_security_active(c.oid),
                EXISTS (SELECT FROM pg_attribute WHERE attrelid = c.oid AND attgenerated = 'v' AND NOT attisdropped),
                coalesce(
                    (SELECT oid FROM pg_publication WHERE puballtables AND oid = {_publication}), {bySchema},
                    (SELECT oid FROM pg_publication_rel WHERE prrelid = c.oid AND prpubid = {_publication})),
                c.relispartition
            FROM pg_class c JOIN pg_namespace n ON n.oid = c.relnamespace WHERE c.oid = ANY ({oids}) ORDER BY 2, 3
            """,
            cancellationToken
        );
        ILookup<string, string[]> keys = (
            await connection.QueryAsync(
                $"""
                SELECT c.oid, a.attname, format_type(a.atttypid, a.atttypmod), n.nspname, a.attgenerated <> '', i.indisprimary,
                    CASE c.relreplident WHEN 'i' THEN i.indisreplident ELSE i.indisprimary END
                FROM pg_class c
                JOIN pg_index i ON i.indrelid = c.oid AND i.indisvalid AND i.indimmediate AND (i.indisprimary OR i.indisreplident)
                CROSS JOIN generate_series(0, i.indnkeyatts - 1) part
                JOIN pg_attribute a ON a.attrelid = c.oid AND a.attnum = i.indkey[part]
                JOIN pg_opclass o ON o.oid = i.indclass[part] JOIN pg_namespace n ON n.oid = o.opcnamespace
                WHERE c.oid = ANY ({oids}) ORDER BY part
                """,
                cancellationToken
            )
        ).ToLookup(row => row[0]);
        KeyColumn[] GetKey(string oid, int flag) =>
            [.. keys[oid].Where(row => row[flag] == "t").Select(row => new KeyColumn(row[1], row[2], row[3], row[4] == "t"))];

        bool hasExclusions = scope.Filter.HidesColumns;
        ILookup<string, CatalogColumn> columns = await ReadColumnsAsync(
            tables.Where(row => hasExclusions || row[8] != "t").Select(row => ParseOid(row[0])),
            cancellationToken
        );
        ILookup<string, (uint Oid, TableName Name)> ancestors = await ReadAncestorsAsync(hasExclusions ? wanted : [], cancellationToken);

        // The former names of an ancestor apply even if it is not selected. A listing has read the table of a partition.
        uint[] unread =
        [
            .. tables.Where(row => row[12] != "t").SelectMany(row => ancestors[row[0]]).Select(item => item.Oid).Except(wanted),
        ];
        if (unread.Length > 0)
        {
            await ReadAsync(unread, cancellationToken);
        }

        // ATTACH PARTITION updates the catalog row of each user column. A column that is as old as the system columns rules it out.
        ILookup<string, Partition> partitions = (
            await connection.QueryAsync(
                $"""
                {WithPartitions(oids)}
                SELECT root, n.nspname, c.relname, c.relreplident, c.relkind = 'r' AND c.relpersistence = 'p', c.oid, c.relfilenode,
                    EXISTS (SELECT FROM unnest(path) level (oid) WHERE NOT EXISTS (
                        SELECT FROM pg_attribute a JOIN pg_attribute s USING (attrelid)
                        WHERE attrelid = level.oid AND a.attnum > 0 AND NOT a.attisdropped AND s.attnum = -1
                            AND a.xmin = s.xmin AND a.cmin = s.cmin)),
                    (SELECT string_agg(d.xmin::text, ' ' ORDER BY d.objid) FROM pg_depend d
                        WHERE d.classid = c.tableoid AND d.objid = ANY (path) AND d.refclassid = c.tableoid AND d.deptype = 'a')
                FROM tree JOIN pg_class c USING (oid) JOIN pg_namespace n ON n.oid = c.relnamespace
                WHERE c.relispartition AND c.relkind <> 'p' ORDER BY 2, 3
                """,
                cancellationToken
            )
        ).ToLookup(
            row => row[0],
            row => new Partition(new TableName(row[1], row[2]), (ReplicaIdentity)row[3][0], row[4] == "t")
            {
                Oid = ParseOid(row[5]),
                FileNode = ParseOid(row[6]),
                MayBeAttached = row[7] == "t",
                Attachment = row[8],
            }
        );
        List<CatalogTable> result = tables.ConvertAll(row => new CatalogTable(
            ParseOid(row[0]),
            new TableName(row[1], row[2]),
            (ReplicaIdentity)row[3][0]
        )
        {
            IsPartitioned = row[4] == "t",
            IsLogged = row[5] == "t",
            IsOwned = row[6] == "t",
            CanUseSchema = row[7] == "t",
            CanSelect = row[8] == "t",
            HasRowSecurity = row[9] == "t",
            HasVirtualColumn = row[10] == "t",
            Membership = row[11] == "" ? null : ParseOid(row[11]),
            PrimaryKey = GetKey(row[0], 5),
            IdentityKey = GetKey(row[0], 6),
            Columns = [.. columns[row[0]]],
            Ancestors = [.. ancestors[row[0]].Select(ancestor => ancestor.Name)],
            IsPartition = row[12] == "t",
            Partitions = [.. partitions[row[0]]],
        });
        await ObserveAsync(hasExclusions ? result : [], cancellationToken);
        return result.ConvertAll(table =>
            table with
            {
                Key = scope.PrefersPrimaryKey && table.LogsPrimaryKey ? table.PrimaryKey : table.IdentityKey,
            }
        );
    }
}
