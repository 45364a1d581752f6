using Barnabas.Base;
using Barnabas.Base.Seams;
using Barnabas.Cluster.LogManagement;
using Barnabas.Cluster.Metadata;
using Barnabas.Cluster.Partitions;

namespace Barnabas.Cluster.Repair;

/// <summary>Another replica's response to a request for its committed batches. Immutable.</summary>
/// <param name="Error">The error, or NETWORK_EXCEPTION if the broker has not responded.</param>
/// <param name="Batches">The batches, which are not verified. The last one may be incomplete.</param>
/// <param name="LogStartOffset">The log start offset of that replica.</param>
/// <param name="HighWatermark">Its high watermark.</param>
public sealed record PeerBatches(ErrorCode Error, byte[] Batches, long LogStartOffset = -1, long HighWatermark = -1);

/// <summary>The dependencies of a <see cref="DirectoryRepair"/>. Immutable; any thread may call the functions.</summary>
public sealed record RepairDependencies
{
    public required int NodeId { get; init; }

    public required IDisk Disk { get; init; }

    public required LocalReplicas Replicas { get; init; }

    public required MetadataPublisher Metadata { get; init; }

    /// <summary>Returns <c>barnabas.healing.enable</c>.</summary>
    public required Func<bool> IsEnabled { get; init; }

    /// <summary>Returns <c>barnabas.log.scrub.bytes.per.second</c>.</summary>
    public required Func<long> GetScrubRate { get; init; }

    /// <summary>Fetches a partition's batches at an offset from a broker, which need not be its leader.</summary>
    public required Action<int, Replica, long, Action<PeerBatches>> Fetch { get; init; }

    /// <summary>Returns <see cref="ReplicaDamage.CopyCommand"/>.</summary>
    public required Func<Replica, string?> FindCopyCommand { get; init; }

    /// <summary>Reports a message to the operator.</summary>
    public required Action<string> Report { get; init; }

    /// <summary>Called when a replica turns out to be damaged.</summary>
    public required Action<ReplicaDamage> OnFound { get; init; }

    /// <summary>Called after <see cref="DirectoryRepair.Damage"/> has changed.</summary>
    public required Action OnChanged { get; init; }

    /// <summary>Returns whether some logs that were found at the start will still open.</summary>
    public required Func<bool> AreLogsOpening { get; init; }
}
