using Barnabas.Client;
using Barnabas.Client.Administering;

namespace Barnabas.Operations.Topics;

/// <summary>The checked deletion of topics. Immutable.</summary>
internal sealed class TopicDeletionPlan
{
    private readonly IReadOnlyList<TopicInfo> _topics;

    /// <summary>Plans the deletion of existing topics.</summary>
    /// <exception cref="ArgumentException">A topic is internal, and that is not allowed.</exception>
    public TopicDeletionPlan(IReadOnlyList<TopicInfo> topics, bool allowsInternal = false)
    {
        _topics = topics;
        Warnings = [.. topics.SelectMany(topic => StateLoss.Check(topic.Name, "deleting it", allowsInternal))];
    }

    /// <summary>The state that the change destroys.</summary>
    public IReadOnlyList<string> Warnings { get; }

    /// <summary>
    /// Returns the number of offsets in each topic. It is null if a partition is unavailable, which must not prevent the deletion.
    /// </summary>
    public Task<long?[]> CountRecordsAsync(Admin admin, Action<string> warn, CancellationToken cancellationToken) =>
        Task.WhenAll(_topics.Select(topic => CountRecordsAsync(admin, topic, warn, cancellationToken)));

    /// <summary>Deletes the topics by name, with one request.</summary>
    /// <exception cref="AdminException">The topics that the exception lists were not deleted; all others were.</exception>
    public Task ExecuteAsync(Admin admin, CancellationToken cancellationToken) =>
        _topics.Count == 0 ? Task.CompletedTask : admin.Topics.DeleteAsync([.. _topics.Select(topic => topic.Name)], cancellationToken);

    /// <summary>Deletes the topics by ID, which spares a newer topic with the same name.</summary>
    public Task ExecuteByIdAsync(Admin admin, CancellationToken cancellationToken) =>
        Task.WhenAll(_topics.Select(topic => admin.Topics.DeleteExactAsync(topic, cancellationToken)));

    private static async Task<long?> CountRecordsAsync(Admin admin, TopicInfo topic, Action<string> warn, CancellationToken token)
    {
        var partitions = topic.GetPartitionsWithLeader();
        if (partitions.Length < topic.Partitions.Count)
        {
            return null;
        }

        try
        {
            var starts = await admin.Topics.GetBeginningOffsetsAsync(partitions, token).ConfigureAwait(false);
            var ends = await admin.Topics.GetEndOffsetsAsync(partitions, token).ConfigureAwait(false);
            return partitions.Sum(each => ends[each] - starts[each]);
        }
        catch (BarnabasException exception)
        {
            warn($"cannot count the records of {topic.Name}: {exception.Message}");
            return null;
        }
    }
}
