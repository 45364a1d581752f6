namespace Barnabas.WebConsole.Ui;

/// <summary>An entry of the navigation.</summary>
public enum Section
{
    Overview,
    Topics,
    Groups,
    Schemas,
    Cluster,
    Clients,
    Security,
    Schedules,
    Captures,
    Mirrors,
}

/// <summary>The meaning of a color. Text always carries the meaning too.</summary>
public enum Tone
{
    None,
    Neutral,
    Accent,
    Good,
    Warning,
    Danger,
    Pending,
}

/// <summary>A link, which may look like a button or a tab. Immutable.</summary>
/// <param name="Text">The label.</param>
/// <param name="Url">The relative URL.</param>
/// <param name="Tone">Accent for the main action of a page, and Danger for a destructive one.</param>
public sealed record Link(string Text, string Url, Tone Tone = Tone.None)
{
    /// <summary>Whether this is the selected tab or choice.</summary>
    public bool IsCurrent { get; init; }

    /// <summary>Whether the link leads to a change, which is hidden from a visitor who may not make it.</summary>
    public bool IsChange { get; private init; }

    /// <summary>Creates a link to a change.</summary>
    public static Link Change(string text, string url, Tone tone = Tone.None) => new(text, url, tone) { IsChange = true };
}

/// <summary>
/// The content of a page. It consists of blocks, so that a few templates render every page and encode all text. Immutable.
/// </summary>
/// <param name="Title">The heading.</param>
/// <param name="Blocks">The blocks from top to bottom. Null entries are omitted.</param>
public sealed record Page(string Title, IReadOnlyList<Block?> Blocks)
{
    /// <summary>The page above this one, or null.</summary>
    public Link? Parent { get; init; }

    /// <summary>Short facts next to the heading.</summary>
    public IReadOnlyList<Cell> Badges { get; init; } = [];

    public IReadOnlyList<Link> Actions { get; init; } = [];

    public IReadOnlyList<Link> Tabs { get; init; } = [];

    /// <summary>The command that shows the same data, or null.</summary>
    public string? Command { get; init; }

    /// <summary>The seconds after which the browser reloads the content; 0 for never.</summary>
    public int RefreshSeconds { get; init; } = 5;

    /// <summary>The HTTP status code.</summary>
    public int Status { get; init; } = StatusCodes.Status200OK;
}

/// <summary>A page with the navigation around it. Immutable.</summary>
public sealed record Frame(Page Page, Section Section, string Principal, bool CanSignOut, bool IsReadOnly);

/// <summary>The sign-in page. Immutable.</summary>
/// <param name="Url">The target of the form.</param>
/// <param name="AcceptsPasswords">False if the listener accepts only tokens.</param>
public sealed record SignInForm(string Url, bool AcceptsPasswords)
{
    public string User { get; init; } = "";

    public string? Error { get; init; }
}
