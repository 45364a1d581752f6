using System.Globalization;

namespace Barnabas.Conformance.Capture;

/// <summary>
/// Changes rows and tables at random. Every update increments the row's <c>version</c>, so that a replay notices a lost or repeated
/// change even if a later change hides it. Owned by one thread; several instances may share a database.
/// </summary>
internal sealed class RandomWorkload(TestDatabase database, int seed, bool changesSchema)
{
    /// <summary>A table without a primary key.</summary>
    public const string Events = "events";

    private const string Orders = "orders";
    private const int InitialRows = 5000,
        MaxTables = 6;

    private readonly Random _random = new(seed);

    // Each instance has a separate range of keys, which it never reuses.
    private long _nextId = changesSchema ? 1_000_000_000 : 2_000_000_000;

    /// <summary>The batches of statements that have succeeded.</summary>
    public int Batches { get; private set; }

    /// <summary>Creates the first tables, with rows for the initial snapshot.</summary>
    public static void Prepare(TestDatabase database)
    {
        var rows = string.Join(',', Enumerable.Range(1, InitialRows).Select(id => $"({id},0,'initial')"));
        database.Query($"{CreateTable(database, Orders)}; INSERT INTO shop.{Orders} VALUES {rows}");
        database.Query($"{CreateTable(database, Events)}; INSERT INTO shop.{Events} SELECT * FROM shop.{Orders} WHERE id <= 500");
    }

    /// <summary>Returns the statements that create a table.</summary>
    public static string CreateTable(TestDatabase database, string name) =>
        $"CREATE TABLE shop.{name} (id BIGINT NOT NULL {(name == Events ? "" : "PRIMARY KEY")}, version INT, note VARCHAR(200))"
        + (database.IsPostgreSql ? $"; ALTER TABLE shop.{name} REPLICA IDENTITY FULL" : "");

    /// <summary>Returns the columns of each table.</summary>
    public static ILookup<string, string> ReadSchema(TestDatabase database) =>
        database
            .Query(
                "SELECT table_name, column_name FROM information_schema.columns WHERE table_schema = 'shop' ORDER BY 1, ordinal_position"
            )
            .Select(row => row.Split('|'))
            .ToLookup(row => row[0], row => row[1]);

    public void Run(CancellationToken cancellationToken)
    {
        while (!cancellationToken.WaitHandle.WaitOne(40))
        {
            try
            {
                // A statement that a crash has interrupted may have been applied or not, so the schema is read each time.
                var tables = ReadSchema(database).ToArray();
                var transactions = string.Concat(Enumerable.Range(0, 8).Select(_ => CreateTransaction(tables)));
                database.Query(changesSchema && _random.Next(3) == 0 ? transactions + CreateDdl(tables) : transactions);
                Batches++;
            }
            catch (InvalidOperationException)
            {
                // The server is down, a deadlock occurred, or the other instance has changed a table.
            }
        }
    }

    private string CreateTransaction(IGrouping<string, string>[] tables) =>
        $"BEGIN; {CreateDml(Pick(tables))}; "
        + (_random.Next(6) == 0 ? $"SAVEPOINT s; {CreateDml(Pick(tables))}; ROLLBACK TO SAVEPOINT s; " : "")
        + $"{CreateDml(Pick(tables))}; {(_random.Next(8) == 0 ? "ROLLBACK" : "COMMIT")};\n";

    private string CreateDml(IGrouping<string, string> table)
    {
        var (name, some) = ($"shop.{table.Key}", $"id % 499 = {_random.Next(499)}");
        var assignment = table.Count() > 3 ? $"{table.Last()} = {_random.Next()}" : $"note = 'note {_random.Next()}'";
        return _random.Next(10) switch
        {
            < 4 => $"INSERT INTO {name} (id, version, note) VALUES "
                + string.Join(',', Enumerable.Range(0, _random.Next(1, 20)).Select(_ => $"({_nextId++},0,'订单 {_random.Next()}')")),
            < 8 => $"UPDATE {name} SET version = version + 1, {assignment} WHERE {some}",
            8 => $"UPDATE {name} SET version = version + 1, id = -id WHERE {some}",
            _ => $"DELETE FROM {name} WHERE {some}",
        };
    }

    private string CreateDdl(IGrouping<string, string>[] tables)
    {
        var (table, suffix) = (Pick(tables), (_nextId++).ToString(CultureInfo.InvariantCulture));
        var (name, isPermanent) = ($"shop.{table.Key}", table.Key is Orders or Events);
        return _random.Next(7) switch
        {
            0 or 1 when tables.Length < MaxTables => CreateTable(database, $"t{suffix}"),
            2 when !isPermanent => $"TRUNCATE TABLE {name}",
            3 when !isPermanent => $"ALTER TABLE {name} RENAME TO {(database.IsPostgreSql ? "" : "shop.")}t{suffix}",
            4 when !isPermanent => $"DROP TABLE {name}",
            _ when table.Count() > 4 => $"ALTER TABLE {name} DROP COLUMN {table.ElementAt(3)}",
            _ => $"ALTER TABLE {name} ADD COLUMN c{suffix} INT",
        };
    }

    private T Pick<T>(T[] items) => items.Length > 0 ? items[_random.Next(items.Length)] : throw new InvalidOperationException("no table");
}
