using Barnabas.Client.Connections;
using Barnabas.Client.Consuming.Offsets;

namespace Barnabas.Client.Administering;

/// <summary>An offset lookup that fails when the client is disposed. Owned by the client's loop; any thread may await the result.</summary>
internal sealed class AdminOffsetQuery(ClientCore client) : IPendingRequest
{
    private readonly TaskCompletionSource<IReadOnlyDictionary<TopicPartition, FoundOffset>> _result = new(
        TaskCreationOptions.RunContinuationsAsynchronously
    );

    /// <summary>Completes with all offsets, or with the failure.</summary>
    public Task<IReadOnlyDictionary<TopicPartition, FoundOffset>> Result => _result.Task;

    public void Begin(IReadOnlyDictionary<TopicPartition, long> times, bool readsCommitted, long timeoutMs)
    {
        if (client.DisposedFailure is { } closed)
        {
            Abort(closed);
            return;
        }

        client.PendingRequests.Add(this);
        OffsetLookup.Start(client, times, readsCommitted, timeoutMs, (offsets, failure) =>
        {
            client.PendingRequests.Remove(this);
            if (failure is null)
            {
                _result.TrySetResult(offsets);
            }
            else
            {
                Abort(failure);
            }
        });
    }

    /// <inheritdoc/>
    public void Abort(CallFailure failure) => _result.TrySetException(new BarnabasException(failure));
}
