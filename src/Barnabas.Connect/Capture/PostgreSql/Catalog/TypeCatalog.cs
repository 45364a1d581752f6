using System.Globalization;
using Barnabas.Connect.Capture.PostgreSql.Connections;
using Barnabas.Connect.Capture.PostgreSql.Values;
using Barnabas.Connect.Capture.Rows;
using static Barnabas.Connect.Capture.PostgreSql.SqlText;

namespace Barnabas.Connect.Capture.PostgreSql.Catalog;

/// <summary>Maps the server's types to the row model, and caches the results. Owned by one stream, snapshot view or check.</summary>
internal sealed class TypeCatalog(QueryConnection connection)
{
    private const int MaxCached = 4096;
    private const uint Money = 790;

    private readonly Dictionary<(uint Oid, int Modifier), ServerType> _types = [];

    /// <summary>Returns the type of a column. A domain has its base type, and an unknown type is text.</summary>
    /// <param name="oid">The type's OID.</param>
    /// <param name="modifier">The column's <c>atttypmod</c>, which encodes its length or precision, or -1.</param>
    /// <param name="baseName">The built-in base type of a domain that may have been dropped, or null.</param>
    /// <param name="cancellationToken">Cancels the call.</param>
    public async Task<ServerType> ResolveAsync(uint oid, int modifier, string? baseName, CancellationToken cancellationToken)
    {
        if (_types.TryGetValue((oid, modifier), out ServerType? cached))
        {
            return cached;
        }

        List<string[]> rows = await connection.QueryAsync(
            $"""
            SELECT oid, format_type(oid, {modifier}), typbasetype, typtypmod, CASE WHEN typoutput = 'array_out'::regproc THEN typelem END,
                typdelim, scale(0::money::numeric), typtype = 'e', typname
            FROM pg_type WHERE oid = {oid} OR oid = (
                SELECT oid FROM pg_type
                WHERE typnamespace = 'pg_catalog'::regnamespace AND typname = {Literal(baseName ?? "")})
            ORDER BY oid <> {oid}
            """,
            cancellationToken
        );
        ServerType type = rows is [var row, ..]
            ? await CreateAsync(row, modifier, cancellationToken)
            : new ServerType(new Column("", ColumnType.Text) { TypeText = "text", HasUnknownType = true }) { IsDropped = true };

        // The labels of an enum can change.
        if ((type.Element ?? type).Column.Labels.Count > 0)
        {
            return type;
        }

        if (_types.Count == MaxCached)
        {
            _types.Clear();
        }

        return _types[(oid, modifier)] = type;
    }

    /// <summary>The OIDs of built-in types are the same on every server.</summary>
    private static Column Describe(uint oid, int modifier) =>
        oid switch
        {
            16 => new("", ColumnType.Boolean),
            17 => new("", ColumnType.Binary),
            20 or 26 => new("", ColumnType.Integer) { Length = 8 },
            21 => new("", ColumnType.Integer) { Length = 2 },
            23 => new("", ColumnType.Integer) { Length = 4 },
            114 or 3802 => new("", ColumnType.Json),
            700 => new("", ColumnType.Float32),
            701 => new("", ColumnType.Float64),
            1082 => new("", ColumnType.Date),
            1083 => DescribeTime(ColumnType.Time, modifier),
            1114 => DescribeTime(ColumnType.DateTime, modifier),
            1184 => DescribeTime(ColumnType.Timestamp, modifier),
            1186 => DescribeTime(ColumnType.Interval, -1),
            1266 => DescribeTime(ColumnType.TimeWithZone, modifier),
            1560 or 1562 => new("", ColumnType.BitString) { Length = Math.Max(modifier, 0) },
            1700 when modifier < 0 => new("", ColumnType.Decimal) { Scale = null },

            // The scale is a signed number of 11 bits. A negative scale rounds to tens or hundreds, and leaves no fractional digits.
            1700 => new("", ColumnType.Decimal) { Length = (modifier - 4) >> 16, Scale = Math.Max((modifier - 4) << 21 >> 21, 0) },
            2950 => new("", ColumnType.Uuid),
            _ => new("", ColumnType.Text),
        };

    private static Column DescribeTime(ColumnType type, int modifier) => new("", type) { Scale = modifier < 0 ? 6 : modifier };

    private static int ParseInt(string text) => int.Parse(text, CultureInfo.InvariantCulture);

    private async Task<ServerType> CreateAsync(string[] row, int modifier, CancellationToken cancellationToken)
    {
        uint oid = ParseOid(row[0]);
        string text = row[1];
        uint baseType = ParseOid(row[2]);
        byte delimiter = (byte)row[5][0];
        if (baseType != 0)
        {
            return await ResolveAsync(baseType, ParseInt(row[3]), null, cancellationToken);
        }

        if (row[4] != "")
        {
            ServerType element = await ResolveAsync(ParseOid(row[4]), modifier, null, cancellationToken);
            var array = new Column("", ColumnType.Array)
            {
                TypeText = text,
                Element = element.Column,
                HasUnknownType = element.Column.Labels.Count == 0 && !DebeziumTypes.Contains(row[8]),
            };
            return new ServerType(array, IsMoney: false, element, delimiter);
        }

        Column column = oid == Money ? new("", ColumnType.Decimal) { Length = 19, Scale = ParseInt(row[6]) } : Describe(oid, modifier);
        if (row[7] == "t")
        {
            // Debezium lists the labels in the order of their creation, even after ADD VALUE ... BEFORE.
            List<string[]> labels = await connection.QueryAsync(
                $"SELECT enumlabel FROM pg_enum WHERE enumtypid = {oid} ORDER BY oid",
                cancellationToken
            );
            column = column with { Labels = labels.ConvertAll(label => label[0]) };
        }

        return new ServerType(
            column with
            {
                TypeText = text,
                HasUnknownType = row[7] != "t" && !DebeziumTypes.Contains(row[8]),
            },
            oid == Money,
            null,
            delimiter
        );
    }
}
