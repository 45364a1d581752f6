namespace Barnabas.Connect.Tests.MySql.Binlog;

/// <summary>SQL expressions for every kind of value in MySQL's binary JSON, and for every kind of partial update.</summary>
internal static class JsonSamples
{
    public const string Original =
        """JSON_OBJECT('a', 1, 'list', JSON_ARRAY(1, 'two', JSON_OBJECT('x y', 'long text'), 4), 'é"', 'abc', 'pad', REPEAT('p', 300))""";

    public static readonly string[] Documents =
    [
        "'null'",
        "'true'",
        "'\"é😀\"'",
        "'-5'",
        "'{}'",
        "'[[], {}, null, false]'",
        "'[32767, -32768, 32768, 65535, -2147483648, 2147483648, -9223372036854775808, 18446744073709551615]'",
        "JSON_ARRAY(CAST(65535 AS UNSIGNED), CAST(4294967295 AS UNSIGNED))",
        "'[0.0, -0.0, 1.0, 0.1, 1e14, 1e15, 1e16, 1.5e15, 123456789012345678.0, 1234567890123456.7, 1e-5, 1e-15, 1e-16, 5e-324]'",
        "'[-1.2345678901234567e-15, 1.2345678901234567e-14, 1.7976931348623157e308, -1.5e-20, 100.0, 1234567890123456.0]'",
        """JSON_OBJECT('bb', 1, 'a', 2, '', 3, 'q"\\', CONVERT(X'00011F080C0A0D092F7FE280A8' USING utf8mb4))""",
        "JSON_ARRAY(12.50, -0.001, 0.00, 12345678901234567890123456789012345.123456789012345678901234567890, CAST(5 AS DECIMAL(20,2)))",
        "JSON_ARRAY(DATE'2024-02-29', TIME'-838:59:58.5', TIME'01:02:03', TIMESTAMP'9999-12-31 23:59:59.999999', FROM_UNIXTIME(1))",
        "JSON_ARRAY(X'CAFE', b'101', CAST('' AS BINARY), CAST(REPEAT('x', 57) AS BINARY), CAST(REPEAT('x', 200) AS BINARY))",
        "JSON_OBJECT('big', REPEAT('x', 70000), 'list', JSON_ARRAY(REPEAT('y', 70000), -70000, CAST(70000 AS UNSIGNED), 1, "
            + "true), 'n', 70000)",
        "CONCAT(REPEAT('[', 100), REPEAT(']', 100))",
    ];

    public static readonly string[] Updates =
    [
        "JSON_SET(j, '$.a', 2)",
        "JSON_SET(j, '$.list[2].\"x y\"', 'short')",
        "JSON_REPLACE(j, '$.list[last]', 5, '$.list[last-2]', 'to')",
        """JSON_SET(j, '$."é\\""', 'x')""",
        "JSON_SET(j, '$.b', JSON_ARRAY(1.5), '$.b[1]', null, '$.zzzzz', 1, '$.\"\"', 0)",
        "JSON_SET(j, '$.list[99]', 'end')",
        "JSON_SET(j, '$.a[0]', 7)",
        "JSON_SET(j, '$.list[last-99]', 'start')",
        "JSON_SET(j, '$.a[1]', 8)",
        "JSON_REMOVE(j, '$.list[0]', '$.list[last]', '$.b')",
        "JSON_SET(j, '$[0].a', 'a longer value')",
        "JSON_REMOVE(JSON_SET(j, '$.c', 1), '$.a')",
        "JSON_SET(j, '$.missing.x', 1)",
        "NULL",
    ];
}
