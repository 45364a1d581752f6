using Barnabas.Broker.Security.Authorization;
using Barnabas.Cluster.Replication.ReplicaSelection;
using Barnabas.Log;

namespace Barnabas.Broker.Handlers.Fetching;

/// <summary>
/// Everything besides its replica and its position that decides a partition's response. While it stays equal, an idle partition of a
/// session needs no visit. Immutable.
/// </summary>
/// <param name="Limit">The offset up to which the client may read.</param>
/// <param name="Follower">The follower's broker ID and broker epoch, or the default for a consumer.</param>
/// <param name="ReadsFollowers">Whether a follower may serve the fetch.</param>
/// <param name="Location">The consumer's location if it should be redirected to a preferred read replica, otherwise null.</param>
/// <param name="Brokers">Identifies the broker registrations, on which follower validation and redirection depend.</param>
/// <param name="Permissions">The client's permissions, or null without an authorizer.</param>
internal readonly record struct FetchContext(
    ReadLimit Limit,
    (int Id, long Epoch) Follower,
    bool ReadsFollowers,
    ConsumerLocation? Location,
    object Brokers,
    Permissions? Permissions
)
{
    /// <summary>Whether this is a broker's <see cref="Peers.RepairFetch"/>.</summary>
    public bool IsRepair { get; init; }

    /// <summary>Whether this broker may be fenced, so that its partitions may have other leaders. It affects only errors.</summary>
    public bool MayBeReplaced { get; init; }

    /// <summary>Returns whether an unchanged partition gets the same response in both contexts.</summary>
    public bool IsEquivalentTo(in FetchContext other) =>
        Limit == other.Limit
        && Follower == other.Follower
        && IsRepair == other.IsRepair
        && ReadsFollowers == other.ReadsFollowers
        && Location == other.Location
        && Brokers == other.Brokers
        && (Permissions is null ? other.Permissions is null : other.Permissions?.IsEquivalentTo(Permissions) == true);
}
