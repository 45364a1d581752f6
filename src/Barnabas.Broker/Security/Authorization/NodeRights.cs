using System.Net;
using Barnabas.Broker.Config;
using Barnabas.Broker.Config.Security;
using Barnabas.Cluster.Security;
using Barnabas.Cluster.Security.Authorization;

namespace Barnabas.Broker.Security.Authorization;

/// <summary>
/// Checks at startup for authorization settings that would make nodes reject each other's requests, or lock out all users. Stateless.
/// </summary>
internal static class NodeRights
{
    /// <summary>Returns an error message if every operation would be denied; otherwise null.</summary>
    /// <param name="config">The configuration of a single-node cluster.</param>
    /// <param name="hasRules">Whether the cluster has any ACLs.</param>
    public static string? Lockout(BrokerConfig config, bool hasRules) =>
        hasRules || config.Access is not { IsOn: true, IsShadow: false, Settings: { SuperUsers.Count: 0, AllowsWithoutRule: false } } ? null
            : $"{config.OriginOf(AccessConfig.AuthorizerKey)}: every operation would be denied, including adding ACLs: there are no ACLs and no super users; set {AccessConfig.SuperUsersKey}=User:NAME";

    /// <summary>Returns a message if this node's principals lack ClusterAction; otherwise null.</summary>
    /// <param name="config">This node's configuration. Other nodes are assumed to have the same super users.</param>
    /// <param name="rules">The ACLs that this node knows.</param>
    /// <param name="names">The principals as which this node connects to other nodes.</param>
    /// <param name="knowsRules">False if the node has not loaded the cluster's ACLs yet.</param>
    public static string? Problem(BrokerConfig config, AccessRules rules, IEnumerable<Principal> names, bool knowsRules = true)
    {
        var lacking = names.Where(name =>
            !rules.May(new Caller(name, IPAddress.Loopback), AccessOperation.ClusterAction, ResourceKind.Cluster, ResourceKinds.ClusterName)).ToList();
        if (lacking.Count == 0)
        {
            return null;
        }

        var users = config.Text(AccessConfig.SuperUsersKey);
        var line = $"{AccessConfig.SuperUsersKey}={string.Join(';', (users is { Length: > 0 } ? [users.TrimEnd(';')] : Array.Empty<string>()).Concat(lacking.Select(name => $"{name}")))}";
        return $"{config.OriginOf(users is { Length: > 0 } ? AccessConfig.SuperUsersKey : AccessConfig.AuthorizerKey)}: this node connects to other nodes as "
            + $"{string.Join(" and ", lacking)}, which lacks the ClusterAction permission{(knowsRules ? "" : ", unless an ACL that this node has not loaded yet grants it")}, "
            + $"so the nodes will deny each other's requests; set {line}";
    }

    /// <summary>
    /// Returns a message if this controller's principal is not a super user, which an ACL cannot replace; otherwise null.
    /// </summary>
    /// <param name="config">This node's configuration.</param>
    /// <param name="principal">The principal as which this node connects to controllers.</param>
    public static string? ElectionProblem(BrokerConfig config, Principal principal) =>
        !config.HasController || config.Access.Settings.SuperUsers.Contains($"{principal}") ? null
            : $"{config.OriginOf(AccessConfig.AuthorizerKey)}: this controller connects to the others as {principal}, which is "
                + "not a super user. A starting controller accepts only super users until it has loaded the ACLs, "
                + "so the quorum cannot elect a leader after most controllers restart. "
                + $"Add {principal} to {AccessConfig.SuperUsersKey} on every controller";
}
