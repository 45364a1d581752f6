using Barnabas.Client;
using Barnabas.Client.Consuming;
using Microsoft.Extensions.Logging;

namespace Barnabas.Extensions.Hosting;

/// <summary>Logs changes of a consumer's assignment, then calls the application's listener. Immutable.</summary>
internal sealed class LoggingListener(IRebalanceListener? inner, string? groupId, ILogger logger) : IRebalanceListener
{
    /// <summary>Wraps the rebalance listener of the options. Call it after the application has configured them.</summary>
    public static void AddTo(ConsumerOptions options, ILogger logger) =>
        options.RebalanceListener = options.GroupId is null
            ? options.RebalanceListener
            : new LoggingListener(options.RebalanceListener, options.GroupId, logger);

    public ValueTask AssignedAsync(IReadOnlyCollection<TopicPartition> partitions)
    {
        var names = Format(partitions);
        Log.Assigned(logger, groupId, names);
        return inner?.AssignedAsync(partitions) ?? default;
    }

    public ValueTask RevokedAsync(IReadOnlyCollection<TopicPartition> partitions)
    {
        var names = Format(partitions);
        Log.Revoked(logger, groupId, names);
        return inner?.RevokedAsync(partitions) ?? default;
    }

    public ValueTask LostAsync(IReadOnlyCollection<TopicPartition> partitions)
    {
        var names = Format(partitions);
        Log.Lost(logger, groupId, names);
        return inner?.LostAsync(partitions) ?? default;
    }

    private static string Format(IEnumerable<TopicPartition> partitions) => string.Join(", ", partitions.Order());
}
