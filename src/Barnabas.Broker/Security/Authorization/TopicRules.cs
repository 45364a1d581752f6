using Barnabas.Base;
using Barnabas.Cluster.Controller;
using Barnabas.Cluster.Security.Authorization;
using Barnabas.Messages;

namespace Barnabas.Broker.Security.Authorization;

/// <summary>What requests about topics ask for that a broker answers by itself. Stateless.</summary>
internal static class TopicRules
{
    private const ErrorCode Forbidden = ErrorCode.TopicAuthorizationFailed;

    /// <summary>Topics that somebody may not look at are named only where he named them, and shown to be no more than forbidden.</summary>
    public static Admission Metadata(Permissions who, MetadataRequest asked)
    {
        var refused = new List<MetadataResponse.MetadataResponseTopic>();
        asked.Topics?.RemoveAll(topic => Refusal(who, asked, topic, refused));
        var isList = asked.Topics is null;
        return Admission.With<MetadataResponse>(answer =>
        {
            if (isList)
            {
                answer.Topics.RemoveAll(topic => !who.Has(AccessOperation.Describe, ResourceKind.Topic, topic.Name!));
            }

            if (asked.IncludeTopicAuthorizedOperations)
            {
                answer.Topics.ForEach(topic => topic.TopicAuthorizedOperations = topic.Name is null ? 0 : who.OperationsOn(ResourceKind.Topic, topic.Name));
            }

            if (asked.IncludeClusterAuthorizedOperations)
            {
                answer.ClusterAuthorizedOperations = ClusterRules.OperationsOf(who);
            }

            answer.Topics.AddRange(refused);
        });
    }

    /// <summary>As <see cref="Metadata"/>. The handler passes over what a list may not show, as its pages are counted.</summary>
    public static Admission DescribePartitions(Permissions who, DescribeTopicPartitionsRequest asked)
    {
        // None are all: where nothing is left there is nothing to describe.
        var refused = Take(who, AccessOperation.Describe, asked.Topics, topic => topic.Name)
            .Select(topic => new DescribeTopicPartitionsResponse.DescribeTopicPartitionsResponseTopic { ErrorCode = Forbidden, Name = topic.Name })
            .DistinctBy(topic => topic.Name).ToList();
        if (refused.Count > 0 && asked.Topics.Count == 0)
        {
            return Admission.Refused(new DescribeTopicPartitionsResponse { Topics = refused });
        }

        return Admission.With<DescribeTopicPartitionsResponse>(answer =>
        {
            answer.Topics.ForEach(topic => topic.TopicAuthorizedOperations = who.OperationsOn(ResourceKind.Topic, topic.Name!));
            answer.Topics.AddRange(refused);
        });
    }

    /// <summary>Who may look at a topic may ask for its offsets.</summary>
    public static Admission ListOffsets(Permissions who, ListOffsetsRequest asked)
    {
        var refused = Take(who, AccessOperation.Describe, asked.Topics, topic => topic.Name);
        return refused.Count == 0 ? Admission.Whole : Admission.With<ListOffsetsResponse>(answer => answer.Topics.AddRange(
            refused.ConvertAll(topic => new ListOffsetsResponse.ListOffsetsTopicResponse
            {
                Name = topic.Name,
                Partitions = topic.Partitions.ConvertAll(partition =>
                    new ListOffsetsResponse.ListOffsetsPartitionResponse { PartitionIndex = partition.PartitionIndex, ErrorCode = Forbidden }),
            })));
    }

    /// <summary>Followers ask too, which need no right on each topic.</summary>
    public static Admission OffsetForLeaderEpoch(Permissions who, OffsetForLeaderEpochRequest asked)
    {
        if (who.Has(AccessOperation.ClusterAction))
        {
            return Admission.Whole;
        }

        var refused = Take(who, AccessOperation.Describe, asked.Topics, topic => topic.Topic);
        return refused.Count == 0 ? Admission.Whole : Admission.With<OffsetForLeaderEpochResponse>(answer => answer.Topics.AddRange(
            refused.ConvertAll(topic => new OffsetForLeaderEpochResponse.OffsetForLeaderTopicResult
            {
                Topic = topic.Topic,
                Partitions = topic.Partitions.ConvertAll(partition =>
                    new OffsetForLeaderEpochResponse.EpochEndOffset { Partition = partition.Partition, ErrorCode = Forbidden }),
            })));
    }

    /// <summary>Records go with the right to delete the topic.</summary>
    public static Admission DeleteRecords(Permissions who, DeleteRecordsRequest asked)
    {
        var refused = Take(who, AccessOperation.Delete, asked.Topics, topic => topic.Name);
        return refused.Count == 0 ? Admission.Whole : Admission.With<DeleteRecordsResponse>(answer => answer.Topics.AddRange(
            refused.ConvertAll(topic => new DeleteRecordsResponse.DeleteRecordsTopicResult
            {
                Name = topic.Name,
                Partitions = topic.Partitions.ConvertAll(partition => new DeleteRecordsResponse.DeleteRecordsPartitionResult
                {
                    PartitionIndex = partition.PartitionIndex, LowWatermark = -1, ErrorCode = Forbidden,
                }),
            })));
    }

    /// <summary>Who reads a topic may know who writes to it.</summary>
    public static Admission DescribeProducers(Permissions who, DescribeProducersRequest asked)
    {
        var refused = Take(who, AccessOperation.Read, asked.Topics, topic => topic.Name);
        return refused.Count == 0 ? Admission.Whole : Admission.With<DescribeProducersResponse>(answer => answer.Topics.AddRange(
            refused.ConvertAll(topic => new DescribeProducersResponse.TopicResponse
            {
                Name = topic.Name,
                Partitions = topic.PartitionIndexes.ConvertAll(partition =>
                    new DescribeProducersResponse.PartitionResponse
                    {
                        PartitionIndex = partition, ErrorCode = Forbidden, ErrorMessage = Denials.TextOf(Forbidden),
                    }),
            })));
    }

    /// <summary>Takes out of a request what its sender may not ask for, and gives it.</summary>
    public static List<T> Take<T>(Permissions who, AccessOperation operation, List<T> topics, Func<T, string> nameOf) =>
        Denials.Take(topics, topic => who.May(operation, ResourceKind.Topic, nameOf(topic)));

    private static bool Refusal(
        Permissions who, MetadataRequest asked, MetadataRequest.MetadataRequestTopic topic, List<MetadataResponse.MetadataResponseTopic> refused)
    {
        var isById = topic.TopicId != Uuid.Zero;
        var found = isById ? who.Image.Topics.Find(topic.TopicId) : topic.Name is null ? null : who.Image.Topics.Find(topic.Name);
        if ((found?.Name ?? topic.Name) is not { } name)
        {
            // Ids that nobody has are no secret, and the handler refuses what has no name.
            return false;
        }

        if (!who.May(AccessOperation.Describe, ResourceKind.Topic, name))
        {
            refused.Add(new() { ErrorCode = Forbidden, Name = isById ? null : name, TopicId = isById ? topic.TopicId : Uuid.Zero });
            return true;
        }

        var isCreated = found is null && asked.AllowAutoTopicCreation && who.CreatesTopics;
        if (isCreated && !who.Has(AccessOperation.Create) && !who.May(AccessOperation.Create, ResourceKind.Topic, name))
        {
            refused.Add(new() { ErrorCode = Forbidden, Name = name, IsInternal = TopicNames.IsInternal(name) });
            return true;
        }

        return false;
    }
}
