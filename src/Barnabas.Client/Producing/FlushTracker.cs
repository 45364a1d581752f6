namespace Barnabas.Client.Producing;

/// <summary>
/// Waits for the batches that existed when a flush began, and calls back when all have completed or failed. Owned by the client's loop.
/// </summary>
internal sealed class FlushTracker(Action onCompleted)
{
    private int _remaining = 1;

    /// <summary>Adds a batch to wait for.</summary>
    public void Add(OutgoingBatch batch)
    {
        _remaining++;
        (batch.Flushes ??= []).Add(this);
    }

    /// <summary>Signals that one batch has completed, or that all batches have been added.</summary>
    public void Signal()
    {
        if (--_remaining == 0)
        {
            onCompleted();
        }
    }
}
