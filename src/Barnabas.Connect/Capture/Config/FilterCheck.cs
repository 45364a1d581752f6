using Barnabas.Base.Text;
using Barnabas.Connect.Capture.Rows;
using Barnabas.Connect.Capture.Sources;
using Barnabas.Connect.Config;

namespace Barnabas.Connect.Capture.Config;

/// <summary>
/// Finds the entries of <c>tables</c>, <c>tables.exclude</c> and <c>columns.exclude</c> that have no effect. An entry that resembles an
/// existing name is a mistake, and therefore an error. Any other may be meant for a future table, and is a warning. Immutable.
/// </summary>
/// <param name="settings">The settings.</param>
/// <param name="objects">The objects of the database.</param>
/// <param name="isAccepted">Returns true for an exclusion with which the capture has already run.</param>
internal sealed class FilterCheck(CaptureSettings settings, IReadOnlyList<CatalogObject> objects, Func<string, bool> isAccepted)
{
    private const int MaxNames = 5;

    private readonly TableFilter _filter = settings.Tables;
    private readonly List<CatalogObject> _selected =
    [
        .. objects.Where(item => item.Kind == ObjectKind.Table && settings.Tables.Includes(item.Name)),
    ];

    private string TableForm => settings.Source.Kind == SourceKind.PostgreSql ? "SCHEMA.TABLE" : "DATABASE.TABLE";

    public IEnumerable<Finding> Run() =>
        _filter
            .Included.Select(CheckIncluded)
            .Concat(_filter.ExcludedTables.Select(CheckExcludedTable))
            .Concat(_filter.ExcludedColumns.Select(CheckExcludedColumn))
            .Append(CheckInheritance())
            .Append(CheckWorkingTables())
            .Concat(CheckCopies())
            .OfType<Finding>();

    private static string Join(IEnumerable<CatalogObject> items) =>
        items.Select(item => $"{item.Name}").Order().ToList() switch
        {
            { Count: > MaxNames } names => $"{string.Join(", ", names.Take(MaxNames))} and {names.Count - MaxNames} more",
            var names => string.Join(", ", names),
        };

    private static string Advise(NamePattern pattern, string? nearest, string form)
    {
        if (pattern.Text.AsSpan().ContainsAny("\"'`#"))
        {
            return "remove its quotes or its comment, which count as part of the name";
        }

        return nearest is null ? $"write {form}, or remove the entry" : $"did you mean {nearest}?";
    }

    private Finding? CheckIncluded(NamePattern pattern)
    {
        var matches = FindMatches(pattern);
        if (matches.Exists(item => item.Kind == ObjectKind.Table && _filter.Includes(item.Name)))
        {
            return null;
        }

        Finding Create(bool isError, string problem) =>
            new(isError, $"the entry '{pattern.Text}' of tables {problem}") { IsTolerable = true };
        if (matches.Find(item => item.Kind == ObjectKind.Partition) is { Parent: { } parent })
        {
            return Create(!_filter.Includes(parent), $"matches only partitions, which are captured as their table; write {parent}");
        }

        if (matches.Count > 0)
        {
            return Create(false, $"matches only views, sequences, foreign tables or excluded tables: {Join(matches)}");
        }

        var nearest = FindTable(pattern, objects.Where(item => item.Kind == ObjectKind.Table));
        return Create(
            pattern.IsLiteral && nearest is not null,
            $"matches no table that the user can see; {Advise(pattern, nearest, TableForm)}"
        );
    }

    private Finding? CheckExcludedTable(NamePattern pattern)
    {
        var matches = FindMatches(pattern);
        if (matches.Exists(item => item.Kind == ObjectKind.Table))
        {
            return null;
        }

        if (matches.Find(item => item is { Kind: ObjectKind.Partition, Parent: { } table } && _filter.Includes(table)) is { } partition)
        {
            return CreateExclusionFinding(
                true,
                pattern,
                $"tables.exclude matches only partitions, whose rows are published as those of {partition.Parent}; "
                    + "exclude that table, or remove the entry"
            );
        }

        var nearest = FindTable(pattern, _selected);
        return matches.Count > 0
            ? null
            : CreateExclusionFinding(
                nearest is not null,
                pattern,
                $"tables.exclude matches no table; {Advise(pattern, nearest, TableForm)}"
            );
    }

    private Finding? CheckExcludedColumn(NamePattern pattern)
    {
        if (_selected.Exists(table => table.Columns.SelectMany(table.GetNames).Any(pattern.IsMatch)))
        {
            return null;
        }

        var columns = _selected.SelectMany(table => table.Columns.Select(column => (Table: table.Name, Column: column))).ToList();

        // An entry for a table that exists and is not captured exposes nothing.
        var isHarmless = objects.Any(item =>
            item.Kind == ObjectKind.Table
            && !_filter.Includes(item.Name)
            && pattern.Text.StartsWith($"{item.Name}.", StringComparison.OrdinalIgnoreCase)
        );
        var tables = _selected.Select(table => table.Name).Where(table => pattern.Mentions(table.Name)).ToHashSet();
        var named = columns.FindAll(item => pattern.Mentions(item.Column) && !_filter.ExcludesColumn(item.Table, item.Column));
        var nearest = NearestName.Find(pattern.Text, columns.Select(item => $"{item.Table}.{item.Column}"))
            ?? named.Where(item => tables.Contains(item.Table)).Select(item => $"{item.Table}.{item.Column}").FirstOrDefault();
        var form = $@"{TableForm}.COLUMN, or .*\\.COLUMN for a column that does not exist yet";
        var isMistake = (pattern.IsLiteral && columns.Count > 0) || nearest is not null || tables.Count > 0 || named.Count > 0;
        return CreateExclusionFinding(
            isMistake && !isHarmless,
            pattern,
            $"columns.exclude matches no column of a captured table; {Advise(pattern, nearest, form)}"
        );
    }

    private Finding? CheckInheritance()
    {
        var children = objects
            .Where(item =>
                item is { Kind: ObjectKind.Table, Parent: { } parent }
                && _filter.Includes(parent)
                && !_filter.Includes(item.Name)
                && !_filter.ExcludesTable(item.Name)
            )
            .ToList();
        return children.Count == 0
            ? null
            : new Finding(
                false,
                $"tables selects {children[0].Parent}, but the rows of inheriting tables are captured only under their own names; "
                    + $"add these tables to tables or to tables.exclude: {Join(children)}"
            );
    }

    private Finding? CheckWorkingTables()
    {
        var omitted = objects.Where(item => item.Kind == ObjectKind.Table && _filter.OmitsWorkingTable(item.Name)).ToList();
        return omitted.Count == 0
            ? null
            : new Finding(
                false,
                $"the capture omits the working tables of schema change tools: {Join(omitted)}; to capture such a table, add its "
                    + "literal name to tables"
            );
    }

    /// <summary>No log shows that a table is a copy of another, so equal columns are the only sign.</summary>
    private IEnumerable<Finding> CheckCopies()
    {
        var columns = _selected
            .SelectMany(table => table.Columns.Select(column => (Table: table, Name: column)))
            .ToLookup(column => column.Table.GetNames(column.Name).Any(name => _filter.ExcludedColumns.Any(entry => entry.IsMatch(name))));
        var published = columns[false].ToLookup(column => column.Name, column => column.Table);
        return from excluded in columns[true]
            from copy in published[excluded.Name]
            where !excluded.Table.Columns.Except(copy.Columns).Any()
            select new Finding(
                false,
                $"table {copy.Name} has the columns of {excluded.Table.Name}, but columns.exclude does not match "
                    + $"{copy.Name}.{excluded.Name}; add that column if the table is a copy"
            );
    }

    private Finding CreateExclusionFinding(bool isError, NamePattern pattern, string problem) =>
        new(isError, $"the entry '{pattern.Text}' of {problem}") { IsTolerable = isAccepted(pattern.Text) };

    private List<CatalogObject> FindMatches(NamePattern pattern) => [.. objects.Where(item => pattern.IsMatch($"{item.Name}"))];

    private static string? FindTable(NamePattern pattern, IEnumerable<CatalogObject> tables)
    {
        List<TableName> names = [.. tables.Select(table => table.Name)];
        return NearestName.Find(pattern.Text, names.Select(name => $"{name}"))
            ?? names.Where(name => pattern.Mentions(name.Name)).Select(name => $"{name}").FirstOrDefault();
    }
}
