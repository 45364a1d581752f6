using Barnabas.Client;
using Barnabas.Client.Administering;

namespace Barnabas.Operations.Topics;

/// <summary>The checked change of a topic's partition count. Immutable.</summary>
internal sealed class TopicGrowthPlan
{
    /// <summary>Plans a new total number of partitions.</summary>
    /// <exception cref="ArgumentException">The topic is internal, and that is not allowed.</exception>
    public TopicGrowthPlan(TopicInfo topic, int count, bool allowsInternal = false)
    {
        (Topic, Count) = (topic, count);

        // A coordinator finds its state by a hash over the partition count, and the other owners require the count that they created.
        Warnings = count <= topic.Partitions.Count ? [] : StateLoss.Check(topic.Name, "adding partitions to it", allowsInternal);
    }

    /// <summary>The state that the change destroys.</summary>
    public IReadOnlyList<string> Warnings { get; }

    /// <summary>The topic before the change.</summary>
    public TopicInfo Topic { get; }

    /// <summary>The number of partitions after the change.</summary>
    public int Count { get; }

    /// <summary>Whether the topic already has that number. The controller rejects such a plan.</summary>
    public bool IsEmpty => Count == Topic.Partitions.Count;

    /// <summary>Lets the controller validate the change.</summary>
    public Task ValidateAsync(Admin admin, CancellationToken cancellationToken) =>
        admin.Topics.SetPartitionCountAsync(Topic.Name, Count, validateOnly: true, cancellationToken);

    /// <summary>Adds the partitions, and waits until their leaders serve them.</summary>
    public Task ExecuteAsync(Admin admin, CancellationToken cancellationToken) =>
        admin.Topics.SetPartitionCountAsync(Topic.Name, Count, cancellationToken);
}
