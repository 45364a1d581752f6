using Barnabas.Client.Telemetry;

namespace Barnabas.Client.Consuming.Sharing;

/// <summary>
/// Runs a handler for each record of a share consumer, and acknowledges the record according to the result. It fetches only as many records
/// as handlers are free. Immutable.
/// </summary>
/// <param name="core">The consumer.</param>
/// <param name="handle">The application's handler.</param>
/// <param name="onFailure">Receives a handler's exception, and the acknowledgement that follows from it.</param>
/// <param name="abort">Cancels the running handlers.</param>
internal sealed class ShareDispatcher<TKey, TValue>(
    ShareConsumerCore core,
    Func<ConsumeRecord<TKey, TValue>, CancellationToken, ValueTask> handle,
    Action<ConsumeRecord<TKey, TValue>, Exception, AcknowledgeType> onFailure,
    CancellationToken abort
)
{
    /// <summary>Dispatches records until the read loop ends or <paramref name="stop"/> is canceled, then waits for the handlers.</summary>
    public async Task RunAsync(ShareReadLoop<TKey, TValue> reader, int concurrency, CancellationToken stop)
    {
        // Each handler releases the semaphore when it ends.
        using var finished = new SemaphoreSlim(0);
        var running = 0;
        try
        {
            while (true)
            {
                while (running == concurrency || finished.CurrentCount > 0)
                {
                    await finished.WaitAsync(stop).ConfigureAwait(false);
                    running--;
                }

                if (!await reader.MoveNextAsync(concurrency - running, isPaced: false).ConfigureAwait(false))
                {
                    return;
                }

                var record = reader.Current;
                running++;
                _ = Task.Run(() => HandleAsync(record, finished), CancellationToken.None);
            }
        }
        finally
        {
            core.StopFetching();
            for (; running > 0; running--)
            {
                await finished.WaitAsync(CancellationToken.None).ConfigureAwait(false);
            }
        }
    }

    private async Task HandleAsync(ConsumeRecord<TKey, TValue> record, SemaphoreSlim finished)
    {
        var acquisition = record.Run.Acquisition!;
        var type = AcknowledgeType.Release;
        try
        {
            using var cancel = CancellationTokenSource.CreateLinkedTokenSource(abort, acquisition.Lost);
            var span = ProcessSpan.Begin(record, core.Settings.GroupId, core.Client.Settings.ClientId);
            try
            {
                await handle(record, cancel.Token).ConfigureAwait(false);

                // A handler can react to cancellation by returning early.
                type = abort.IsCancellationRequested ? AcknowledgeType.Release : AcknowledgeType.Accept;
                span.End(null);
            }
            catch (Exception error)
            {
                span.End(error);
                type = error is RejectRecordException ? AcknowledgeType.Reject : AcknowledgeType.Release;
                if (type == AcknowledgeType.Reject || !cancel.IsCancellationRequested)
                {
                    onFailure(record, error, type);
                }
            }
        }
        finally
        {
            acquisition.TryAcknowledge(acquisition.Records.IndexOf(record.Offset), type);
            finished.Release();
        }
    }
}
