using Barnabas.WebConsole.Ui;
using Barnabas.WebConsole.Visitors;

namespace Barnabas.WebConsole.Pages;

/// <summary>A column of a <see cref="Listing{T}"/>. Immutable.</summary>
/// <param name="Heading">The heading.</param>
/// <param name="GetCell">Formats a row. It runs only for the rows of the current page.</param>
/// <param name="GetKey">Returns the string or the number by which the column sorts; null for a column that does not sort.</param>
internal sealed record ListColumn<T>(Column Heading, Func<T, Cell> GetCell, Func<T, IComparable?>? GetKey = null)
{
    /// <summary>The value of the <c>sort</c> parameter.</summary>
    public string Id => Heading.Title.ToLowerInvariant().Replace(' ', '-');
}

/// <summary>Searches, sorts and pages a table on the server. The URL holds all three choices. Used by one request.</summary>
internal sealed class Listing<T>
{
    public const int PageSize = 50;

    private static readonly Comparer<IComparable?> KeyComparer = Comparer<IComparable?>.Create(
        (left, right) =>
            left is string first && right is string second
                ? string.CompareOrdinal(first, second)
                : Comparer<IComparable?>.Default.Compare(left, right)
    );

    private readonly Visit _visit;
    private readonly string _noun;
    private readonly IReadOnlyList<ListColumn<T>> _columns;
    private readonly ListColumn<T>? _sorted;
    private readonly bool _isDescending;
    private readonly int _page,
        _total;

    /// <summary>Selects the rows of the requested page.</summary>
    /// <param name="visit">The request.</param>
    /// <param name="noun">The plural name of the rows.</param>
    /// <param name="items">All rows, in their default order.</param>
    /// <param name="getText">Returns the text that the search box matches.</param>
    /// <param name="columns">The columns. Null entries are omitted.</param>
    public Listing(Visit visit, string noun, IEnumerable<T> items, Func<T, string> getText, params ListColumn<T>?[] columns)
    {
        _visit = visit;
        _noun = noun;
        _columns = [.. columns.OfType<ListColumn<T>>()];
        var search = visit.Get("q")?.Trim() ?? "";
        var sort = visit.Get("sort") ?? "";
        _sorted = _columns.FirstOrDefault(each => each.GetKey is not null && each.Id == sort.TrimStart('-'));
        _isDescending = sort is ['-', ..];
        var found =
            search.Length == 0
                ? [.. items]
                : items.Where(item => getText(item).Contains(search, StringComparison.OrdinalIgnoreCase)).ToList();
        _total = found.Count;
        _page = (int)Math.Min(visit.GetNumber("page", min: 1) ?? 1, Math.Max((_total + PageSize - 1) / PageSize, 1));
        IEnumerable<T> ordered =
            _sorted?.GetKey is not { } getKey ? found
            : _isDescending ? found.OrderByDescending(getKey, KeyComparer)
            : found.OrderBy(getKey, KeyComparer);
        Items = [.. ordered.Skip((_page - 1) * PageSize).Take(PageSize)];
    }

    /// <summary>The rows of the current page.</summary>
    public IReadOnlyList<T> Items { get; }

    /// <summary>Formats the current page.</summary>
    /// <param name="empty">What to show if there is no row at all.</param>
    public Grid ToGrid(EmptyState empty)
    {
        var first = (_page - 1) * PageSize;
        var search = _visit.Get("q");
        return new Grid(
            char.ToUpperInvariant(_noun[0]) + _noun[1..],
            [.. _columns.Select(CreateHeading)],
            [.. Items.Select(item => _columns.Select(column => column.GetCell(item)).ToArray())]
        )
        {
            Empty = search is null ? empty : new EmptyState("search", $"No {_noun} match '{search}'."),
            Search = new SearchBox(
                $"Search {_noun}",
                search,
                _visit.Link().Split('?')[0],
                [
                    .. _visit
                        .Http.Request.Query.Where(each => each.Key is not ("q" or "page" or ChangeOutcomes.Parameter))
                        .Select(each => (each.Key, each.Value.ToString())),
                ]
            ),
            Pager =
                _total <= PageSize
                    ? null
                    : new Pager(
                        $"{Figures.Count(first + 1)}–{Figures.Count(first + Items.Count)} of {Figures.Count(_total)}",
                        _page > 1 ? _visit.Link(("page", _page - 1)) : null,
                        first + PageSize < _total ? _visit.Link(("page", _page + 1)) : null
                    ),
        };
    }

    // The first click on a column of numbers shows the largest first.
    private Column CreateHeading(ListColumn<T> column) =>
        column.GetKey is null
            ? column.Heading
            : column.Heading with
            {
                SortUrl = _visit.Link(
                    ("sort", ((column == _sorted ? !_isDescending : column.Heading.IsNumber) ? "-" : "") + column.Id),
                    ("page", null)
                ),
                SortOrder =
                    column != _sorted ? null
                    : _isDescending ? "descending"
                    : "ascending",
            };
}
