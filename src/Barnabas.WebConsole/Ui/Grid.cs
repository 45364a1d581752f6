namespace Barnabas.WebConsole.Ui;

/// <summary>A value in a table, a tile or a list of facts. Immutable.</summary>
public sealed record Cell(string Text)
{
    /// <summary>A figure that could not be determined. It is never shown as zero.</summary>
    public static Cell Unknown { get; } = Muted("unknown");

    /// <summary>The absence of a value.</summary>
    public static Cell None { get; } = Muted("–");

    /// <summary>The target of a link, or null.</summary>
    public string? Url { get; init; }

    /// <summary>The color of a badge, or None for plain text.</summary>
    public Tone Tone { get; init; }

    public bool IsMuted { get; init; }

    /// <summary>Whether the text is an identifier, which has a fixed-width font.</summary>
    public bool IsCode { get; init; }

    /// <summary>A second, smaller line, or null.</summary>
    public string? Detail { get; init; }

    /// <summary>The SVG path of a trend before the text, or null.</summary>
    public string? Sparkline { get; init; }

    /// <summary>The filled part of a bar before the text, from 0 to 1, or null.</summary>
    public double? Fraction { get; init; }

    /// <summary>The actions of a row.</summary>
    public IReadOnlyList<Link> Actions { get; init; } = [];

    /// <summary>Creates plain text. Null means unknown.</summary>
    public static implicit operator Cell(string? text) => text is null ? Unknown : new(text);

    public static Cell Muted(string text) => new(text) { IsMuted = true };

    public static Cell Code(string? text) => string.IsNullOrEmpty(text) ? None : new(text) { IsCode = true };

    public static Cell Badge(string text, Tone tone = Tone.Neutral) => new(text) { Tone = tone };

    public static Cell Link(string text, string url) => new(text) { Url = url };

    public static Cell From(IReadOnlyList<Link> actions) => new("") { Actions = actions };
}

/// <summary>The heading of a column. Immutable.</summary>
public sealed record Column(string Title, bool IsNumber = false)
{
    /// <summary>The heading of a column of row actions.</summary>
    public static Column Actions { get; } = new("Actions", IsNumber: true);

    /// <summary>The URL that sorts by this column, or null.</summary>
    public string? SortUrl { get; init; }

    /// <summary><c>ascending</c> or <c>descending</c> if the rows are sorted by this column; otherwise null.</summary>
    public string? SortOrder { get; init; }

    public static implicit operator Column(string title) => new(title);

    public static Column Number(string title) => new(title, IsNumber: true);
}

/// <summary>A text field that filters a table.</summary>
/// <param name="Label">The placeholder and the accessible name.</param>
/// <param name="Value">The current text.</param>
/// <param name="Url">The page without the filter.</param>
/// <param name="Kept">The other parameters of the page.</param>
public sealed record SearchBox(string Label, string? Value, string Url, IReadOnlyList<(string Name, string Value)> Kept);

/// <summary>The position of a page of rows, and the URLs of its neighbors, or null. Immutable.</summary>
public sealed record Pager(string Text, string? PreviousUrl, string? NextUrl);

/// <summary>A table.</summary>
/// <param name="Title">The accessible name, which is also the heading of a table without a search box.</param>
/// <param name="Columns">The headings.</param>
/// <param name="Rows">The cells.</param>
public sealed record Grid(string Title, IReadOnlyList<Column> Columns, IReadOnlyList<Cell[]> Rows) : Block
{
    /// <summary>What replaces a table without rows.</summary>
    public EmptyState Empty { get; init; } = new("search", "There is nothing to show.");

    public SearchBox? Search { get; init; }

    /// <summary>The links that select a subset of the rows.</summary>
    public IReadOnlyList<Link> Choices { get; init; } = [];

    public Pager? Pager { get; init; }

    /// <summary>A remark below the table, or null.</summary>
    public string? Note { get; init; }
}
