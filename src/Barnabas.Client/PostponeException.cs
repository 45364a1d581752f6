using System.ComponentModel;

namespace Barnabas.Client;

/// <summary>
/// To be thrown by a handler of <see cref="Consumer{TKey,TValue}"/> that wants a record later. The record rests so long with its key, while others go
/// on, and it counts as no failure.
/// </summary>
/// <param name="rest">Until it is handled again.</param>
public sealed class PostponeException(TimeSpan rest) : Exception($"The record is to be handled again in {rest}.")
{
    /// <summary>Until it is handled again.</summary>
    public TimeSpan Delay { get; } = rest;

    /// <summary>The former name of <see cref="Delay"/>.</summary>
    [EditorBrowsable(EditorBrowsableState.Never)]
    public TimeSpan Rest => Delay;
}
