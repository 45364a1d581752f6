using Barnabas.Cluster.Budgets;
using Barnabas.Messages;

namespace Barnabas.Cluster.Groups.Classic;

/// <summary>The protocols and timeouts that a member joins with. Immutable.</summary>
internal readonly record struct MemberOffer(
    List<JoinGroupRequest.JoinGroupRequestProtocol> Protocols,
    int SessionTimeoutMs,
    int RebalanceTimeoutMs
)
{
    /// <summary>Estimates the memory of the protocols.</summary>
    public long Measure() =>
        Protocols.Sum(protocol => (2 * GroupSizes.ItemBytes) + StateSize.Measure(protocol.Name) + protocol.Metadata.Length);

    /// <summary>Whether both offers have the same protocol names and metadata, in the same order.</summary>
    public bool HasSameProtocols(MemberOffer other) =>
        Protocols.Count == other.Protocols.Count
        && Protocols
            .Zip(other.Protocols)
            .All(pair => pair.First.Name == pair.Second.Name && pair.First.Metadata.AsSpan().SequenceEqual(pair.Second.Metadata));
}
