using System.Net;
using Barnabas.Broker.Config;
using Barnabas.Broker.Config.Security;
using Barnabas.Cluster.Security;
using Barnabas.Cluster.Security.Authorization;

namespace Barnabas.Broker.Security.Authorization;

/// <summary>
/// Checks at startup for authorization settings that would make nodes reject each other's requests, or lock out all users. Stateless.
/// </summary>
internal static class NodeAuthorizationCheck
{
    /// <summary>Returns an error message if every operation would be denied; otherwise null.</summary>
    /// <param name="config">The configuration of a single-node cluster.</param>
    /// <param name="hasAcls">Whether the cluster has any ACLs.</param>
    public static string? FindLockout(BrokerConfig config, bool hasAcls) =>
        hasAcls
        || config.Authorization is not { IsEnabled: true, IsShadow: false, Settings: { SuperUsers.Count: 0, AllowsIfNoAclFound: false } }
            ? null
            : $"{config.GetOrigin(AuthorizationConfig.AuthorizerKey)}: every operation would be denied, including adding ACLs: "
                + $"there are no ACLs and no super users; set {AuthorizationConfig.SuperUsersKey}=User:NAME";

    /// <summary>Returns a message if this node's principals lack ClusterAction; otherwise null.</summary>
    /// <param name="config">This node's configuration. Other nodes are assumed to have the same super users.</param>
    /// <param name="acls">The ACLs that this node knows.</param>
    /// <param name="principals">The principals as which this node connects to other nodes.</param>
    /// <param name="hasLoadedAcls">False if the node has not loaded the cluster's ACLs yet.</param>
    public static string? CheckClusterAction(
        BrokerConfig config,
        AclAuthorizer acls,
        IEnumerable<Principal> principals,
        bool hasLoadedAcls = true
    )
    {
        var unauthorized = principals
            .Where(name =>
                !acls.IsAllowed(
                    new Caller(name, IPAddress.Loopback),
                    AclOperationCode.ClusterAction,
                    ResourceKind.Cluster,
                    ResourceKinds.ClusterName
                )
            )
            .ToList();
        if (unauthorized.Count == 0)
        {
            return null;
        }

        var users = config.Text(AuthorizationConfig.SuperUsersKey);
        var existing = users is { Length: > 0 } ? $"{users.TrimEnd(';')};" : "";
        var line = $"{AuthorizationConfig.SuperUsersKey}={existing}{string.Join(';', unauthorized)}";
        return $"{config.GetOrigin(users is { Length: > 0 } ? AuthorizationConfig.SuperUsersKey : AuthorizationConfig.AuthorizerKey)}: "
            + $"this node connects to other nodes as "
            + $"{string.Join(" and ", unauthorized)}, which lacks the ClusterAction "
            + $"permission{(hasLoadedAcls ? "" : ", unless an ACL that this node has not loaded yet grants it")}, "
            + $"so the nodes will deny each other's requests; set {line}";
    }

    /// <summary>
    /// Returns a message if this controller's principal is not a super user; otherwise null. An ACL is not enough, because a starting
    /// controller has not loaded the ACLs.
    /// </summary>
    /// <param name="config">This node's configuration.</param>
    /// <param name="principal">The principal as which this node connects to controllers.</param>
    public static string? CheckControllerIsSuperUser(BrokerConfig config, Principal principal) =>
        !config.HasController || config.Authorization.Settings.SuperUsers.Contains($"{principal}")
            ? null
            : $"{config.GetOrigin(AuthorizationConfig.AuthorizerKey)}: this controller connects to the others as {principal}, which is "
                + "not a super user. A starting controller accepts only super users until it has loaded the ACLs, "
                + "so the quorum cannot elect a leader after most controllers restart. "
                + $"Add {principal} to {AuthorizationConfig.SuperUsersKey} on every controller";
}
