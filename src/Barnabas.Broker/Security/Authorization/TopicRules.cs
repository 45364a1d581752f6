using Barnabas.Base;
using Barnabas.Cluster.Reading;
using Barnabas.Cluster.Security.Authorization;
using Barnabas.Cluster.Topics;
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
    public static RequestAuthorization Metadata(Permissions permissions, MetadataRequest request)
    {
        var denied = new List<MetadataResponse.MetadataResponseTopic>();
        request.Topics?.RemoveAll(topic => IsDenied(permissions, request, topic, denied));
        var isList = request.Topics is null;
        return RequestAuthorization.WithAmendment<MetadataResponse>(response =>
        {
            if (isList)
            {
                response.Topics.RemoveAll(topic => !permissions.IsAllowed(AclOperationCode.Describe, ResourceKind.Topic, topic.Name!));
            }

            if (request.IncludeTopicAuthorizedOperations)
            {
                response.Topics.ForEach(topic =>
                    topic.TopicAuthorizedOperations = topic.Name is null
                        ? 0
                        : permissions.GetAuthorizedOperations(ResourceKind.Topic, topic.Name)
                );
            }

            if (request.IncludeClusterAuthorizedOperations)
            {
                response.ClusterAuthorizedOperations = ClusterRules.GetAuthorizedOperations(permissions);
            }

            response.Topics.AddRange(denied);
        });
    }

    /// <summary>
    /// Works like <see cref="Metadata"/>, except that the handler filters a full listing itself, because it is paginated.
    /// </summary>
    public static RequestAuthorization DescribePartitions(Permissions permissions, DescribeTopicPartitionsRequest request)
    {
        // An empty list means all topics, so a request whose topics are all denied must not reach the handler.
        var denied = RemoveDenied(permissions, AclOperationCode.Describe, request.Topics, topic => topic.Name)
            .Select(topic => new DescribeTopicPartitionsResponse.DescribeTopicPartitionsResponseTopic
            {
                ErrorCode = Forbidden,
                Name = topic.Name,
            })
            .DistinctBy(topic => topic.Name)
            .ToList();
        if (denied.Count > 0 && request.Topics.Count == 0)
        {
            return RequestAuthorization.Denied(new DescribeTopicPartitionsResponse { Topics = denied });
        }

        return RequestAuthorization.WithAmendment<DescribeTopicPartitionsResponse>(response =>
        {
            response.Topics.ForEach(topic =>
                topic.TopicAuthorizedOperations = permissions.GetAuthorizedOperations(ResourceKind.Topic, topic.Name!)
            );
            response.Topics.AddRange(denied);
        });
    }

    /// <summary>Listing offsets requires Describe on the topic.</summary>
    public static RequestAuthorization ListOffsets(Permissions permissions, ListOffsetsRequest request)
    {
        // A follower needs these lookups to restart its log or to verify its leader, and may fetch all records anyway.
        if (
            request.ReplicaId >= 0
            && request.Topics
                is [
                    {
                        Partitions: [
                            {
                                Timestamp: SpecialOffsets.Earliest
                                    or SpecialOffsets.EarliestLocal
                                    or SpecialOffsets.EarliestPendingUpload
                                    or long.MaxValue
                            },
                        ]
                    },
                ]
            && permissions.IsAllowed(AclOperationCode.ClusterAction)
        )
        {
            return RequestAuthorization.Allowed;
        }

        var denied = RemoveDenied(permissions, AclOperationCode.Describe, request.Topics, topic => topic.Name);
        return denied.Count == 0
            ? RequestAuthorization.Allowed
            : RequestAuthorization.WithAmendment<ListOffsetsResponse>(response =>
                response.Topics.AddRange(
                    denied.ConvertAll(topic => new ListOffsetsResponse.ListOffsetsTopicResponse
                    {
                        Name = topic.Name,
                        Partitions = topic.Partitions.ConvertAll(partition => new ListOffsetsResponse.ListOffsetsPartitionResponse
                        {
                            PartitionIndex = partition.PartitionIndex,
                            ErrorCode = Forbidden,
                        }),
                    })
                )
            );
    }

    /// <summary>Followers have ClusterAction, and need no permission on individual topics.</summary>
    public static RequestAuthorization OffsetForLeaderEpoch(Permissions permissions, OffsetForLeaderEpochRequest request)
    {
        if (permissions.IsAllowed(AclOperationCode.ClusterAction))
        {
            return RequestAuthorization.Allowed;
        }

        var denied = RemoveDenied(permissions, AclOperationCode.Describe, request.Topics, topic => topic.Topic);
        return denied.Count == 0
            ? RequestAuthorization.Allowed
            : RequestAuthorization.WithAmendment<OffsetForLeaderEpochResponse>(response =>
                response.Topics.AddRange(
                    denied.ConvertAll(topic => new OffsetForLeaderEpochResponse.OffsetForLeaderTopicResult
                    {
                        Topic = topic.Topic,
                        Partitions = topic.Partitions.ConvertAll(partition => new OffsetForLeaderEpochResponse.EpochEndOffset
                        {
                            Partition = partition.Partition,
                            ErrorCode = Forbidden,
                        }),
                    })
                )
            );
    }

    /// <summary>Deleting records requires Delete on the topic.</summary>
    public static RequestAuthorization DeleteRecords(Permissions permissions, DeleteRecordsRequest request)
    {
        var denied = RemoveDenied(permissions, AclOperationCode.Delete, request.Topics, topic => topic.Name);
        return denied.Count == 0
            ? RequestAuthorization.Allowed
            : RequestAuthorization.WithAmendment<DeleteRecordsResponse>(response =>
                response.Topics.AddRange(
                    denied.ConvertAll(topic => new DeleteRecordsResponse.DeleteRecordsTopicResult
                    {
                        Name = topic.Name,
                        Partitions = topic.Partitions.ConvertAll(partition => new DeleteRecordsResponse.DeleteRecordsPartitionResult
                        {
                            PartitionIndex = partition.PartitionIndex,
                            LowWatermark = -1,
                            ErrorCode = Forbidden,
                        }),
                    })
                )
            );
    }

    /// <summary>Describing producers requires Read on the topic.</summary>
    public static RequestAuthorization DescribeProducers(Permissions permissions, DescribeProducersRequest request)
    {
        var denied = RemoveDenied(permissions, AclOperationCode.Read, request.Topics, topic => topic.Name);
        return denied.Count == 0
            ? RequestAuthorization.Allowed
            : RequestAuthorization.WithAmendment<DescribeProducersResponse>(response =>
                response.Topics.AddRange(
                    denied.ConvertAll(topic => new DescribeProducersResponse.TopicResponse
                    {
                        Name = topic.Name,
                        Partitions = topic.PartitionIndexes.ConvertAll(partition => new DescribeProducersResponse.PartitionResponse
                        {
                            PartitionIndex = partition,
                            ErrorCode = Forbidden,
                            ErrorMessage = Denials.GetMessage(Forbidden),
                        }),
                    })
                )
            );
    }

    /// <summary>Removes the unauthorized topics from a request, and returns them.</summary>
    public static List<T> RemoveDenied<T>(Permissions permissions, AclOperationCode operation, List<T> topics, Func<T, string> getName) =>
        Denials.RemoveDenied(topics, topic => permissions.Authorize(operation, ResourceKind.Topic, getName(topic)));

    private static bool IsDenied(
        Permissions permissions,
        MetadataRequest request,
        MetadataRequest.MetadataRequestTopic topic,
        List<MetadataResponse.MetadataResponseTopic> denied
    )
    {
        var isById = topic.TopicId != Uuid.Zero;
        var found =
            isById ? permissions.Image.Topics.Find(topic.TopicId)
            : topic.Name is null ? null
            : permissions.Image.Topics.Find(topic.Name);
        if ((found?.Name ?? topic.Name) is not { } name)
        {
            // Unknown IDs reveal nothing, and the handler rejects a topic without a name.
            return false;
        }

        if (!permissions.Authorize(AclOperationCode.Describe, ResourceKind.Topic, name))
        {
            denied.Add(
                new()
                {
                    ErrorCode = Forbidden,
                    Name = isById ? null : name,
                    TopicId = isById ? topic.TopicId : Uuid.Zero,
                }
            );
            return true;
        }

        var isCreated = found is null && request.AllowAutoTopicCreation && permissions.AutoCreatesTopics;
        if (
            isCreated
            && !permissions.IsAllowed(AclOperationCode.Create)
            && !permissions.Authorize(AclOperationCode.Create, ResourceKind.Topic, name)
        )
        {
            denied.Add(
                new()
                {
                    ErrorCode = Forbidden,
                    Name = name,
                    IsInternal = TopicNames.IsInternal(name),
                }
            );
            return true;
        }

        return false;
    }
}
