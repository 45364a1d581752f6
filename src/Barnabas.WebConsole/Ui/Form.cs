namespace Barnabas.WebConsole.Ui;

/// <summary>The control of a <see cref="Field"/>.</summary>
public enum FieldKind
{
    Text,
    Password,
    Lines,
    Choice,
    Checkbox,
    Hidden,
}

/// <summary>A field of a form. Immutable.</summary>
public sealed record Field(string Name, string Label, FieldKind Kind = FieldKind.Text)
{
    public string? Value { get; init; }

    public string? Placeholder { get; init; }

    /// <summary>An explanation below the field, or null.</summary>
    public string? Hint { get; init; }

    public bool IsRequired { get; init; }

    /// <summary>Whether the field shares its line with others.</summary>
    public bool IsShort { get; init; }

    public IReadOnlyList<(string Value, string Label)> Choices { get; init; } = [];

    public static Field Hidden(string name, string? value) => new(name, "", FieldKind.Hidden) { Value = value };

    public static Field Choice(string name, string label, params IEnumerable<(string Value, string Label)> choices) =>
        new(name, label, FieldKind.Choice) { Choices = [.. choices], IsShort = true };
}

/// <summary>A further button that submits a form. Immutable.</summary>
/// <param name="Text">The label.</param>
public sealed record FormButton(string Text)
{
    /// <summary>The target, or null for that of the form.</summary>
    public string? Url { get; init; }

    /// <summary>The parameter that the button adds, or null.</summary>
    public string? Name { get; init; }
}

/// <summary>A form.</summary>
/// <param name="Url">The target.</param>
/// <param name="Submit">The label of the button.</param>
/// <param name="Fields">The fields.</param>
public sealed record Form(string Url, string Submit, IReadOnlyList<Field> Fields) : Block
{
    /// <summary>Whether the form changes something. Otherwise it is a toolbar that selects what the page shows.</summary>
    public bool IsPost { get; init; }

    /// <summary>The color of the button.</summary>
    public Tone Tone { get; init; } = Tone.Accent;

    /// <summary>The text above the fields, or null.</summary>
    public string? Introduction { get; init; }

    /// <summary>The equivalent command, or null.</summary>
    public string? Command { get; init; }

    /// <summary>The other actions that use the fields.</summary>
    public IReadOnlyList<FormButton> Buttons { get; init; } = [];

    /// <summary>The links next to the button, which discard the fields.</summary>
    public IReadOnlyList<Link> Links { get; init; } = [];
}
