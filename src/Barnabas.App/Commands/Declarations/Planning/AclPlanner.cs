using Barnabas.App.Commands.Declarations.Files;
using Barnabas.App.Commands.Security;
using Barnabas.Client;
using Barnabas.Client.Administering;
using Barnabas.Cluster.Controller.Security;
using Barnabas.Operations.Text;
using Barnabas.Protocol.Mirroring;

namespace Barnabas.App.Commands.Declarations.Planning;

/// <summary>Plans the changes to ACLs. Owned by one command.</summary>
internal sealed class AclPlanner(Admin admin, Plan plan, AccessGuard guard, CancellationToken cancellationToken)
{
    private const int AclsPerRequest = 1000;

    public async Task PlanAsync(IReadOnlyList<DeclaredAcl> acls)
    {
        if (acls.Count == 0 && !plan.Prunes(Sections.Acls))
        {
            return;
        }

        var listed = await ClusterReader.ListAclsAsync(admin, cancellationToken).ConfigureAwait(false);
        if (listed is null && acls is [var first, ..])
        {
            plan.Problems.Add(first.Line, "the cluster has no authorizer; set authorizer.class.name on every node, or remove the ACLs");
            return;
        }

        // An export repeats the spelling of the cluster, even if such an ACL matches nothing.
        HashSet<Acl> existing = [.. listed ?? []];
        var wanted = acls.Select(entry => existing.Contains(entry.Acl) ? entry : Normalize(entry)).DistinctBy(entry => entry.Acl).ToList();
        foreach (var (line, acl) in wanted)
        {
            if (AclText.FindIneffectiveReason(acl) is { } reason)
            {
                plan.Warn(line, $"this ACL matches nothing: {reason}");
            }
        }

        var added = wanted.FindAll(entry => !existing.Contains(entry.Acl));
        List<Acl> removed = plan.Prunes(Sections.Acls) ? [.. existing.Except(wanted.Select(entry => entry.Acl))] : [];
        await KeepMirroredAsync(removed).ConfigureAwait(false);
        plan.CheckPruning(Sections.Acls, acls.Count, removed.Count);
        if (added.Count + removed.Count == 0)
        {
            return;
        }

        var hasNetworks = await AclCommands.SupportsCidrHostsAsync(admin, cancellationToken).ConfigureAwait(false);
        foreach (var (line, acl) in added)
        {
            if (AclChanges.ValidateHost(acl.Host, hasNetworks).Message is { } problem)
            {
                plan.Problems.Add(line, problem);
            }
        }

        await guard.RequireAlterAsync(added.FirstOrDefault()?.Line ?? Problems.NoLine).ConfigureAwait(false);
        await guard.CheckAclsAsync(existing, added, removed, hasNetworks).ConfigureAwait(false);

        // Denials are added first and removed last, so that no intermediate state grants more than the old or the new one.
        AddStep(Phase.Acls, Change.Create, added.Select(entry => entry.Acl).OrderBy(acl => !acl.IsDenial), admin.Acls.AddAsync);
        AddStep(Phase.AclDeletions, Change.Delete, removed.OrderBy(acl => acl.IsDenial), admin.Acls.RemoveAsync);
    }

    private static DeclaredAcl Normalize(DeclaredAcl entry) =>
        new(
            entry.Line,
            entry.Acl with
            {
                Principal = AclSyntax.ParsePrincipal(entry.Acl.Principal),
                Host = AclText.NormalizeHost(entry.Acl.Host),
            }
        );

    private void AddStep(Phase phase, string action, IOrderedEnumerable<Acl> ordered, Func<Acl[], CancellationToken, Task> send)
    {
        var acls = ordered.ThenBy(acl => $"{acl}", StringComparer.Ordinal).ToList();
        var changes = acls.ConvertAll(acl => new Change(
            action,
            "acl",
            acl.Principal,
            $"{(acl.IsDenial ? "deny" : "allow")} {acl.Operation} on {AclSyntax.FormatResource(acl)} from {acl.Host}"
        ));
        plan.Add(new(phase, Problems.NoLine, changes, SendAllAsync));

        async Task SendAllAsync()
        {
            foreach (var chunk in acls.Chunk(AclsPerRequest))
            {
                await send(chunk, cancellationToken).ConfigureAwait(false);
            }
        }
    }

    /// <summary>A mirror with <c>--acls</c> maintains literal ACLs for its topics and for groups, which look like any other.</summary>
    private async Task KeepMirroredAsync(List<Acl> removed)
    {
        var config =
            removed.Count == 0 ? [] : await admin.Configs.DescribeAsync(ConfigResource.AllBrokers, cancellationToken).ConfigureAwait(false);
        if (!config.Any(CopiesAcls))
        {
            return;
        }

        var topics = await ClusterReader.ReadAllTopicsAsync(admin, needsConnectorState: false, cancellationToken).ConfigureAwait(false);
        var kept = removed.RemoveAll(acl =>
            acl is { IsPrefix: false, Name: not "*" }
            && (
                acl.Resource == AclResource.Group
                || (acl.Resource == AclResource.Topic && topics.GetValueOrDefault(acl.Name) is { IsMirrored: true })
            )
        );
        if (kept > 0)
        {
            plan.Warn(Problems.NoLine, $"--prune keeps {Wording.Count(kept, "ACL")} that a mirror may have copied");
        }

        static bool CopiesAcls(ConfigEntry entry) =>
            entry.Name.StartsWith(MirrorKeys.Prefix, StringComparison.Ordinal)
            && entry.Name.EndsWith($".{MirrorKeys.Acls}", StringComparison.Ordinal)
            && !"false".Equals(entry.Value, StringComparison.OrdinalIgnoreCase);
    }
}
