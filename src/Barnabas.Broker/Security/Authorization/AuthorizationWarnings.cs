using Barnabas.Broker.Config;
using Barnabas.Broker.Config.Loading;
using Barnabas.Broker.Config.Security;
using Barnabas.Broker.Logging;
using Barnabas.Broker.Security.Sasl;
using Barnabas.Broker.Security.Tls;
using Barnabas.Cluster.Controller;
using Barnabas.Cluster.Metadata;
using Barnabas.Cluster.Security;
using Barnabas.Cluster.Security.Authorization;
using Barnabas.Messages;

namespace Barnabas.Broker.Security.Authorization;

/// <summary>Warns at startup about security settings that lock out all clients or the node's own peers. Immutable.</summary>
internal sealed class AuthorizationWarnings(BrokerConfig config, OperatorLog log, TlsManager? tls, SaslManager? sasl)
{
    private Principal ControllerPrincipal =>
        sasl?.ToControllers is { } login
            ? login.Name
            : tls?.GetControllerPrincipal(ListenerReader.GetControllerListener(config)) ?? Principal.Anonymous;

    private Principal InterBrokerPrincipal =>
        sasl?.ToBrokers is { } login
            ? login.Name
            : tls?.GetInterBrokerPrincipal(ListenerReader.GetInterBrokerListener(config)) ?? Principal.Anonymous;

    /// <summary>Warns if no client can authenticate to a single-node cluster, or if no principal is authorized for anything.</summary>
    public void WarnIfClientsAreLockedOut(MetadataNode node)
    {
        // A node with peers does not know the users and ACLs until it has caught up with the quorum.
        if (config.HasPeers)
        {
            return;
        }

        // The bootstrap records of a new cluster are not in its log yet.
        var stored = node.Replica.Images.Latest.Security;
        var bootstrap = node.Bootstrap.Select(record => record.Message).ToList();
        Warn(SaslConfigReader.FindLockout(config, stored.ScramCredentials.Any() || bootstrap.OfType<UserScramCredentialRecord>().Any()));
        Warn(NodeAuthorizationCheck.FindLockout(config, stored.Acls.Any() || bootstrap.OfType<AccessControlEntryRecord>().Any()));
    }

    /// <summary>
    /// Warns if other nodes will deny this node's requests. Nodes that deny each other's votes and fetches never start, and without this
    /// warning they would log only that they are waiting.
    /// </summary>
    public void WarnIfNodeIsUnauthorized(MetadataImage image)
    {
        if (config.Authorization is not { IsEnabled: true, IsShadow: false } access || !config.HasPeers)
        {
            return;
        }

        if (sasl is null)
        {
            Check();
        }
        else
        {
            sasl.WhenPrincipalsKnown(Check);
        }

        void Check()
        {
            var acls = AclAuthorizer.CreateEmpty(access.Settings).Update(image);
            HashSet<Principal> principals = config.HasBroker ? [ControllerPrincipal, InterBrokerPrincipal] : [ControllerPrincipal];
            Warn(
                NodeAuthorizationCheck.CheckClusterAction(config, acls, principals, hasLoadedAcls: image.EndOffset > 0)
                    ?? NodeAuthorizationCheck.CheckControllerIsSuperUser(config, ControllerPrincipal)
            );
        }
    }

    private void Warn(string? message)
    {
        if (message is not null)
        {
            log.Warn("access", message);
        }
    }
}
