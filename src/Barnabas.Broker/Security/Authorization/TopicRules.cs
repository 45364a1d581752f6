using Barnabas.Base;
using Barnabas.Cluster.Controller;
using Barnabas.Cluster.Security.Authorization;
using Barnabas.Messages;

namespace Barnabas.Broker.Security.Authorization;

/// <summary>The authorization rules for topic requests that a broker handles locally. Stateless.</summary>
internal static class TopicRules
{
    private const ErrorCode Forbidden = ErrorCode.TopicAuthorizationFailed;

    /// <summary>
    /// Topics that the principal may not describe are omitted from a full listing. If requested explicitly, they return only an
    /// authorization error.
    /// </summary>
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

    /// <summary>
    /// Works like <see cref="Metadata"/>, except that the handler filters a full listing itself, because it is paginated.
    /// </summary>
    public static Admission DescribePartitions(Permissions who, DescribeTopicPartitionsRequest asked)
    {
        // An empty list means all topics, so a request whose topics are all denied must not reach the handler.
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

    /// <summary>Listing offsets requires Describe on the topic.</summary>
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

    /// <summary>Followers have ClusterAction, and need no permission on individual topics.</summary>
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

    /// <summary>Deleting records requires Delete on the topic.</summary>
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

    /// <summary>Describing producers requires Read on the topic.</summary>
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

    /// <summary>Removes the unauthorized topics from a request, and returns them.</summary>
    public static List<T> Take<T>(Permissions who, AccessOperation operation, List<T> topics, Func<T, string> nameOf) =>
        Denials.Take(topics, topic => who.May(operation, ResourceKind.Topic, nameOf(topic)));

    private static bool Refusal(
        Permissions who, MetadataRequest asked, MetadataRequest.MetadataRequestTopic topic, List<MetadataResponse.MetadataResponseTopic> refused)
    {
        var isById = topic.TopicId != Uuid.Zero;
        var found = isById ? who.Image.Topics.Find(topic.TopicId) : topic.Name is null ? null : who.Image.Topics.Find(topic.Name);
        if ((found?.Name ?? topic.Name) is not { } name)
        {
            // Unknown IDs reveal nothing, and the handler rejects a topic without a name.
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
