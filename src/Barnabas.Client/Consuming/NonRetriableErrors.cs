using Barnabas.Base;
using Barnabas.Client.Connections;

namespace Barnabas.Client.Consuming;

/// <summary>Classifies the errors that a retry does not fix. Stateless.</summary>
internal static class NonRetriableErrors
{
    /// <summary>Whether the credentials, the ACLs or the broker's version prevent the request.</summary>
    public static bool IsDenial(ErrorCode error) => error == ErrorCode.UnsupportedVersion || IsAccessDenial(error);

    /// <summary>Whether the credentials or the ACLs prevent the request.</summary>
    public static bool IsAccessDenial(ErrorCode error) =>
        error
            is ErrorCode.SaslAuthenticationFailed
                or ErrorCode.TopicAuthorizationFailed
                or ErrorCode.GroupAuthorizationFailed
                or ErrorCode.ClusterAuthorizationFailed;

    /// <summary>Returns the non-retriable error of a metadata refresh for one topic, or null.</summary>
    public static CallFailure? FindInMetadata(ClusterView view, CallFailure? failure, string topic)
    {
        if (failure is not null)
        {
            return failure.Error.IsRetriable() ? null : failure;
        }

        var error = view.Topics.GetValueOrDefault(topic)?.Error ?? ErrorCode.None;
        return error is ErrorCode.TopicAuthorizationFailed or ErrorCode.InvalidTopicException
            ? Create("Metadata", $"topic {topic}", error)
            : null;
    }

    /// <summary>Describes an error that a broker returned for a topic or partition.</summary>
    public static CallFailure Create(string api, string subject, ErrorCode error) =>
        new(
            error,
            $"{api} failed for {subject}: {error.ProtocolName()}"
                + error switch
                {
                    ErrorCode.TopicAuthorizationFailed => ". Grant this principal READ on the topic",
                    ErrorCode.GroupAuthorizationFailed => ". Grant this principal READ on the group",
                    ErrorCode.InvalidTopicException => ". Use only letters, digits, '.', '_' and '-' in a topic name",
                    ErrorCode.UnknownTopicId => ". The topic was probably deleted",
                    _ => "",
                }
        );
}
