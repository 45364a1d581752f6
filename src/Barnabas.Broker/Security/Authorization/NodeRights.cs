using System.Net;
using Barnabas.Broker.Config;
using Barnabas.Broker.Config.Security;
using Barnabas.Cluster.Security;
using Barnabas.Cluster.Security.Authorization;

namespace Barnabas.Broker.Security.Authorization;

/// <summary>
/// Finds out at start whether nodes may ask each other what they have to, else they refuse each other's votes, and nothing starts; and whether anybody may do
/// anything. Stateless.
/// </summary>
internal static class NodeRights
{
    /// <summary>Why nobody may do anything, with the line that lacks; null where somebody may.</summary>
    /// <param name="config">Of a node that is alone.</param>
    /// <param name="hasRules">Whether there are any in this cluster.</param>
    public static string? Lockout(BrokerConfig config, bool hasRules) =>
        hasRules || config.Access is not { IsOn: true, IsShadow: false, Settings: { SuperUsers.Count: 0, AllowsWithoutRule: false } } ? null
            : $"{config.OriginOf(AccessConfig.AuthorizerKey)}: nobody may do anything, nor change that: there is no rule yet, and no super user; write {AccessConfig.SuperUsersKey}=User:NAME";

    /// <summary>What is wrong, with the line that lacks it; null when nothing is.</summary>
    /// <param name="config">Of this node; the others should name the same super users.</param>
    /// <param name="rules">As far as this node knows them.</param>
    /// <param name="names">As whom this node asks others.</param>
    /// <param name="knowsRules">False for a node that has yet to hear of the cluster's rules.</param>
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
        return $"{config.OriginOf(users is { Length: > 0 } ? AccessConfig.SuperUsersKey : AccessConfig.AuthorizerKey)}: this node asks the others as "
            + $"{string.Join(" and ", lacking)}, who may not act for the cluster{(knowsRules ? "" : ", unless a rule allows it that this node has yet to read")}: "
            + $"they refuse it, and this one refuses those that come so; write {line}";
    }

    /// <summary>Reports a controller whose principal is no super user, which an ACL cannot replace; null for any other node.</summary>
    /// <param name="config">This node's configuration.</param>
    /// <param name="principal">The principal as which this node connects to controllers.</param>
    public static string? ElectionProblem(BrokerConfig config, Principal principal) =>
        !config.HasController || config.Access.Settings.SuperUsers.Contains($"{principal}") ? null
            : $"{config.OriginOf(AccessConfig.AuthorizerKey)}: this controller connects to the others as {principal}, which is "
                + "not a super user. A starting controller accepts only super users until it has loaded the ACLs, "
                + "so the quorum cannot elect a leader after most controllers restart. "
                + $"Add {principal} to {AccessConfig.SuperUsersKey} on every controller";
}
