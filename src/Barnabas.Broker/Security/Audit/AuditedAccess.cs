using Barnabas.Cluster.Security;
using Barnabas.Cluster.Security.Authorization;
using Barnabas.Messages;

namespace Barnabas.Broker.Security.Audit;

/// <summary>One judgement on who may do what. Immutable.</summary>
/// <param name="Caller">Who asks.</param>
/// <param name="Api">With which request.</param>
/// <param name="Operation">What for.</param>
/// <param name="Kind">With what kind of thing.</param>
/// <param name="Name">Which one.</param>
/// <param name="IsAllowed">What the rules say.</param>
/// <param name="IsShadow">True where it is done all the same.</param>
internal readonly record struct AuditedAccess(
    Caller Caller, ApiKey Api, AccessOperation Operation, ResourceKind Kind, string Name, bool IsAllowed, bool IsShadow);
