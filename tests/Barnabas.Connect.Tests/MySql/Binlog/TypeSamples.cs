using Barnabas.Connect.Capture.Rows;

namespace Barnabas.Connect.Tests.MySql.Binlog;

/// <summary>Every column type with extreme values, as one wide table, so that each list of the table map skips other types.</summary>
internal static class TypeSamples
{
    /// <summary>Returns the statements that create and fill table <c>t</c>. A column with few values is NULL in the later rows.</summary>
    public static string[] CreateTable(IEnumerable<(string Type, string[] Values)> samples)
    {
        var columns = samples.ToList();
        var rows = Enumerable
            .Range(0, columns.Max(column => column.Values.Length) + 1)
            .Select(row => $"({row},{string.Join(',', columns.Select(column => column.Values.ElementAtOrDefault(row) ?? "NULL"))})");
        var definitions = columns.Select(
            (column, i) => $"`{i} {column.Type[..Math.Min(column.Type.Length, 30)].Trim()}` {column.Type} NULL"
        );
        return
        [
            $"CREATE TABLE t (id INT PRIMARY KEY, {string.Join(',', definitions)}) ENGINE=MyISAM",
            $"INSERT INTO t VALUES {string.Join(',', rows)}",
        ];
    }

    /// <summary>Adds what the binlog lacks, from the type in the name of a column of <see cref="CreateTable"/>.</summary>
    public static Column Adjust(Column column) =>
        column.Name.Split(' ')[^1] switch
        {
            "UUID" => column with { Type = ColumnType.Uuid },
            "INET4" or "INET6" => column with { Type = ColumnType.Text },
            [.., '(', var scale, ')'] when column.Name.Contains("TIME", StringComparison.Ordinal) => column with { Scale = scale - '0' },
            _ => column,
        };

    public static IEnumerable<(string Type, string[] Values)> GetAll(bool isMariaDb) =>
        [.. GetNumbers(), .. GetTimes(), .. GetStrings(), .. isMariaDb ? GetMariaDbTypes() : [("JSON", JsonSamples.Documents)]];

    public static IEnumerable<(string Type, string[] Values)> GetTimes()
    {
        yield return ("DATE", Quote("0000-00-00", "0001-01-01", "9999-12-31", "2024-02-29", "2024-02-31", "2024-00-15", "1582-10-10"));
        for (var scale = 0; scale <= 6; scale++)
        {
            var (nines, one) = (new string('9', scale), scale == 0 ? "" : "1".PadLeft(scale, '0'));
            yield return (
                $"TIME({scale})",
                Quote(
                    "00:00:00",
                    "838:59:59",
                    "-838:59:59",
                    $"-00:00:00.{one}",
                    $"-00:00:01.{nines}",
                    $"-00:00:00.{nines}",
                    $"00:00:00.{one}",
                    $"-838:59:58.{nines}",
                    "-00:00:01.5",
                    $"100:20:30.{nines}"
                )
            );
            yield return (
                $"DATETIME({scale})",
                Quote(
                    "0000-00-00 00:00:00",
                    $"9999-12-31 23:59:59.{nines}",
                    $"0001-01-01 00:00:00.{one}",
                    "2024-03-10 02:30:00",
                    "1969-12-31 23:59:59",
                    "2024-00-00 01:02:03",
                    "2024-02-31 01:02:03"
                )
            );
            yield return (
                $"TIMESTAMP({scale})",
                Quote("0000-00-00 00:00:00", $"1970-01-01 00:00:01.{one}", $"2038-01-19 03:14:07.{nines}", "2024-02-29 12:00:00")
            );
        }
    }

    private static IEnumerable<(string Type, string[] Values)> GetNumbers()
    {
        yield return ("YEAR", ["0", "1901", "2155"]);
        yield return ("BIT(1)", ["0", "1"]);
        foreach (var (type, bits) in new[] { ("TINYINT", 8), ("SMALLINT", 16), ("MEDIUMINT", 24), ("INT", 32), ("BIGINT", 64) })
        {
            var half = Int128.One << (bits - 1);
            yield return (type, [$"{-half}", "-1", "0", $"{half - 1}"]);
            yield return ($"{type} UNSIGNED", ["0", $"{half}", $"{(2 * half) - 1}"]);
            yield return ($"BIT({bits})", ["0", $"{half + 1}", $"{(2 * half) - 1}"]);
            yield return ($"BIT({bits - 3})", ["1", $"{(half / 4) - 2}"]);
        }

        yield return ("INT(8) ZEROFILL", ["0", "42"]);
        yield return ("FLOAT", ["1.1", "16777215", "-3.402823466e38", "1.17549435e-38", "1e-45", "0.1234567", "-0e0"]);
        yield return ("FLOAT(7,2) ZEROFILL", ["12345.67", "0.01"]);
        yield return ("DOUBLE", ["0.1", "-1.7976931348623157e308", "2.2250738585072014e-308", "5e-324", "0.30000000000000004", "-0e0"]);
        yield return ("DOUBLE(20,3)", ["1234567890123.456", "-0.001"]);
        yield return ("DECIMAL(10,2) ZEROFILL", ["0", "12.5"]);
        foreach (var (whole, scale) in Enumerable.Range(0, 20).Select(i => (i, 19 - i)).Concat([(65, 0), (35, 30), (1, 0), (0, 1), (9, 9)]))
        {
            var (nines, smallest) = (
                $"0{new string('9', whole)}.{new string('9', scale)}",
                scale == 0 ? "1" : $"0.{"1".PadLeft(scale, '0')}"
            );
            var mixed = $"0{string.Concat(Enumerable.Repeat("1020304050", 7))[..whole]}.{"000123456789012345678901234567"[..scale]}";
            yield return (
                $"DECIMAL({whole + scale},{scale})",
                Quote("0", "-0.0", nines, $"-{nines}", smallest, $"-{smallest}", $"-{mixed}")
            );
        }
    }

    private static IEnumerable<(string Type, string[] Values)> GetStrings()
    {
        var texts = Quote("", "a ", " é€", "订单😀");
        yield return ("POINT", ["POINT(1, -2.5)", "ST_GeomFromText('POINT(1 2)', 4326)"]);
        yield return ("CHAR(0)", ["''"]);
        yield return ("CHAR(63)", texts);
        yield return ("CHAR(255)", [.. texts, "REPEAT('😀', 255)"]);
        yield return ("CHAR(255) CHARSET latin1", [.. texts[..3], "REPEAT('é', 255)"]);
        yield return ("CHAR(128) CHARSET ucs2", texts[..3]);
        yield return ("CHAR(4) CHARSET utf32", texts);
        yield return ("VARCHAR(255) CHARSET latin1", [.. texts[..3], "X'818D8F909D'"]);
        yield return ("VARCHAR(64)", [.. texts, "REPEAT('😀', 64)"]);
        yield return ("GEOMETRY", ["ST_GeomFromText('POLYGON((0 0, 1 0, 1 1, 0 0))')"]);
        yield return ("VARCHAR(9) CHARSET gbk", ["'订单'"]);
        yield return ("BINARY(4)", ["''", "X'0100'", "X'00000020'", "X'FFFEFDFC'"]);
        yield return ("VARBINARY(300)", ["''", "X'FF0000'", "REPEAT(X'80', 300)"]);
        foreach (var size in new[] { "TINY", "", "MEDIUM", "LONG" })
        {
            var length = size switch
            {
                "TINY" => 255,
                "" => 65_535,
                _ => 70_000,
            };
            yield return ($"{size}BLOB", ["''", "X'00FF00'", $"REPEAT(X'FE', {length})"]);
            yield return ($"{size}TEXT", texts);
        }

        string Labels(int count) => string.Join(',', Enumerable.Range(1, count).Select(i => $"'v{i}'"));
        yield return ("ENUM('a','é','it''s') CHARSET latin1", ["'a'", "'é'", "3", "'invalid'"]);
        yield return ($"SET({Labels(64)})", ["''", "'v1,v64'", "18446744073709551615"]);
        yield return ($"ENUM({Labels(300)})", ["'v300'", "'v256'"]);
        yield return ($"SET({Labels(17)}) CHARSET gbk", ["'v17,v9'"]);
        yield return ($"SET({Labels(33)})", ["'v33'"]);
    }

    private static IEnumerable<(string Type, string[] Values)> GetMariaDbTypes() =>
        [
            ("JSON", Quote("{\"b\":1,  \"a\":[]}")),
            (
                "UUID",
                Quote(
                    "123e4567-e89b-12d3-a456-426655440000",
                    "00000000-0000-0000-0000-000000000000",
                    "ffffffff-ffff-ffff-ffff-ffffffffffff",
                    "0190163d-8694-739b-aea5-966c26f8ad91",
                    "9b2f6c1e-4a7d-4c3b-8e5f-0a1b2c3d4e5f"
                )
            ),
            ("INET4", Quote("0.0.0.0", "10.0.0.0", "255.1.2.3")),
            (
                "INET6",
                Quote(
                    "::",
                    "::1",
                    "1::",
                    "::ffff:1.2.3.4",
                    "::1.2.3.4",
                    "::0.0.1.2",
                    "2001:db8:0:1:1:1:1:1",
                    "1:0:0:2:0:0:3:4",
                    "1:0:2:0:0:0:3:0",
                    "ffff:ffff:ffff:ffff:ffff:ffff:ffff:ffff",
                    "::fffe:1:2",
                    "::ffff:0:0",
                    "0:1:2:3:4:5:6:7",
                    "1:2:3:4:5:6:7:0"
                )
            ),
            ("VARCHAR(254) COMPRESSED CHARSET latin1", ["''", "'é'", "REPEAT('é', 254)"]),
            ("VARCHAR(255) COMPRESSED CHARSET latin1", ["''", "'é'", "REPEAT('é', 255)"]),
            ("TEXT COMPRESSED", ["''", "'a'", "REPEAT('订单', 5000)"]),
            ("LONGBLOB COMPRESSED", ["X'00'", "REPEAT(X'00FF', 100000)"]),
            ("VARCHAR(5) COLLATE uca1400_ai_ci", ["'😀'"]),
        ];

    private static string[] Quote(params string[] values) => [.. values.Select(value => $"'{value}'")];
}
