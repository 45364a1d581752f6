using Barnabas.Client.Connections;
using Barnabas.Client.Consuming.Offsets;

namespace Barnabas.Client.Administering;

/// <summary>An offset lookup that fails when the client is disposed. Owned by the client's loop; any thread may await the result.</summary>
internal sealed class OffsetQuestion(ClientCore client) : IOpenAsk
{
    private readonly TaskCompletionSource<IReadOnlyDictionary<TopicPartition, FoundOffset>> _found =
        new(TaskCreationOptions.RunContinuationsAsynchronously);

    /// <summary>Completes with all offsets, or with the failure.</summary>
    public Task<IReadOnlyDictionary<TopicPartition, FoundOffset>> Found => _found.Task;

    public void Begin(IReadOnlyDictionary<TopicPartition, long> times, bool readsCommitted, long limitMs)
    {
        if (client.End is { } over)
        {
            Stop(over);
            return;
        }

        client.OpenAsks.Add(this);
        OffsetLookup.Start(client, times, readsCommitted, limitMs, (offsets, fault) =>
        {
            client.OpenAsks.Remove(this);
            if (fault is null)
            {
                _found.TrySetResult(offsets);
            }
            else
            {
                Stop(fault);
            }
        });
    }

    /// <inheritdoc/>
    public void Stop(CallFault fault) => _found.TrySetException(new BarnabasException(fault));
}
