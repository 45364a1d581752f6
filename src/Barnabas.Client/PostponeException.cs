using System.ComponentModel;

namespace Barnabas.Client;

/// <summary>
/// Thrown by a record handler to have the record delivered again after a delay, without counting a failure. The records that must follow
/// it wait, and the others continue.
/// </summary>
/// <param name="rest">The value of <see cref="Delay"/>.</param>
public sealed class PostponeException(TimeSpan rest) : Exception($"The record is postponed by {rest}.")
{
    /// <summary>The time until the record is delivered again.</summary>
    public TimeSpan Delay { get; } = rest;

    /// <summary>The former name of <see cref="Delay"/>.</summary>
    [EditorBrowsable(EditorBrowsableState.Never)]
    public TimeSpan Rest => Delay;
}
