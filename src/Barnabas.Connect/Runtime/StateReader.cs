using System.Collections.Concurrent;
using Barnabas.Client;

namespace Barnabas.Connect.Runtime;

/// <summary>Follows the committed entries of the state topic. Thread-safe.</summary>
internal sealed class StateReader : IAsyncDisposable
{
    private readonly Consumer<string?, byte[]?> _consumer;
    private readonly TopicPartition _partition;
    private readonly ConcurrentDictionary<string, byte[]> _entries = new();
    private readonly ConcurrentDictionary<string, byte[]> _requests = new();
    private readonly Task _following;

    public StateReader(KafkaClients clients)
    {
        _partition = new TopicPartition(clients.StateTopic, 0);
        _consumer = clients.CreateStateReader();
        _consumer.Assign(_partition);
        _following = FollowAsync();
    }

    /// <summary>Returns the requests that no commit has removed yet.</summary>
    /// <exception cref="BarnabasException">The topic can no longer be read.</exception>
    public KeyValuePair<string, byte[]>[] GetRequests()
    {
        ThrowIfFailed();
        return _requests.ToArray();
    }

    /// <summary>
    /// Reads up to the high watermark, and so waits for the outcome of every transaction that has written to the topic. The last stable
    /// offset would miss a commit whose marker is still on its way, and that commit's records would then be published again.
    /// </summary>
    public async Task<Dictionary<string, byte[]>> ReadAllAsync(Admin admin, CancellationToken cancellationToken) =>
        await ReadToAsync((await admin.Topics.GetEndOffsetsAsync([_partition], cancellationToken))[_partition], cancellationToken);

    /// <summary>Reads up to the last stable offset, so that the open transaction of a dead instance does not block the caller.</summary>
    public async Task<Dictionary<string, byte[]>> ReadStableAsync(CancellationToken cancellationToken) =>
        await ReadToAsync(await _consumer.GetEndOffsetAsync(_partition, cancellationToken), cancellationToken);

    public async ValueTask DisposeAsync()
    {
        await _consumer.DisposeAsync();
        await _following.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
    }

    private async Task<Dictionary<string, byte[]>> ReadToAsync(long end, CancellationToken cancellationToken)
    {
        // The position also passes markers and aborted records, for which the consumer delivers nothing.
        while (end > (_consumer.GetPosition(_partition) ?? 0))
        {
            ThrowIfFailed();
            await Task.Delay(5, cancellationToken);
        }

        return _entries.ToArray().ToDictionary();
    }

    private void ThrowIfFailed()
    {
        if (_following.IsFaulted)
        {
            _following.GetAwaiter().GetResult();
        }
    }

    private async Task FollowAsync()
    {
        await foreach (var record in _consumer.ReadAsync())
        {
            var key = record.Key ?? "";
            var entries = key.StartsWith(StateTopic.RequestPrefix, StringComparison.Ordinal) ? _requests : _entries;
            if (record.Value is null)
            {
                entries.TryRemove(key, out _);
            }
            else
            {
                entries[key] = record.Value;
            }
        }
    }
}
