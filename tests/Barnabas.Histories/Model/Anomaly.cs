namespace Barnabas.Histories.Model;

/// <summary>A violation of Kafka's semantics.</summary>
/// <param name="Kind">The check that found it.</param>
/// <param name="Text">A description with enough detail to find the operations in the history.</param>
public sealed record Anomaly(string Kind, string Text)
{
    /// <summary>The relevant entries of the history, as text.</summary>
    public IReadOnlyList<string> Excerpt { get; init; } = [];

    /// <inheritdoc/>
    public override string ToString() => string.Join("\n    ", Excerpt.Prepend($"{Kind}: {Text}"));
}
