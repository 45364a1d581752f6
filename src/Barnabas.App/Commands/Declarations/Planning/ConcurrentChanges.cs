using Barnabas.Base;
using Barnabas.Client;
using Barnabas.Client.Administering;

namespace Barnabas.App.Commands.Declarations.Planning;

/// <summary>Verifies that a change to a topic has failed only because another client has made it first. Immutable.</summary>
internal sealed class ConcurrentChanges(Admin admin, CancellationToken cancellationToken)
{
    private const int MaxAttempts = 50;
    private static readonly TimeSpan Backoff = TimeSpan.FromMilliseconds(100);

    public static Task<bool> IsDeletedAsync(ErrorCode error) =>
        Task.FromResult(error is ErrorCode.UnknownTopicId or ErrorCode.UnknownTopicOrPartition);

    public async Task<bool> IsCreatedAsync(ErrorCode error, NewTopic wanted) =>
        error == ErrorCode.TopicAlreadyExists
        && await ReadAsync(wanted.Name, minPartitions: 1).ConfigureAwait(false) is { } topic
        && topic.Partitions == (wanted.Partitions ?? topic.Partitions)
        && topic.ReplicationFactor == (wanted.ReplicationFactor ?? topic.ReplicationFactor)
        && TopicRules.DestinationKeys.All(key => topic.Config.ContainsKey(key) == wanted.Configs.ContainsKey(key))
        && wanted.Configs.All(pair => TopicRules.AreEqual(pair.Key, pair.Value, topic.Config.GetValueOrDefault(pair.Key)));

    public async Task<bool> HasGrownAsync(ErrorCode error, string name, int count) =>
        error == ErrorCode.InvalidPartitions && (await ReadAsync(name, count).ConfigureAwait(false))?.Partitions == count;

    // The error comes from the controller, whose metadata reaches the brokers a moment later.
    private async Task<ExistingTopic?> ReadAsync(string name, int minPartitions)
    {
        for (var attempt = 0; attempt < MaxAttempts; attempt++)
        {
            if (
                await ClusterReader.FindTopicAsync(admin, name, cancellationToken).ConfigureAwait(false) is { } topic
                && topic.Partitions >= minPartitions
            )
            {
                return topic;
            }

            await Task.Delay(Backoff, cancellationToken).ConfigureAwait(false);
        }

        return null;
    }
}
