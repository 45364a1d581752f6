using Barnabas.WebConsole.Ui;

namespace Barnabas.WebConsole.Changes;

/// <summary>A form that changes the cluster. Immutable.</summary>
/// <param name="Title">The heading, and the label of the button that applies the change.</param>
/// <param name="Parent">The page that leads to the form.</param>
/// <param name="Permission">The operation and the resource that the change needs.</param>
/// <param name="PlanAsync">Validates the fields, and returns what the change would do, without doing it.</param>
internal sealed record Change(string Title, Link Parent, string Permission, Func<Task<ChangePlan>> PlanAsync)
{
    /// <summary>The fields, with their initial values. A change without fields shows its plan immediately.</summary>
    public IReadOnlyList<Field> Fields { get; init; } = [];

    /// <summary>Whether the visitor sees the plan, and confirms it, before it is applied.</summary>
    public bool IsReviewed { get; init; }

    /// <summary>The text above the fields, or null.</summary>
    public string? Introduction { get; init; }
}

/// <summary>What a change will do. Immutable.</summary>
/// <param name="Command">The equivalent command line.</param>
/// <param name="ExecuteAsync">Applies the change.</param>
internal sealed record ChangePlan(string Command, Func<Task<ChangeResult>> ExecuteAsync)
{
    /// <summary>The consequence that a review shows, or null.</summary>
    public string? Warning { get; init; }

    /// <summary>The warnings about the state of a capture, a mirror or the like, which a review shows above the table.</summary>
    public IReadOnlyList<string> StateWarnings { get; init; } = [];

    /// <summary>The table that a review shows, or null.</summary>
    public Grid? Details { get; init; }

    /// <summary>The name that the visitor must type to confirm a deletion, or null.</summary>
    public string? ConfirmedName { get; init; }

    /// <summary>
    /// The state on which the review was based, such as offsets. The confirmation returns it in the field
    /// <see cref="ChangeFlow.ReviewedField"/>, so that exactly the reviewed plan is applied.
    /// </summary>
    public string? Reviewed { get; init; }
}

/// <summary>The outcome of a change. Immutable.</summary>
/// <param name="Message">What happened.</param>
/// <param name="Url">The page that shows the outcome; null for the page that led to the form.</param>
internal sealed record ChangeResult(string Message, string? Url = null);
