using System.Text;
using Barnabas.Connect.Capture.PostgreSql.Values;
using Barnabas.Connect.Capture.Rows;

namespace Barnabas.Connect.Tests.PostgreSql;

/// <summary>Checks that every type has the same exact value in the stream and in a snapshot.</summary>
[Collection(TestDatabase.Collection)]
public sealed class TypeTests
{
    private static readonly (string Type, string Input, string Expected)[] Values =
    [
        ("boolean", "true", "1"),
        ("boolean", "false", "0"),
        ("smallint", "-32768", "-32768"),
        ("integer", "2147483647", "2147483647"),
        ("bigint", "-9223372036854775808", "-9223372036854775808"),
        ("oid", "4294967295", "4294967295"),
        ("numeric(10,2)", "12.5", "'12.50'"),
        ("numeric(5,0)", "-0.4", "'0'"),
        ("numeric", "-0.00100", "'-0.00100'"),
        ("numeric", "1e400", $"'1{new string('0', 400)}'"),
        ("numeric", "NaN", "'NaN'"),
        ("numeric", "inf", "'Infinity'"),
        ("numeric", "-inf", "'-Infinity'"),
        ("real", "1.1", "1.1"),
        ("real", "3.4028235e38", "3.4028235E+38"),
        ("real", "1e-45", "1E-45"),
        ("real", "NaN", "NaN"),
        ("float8", "0.30000000000000004", "0.30000000000000004"),
        ("float8", "5e-324", "5E-324"),
        ("float8", "-0", "-0"),
        ("float8", "1.7976931348623157e308", "1.7976931348623157E+308"),
        ("float8", "inf", "Infinity"),
        ("real", "-inf", "-Infinity"),
        ("money", "0", "'0.00'"),
        ("money", "-0.05", "'-0.05'"),
        ("money", "1234567.8", "'1234567.80'"),
        ("money", "-92233720368547758.08", "'-92233720368547758.08'"),
        ("text", "", "''"),
        ("text", @"\N", @"'\N'"),
        ("text", "a\tb\nc\r\b\f\v\u0001\\.\\", "'a\tb\nc\r\b\f\v\u0001\\.\\'"),
        ("text", "订单😀", "'订单😀'"),
        ("char(4)", "a", "'a   '"),
        ("varchar(8)", "NULL", "'NULL'"),
        ("name", "n", "'n'"),
        ("bytea", @"\x", "0x"),
        ("bytea", @"\x005cff0a", "0x005CFF0A"),
        ("date", "2024-02-29", "2024/2/29+0"),
        ("date", "0044-03-15 BC", "-43/3/15+0"),
        ("date", "4714-11-24 BC", "-4713/11/24+0"),
        ("date", "5874897-12-31", "5874897/12/31+0"),
        ("date", "infinity", "positiveinfinity"),
        ("date", "-infinity", "negativeinfinity"),
        ("time", "24:00:00", "86400000000"),
        ("time(3)", "00:00:01.12", "1120000"),
        ("time", "00:00:00.000001", "1"),
        ("timetz", "12:00:00+05:30", "23400000000"),
        ("timetz", "00:00:00+15:59:59", "28801000000"),
        ("timetz", "24:00:00-15:59", "57540000000"),
        ("timestamp", "2024-03-10 02:30:00.5", "2024/3/10+9000500000"),
        ("timestamp(0)", "0001-01-01 00:00:01 BC", "0/1/1+1000000"),
        ("timestamp", "294276-12-31 23:59:59.999999", "294276/12/31+86399999999"),
        ("timestamp", "-infinity", "negativeinfinity"),
        ("timestamptz", "2024-01-01 07:59:59.12+08", "2023/12/31+86399120000"),
        ("timestamptz", "infinity", "positiveinfinity"),
        ("timestamptz", "0044-03-15 12:00:00+00 BC", "-43/3/15+43200000000"),
        ("timestamptz", "1800-01-01 00:00+00", "1800/1/1+0"),
        ("interval", "0", "0m0d0"),
        ("interval", "P1Y2M3DT4H5M6.5S", "14m3d14706500000"),
        ("interval", "PT-0.000001S", "0m0d-1"),
        ("interval", "P-1Y-2M3DT-4H-5M-6.5S", "-14m3d-14706500000"),
        ("interval day", "P-2147483648D", "0m-2147483648d0"),
        ("interval", "P178956970Y7MT2147483647H", "2147483647m0d7730941129200000000"),
        ("uuid", "A0EEBC999C0B4EF8BB6D6BB9BD380A11", "'a0eebc99-9c0b-4ef8-bb6d-6bb9bd380a11'"),
        ("json", "{\"b\": \"\\n\",\n\"a\":1}", "'{\"b\": \"\\n\",\n\"a\":1}'"),
        ("jsonb", "{\"b\":1e2,\"a\":null}", "'{\"a\": null, \"b\": 100}'"),
        ("bit(1)", "1", "'1'"),
        ("bit(10)", "0100000001", "'0100000001'"),
        ("varbit", "", "''"),
        ("mood", "so so", "'so so'"),
        ("price", "1.5", "'1.50'"),
        ("discount", "2", "'2.00'"),
        ("pair", "{1,2}", "[1, 2]"),
        ("int[]", "{}", "[]"),
        ("int[]", "{{1,NULL},{3,4}}", "[[1, null], [3, 4]]"),
        ("int[]", "[-1:0][2:2]={{1},{2}}", "[[1], [2]]"),
        ("int[]", "{{{{{{6}}}}}}", "[[[[[[6]]]]]]"),
        ("text[]", """{"NULL",NULL,"","a,b","{}","\"\\"," ",[=}""", """['NULL', null, '', 'a,b', '{}', '"\', ' ', '[=']"""),
        ("text[]", """{{"}",x},{"{",","}}""", "[['}', 'x'], ['{', ',']]"),
        ("bytea[]", """{"\\x00ff"}""", "[0x00FF]"),
        ("money[]", "{-1000}", "['-1000.00']"),
        ("numeric(4,1)[]", "{1,NaN}", "['1.0', 'NaN']"),
        ("timestamptz[]", """{"0001-01-01 00:00+00 BC",infinity}""", "[0/1/1+0, positiveinfinity]"),
        ("jsonb[]", """{"{\"a\":\"\\\\\"}"}""", """['{"a": "\\"}']"""),
        ("mood[]", """{"so so",ok}""", "['so so', 'ok']"),
        ("price[]", "{1}", "['1.00']"),
        ("pair[]", """{"{1,2}",NULL}""", "[[1, 2], null]"),
        ("box[]", "{(1,1),(0,0);(2,2),(1,1)}", "['(1,1),(0,0)', '(2,2),(1,1)']"),
        ("point", "(1.5,2)", "'(1.5,2)'"),
        ("inet", "10.0.0.1", "'10.0.0.1'"),
        ("int2vector", "1 2", "'1 2'"),
        ("xml", "<a/>", "'<a/>'"),
        ("tstzrange", "[2024-01-01 08:00+08,)", "'[\"2024-01-01 00:00:00+00\",)'"),
        ("address", "(x,1)", "'(x,1)'"),
    ];

    [Fact]
    public async Task Extreme_values_are_exact_whatever_the_output_settings_of_the_database_are()
    {
        using var database = new TestDatabase(
            $"""
            CREATE TYPE mood AS ENUM ('ok', 'so so'); CREATE TYPE address AS (street text, number int);
            CREATE DOMAIN price AS numeric(8, 2); CREATE DOMAIN discount AS price; CREATE DOMAIN pair AS int[];
            CREATE TABLE t (id int PRIMARY KEY, {string.Join(", ", Values.Select((value, i) => $"c{i} {value.Type}"))})
            """
        );
        string[] odd =
        [
            "TimeZone = 'Asia/Kathmandu'",
            "DateStyle = 'German, DMY'",
            "IntervalStyle = sql_standard",
            "bytea_output = escape",
            "extra_float_digits = -10",
            "standard_conforming_strings = off",
            "quote_all_identifiers = on",
            "array_nulls = on",
        ];
        database.Query(string.Concat(odd.Select(setting => $"ALTER DATABASE {database.Name} SET {setting};")));
        await using var stream = await database.StartAsync();
        static string[] Describe(Change change) =>
            [.. change.Table.Columns.Select((column, i) => RowText.Describe(change.After!, i, column))];
        List<string[]> streamed = [];
        var definition = "";
        stream.OnChange = change =>
        {
            streamed.Add(Describe(change));
            definition = RowText.Describe(change.Table);
            return default;
        };

        stream.Run(
            $"INSERT INTO t VALUES (1, {string.Join(", ", Values.Select(value => $"$v${value.Input}$v$"))}); INSERT INTO t VALUES (2)"
        );
        await using var view = await stream.OpenViewAsync(new TableName("public", "t"));
        await using var reader = (await view.ReadAsync(new TableName("public", "t"), null, default))!;
        List<string[]> read = [];
        while (await reader.MoveNextAsync(default))
        {
            read.Add(Describe(reader.Current));
        }

        Assert.Equal(
            [
                ["1", .. Values.Select(value => value.Expected)],
                ["2", .. Values.Select(_ => "null")],
            ],
            streamed
        );
        Assert.Equal(streamed, read);
        Assert.Equal(definition, RowText.Describe(reader.Current.Table));
        Assert.Equal(definition, RowText.Describe(Assert.Single(await database.Source.DescribeTablesAsync(default))));
        Assert.All(
            [
                "numeric(10,2)=Decimal(10,2)",
                "numeric=Decimal(0,)",
                "numeric(8,2)=Decimal(8,2)",
                "time(3) without time zone=Time(0,3)",
                "timestamp with time zone=Timestamp(0,6)",
                "bit(10)=BitString(10,0)",
                "smallint=Integer(2,0)",
                "jsonb=Json",
                "uuid=Uuid",
                "numeric(4,1)[]=Array(0,0) of numeric(4,1)=Decimal(4,1)",
                "public.mood=Text",
                "money=Decimal(19,2)",
            ],
            expected => Assert.Contains(expected, definition)
        );
    }

    [Theory]
    [InlineData("LATIN1", "café")]
    [InlineData("EUC_JP", "表ソ")]
    public async Task Names_and_values_of_another_encoding_are_UTF_8(string encoding, string text)
    {
        using var database = new TestDatabase(
            $"CREATE TABLE {text} ({text} text PRIMARY KEY, list text[])",
            $"ENCODING {encoding} TEMPLATE template0"
        );
        await using var stream = await database.StartAsync();

        Assert.Equal([$"Insert {text} ('{text}', ['{text}'])"], stream.Run($"INSERT INTO {text} VALUES ('{text}', '{{{text}}}')"));
        Assert.Equal(text, stream.Table!.Columns[0].Name);
        Assert.Equal([$"Read {text} ('{text}', ['{text}'])"], await stream.SnapshotAsync(text));
    }

    [Fact]
    public async Task Invalid_text_in_an_SQL_ASCII_database_stops_the_capture()
    {
        using var database = new TestDatabase("CREATE TABLE t (id text PRIMARY KEY)", "ENCODING SQL_ASCII TEMPLATE template0");
        await using var stream = await database.StartAsync();

        var failure = Assert.Throws<ConnectException>(() => stream.Run(@"INSERT INTO t VALUES (E'\xff')"));

        Assert.Contains("cannot be converted to UTF-8", failure.Message);
        await Assert.ThrowsAsync<ConnectException>(() => stream.SnapshotAsync("t"));
    }

    [Theory]
    [InlineData("¥-1,234", 0, "'-1234'")]
    [InlineData("(1.234,500 د.ك.)", 3, "'-1234.500'")]
    public void Money_of_other_locales_has_their_fractional_digits(string text, int scale, string expected)
    {
        var type = new ServerType(new Column("c", ColumnType.Decimal) { Scale = scale }, IsMoney: true);
        var row = new Row();
        row.Reset(1);

        ValueParser.Parse(Encoding.UTF8.GetBytes(text), type, row, 0);

        Assert.Equal(expected, RowText.Describe(row, 0, type.Column));
    }

    [Fact]
    public void Corrupt_text_fails_only_with_an_error_that_names_table_and_position()
    {
        var scalars = Enum.GetValues<ColumnType>().Where(type => type != ColumnType.Array).Select(type => new ServerType(new("", type)));
        var layout = new TableLayout(
            new TableName("public", "t"),
            [.. scalars.SelectMany(type => new[] { ("c", type), ("c", new ServerType(new("", ColumnType.Array), Element: type)) })],
            [],
            new("t")
        );
        var random = new Random(1);
        var row = new Row();
        for (var i = 0; i < 3000; i++)
        {
            var text = Encoding.UTF8.GetBytes(Values[random.Next(Values.Length)].Input + " ")[..^1];
            if (text.Length > 0)
            {
                text[random.Next(text.Length)] = "{}\"\\,-+:.9 "u8[random.Next(11)];
            }

            row.Reset(layout.Table.Columns.Length);
            var failure = Record.Exception(() => layout.Parse(text, row, random.Next(layout.Table.Columns.Length), 0x10));
            Assert.True(failure is null or ConnectException, failure?.ToString());
            Assert.Contains("public.t has a value at position 0/10", failure?.Message ?? "public.t has a value at position 0/10");
        }
    }
}
