using Barnabas.Base;
using Barnabas.Messages;

namespace Barnabas.Client.Connections;

/// <summary>Finds recreated topics, for requests that identify topics only by name. Stateless.</summary>
internal static class TopicIdCheck
{
    /// <summary>Creates a request that compares topic IDs with those that a broker knows.</summary>
    /// <param name="target">The broker that resolves the names.</param>
    /// <param name="topics">The names and the expected IDs. An unknown ID is zero, and matches any topic.</param>
    /// <param name="done">Receives the topics whose names now have other IDs, or a failure.</param>
    public static RetryingRequest<MetadataResponse> Create(
        RequestTarget target,
        IReadOnlyCollection<(string Name, Uuid Id)> topics,
        Action<HashSet<(string Name, Uuid Id)>, CallFailure?> done
    ) =>
        new()
        {
            Target = target,
            CreateRequest = _ => new MetadataRequest
            {
                Topics = [.. topics.Select(topic => new MetadataRequest.MetadataRequestTopic { Name = topic.Name })],
                AllowAutoTopicCreation = false,
            },
            GetError = response => response.ErrorCode,
            OnCompleted = (response, failure) =>
            {
                var recreated =
                    from topic in topics
                    join current in response?.Topics ?? [] on topic.Name equals current.Name
                    where topic.Id != Uuid.Zero && current.TopicId != Uuid.Zero && topic.Id != current.TopicId
                    select topic;
                done([.. recreated], failure);
            },
        };
}
