using Barnabas.Broker.Security.Audit;
using Barnabas.Cluster.Metadata;
using Barnabas.Cluster.Security;
using Barnabas.Cluster.Security.Authorization;
using Barnabas.Messages;

namespace Barnabas.Broker.Security.Authorization;

/// <summary>
/// What the sender of one request may do, by the rules that held when it came. Only <see cref="Amend"/> changes, before the request goes on; any
/// thread may ask.
/// </summary>
internal sealed class Permissions(Authorizer authorizer, AccessRules rules, Caller caller, ApiKey api, bool isController)
{
    /// <summary>Who asks.</summary>
    public Caller Caller => caller;

    private AccessRules Rules => rules;

    /// <summary>True on the controllers' listener.</summary>
    public bool IsController => isController;

    /// <summary>The newest committed metadata.</summary>
    public MetadataImage Image => authorizer.Image;

    /// <summary>True where a topic comes into being when it is asked for.</summary>
    public bool CreatesTopics => authorizer.CreatesTopics;

    /// <summary>True when the other ones are of the same caller by the same rules.</summary>
    public bool IsAs(Permissions other) => ReferenceEquals(caller, other.Caller) && ReferenceEquals(rules, other.Rules);

    /// <summary>Changes the answer; null for nothing.</summary>
    public Action<IMessage>? Amend { get; set; }

    /// <summary>True when he may do what he asks for; what he may not is told to who reads the audit.</summary>
    public bool May(AccessOperation operation, ResourceKind kind, string name)
    {
        var isAllowed = rules.May(caller, operation, kind, name);
        authorizer.Audit.Judged(new AuditedAccess(caller, api, operation, kind, name, isAllowed, authorizer.IsShadow));
        return isAllowed || authorizer.IsShadow;
    }

    /// <summary>As <see cref="May"/>, of the cluster.</summary>
    public bool May(AccessOperation operation) => May(operation, ResourceKind.Cluster, ResourceKinds.ClusterName);

    /// <summary>
    /// True when he may, where he did not ask for it by name: what a list leaves out, or one of several rights that would do, is no denial.
    /// </summary>
    public bool Has(AccessOperation operation, ResourceKind kind, string name) => authorizer.IsShadow || rules.May(caller, operation, kind, name);

    /// <summary>As <see cref="Has(AccessOperation, ResourceKind, string)"/>, of the cluster.</summary>
    public bool Has(AccessOperation operation) => Has(operation, ResourceKind.Cluster, ResourceKinds.ClusterName);

    /// <summary>True when there is something of this kind with which he may do this.</summary>
    public bool HasAny(AccessOperation operation, ResourceKind kind) => authorizer.IsShadow || rules.MayWithAny(caller, operation, kind);

    /// <summary>What he is told that he may do, a bit for each operation's number.</summary>
    public int OperationsOn(ResourceKind kind, string name) =>
        ResourceKinds.OperationsOf(kind) & (authorizer.IsShadow ? ~0 : rules.OperationsOf(caller, kind, name));
}
