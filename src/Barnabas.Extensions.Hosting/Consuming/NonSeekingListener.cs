using Barnabas.Client;
using Barnabas.Client.Consuming;

namespace Barnabas.Extensions.Hosting.Consuming;

/// <summary>
/// Calls the rebalance listener of a hosted consumer. That listener cannot seek, so its failure need not stop reading. Immutable.
/// </summary>
internal sealed class NonSeekingListener(IRebalanceListener inner, Action<string> warn) : IRebalanceListener
{
    /// <summary>Wraps the rebalance listener of the options, if they have one.</summary>
    public static void AddTo(ConsumerOptions options) =>
        options.RebalanceListener = options.RebalanceListener is { } listener ? new NonSeekingListener(listener, options.Warn) : null;

    public async ValueTask AssignedAsync(IReadOnlyCollection<TopicPartition> partitions)
    {
        try
        {
            await inner.AssignedAsync(partitions).ConfigureAwait(false);
        }
        catch (Exception error)
        {
            warn($"the rebalance listener failed: {error}");
        }
    }

    public ValueTask RevokedAsync(IReadOnlyCollection<TopicPartition> partitions) => inner.RevokedAsync(partitions);

    public ValueTask LostAsync(IReadOnlyCollection<TopicPartition> partitions) => inner.LostAsync(partitions);
}
