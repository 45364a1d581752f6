using Barnabas.Base;
using Barnabas.Base.Loops;
using Barnabas.Broker.ControllerClient;
using Barnabas.Broker.Handlers.Admin;
using Barnabas.Broker.Network;
using Barnabas.Broker.Replication.Fetchers;
using Barnabas.Cluster.Metadata;
using Barnabas.Cluster.Topics;
using Barnabas.Messages;

namespace Barnabas.Broker.Handlers.Metadata;

/// <summary>
/// Returns brokers, topics and leaders from one metadata image, with the addresses of the client's listener. If a missing topic is created
/// automatically, the response waits for it, because a client that sees no partitions may not refresh for minutes. The response also waits
/// briefly if a leader has just failed, because a client that is sent to a dead broker may not refresh for seconds.
/// </summary>
public sealed class MetadataHandler(
    AdminContext context,
    AutoTopicCreator autoTopics,
    RecentlyDeletedTopics deleted,
    UnreachableLeaders lostLeaders
) : MessageHandler<MetadataRequest>(ApiKey.Metadata)
{
    private const int RecheckIntervalMs = 20,
        MaxRechecks = 50;
    private const short FirstVersionWithIdsOnly = 12,
        FirstVersionWithListenerErrors = 6;

    /// <inheritdoc/>
    protected override MetadataRequest Read(Request request)
    {
        // In version 0, an empty list requests all topics.
        var message = base.Read(request);
        message.Topics = request.ApiVersion == 0 && message.Topics is { Count: 0 } ? null : message.Topics;
        return message;
    }

    /// <inheritdoc/>
    protected override void Handle(Request request, MetadataRequest message)
    {
        if (Validate(request.ApiVersion, message) is not ErrorCode.None and var error)
        {
            request.Complete(
                new MetadataResponse
                {
                    ErrorCode = error,
                    Topics = message.Topics!.ConvertAll(topic => new MetadataResponse.MetadataResponseTopic
                    {
                        ErrorCode = error,
                        Name = topic.Name ?? "",
                        TopicId = topic.TopicId,
                    }),
                }
            );
            return;
        }

        var absent = context.Config().Logs.AutoCreateTopics ? FindTopicsToCreate(message) : [];
        if (absent.Any(deleted.Contains))
        {
            // The client may be verifying that the topic was deleted. As in Kafka, the response reports the topic as absent, and then the
            // topic is created.
            Respond(request, message);
            autoTopics.Create(absent, () => { });
        }
        else if (absent.Count > 0)
        {
            autoTopics.Create(absent, () => Respond(request, message));
        }
        else
        {
            RespondAfterFailover(request, message, MaxRechecks);
        }
    }

    private void RespondAfterFailover(Request request, MetadataRequest message, int rechecksLeft)
    {
        if (rechecksLeft > 0 && lostLeaders.Any && HasLostLeader(message, request.Loop.NowUs))
        {
            new LoopTimer(request.Connection.Loop, () => RespondAfterFailover(request, message, rechecksLeft - 1)).Set(RecheckIntervalMs);
        }
        else
        {
            Respond(request, message);
        }
    }

    private bool HasLostLeader(MetadataRequest message, long nowUs)
    {
        var topics = context.Image.Topics;
        var requested = message.Topics is null
            ? topics.All
            : message
                .Topics.Select(topic => topic.TopicId != Uuid.Zero ? topics.Find(topic.TopicId) : topics.Find(topic.Name!))
                .OfType<TopicImage>();
        return requested.Any(topic => topic.Partitions.Any(partition => lostLeaders.IsLost(partition.Leader, nowUs)));
    }

    private HashSet<string> FindTopicsToCreate(MetadataRequest message)
    {
        var names = new HashSet<string>(StringComparer.Ordinal);
        if (!message.AllowAutoTopicCreation)
        {
            return names;
        }

        var topics = context.Image.Topics;
        foreach (var requested in message.Topics ?? [])
        {
            if (
                requested.Name is { } name
                && requested.TopicId == Uuid.Zero
                && topics.Find(name) is null
                && TopicNames.Validate(name) is null
                && name != TopicNames.ClusterMetadata
            )
            {
                names.Add(name);
            }
        }

        return names;
    }

    private void Respond(Request request, MetadataRequest message)
    {
        var image = context.Image;
        var view = new View(image, request.Connection.Listener.Name, request.ApiVersion);
        var response = new MetadataResponse { ClusterId = context.ClusterId, ControllerId = -1 };
        AddBrokers(view, response);
        AddTopics(view, message, response);
        if (message.IncludeClusterAuthorizedOperations)
        {
            response.ClusterAuthorizedOperations = AdminContext.ClusterOperations;
        }

        if (message.IncludeTopicAuthorizedOperations)
        {
            foreach (var topic in response.Topics)
            {
                topic.TopicAuthorizedOperations = AdminContext.TopicOperations;
            }
        }

        request.Complete(response);
    }

    private static ErrorCode Validate(short version, MetadataRequest message)
    {
        foreach (var topic in message.Topics ?? [])
        {
            if (version is 10 or 11 && (topic.Name is null || topic.TopicId != Uuid.Zero))
            {
                return ErrorCode.InvalidRequest;
            }

            if (topic.Name is null && topic.TopicId == Uuid.Zero)
            {
                return ErrorCode.UnknownServerError;
            }
        }

        return ErrorCode.None;
    }

    private void AddBrokers(in View view, MetadataResponse response)
    {
        foreach (var broker in view.Image.Brokers.Values)
        {
            if (!broker.IsFenced && broker.FindEndpoint(view.Listener) is { } endpoint)
            {
                response.Brokers.Add(
                    new MetadataResponse.MetadataResponseBroker
                    {
                        NodeId = broker.Id,
                        Host = endpoint.Host,
                        Port = endpoint.Port,
                        Rack = broker.Rack,
                    }
                );

                // Every broker forwards requests to the controller, so report this broker as the controller if possible.
                response.ControllerId = response.ControllerId < 0 || broker.Id == context.NodeId ? broker.Id : response.ControllerId;
            }
        }
    }

    private static void AddTopics(in View view, MetadataRequest message, MetadataResponse response)
    {
        if (message.Topics is null)
        {
            foreach (var topic in view.Image.Topics.All)
            {
                response.Topics.Add(Describe(view, topic));
            }

            return;
        }

        var seen = new HashSet<(string?, Uuid)>();
        foreach (var requested in message.Topics)
        {
            var byId = requested.TopicId != Uuid.Zero && view.Version >= FirstVersionWithIdsOnly;
            if (!seen.Add(byId ? (null, requested.TopicId) : (requested.Name, Uuid.Zero)))
            {
                continue;
            }

            var topic = byId ? view.Image.Topics.Find(requested.TopicId) : view.Image.Topics.Find(requested.Name!);
            response.Topics.Add(
                topic is not null ? Describe(view, topic)
                : byId ? CreateUnknownIdTopic(requested.TopicId)
                : CreateUnknownTopic(requested.Name!)
            );
        }
    }

    private static MetadataResponse.MetadataResponseTopic CreateUnknownIdTopic(Uuid id) =>
        new()
        {
            ErrorCode = ErrorCode.UnknownTopicId,
            TopicId = id,
            Name = null,
        };

    private static MetadataResponse.MetadataResponseTopic CreateUnknownTopic(string name) =>
        new()
        {
            ErrorCode = TopicNames.Validate(name) is null ? ErrorCode.UnknownTopicOrPartition : ErrorCode.InvalidTopicException,
            Name = name,
            IsInternal = TopicNames.IsInternal(name),
        };

    private static MetadataResponse.MetadataResponseTopic Describe(in View view, TopicImage topic)
    {
        var partitions = new List<MetadataResponse.MetadataResponsePartition>(topic.Partitions.Length);
        for (var i = 0; i < topic.Partitions.Length; i++)
        {
            partitions.Add(Describe(view, i, topic.Partitions[i]));
        }

        return new MetadataResponse.MetadataResponseTopic
        {
            Name = topic.Name,
            TopicId = topic.Id,
            IsInternal = TopicNames.IsInternal(topic.Name),
            Partitions = partitions,
        };
    }

    private static MetadataResponse.MetadataResponsePartition Describe(in View view, int index, PartitionImage partition)
    {
        var result = new MetadataResponse.MetadataResponsePartition
        {
            ErrorCode = GetLeaderError(view, partition.Leader),
            PartitionIndex = index,
            LeaderId = partition.Leader,
            LeaderEpoch = partition.LeaderEpoch,
            ReplicaNodes = [.. partition.Replicas],
            IsrNodes = [.. partition.Isr],
            OfflineReplicas = PartitionView.GetOfflineReplicas(view.Image, partition),
        };
        if (view.Version == 0 && result.OfflineReplicas.Count > 0)
        {
            // Version 0 has no field for offline replicas, so they are omitted.
            result.ReplicaNodes.RemoveAll(result.OfflineReplicas.Contains);
            result.IsrNodes.RemoveAll(result.OfflineReplicas.Contains);
            result.ErrorCode = result.ErrorCode == ErrorCode.None ? ErrorCode.ReplicaNotAvailable : result.ErrorCode;
        }

        return result;
    }

    private static ErrorCode GetLeaderError(in View view, int leader)
    {
        if (leader == PartitionImage.NoLeader || view.Image.Brokers.Find(leader) is not { IsFenced: false } broker)
        {
            return ErrorCode.LeaderNotAvailable;
        }

        return broker.FindEndpoint(view.Listener) is not null ? ErrorCode.None
            : view.Version >= FirstVersionWithListenerErrors ? ErrorCode.ListenerNotFound
            : ErrorCode.LeaderNotAvailable;
    }

    /// <summary>The inputs of one response. Immutable.</summary>
    private readonly record struct View(MetadataImage Image, string Listener, short Version);
}
