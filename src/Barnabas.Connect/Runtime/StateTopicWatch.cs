using Barnabas.Base;
using Barnabas.Client;

namespace Barnabas.Connect.Runtime;

/// <summary>
/// Notices that the state topic of one membership was deleted or replaced. A commit would otherwise wait for that topic until its delivery
/// timeout. Thread-safe.
/// </summary>
internal sealed class StateTopicWatch : IAsyncDisposable
{
    private const int MaxIntervalMs = 1000;

    private readonly CancellationTokenSource _changed = new(),
        _disposed = new();
    private readonly Task _watching;

    public StateTopicWatch(Admin admin, KafkaClients clients, Uuid topicId, InstanceLimits limits) =>
        _watching = clients.Kind.EndsWithStateTopic
            ? WatchAsync(admin, clients.StateTopic, topicId, Math.Min(limits.DiscoveryIntervalMs, MaxIntervalMs))
            : Task.CompletedTask;

    /// <summary>Cancelled when the topic no longer exists under its ID.</summary>
    public CancellationToken Changed => _changed.Token;

    public async ValueTask DisposeAsync()
    {
        await _disposed.CancelAsync();
        await _watching.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        _changed.Dispose();
        _disposed.Dispose();
    }

    // One broker may not know a new topic yet, so a single miss proves nothing.
    private async Task WatchAsync(Admin admin, string topic, Uuid topicId, int intervalMs)
    {
        for (var misses = 0; misses < 2; )
        {
            await Task.Delay(intervalMs, _disposed.Token);
            try
            {
                misses = (await admin.Topics.DescribeAsync(topic, _disposed.Token)).Id == topicId ? 0 : misses + 1;
            }
            catch (BarnabasException failure)
            {
                // The instance reports an outage itself.
                misses = failure.Error == ErrorCode.UnknownTopicOrPartition ? misses + 1 : 0;
            }
        }

        await _changed.CancelAsync();
    }
}
