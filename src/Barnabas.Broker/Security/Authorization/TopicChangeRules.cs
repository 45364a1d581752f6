using Barnabas.Base;
using Barnabas.Cluster.Security.Authorization;
using Barnabas.Messages;

namespace Barnabas.Broker.Security.Authorization;

/// <summary>
/// The authorization rules for CreateTopics, CreatePartitions and DeleteTopics, which the controller evaluates. Stateless.
/// </summary>
internal static class TopicChangeRules
{
    private const ErrorCode Forbidden = ErrorCode.TopicAuthorizationFailed;

    /// <summary>
    /// Creating a topic requires Create on the topic or on the cluster. The response includes the new topic's configuration only if the
    /// principal has DescribeConfigs on it.
    /// </summary>
    public static RequestAuthorization Create(Permissions permissions, CreateTopicsRequest request)
    {
        var denied = permissions.IsAllowed(AclOperationCode.Create)
            ? []
            : TopicRules.RemoveDenied(permissions, AclOperationCode.Create, request.Topics, topic => topic.Name);
        var messages = denied.ConvertAll(topic => (Item: topic, Message: "Authorization failed."));
        messages.AddRange(
            Denials.RemoveWithMessages(request.Topics, topic =>
                ScheduleRules.AuthorizeSettings(permissions, null, topic.Configs.Select(config => (config.Name, config.Value)))
                ?? MirrorRules.AuthorizeSettings(permissions, topic.Name, topic.Configs.Select(config => (config.Name, config.Value)))
            )
        );
        return RequestAuthorization.WithAmendment<CreateTopicsResponse>(response =>
        {
            foreach (var topic in response.Topics)
            {
                if (
                    topic.ErrorCode == ErrorCode.None
                    && !permissions.IsAllowed(AclOperationCode.DescribeConfigs, ResourceKind.Topic, topic.Name)
                )
                {
                    topic.TopicConfigErrorCode = Forbidden;
                    topic.NumPartitions = -1;
                    topic.ReplicationFactor = -1;
                    topic.Configs = [];
                }
            }

            response.Topics.AddRange(
                messages
                    .DistinctBy(denial => denial.Item.Name)
                    .Select(denial => new CreateTopicsResponse.CreatableTopicResult
                    {
                        Name = denial.Item.Name,
                        ErrorCode = Forbidden,
                        ErrorMessage = denial.Message,
                        Configs = [],
                    })
            );
        });
    }

    /// <summary>When deleting by ID, the response reveals the topic's name only if the principal may describe it.</summary>
    public static RequestAuthorization Delete(Permissions permissions, DeleteTopicsRequest request)
    {
        if (permissions.IsAllowed(AclOperationCode.Delete))
        {
            return RequestAuthorization.Allowed;
        }

        var denied = new List<DeleteTopicsResponse.DeletableTopicResult>();
        request.TopicNames.RemoveAll(name => IsDenied(name, Uuid.Zero));
        request.Topics.RemoveAll(topic => IsDenied(topic.Name, topic.TopicId));
        return denied.Count == 0
            ? RequestAuthorization.Allowed
            : RequestAuthorization.WithAmendment<DeleteTopicsResponse>(response => response.Responses.AddRange(denied));

        bool IsDenied(string? name, Uuid id)
        {
            if ((name is null) == (id == Uuid.Zero))
            {
                // The request has neither a name nor an ID, or both; the controller rejects it.
                return false;
            }

            var topic = name is null ? permissions.Image.Topics.Find(id) : permissions.Image.Topics.Find(name);
            if (topic is null && name is null)
            {
                return false;
            }

            var known = topic?.Name ?? name!;
            var isVisible = permissions.IsAllowed(AclOperationCode.Describe, ResourceKind.Topic, known);
            if ((isVisible && topic is null) || permissions.Authorize(AclOperationCode.Delete, ResourceKind.Topic, known))
            {
                return false;
            }

            denied.Add(
                isVisible
                    ? CreateTopicError(topic!.Name, topic.Id, Forbidden, Denials.GetMessage(Forbidden))
                    : CreateTopicError(name, id, Forbidden, Denials.GetMessage(Forbidden))
            );
            return true;
        }
    }

    /// <summary>Adding partitions requires Alter on the topic.</summary>
    public static RequestAuthorization CreatePartitions(Permissions permissions, CreatePartitionsRequest request)
    {
        var denied = TopicRules
            .RemoveDenied(permissions, AclOperationCode.Alter, request.Topics, topic => topic.Name)
            .ConvertAll(topic => (topic.Name, Message: (string?)null));
        denied.AddRange(
            Denials
                .RemoveWithMessages(request.Topics, topic => ScheduleRules.AuthorizeGrowth(permissions, topic.Name, topic.Count))
                .Select(denial => (denial.Item.Name, (string?)denial.Message))
        );
        return denied.Count == 0
            ? RequestAuthorization.Allowed
            : RequestAuthorization.WithAmendment<CreatePartitionsResponse>(response =>
                response.Results.AddRange(
                    denied
                        .DistinctBy(topic => topic.Name)
                        .Select(topic => new CreatePartitionsResponse.CreatePartitionsTopicResult
                        {
                            Name = topic.Name,
                            ErrorCode = Forbidden,
                            ErrorMessage = topic.Message,
                        })
                )
            );
    }

    private static DeleteTopicsResponse.DeletableTopicResult CreateTopicError(string? name, Uuid id, ErrorCode error, string message) =>
        new()
        {
            Name = name,
            TopicId = id,
            ErrorCode = error,
            ErrorMessage = message,
        };
}
