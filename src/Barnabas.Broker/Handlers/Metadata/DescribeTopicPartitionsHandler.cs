using Barnabas.Base;
using Barnabas.Broker.Handlers.Admin;
using Barnabas.Broker.Network;
using Barnabas.Broker.Security.Authorization;
using Barnabas.Cluster.Metadata;
using Barnabas.Cluster.Security.Authorization;
using Barnabas.Cluster.Topics;
using Barnabas.Messages;

namespace Barnabas.Broker.Handlers.Metadata;

/// <summary>Lists partitions in pages, ordered by topic name. The response's cursor marks the start of the next page.</summary>
public sealed class DescribeTopicPartitionsHandler(AdminContext context)
    : MessageHandler<DescribeTopicPartitionsRequest>(ApiKey.DescribeTopicPartitions)
{
    /// <inheritdoc/>
    protected override void Handle(Request request, DescribeTopicPartitionsRequest message)
    {
        var image = context.Image;
        var cursor = message.Cursor;
        var names = GetTopicNames(image, message, request.Permissions);
        var isCursorTopicMissing =
            cursor is not null && message.Topics.Count > 0 && !message.Topics.Exists(t => t.Name == cursor.TopicName);
        var hasEmptyName = message.Topics.Exists(topic => topic.Name.Length == 0);
        if (isCursorTopicMissing || hasEmptyName || cursor is { PartitionIndex: < 0 })
        {
            var error = hasEmptyName ? ErrorCode.UnknownServerError : ErrorCode.InvalidRequest;
            request.Complete(
                new DescribeTopicPartitionsResponse { Topics = message.Topics.ConvertAll(topic => CreateErrorTopic(topic.Name, error)) }
            );
            return;
        }

        var remaining = Math.Max(1, Math.Min(message.ResponsePartitionLimit, context.Config().Network.MaxDescribePartitions));
        var response = new DescribeTopicPartitionsResponse();
        foreach (var name in names)
        {
            if (cursor is not null && string.CompareOrdinal(name, cursor.TopicName) < 0)
            {
                continue;
            }

            if (image.Topics.Find(name) is not { } topic)
            {
                var isValid = TopicNames.Validate(name) is null;
                response.Topics.Add(CreateErrorTopic(name, isValid ? ErrorCode.UnknownTopicOrPartition : ErrorCode.InvalidTopicException));
                response.Topics[^1].TopicAuthorizedOperations = AdminContext.TopicOperations;
                continue;
            }

            var from = cursor?.TopicName == name ? cursor.PartitionIndex : 0;
            if (remaining == 0)
            {
                response.NextCursor = new() { TopicName = name, PartitionIndex = from };
                break;
            }

            var count = Math.Min(remaining, Math.Max(0, topic.Partitions.Length - from));
            response.Topics.Add(Describe(image, topic, from, count));
            remaining -= count;
            if (from + count < topic.Partitions.Length)
            {
                response.NextCursor = new() { TopicName = name, PartitionIndex = from + count };
                break;
            }
        }

        request.Complete(response);
    }

    private static List<string> GetTopicNames(MetadataImage image, DescribeTopicPartitionsRequest message, Permissions? permissions)
    {
        if (message.Topics.Count > 0)
        {
            return message.Topics.Select(topic => topic.Name).Distinct(StringComparer.Ordinal).Order(StringComparer.Ordinal).ToList();
        }

        var first = message.Cursor?.TopicName ?? "";
        return image
            .Topics.From(first)
            .Select(topic => topic.Name)
            .Where(name => permissions?.IsAllowed(AclOperationCode.Describe, ResourceKind.Topic, name) != false)
            .ToList();
    }

    private static DescribeTopicPartitionsResponse.DescribeTopicPartitionsResponseTopic CreateErrorTopic(string name, ErrorCode error) =>
        new()
        {
            Name = name,
            ErrorCode = error,
            IsInternal = TopicNames.IsInternal(name),
        };

    private static DescribeTopicPartitionsResponse.DescribeTopicPartitionsResponseTopic Describe(
        MetadataImage image,
        TopicImage topic,
        int from,
        int count
    )
    {
        var result = new DescribeTopicPartitionsResponse.DescribeTopicPartitionsResponseTopic
        {
            Name = topic.Name,
            TopicId = topic.Id,
            IsInternal = TopicNames.IsInternal(topic.Name),
            TopicAuthorizedOperations = AdminContext.TopicOperations,
        };
        for (var i = from; i < from + count; i++)
        {
            var partition = topic.Partitions[i];
            result.Partitions.Add(
                new DescribeTopicPartitionsResponse.DescribeTopicPartitionsResponsePartition
                {
                    ErrorCode = image.IsActive(partition.Leader) ? ErrorCode.None : ErrorCode.LeaderNotAvailable,
                    PartitionIndex = i,
                    LeaderId = partition.Leader,
                    LeaderEpoch = partition.LeaderEpoch,
                    ReplicaNodes = [.. partition.Replicas],
                    IsrNodes = [.. partition.Isr],
                    EligibleLeaderReplicas = [.. partition.EligibleLeaderReplicas],
                    LastKnownElr = [.. partition.LastKnownElr],
                    OfflineReplicas = PartitionView.GetOfflineReplicas(image, partition),
                }
            );
        }

        return result;
    }
}
