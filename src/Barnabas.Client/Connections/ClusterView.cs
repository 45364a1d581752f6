using System.Collections.Frozen;
using Barnabas.Base;

namespace Barnabas.Client.Connections;

/// <summary>What the client knows of brokers and topics. Immutable; any thread reads the newest.</summary>
internal sealed class ClusterView
{
    /// <summary>Nothing is known yet.</summary>
    public static ClusterView Empty { get; } = new();

    /// <summary>By node id.</summary>
    public FrozenDictionary<int, BrokerAddress> Brokers { get; init; } = FrozenDictionary<int, BrokerAddress>.Empty;

    /// <summary>The topics that the client uses, by name.</summary>
    public FrozenDictionary<string, TopicView> Topics { get; init; } = FrozenDictionary<string, TopicView>.Empty;

    public string? ClusterId { get; init; }

    /// <summary>The broker that takes requests for the controller; -1 for none.</summary>
    public int ControllerId { get; init; } = -1;
}

/// <summary>One topic. Immutable.</summary>
/// <param name="Name">Its name.</param>
/// <param name="Id">Its id, which changes when it is deleted and made again.</param>
/// <param name="Error">Why there are no partitions; else <see cref="ErrorCode.None"/>.</param>
/// <param name="Partitions">By index, without gaps.</param>
internal sealed record TopicView(string Name, Uuid Id, ErrorCode Error, PartitionView[] Partitions);

/// <summary>One partition. Immutable.</summary>
/// <param name="Leader">Node id; -1 for none.</param>
/// <param name="LeaderEpoch">Grows with each leader.</param>
/// <param name="Replicas">Node ids.</param>
internal sealed record PartitionView(int Leader, int LeaderEpoch, int[] Replicas)
{
    /// <summary>One that no broker has told of.</summary>
    public static PartitionView Unknown { get; } = new(-1, -1, []);
}
