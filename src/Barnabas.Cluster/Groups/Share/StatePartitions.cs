using System.Collections.Immutable;
using Barnabas.Base;
using Barnabas.Cluster.Groups.Records;
using Barnabas.Cluster.Metadata;
using Barnabas.Messages;

namespace Barnabas.Cluster.Groups.Share;

using StoredPartitions = ShareGroupStatePartitionMetadataValue.TopicPartitionsInfo;
using StoredTopic = ShareGroupStatePartitionMetadataValue.TopicInfo;

/// <summary>
/// The partitions of a share group for which the share coordinator has, or may have, state. The group coordinator stores its intent before
/// it calls the share coordinator, so that no state is forgotten after a failure. Immutable.
/// </summary>
/// <param name="Initializing">The partitions whose initialization was requested but not confirmed.</param>
/// <param name="Initialized">The partitions that have state, and may therefore be assigned.</param>
/// <param name="Deleting">The topics whose state deletion was requested but not confirmed.</param>
/// <param name="Names">The topic names as stored, for topics that this broker's metadata does not contain.</param>
internal sealed record StatePartitions(
    ImmutableArray<TopicIdPartition> Initializing,
    ImmutableArray<TopicIdPartition> Initialized,
    ImmutableArray<Uuid> Deleting,
    IReadOnlyDictionary<Uuid, string> Names
)
{
    public static StatePartitions Empty { get; } = new([], [], [], new Dictionary<Uuid, string>());

    /// <summary>The IDs of all topics that occur, with repetitions.</summary>
    public IEnumerable<Uuid> TopicIds => Initializing.Concat(Initialized).Select(partition => partition.TopicId).Concat(Deleting);

    public static StatePartitions From(ShareGroupStatePartitionMetadataValue value)
    {
        var names = new Dictionary<Uuid, string>();
        value.InitializingTopics.ForEach(topic => names[topic.TopicId] = topic.TopicName);
        value.InitializedTopics.ForEach(topic => names[topic.TopicId] = topic.TopicName);
        value.DeletingTopics.ForEach(topic => names[topic.TopicId] = topic.TopicName);
        return new StatePartitions(
            PartitionLists.From(value.InitializingTopics, topic => (topic.TopicId, topic.Partitions)),
            PartitionLists.From(value.InitializedTopics, topic => (topic.TopicId, topic.Partitions)),
            [.. value.DeletingTopics.Select(topic => topic.TopicId).Order()],
            names
        );
    }

    /// <summary>Returns all partitions of a topic.</summary>
    public static IEnumerable<TopicIdPartition> GetAll(TopicImage topic) =>
        Enumerable.Range(0, topic.Partitions.Length).Select(index => new TopicIdPartition(topic.Id, index));

    /// <summary>Returns the partitions of a topic that have state.</summary>
    public IEnumerable<TopicIdPartition> GetAssignable(TopicImage topic) =>
        GetAll(topic).Where(each => Initialized.ContainsPartition(each));

    /// <summary>
    /// Returns the existing topics that may have state. The share coordinator itself deletes the state of deleted topics.
    /// </summary>
    public List<TopicImage> GetExistingTopics(MetadataImage image) =>
        [.. TopicIds.Distinct().Order().Select(id => image.Topics.Find(id)).OfType<TopicImage>()];

    public StatePartitions WithInitializing(IReadOnlyCollection<TopicIdPartition> partitions) =>
        this with
        {
            Initializing = [.. Initializing.Union(partitions).Order()],
            Deleting = [.. Deleting.Except(partitions.Select(partition => partition.TopicId))],
        };

    /// <summary>Confirms initializations. A partition that is no longer initializing, because its topic was deleted, is ignored.</summary>
    public StatePartitions WithInitialized(IReadOnlyCollection<TopicIdPartition> partitions) =>
        this with
        {
            Initializing = [.. Initializing.Except(partitions)],
            Initialized = [.. Initialized.Union(Initializing.Intersect(partitions)).Order()],
        };

    public StatePartitions WithDeleting(HashSet<Uuid> topics) => Without(topics) with { Deleting = [.. Deleting.Union(topics).Order()] };

    public StatePartitions Without(HashSet<Uuid> topics) =>
        this with
        {
            Initializing = Initializing.RemoveAll(partition => topics.Contains(partition.TopicId)),
            Initialized = Initialized.RemoveAll(partition => topics.Contains(partition.TopicId)),
            Deleting = Deleting.RemoveAll(topics.Contains),
        };

    public MembershipRecord CreateRecord(string groupId, MetadataImage image)
    {
        return new MembershipRecord(
            MembershipRecordType.SharePartitions,
            groupId,
            null,
            new ShareGroupStatePartitionMetadataValue
            {
                InitializingTopics = PartitionLists.ByTopic(Initializing, ToStored),
                InitializedTopics = PartitionLists.ByTopic(Initialized, ToStored),
                DeletingTopics = [.. Deleting.Select(id => new StoredTopic { TopicId = id, TopicName = GetName(id) })],
            }
        );

        string GetName(Uuid id) => image.Topics.Find(id)?.Name ?? Names.GetValueOrDefault(id, "<UNKNOWN>");

        StoredPartitions ToStored(Uuid id, List<int> partitions) =>
            new()
            {
                TopicId = id,
                TopicName = GetName(id),
                Partitions = partitions,
            };
    }
}
