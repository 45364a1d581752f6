using Barnabas.Base;
using Barnabas.Cluster.Security.Authorization;

namespace Barnabas.Broker.Security.Authorization;

/// <summary>What somebody is told who may not do something, in Kafka's words. Stateless.</summary>
internal static class Denials
{
    /// <summary>Takes out of a request what its sender may not ask for, and gives it.</summary>
    public static List<T> Take<T>(List<T> asked, Predicate<T> may)
    {
        var refused = new List<T>();
        asked.RemoveAll(item =>
        {
            if (may(item))
            {
                return false;
            }

            refused.Add(item);
            return true;
        });
        return refused;
    }

    /// <summary>The code for a kind of thing.</summary>
    public static ErrorCode CodeOf(ResourceKind kind) => kind switch
    {
        ResourceKind.Topic => ErrorCode.TopicAuthorizationFailed,
        ResourceKind.Group => ErrorCode.GroupAuthorizationFailed,
        ResourceKind.TransactionalId => ErrorCode.TransactionalIdAuthorizationFailed,
        ResourceKind.DelegationToken => ErrorCode.DelegationTokenAuthorizationFailed,
        _ => ErrorCode.ClusterAuthorizationFailed,
    };

    /// <summary>The sentence behind a code.</summary>
    public static string TextOf(ErrorCode error) => error switch
    {
        ErrorCode.TopicAuthorizationFailed => "Topic authorization failed.",
        ErrorCode.GroupAuthorizationFailed => "Group authorization failed.",
        ErrorCode.TransactionalIdAuthorizationFailed => "Transactional Id authorization failed.",
        _ => "Cluster authorization failed.",
    };
}
