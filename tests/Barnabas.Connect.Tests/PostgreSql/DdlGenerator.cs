namespace Barnabas.Connect.Tests.PostgreSql;

/// <summary>
/// Generates the statements between two listings. Each table has an ID, an enum and a secret column. Only the first names of a table and
/// of its secret column match <see cref="Exclusion"/>. Owned by its test.
/// </summary>
/// <remarks>It avoids the sequences that the manual lists as limits, and those for which a capture stops.</remarks>
/// <param name="seed">Determines the statements.</param>
/// <param name="publication">The publication from which tables may be removed, or null.</param>
internal sealed class DdlGenerator(int seed, string? publication)
{
    public const string Exclusion = @"public\.t\d+\.card";
    public const string Secret = "secret";

    private const int RowsPerPartition = 1000;
    private const int TableKinds = 10;
    private const int PartitionKinds = 7;

    private readonly Random _random = new(seed);
    private readonly List<Table> _tables = [];
    private Queue<int> _kinds = [];

    // The tables that the last listing had, and those of them that still have its name and membership.
    private readonly HashSet<Table> _listedTables = [];
    private readonly HashSet<Table> _unmovedTables = [];
    private readonly HashSet<int> _listedPartitions = [];
    private string _label = "first";
    private int _lastNumber;

    /// <summary>The tables that the capture must list.</summary>
    public IEnumerable<string> Names => _tables.Select(table => table.Name);

    /// <summary>Returns the statements that precede the first start. The schema <c>s</c> is not selected.</summary>
    public string CreateSetup() =>
        $"CREATE SCHEMA s; CREATE TYPE mood AS ENUM ('{_label}'); {Add(false)}; {Add(false)}; {Add(true)}; {Add(true)}";

    /// <summary>Returns transactions that only change rows.</summary>
    public string CreateWrites() => Join(_tables.Select(Write));

    /// <summary>Returns transactions with DDL. The capture must have listed its tables since the previous call.</summary>
    public string CreateChanges()
    {
        _listedTables.UnionWith(_tables);
        _unmovedTables.UnionWith(_tables);
        _listedPartitions.UnionWith(_tables.SelectMany(table => table.Partitions));
        List<string> transactions = [];
        HashSet<Table> changed = [];
        for (var count = _random.Next(3, 7); count > 0; )
        {
            // Each kind has its turn, so that a few seeds cover all of them.
            _kinds = _kinds.Count > 0 ? _kinds : new(Shuffle(Enumerable.Range(0, TableKinds + PartitionKinds)));
            var kind = _kinds.Dequeue();

            // The snapshot that one change causes would hide a missed change of the same table.
            foreach (var table in Shuffle(_tables).OrderBy(changed.Contains))
            {
                if (TryChange(table, kind) is { } sql)
                {
                    transactions.AddRange([sql, Write(_tables.Contains(table) ? table : Pick(_tables))]);
                    changed.Add(table);
                    count--;
                    break;
                }
            }
        }

        return Join(transactions);
    }

    private static string Join(IEnumerable<string> transactions) => string.Concat(transactions.Select(sql => $"BEGIN; {sql}; COMMIT;\n"));

    private static string GetBounds(int partition) =>
        $"FOR VALUES FROM ({partition * RowsPerPartition}) TO ({(partition + 1) * RowsPerPartition})";

    private string? TryChange(Table table, int kind)
    {
        var (name, isListed, isUnmoved) = (table.Name, _listedTables.Contains(table), _unmovedTables.Contains(table));
        return kind switch
        {
            0 when _tables.Count < 7 => Add(_random.Next(2) == 0),
            1 when _tables.Count > 4 && _tables.Remove(table) => $"DROP TABLE {name}",
            2 when isListed => Rename(table),
            3 when isListed => $"ALTER TABLE {name} RENAME {table.Column} TO {table.Column = $"c{++_lastNumber}"}",
            4 when isUnmoved => Replace(table),
            5 when isUnmoved && Pick(_tables) is var other && other != table && _unmovedTables.Contains(other) => Swap(table, other),
            6 when isListed => $"ALTER TABLE {name} SET SCHEMA s; {Insert($"s.{name}", table)}; ALTER TABLE s.{name} SET SCHEMA public",
            7 when publication is not null && _unmovedTables.Remove(table) => $"ALTER PUBLICATION {publication} DROP TABLE {name}",
            8 => $"ALTER TYPE mood RENAME VALUE '{_label}' TO '{_label = $"m{++_lastNumber}"}'",
            9 => $"TRUNCATE {name}",
            >= TableKinds when table.IsPartitioned => TryChangePartitions(table, kind - TableKinds),
            _ => null,
        };
    }

    private string? TryChangePartitions(Table table, int kind)
    {
        var (name, old, added) = (table.Name, Pick(table.Partitions), ++_lastNumber);
        var detach = $"ALTER TABLE {name} DETACH PARTITION s.p{old}";
        var canRemove = table.Partitions.Count > 1;
        switch (kind)
        {
            case 0:
                return AddPartition(table);
            case 1:
                table.Partitions.Add(added);
                return $"CREATE TABLE s.p{added} (LIKE {name} INCLUDING ALL); {Insert($"s.p{added}", added)}; "
                    + $"ALTER TABLE {name} ATTACH PARTITION s.p{added} {GetBounds(added)}";
            case 2 when canRemove && table.Partitions.Remove(old):
                return $"DROP TABLE s.p{old}";
            case 3 when canRemove && table.Partitions.Remove(old):
                return detach;
            case 4 when canRemove && _listedPartitions.Contains(old) && table.Partitions.Remove(old):
                _tables.Add(new Table($"p{old}", false) { Column = table.Column });
                return $"{detach}; ALTER TABLE s.p{old} SET SCHEMA public";
            case 5:
                return $"{detach}; {Insert($"s.p{old}", old)}; ALTER TABLE {name} ATTACH PARTITION s.p{old} {GetBounds(old)}";
            case 6 when _listedTables.Contains(table):
                return $"CREATE TABLE s.p{added} PARTITION OF {name} {GetBounds(added)}; {Insert(name, added)}; DROP TABLE s.p{added}";
            default:
                return null;
        }
    }

    private string Add(bool isPartitioned) => Create(new Table($"t{++_lastNumber}", isPartitioned));

    private string Create(Table table)
    {
        _tables.Add(table);
        return $"CREATE TABLE {table.Name} (id int PRIMARY KEY, mood mood, {table.Column} text)"
            + (table.IsPartitioned ? $" PARTITION BY RANGE (id); {AddPartition(table)}; {AddPartition(table)}" : "")
            + $"; {Insert(table.Name, table)}";
    }

    private string AddPartition(Table table)
    {
        table.Partitions.Add(++_lastNumber);
        return $"CREATE TABLE s.p{_lastNumber} PARTITION OF {table.Name} {GetBounds(_lastNumber)}";
    }

    private string Rename(Table table)
    {
        _unmovedTables.Remove(table);
        return $"ALTER TABLE {table.Name} RENAME TO {table.Name = $"r{++_lastNumber}"}";
    }

    private string Replace(Table table)
    {
        _tables.Remove(table);
        return $"DROP TABLE {table.Name}; {Create(new Table(table.Name, _random.Next(2) == 0))}";
    }

    private string Swap(Table left, Table right)
    {
        _unmovedTables.ExceptWith([left, right]);
        (left.Name, right.Name) = (right.Name, left.Name);
        return $"ALTER TABLE {left.Name} RENAME TO swap; ALTER TABLE {right.Name} RENAME TO {left.Name}; "
            + $"ALTER TABLE swap RENAME TO {right.Name}";
    }

    private string Write(Table table) =>
        Insert(table.Name, table)
        + (_random.Next(3) == 0 ? $"; DELETE FROM {table.Name} WHERE id = (SELECT min(id) FROM {table.Name})" : "");

    private string Insert(string name, Table table) => Insert(name, table.IsPartitioned ? Pick(table.Partitions) : 0);

    private string Insert(string name, int partition) =>
        $"INSERT INTO {name} VALUES ({(partition * RowsPerPartition) + ++_lastNumber}, '{_label}', '{Secret}')";

    private T[] Shuffle<T>(IEnumerable<T> items)
    {
        T[] result = [.. items];
        _random.Shuffle(result);
        return result;
    }

    private T Pick<T>(List<T> items) => items[_random.Next(items.Count)];

    private sealed class Table(string name, bool isPartitioned)
    {
        public string Name { get; set; } = name;

        public string Column { get; set; } = "card";

        public bool IsPartitioned => isPartitioned;

        public List<int> Partitions { get; } = [];
    }
}
