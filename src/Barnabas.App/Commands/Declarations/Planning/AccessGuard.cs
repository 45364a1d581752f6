using System.Net;
using Barnabas.App.Commands.Declarations.Files;
using Barnabas.App.Commands.Security;
using Barnabas.Client;
using Barnabas.Client.Administering;
using Barnabas.Cluster.Security;
using Barnabas.Cluster.Security.Authorization;
using Barnabas.Operations.Security;
using Barnabas.Operations.Text;
using Barnabas.Protocol.Sasl;

namespace Barnabas.App.Commands.Declarations.Planning;

/// <summary>Rejects changes to users and ACLs that are denied, or lock out the caller or a node. Owned by one command.</summary>
internal sealed class AccessGuard(Admin admin, Plan plan, ClientSecurity caller, bool allowsLockout, CancellationToken cancellationToken)
{
    /// <summary>The option that skips the checks for a lockout.</summary>
    public const string Override = "--allow-lockout";

    private bool _hasCheckedAlter;
    private AuthorizerSettings? _settings;
    private IReadOnlyList<Acl>? _acls;

    private bool HasUserName => caller is { Sasl: not (SaslMechanism.None or SaslMechanism.OAuthBearer), IsDelegationToken: false };

    /// <summary>Whether this command may authenticate with a credential. Brokers can check a PLAIN password against either one.</summary>
    public bool IsOwnCredential(string user, ScramHash hash) =>
        HasUserName && caller.Username == user && (caller.Sasl == SaslMechanism.Plain || Wording.ScramName(caller.Sasl) == hash.Name);

    /// <summary>Checks the permission in advance, because the requests for users and ACLs cannot be sent only for validation.</summary>
    public async Task RequireAlterAsync(int line)
    {
        if (
            !_hasCheckedAlter
            && (await AuthorizedOperations.ForClusterAsync(admin, cancellationToken).ConfigureAwait(false)).Denies(AclOperation.Alter)
        )
        {
            plan.Problems.Add(line, "this principal needs Alter on the cluster to change users and ACLs");
        }

        _hasCheckedAlter = true;
    }

    public async Task CheckDeletionAsync(DeclaredUser user, ScramHash hash)
    {
        if (allowsLockout)
        {
            return;
        }

        _settings ??= await ReadSettingsAsync().ConfigureAwait(false);
        _acls ??= await ClusterReader.ListAclsAsync(admin, cancellationToken).ConfigureAwait(false) ?? [];
        var principal = $"User:{user.Name}";
        var role = user switch
        {
            _ when IsOwnCredential(user.Name, hash) => "runs this command",
            _ when _settings.SuperUsers.Contains(principal) => "is a super user",
            _ when _acls.Any(acl => acl.Principal == principal && !acl.IsDenial && Covers(acl, AclOperation.ClusterAction)) =>
                "may be a node",
            _ => null,
        };
        if (role is not null)
        {
            Reject(user.Line, $"--prune would delete the credentials of {user.Name}, which {role}");
        }
    }

    public async Task CheckAclsAsync(IReadOnlyCollection<Acl> existing, List<DeclaredAcl> added, List<Acl> removed, bool hasNetworks)
    {
        var firstAdded = added.Where(entry => IsOnCluster(entry.Acl)).OrderBy(entry => !entry.Acl.IsDenial).FirstOrDefault();
        if (allowsLockout || (firstAdded is null && !removed.Exists(IsOnCluster)))
        {
            return;
        }

        var settings = _settings ??= await ReadSettingsAsync().ConfigureAwait(false);
        List<Acl> before = [.. existing.Where(IsOnCluster)];
        List<Acl> after = [.. before.Except(removed), .. added.Select(entry => entry.Acl).Where(IsOnCluster)];
        var old = AclAuthorizer.Create(settings, before.Select(AclText.ToAuthorizerAcl), hasNetworks);
        var planned = AclAuthorizer.Create(settings, after.Select(AclText.ToAuthorizerAcl), hasNetworks);

        // A client does not know the address that brokers see, so every address that an ACL distinguishes is tried.
        var addresses = before
            .Concat(after)
            .Select(acl => AddressText.ParseOrNull(acl.Host.Split('/')[0]) ?? IPAddress.None)
            .Append(IPAddress.None)
            .ToHashSet();
        var everyone = before.Concat(after).Select(acl => acl.Principal).Append("User:*").Distinct().ToList();

        // Brokers may map a certificate or a token to another name. Unless only the likely name explains the access, it may be any.
        var likely = AuthorizationHint.GetPrincipal(caller);
        var isKnown =
            HasUserName || likely == "User:ANONYMOUS" || settings.SuperUsers.Contains(likely) || (MayAlter(likely) && !MayAlter("User:*"));
        var line = firstAdded?.Line ?? Problems.NoLine;
        if (
            (isKnown ? [likely] : everyone).Find(principal =>
                Loses(principal, AclOperationCode.Alter) || Loses(principal, AclOperationCode.Describe)
            ) is
            { } self
        )
        {
            Reject(line, $"{self}, which {(isKnown ? "runs" : "may run")} this command, would lose Alter or Describe on the cluster");
        }
        else if (everyone.FindLast(principal => Loses(principal, AclOperationCode.ClusterAction)) is { } node)
        {
            Reject(line, $"{node} would lose ClusterAction on the cluster, which nodes need unless they are super users");
        }

        bool MayAlter(string principal) => addresses.Any(address => Allows(old, principal, address, AclOperationCode.Alter));

        bool Loses(string principal, AclOperationCode operation) =>
            addresses.Any(address => Allows(old, principal, address, operation) && !Allows(planned, principal, address, operation));
    }

    private static bool IsOnCluster(Acl acl) => acl.Resource == AclResource.Cluster;

    private static bool Covers(Acl acl, AclOperation operation) =>
        IsOnCluster(acl) && (acl.Operation == operation || acl.Operation == AclOperation.All);

    private static bool Allows(AclAuthorizer authorizer, string principal, IPAddress address, AclOperationCode operation) =>
        principal.Split(':', 2) is [var type, var name]
        && authorizer.Explain(new Caller(new Principal(type, name), address), operation, ResourceKind.Cluster, Acl.ClusterName).IsAllowed;

    private void Reject(int line, string problem) => plan.Problems.Add(line, $"{problem}; correct the file, or add {Override}");

    private async Task<AuthorizerSettings> ReadSettingsAsync()
    {
        var brokers = await admin.Calls.GetBrokerIdsAsync(admin.Calls.Begin(cancellationToken)).ConfigureAwait(false);
        var config = await admin.Configs.DescribeAsync(ConfigResource.Broker(brokers[0]), cancellationToken).ConfigureAwait(false);

        // Kafka hides the values of the authorizer's keys. A hidden allow.everyone.if.no.acl.found counts as true, the riskier case.
        return AclCommands.ReadAuthorizerSettings(config.ToDictionary(entry => entry.Name, entry => entry.Value ?? "true"));
    }
}
