using System.Collections.Frozen;
using Barnabas.Base;

namespace Barnabas.Client.Connections;

/// <summary>A snapshot of the cluster metadata. Immutable.</summary>
internal sealed class ClusterView
{
    /// <summary>The view before the first Metadata response.</summary>
    public static ClusterView Empty { get; } = new();

    /// <summary>The broker addresses by node ID.</summary>
    public FrozenDictionary<int, BrokerAddress> Brokers { get; init; } = FrozenDictionary<int, BrokerAddress>.Empty;

    /// <summary>The topics that the client uses, by name.</summary>
    public FrozenDictionary<string, TopicView> Topics { get; init; } = FrozenDictionary<string, TopicView>.Empty;

    public string? ClusterId { get; init; }

    /// <summary>The broker that accepts requests for the controller, or -1.</summary>
    public int ControllerId { get; init; } = -1;
}

/// <summary>The metadata of one topic. Immutable.</summary>
/// <param name="Name">The topic name.</param>
/// <param name="Id">The topic ID, which changes when the topic is recreated.</param>
/// <param name="Error">The reason why the topic has no partitions, or <see cref="ErrorCode.None"/>.</param>
/// <param name="Partitions">The partitions, indexed by number.</param>
internal sealed record TopicView(string Name, Uuid Id, ErrorCode Error, PartitionView[] Partitions);

/// <summary>The metadata of one partition. The leader is -1 if there is none. Immutable.</summary>
internal sealed record PartitionView(int Leader, int LeaderEpoch, int[] Replicas)
{
    /// <summary>A partition that was missing from the Metadata response.</summary>
    public static PartitionView Unknown { get; } = new(-1, -1, []);
}
