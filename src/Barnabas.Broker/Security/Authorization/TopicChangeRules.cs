using Barnabas.Base;
using Barnabas.Cluster.Security.Authorization;
using Barnabas.Messages;

namespace Barnabas.Broker.Security.Authorization;

/// <summary>The authorization rules for creating, extending and deleting topics, which the controller evaluates. Stateless.</summary>
internal static class TopicChangeRules
{
    private const ErrorCode Forbidden = ErrorCode.TopicAuthorizationFailed;

    /// <summary>
    /// Create on the cluster covers every topic. The response includes a new topic's configuration only with DescribeConfigs.
    /// </summary>
    public static Admission Create(Permissions who, CreateTopicsRequest asked)
    {
        var refused = who.Has(AccessOperation.Create) ? [] : TopicRules.Take(who, AccessOperation.Create, asked.Topics, topic => topic.Name);
        return Admission.With<CreateTopicsResponse>(answer =>
        {
            foreach (var topic in answer.Topics)
            {
                if (topic.ErrorCode == ErrorCode.None && !who.Has(AccessOperation.DescribeConfigs, ResourceKind.Topic, topic.Name))
                {
                    topic.TopicConfigErrorCode = Forbidden;
                    (topic.NumPartitions, topic.ReplicationFactor, topic.Configs) = (-1, -1, []);
                }
            }

            answer.Topics.AddRange(refused.DistinctBy(topic => topic.Name).Select(topic => new CreateTopicsResponse.CreatableTopicResult
            {
                Name = topic.Name, ErrorCode = Forbidden, ErrorMessage = "Authorization failed.", Configs = [],
            }));
        });
    }

    /// <summary>When deleting by ID, the response reveals the topic's name only if the principal may describe it.</summary>
    public static Admission Delete(Permissions who, DeleteTopicsRequest asked)
    {
        if (who.Has(AccessOperation.Delete))
        {
            return Admission.Whole;
        }

        var refused = new List<DeleteTopicsResponse.DeletableTopicResult>();
        asked.TopicNames.RemoveAll(name => IsRefused(name, Uuid.Zero));
        asked.Topics.RemoveAll(topic => IsRefused(topic.Name, topic.TopicId));
        return refused.Count == 0 ? Admission.Whole : Admission.With<DeleteTopicsResponse>(answer => answer.Responses.AddRange(refused));

        bool IsRefused(string? name, Uuid id)
        {
            if ((name is null) == (id == Uuid.Zero))
            {
                // The request has neither a name nor an ID, or both; the controller rejects it.
                return false;
            }

            var topic = name is null ? who.Image.Topics.Find(id) : who.Image.Topics.Find(name);
            if (topic is null && name is null)
            {
                return false;
            }

            var known = topic?.Name ?? name!;
            var isVisible = who.Has(AccessOperation.Describe, ResourceKind.Topic, known);
            if ((isVisible && topic is null) || who.May(AccessOperation.Delete, ResourceKind.Topic, known))
            {
                return false;
            }

            refused.Add(isVisible ? Refused(topic!.Name, topic.Id, Forbidden, Denials.TextOf(Forbidden))
                : Refused(name, id, Forbidden, Denials.TextOf(Forbidden)));
            return true;
        }
    }

    /// <summary>Adding partitions requires Alter on the topic.</summary>
    public static Admission CreatePartitions(Permissions who, CreatePartitionsRequest asked)
    {
        var refused = TopicRules.Take(who, AccessOperation.Alter, asked.Topics, topic => topic.Name);
        return refused.Count == 0 ? Admission.Whole : Admission.With<CreatePartitionsResponse>(answer => answer.Results.AddRange(
            refused.DistinctBy(topic => topic.Name).Select(topic => new CreatePartitionsResponse.CreatePartitionsTopicResult
            {
                Name = topic.Name, ErrorCode = Forbidden,
            })));
    }

    private static DeleteTopicsResponse.DeletableTopicResult Refused(string? name, Uuid id, ErrorCode error, string message) =>
        new() { Name = name, TopicId = id, ErrorCode = error, ErrorMessage = message };
}
