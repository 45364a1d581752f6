namespace Barnabas.Client.Producing;

/// <summary>
/// Waits for the batches that existed when a flush began, and calls back when all have completed or failed. Owned by the client's loop.
/// </summary>
internal sealed class Flush(Action then)
{
    private int _left = 1;

    /// <summary>Adds a batch to wait for.</summary>
    public void Add(Batch batch)
    {
        _left++;
        (batch.Flushes ??= []).Add(this);
    }

    /// <summary>Signals that one batch has completed, or that all batches have been added.</summary>
    public void End()
    {
        if (--_left == 0)
        {
            then();
        }
    }
}
