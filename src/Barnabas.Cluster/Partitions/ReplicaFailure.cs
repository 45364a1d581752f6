using Barnabas.Base;

namespace Barnabas.Cluster.Partitions;

/// <summary>The reason that a replica is offline.</summary>
/// <param name="Error">The error returned to clients.</param>
/// <param name="Reason">The message for the broker's log.</param>
public sealed record ReplicaFailure(ErrorCode Error, string Reason);
