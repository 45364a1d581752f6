namespace Barnabas.WebConsole.Visitors;

/// <summary>Limits the concurrent searches and live tails of a visitor, or of the whole console. Thread-safe.</summary>
/// <param name="searches">The number of searches and exports.</param>
/// <param name="tails">The number of live tails.</param>
/// <param name="parent">The limits of the whole console, for a visitor.</param>
internal sealed class StreamSlots(int searches, int tails, StreamSlots? parent = null)
{
    // A browser starts its next search before the server has noticed that it left the previous one.
    private static readonly TimeSpan Wait = TimeSpan.FromSeconds(2);

    private readonly SemaphoreSlim _searches = new(searches),
        _tails = new(tails);

    /// <summary>Runs an operation in a free slot.</summary>
    /// <exception cref="PageException">No slot is free.</exception>
    public async Task RunAsync(bool isTail, Func<Task> operation, CancellationToken cancellationToken)
    {
        var slots = isTail ? _tails : _searches;
        if (!await slots.WaitAsync(Wait, cancellationToken))
        {
            throw new PageException(
                StatusCodes.Status429TooManyRequests,
                $"{(parent is null ? "The console" : "This principal")} already runs "
                    + $"{(isTail ? $"{tails} live tails" : $"{searches} searches")}. "
                    + "Close one, or wait until it ends."
            );
        }

        try
        {
            await (parent?.RunAsync(isTail, operation, cancellationToken) ?? operation());
        }
        finally
        {
            slots.Release();
        }
    }
}
