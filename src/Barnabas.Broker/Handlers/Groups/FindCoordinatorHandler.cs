using Barnabas.Base;
using Barnabas.Broker.Network;
using Barnabas.Cluster.Metadata;
using Barnabas.Cluster.ShareState;
using Barnabas.Cluster.StateMachines;
using Barnabas.Cluster.Topics;
using Barnabas.Messages;

namespace Barnabas.Broker.Handlers.Groups;

/// <summary>
/// Returns the broker that leads the internal partition of a group, transactional ID or share partition. The first request creates the
/// internal topic and waits until the coordinator is available, because a client that reaches its coordinator too early may give up.
/// </summary>
/// <param name="metadata">Provides the partition leaders.</param>
/// <param name="prepareTopic">Creates an internal topic if it is missing, and runs an action once it is usable.</param>
internal sealed class FindCoordinatorHandler(MetadataPublisher metadata, Action<string, Action> prepareTopic)
    : MessageHandler<FindCoordinatorRequest>(ApiKey.FindCoordinator)
{
    private const short FirstVersionWithManyKeys = 4,
        FirstVersionWithShareKeys = 6;
    private const sbyte ShareKey = 2;

    // Some clients display these messages.
    private const string InvalidRequestText = "No coordinator can serve this key. Check the key's format and type.";

    private const string NotAvailableText = "No broker coordinates this key yet. Retry the request.";

    /// <inheritdoc/>
    protected override void Handle(Request request, FindCoordinatorRequest message)
    {
        var keys = request.ApiVersion >= FirstVersionWithManyKeys ? message.CoordinatorKeys : [message.Key];
        if (!keys.Exists(key => IsValid(request, message.KeyType, key)) || GetCoordinatorTopic(message.KeyType) is not { } topic)
        {
            Respond(request, message);
        }
        else
        {
            prepareTopic(topic, () => Respond(request, message));
        }
    }

    private static string? GetCoordinatorTopic(sbyte keyType) => InternalTopics.FindByCoordinatorKeyType(keyType)?.Name;

    private static bool IsValid(Request request, sbyte keyType, string key) =>
        keyType != ShareKey || (request.ApiVersion >= FirstVersionWithShareKeys && SharePartitionKey.TryParse(key, out _));

    private void Respond(Request request, FindCoordinatorRequest message)
    {
        if (request.ApiVersion >= FirstVersionWithManyKeys)
        {
            var response = new FindCoordinatorResponse();
            foreach (var key in message.CoordinatorKeys)
            {
                response.Coordinators.Add(Find(request, message.KeyType, key));
            }

            request.Complete(response);
            return;
        }

        var found = Find(request, message.KeyType, message.Key);
        request.Complete(
            new FindCoordinatorResponse
            {
                ErrorCode = found.ErrorCode,
                ErrorMessage = found.ErrorMessage is { Length: > 0 } errorMessage ? errorMessage : GetErrorMessage(found.ErrorCode),
                NodeId = found.NodeId,
                Host = found.Host,
                Port = found.Port,
            }
        );
    }

    private FindCoordinatorResponse.Coordinator Find(Request request, sbyte keyType, string key) =>
        IsValid(request, keyType, key) && GetCoordinatorTopic(keyType) is { } topic
            ? Find(request, key, topic)
            : NotFound(key, ErrorCode.InvalidRequest, keyType == ShareKey ? "" : InvalidRequestText);

    private FindCoordinatorResponse.Coordinator Find(Request request, string key, string topicName)
    {
        var image = metadata.Image;
        if (image.Topics.Find(topicName) is not { } topic)
        {
            return NotFound(key, ErrorCode.CoordinatorNotAvailable, "");
        }

        var leader = topic.Partitions[CoordinatorPartition.GetPartition(key, topic.Partitions.Length)].Leader;
        if (!image.IsActive(leader) || image.Brokers.Find(leader)?.FindEndpoint(request.Connection.Listener.Name) is not { } endpoint)
        {
            return NotFound(key, ErrorCode.CoordinatorNotAvailable, "");
        }

        return new FindCoordinatorResponse.Coordinator
        {
            Key = key,
            NodeId = leader,
            Host = endpoint.Host,
            Port = endpoint.Port,
            ErrorMessage = "",
        };
    }

    private static FindCoordinatorResponse.Coordinator NotFound(string key, ErrorCode error, string message) =>
        new()
        {
            Key = key,
            NodeId = -1,
            Host = "",
            Port = -1,
            ErrorCode = error,
            ErrorMessage = message,
        };

    private static string GetErrorMessage(ErrorCode error) =>
        error switch
        {
            ErrorCode.CoordinatorNotAvailable => NotAvailableText,
            ErrorCode.InvalidRequest => InvalidRequestText,
            _ => error.ProtocolName(),
        };
}
