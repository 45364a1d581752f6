namespace Barnabas.Connect.Tests.Formats;

/// <summary>The tables and the changes on which the capture is compared with Debezium.</summary>
internal static class DebeziumScenarios
{
    // Each row of "kinds" is read by the snapshot, and then inserted again under another key, so that both paths render each value.
    public const string MariaDbTables = """
        SET sql_mode = '', time_zone = '+00:00';
        CREATE TABLE kinds (
            id INT PRIMARY KEY, tiny TINYINT(1), utiny TINYINT UNSIGNED, medium MEDIUMINT, uint INT UNSIGNED, big BIGINT,
            ubig BIGINT UNSIGNED, price DECIMAL(10,2), wide DECIMAL(65,30), single FLOAT, dbl DOUBLE, day DATE, span TIME(1), dt0 DATETIME,
            dt3 DATETIME(3), dt6 DATETIME(6), ts0 TIMESTAMP NULL, ts3 TIMESTAMP(3) NULL, yr YEAR, choice ENUM('a','b'),
            flags SET('x','y','z'), bit1 BIT(1), bit10 BIT(10), chars CHAR(5), latin VARCHAR(9) CHARACTER SET latin1, body TEXT,
            fixed BINARY(4), bytes BLOB, doc JSON, spot POINT, shape GEOMETRY);
        INSERT INTO kinds VALUES
            (1, 2, 255, -8388608, 4294967295, -9223372036854775808, 18446744073709551615, 12.5, -12345678901234567890123456789012345.5, 1.1,
            1e100, '1969-12-31', '-00:00:01.5', '9999-12-31 23:59:59', '2024-02-29 12:00:00.12', '1900-01-01 00:00:00.000001',
            '2038-01-19 03:14:07', '2024-02-29 12:00:00.12', 2155, 'b', 'x,z', 1, 513, 'ab', 'é€', '"\\\n\Z订😀', x'0102', x'00ff80',
            '{"a": [1]}', POINT(1, 2.5), ST_GeomFromText('LINESTRING(0 0,1 1)', 4326)),
            (2, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0.001, '0000-00-00', '838:59:59', '0000-00-00', '0000-00-00', '0000-00-00', '0000-00-00',
            '2000-01-01', 1901, 'a', '', 0, 1, '', '', '', '', '', '[]', NULL, NULL);
        INSERT INTO kinds (id) VALUES (3);
        CREATE TABLE pairs (n INT, name VARCHAR(9), note TEXT, PRIMARY KEY (name, n));
        CREATE TABLE log (line TEXT, day DATE NOT NULL);
        """;

    public const string MariaDbChanges = """
        SET sql_mode = '';
        UPDATE kinds SET id = id + 10;
        INSERT INTO pairs VALUES (1, 'a', 'x'), (2, 'b', 'x'), (3, '订单', 'x'), (4, '"', 'x'), (5, '😀', 'x'), (6, 'f', 'x');
        UPDATE pairs SET note = 'y' WHERE n < 3;
        UPDATE pairs SET n = 7 WHERE n = 2;
        DELETE FROM pairs WHERE n = 1;
        INSERT INTO log VALUES ('one', '2024-01-01'), ('two', '0000-00-00');
        DELETE FROM log WHERE line = 'one';
        ALTER TABLE log ADD extra INT;
        TRUNCATE log;
        INSERT INTO log VALUES ('three', '2024-01-01', 3);
        """;

    public const string PostgreSqlTables = """
        CREATE TYPE mood AS ENUM ('sad', 'ok');
        CREATE TABLE kinds (
            id int PRIMARY KEY, flag bool, small int2, big int8, single float4, dbl float8, chars char(4), body text, bytes bytea,
            doc jsonb, uid uuid, day date, t3 time(3), t6 time, tz timetz, dt0 timestamp(0), dt3 timestamp(3), dt6 timestamp,
            ts timestamptz, ts3 timestamptz(3), span interval, bit1 bit, bit10 bit(10), bits varbit, ints int[], texts text[],
            feeling mood, address inet, range int4range, spot point, words tsvector);
        INSERT INTO kinds VALUES
            (1, true, -32768, 9223372036854775807, 1.1, 1e100, 'ab', E'"\\\n订😀', '\x00ff80', '{"a":[1]}',
            'a0eebc99-9c0b-4ef8-bb6d-6bb9bd380a11', '1969-12-31', '12:00:00.12', '23:59:59.999999', '01:00:00.5+02', '2024-02-29 12:00:00',
            '2024-02-29 12:00:00.12', '1900-01-01 00:00:00.000001', '2024-02-29 12:00:00.12+08', '2024-02-29 12:00:00.12+08',
            '1 year 2 months -3 days 04:05:06.5', '1', '1000000001', '101', '{1,NULL}', '{"a b",NULL}', 'ok', '10.0.0.1/8', '[1,5)',
            '(1,2)', 'a b');
        INSERT INTO kinds (id, single, dbl, day, dt6, ts, bit10, ints) VALUES
            (2, 'NaN', '-Infinity', '0044-03-15 BC', 'infinity', '-infinity', '0000000001', '{}'),
            (3, 0, 0.001, 'infinity', '-infinity', '2000-01-01 00:00:00+00', '0000000000', NULL);
        CREATE TABLE numbers (id int PRIMARY KEY, price numeric(10,2), free numeric);
        INSERT INTO numbers VALUES (1, 12.5, -1.290), (2, 'NaN', 'NaN'), (3, 0, 100.0);
        CREATE TABLE pairs (n int, name text, note text, required int NOT NULL, PRIMARY KEY (name, n));
        CREATE TABLE toast (id int PRIMARY KEY, n int, body text, bytes bytea, texts text[]);
        ALTER TABLE toast ALTER body SET STORAGE EXTERNAL, ALTER bytes SET STORAGE EXTERNAL, ALTER texts SET STORAGE EXTERNAL;
        CREATE TABLE log (line text);
        ALTER TABLE log REPLICA IDENTITY FULL;
        """;

    public const string PostgreSqlChanges = """
        UPDATE kinds SET id = id + 10;
        UPDATE numbers SET id = id + 10;
        INSERT INTO pairs VALUES (1, 'a', 'x', 1), (2, 'b', 'x', 1), (3, '订单', 'x', 1), (4, '"', 'x', 1), (5, '😀', 'x', 1);
        UPDATE pairs SET note = 'y' WHERE n < 3;
        UPDATE pairs SET n = 7 WHERE n = 2;
        DELETE FROM pairs WHERE n = 1;
        INSERT INTO toast VALUES (1, 1, repeat('x', 3000), repeat('y', 3000)::bytea, ARRAY[repeat('z', 3000)]);
        UPDATE toast SET n = 2;
        UPDATE toast SET id = 2;
        INSERT INTO log VALUES ('one');
        UPDATE log SET line = 'two';
        DELETE FROM log;
        TRUNCATE log;
        """;
}
