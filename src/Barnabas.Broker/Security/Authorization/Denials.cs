using Barnabas.Base;
using Barnabas.Cluster.Security.Authorization;

namespace Barnabas.Broker.Security.Authorization;

/// <summary>Kafka's error codes and messages for denied operations. Stateless.</summary>
internal static class Denials
{
    /// <summary>Removes the unauthorized items from a request's list, and returns them.</summary>
    public static List<T> RemoveDenied<T>(List<T> items, Predicate<T> isAllowed)
    {
        var denied = new List<T>();
        items.RemoveAll(item =>
        {
            if (isAllowed(item))
            {
                return false;
            }

            denied.Add(item);
            return true;
        });
        return denied;
    }

    /// <summary>Removes the items for which <paramref name="findDenial"/> returns a message, and returns them with the messages.</summary>
    public static List<(T Item, string Message)> RemoveWithMessages<T>(List<T> items, Func<T, string?> findDenial)
    {
        var denied = new List<(T, string)>();
        items.RemoveAll(item =>
        {
            if (findDenial(item) is not { } message)
            {
                return false;
            }

            denied.Add((item, message));
            return true;
        });
        return denied;
    }

    /// <summary>Returns the authorization error for a resource type.</summary>
    public static ErrorCode GetErrorCode(ResourceKind kind) =>
        kind switch
        {
            ResourceKind.Topic => ErrorCode.TopicAuthorizationFailed,
            ResourceKind.Group => ErrorCode.GroupAuthorizationFailed,
            ResourceKind.TransactionalId => ErrorCode.TransactionalIdAuthorizationFailed,
            ResourceKind.DelegationToken => ErrorCode.DelegationTokenAuthorizationFailed,
            _ => ErrorCode.ClusterAuthorizationFailed,
        };

    /// <summary>Returns Kafka's message for an authorization error.</summary>
    public static string GetMessage(ErrorCode error) =>
        error switch
        {
            ErrorCode.TopicAuthorizationFailed => "Topic authorization failed.",
            ErrorCode.GroupAuthorizationFailed => "Group authorization failed.",
            ErrorCode.TransactionalIdAuthorizationFailed => "Transactional Id authorization failed.",
            _ => "Cluster authorization failed.",
        };
}
