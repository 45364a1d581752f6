namespace Orders.Tour.Hosting;

internal static class BackgroundWork
{
    /// <summary>Runs endless work, such as a consumer, until <paramref name="during"/> ends. A failure cancels the other.</summary>
    public static async Task RunDuringAsync(
        Func<CancellationToken, Task> work,
        Func<CancellationToken, Task> during,
        CancellationToken cancellationToken
    )
    {
        using var stop = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken);
        Task[] tasks = [work(stop.Token), during(stop.Token)];
        var first = await Task.WhenAny(tasks);
        await stop.CancelAsync();
        await Task.WhenAll(tasks).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        cancellationToken.ThrowIfCancellationRequested();
        await first;
    }
}
