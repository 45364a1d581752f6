using Barnabas.Base;
using Barnabas.Cluster;

namespace Barnabas.Broker.Platform;

/// <summary>Checks the process-wide resources that new partitions need, apart from disk space. Stateless.</summary>
internal static class ProcessCapacity
{
    private const long PartitionBytes = 4 << 10;

    /// <summary>Returns an error if the process lacks the memory for this many new partitions.</summary>
    public static ApiError CheckNewPartitions(int partitions)
    {
        var last = GC.GetGCMemoryInfo(GCKind.Any);
        return MemoryMonitor.IsLow || last.TotalCommittedBytes + (partitions * PartitionBytes) > last.TotalAvailableMemoryBytes
            ? new ApiError(
                ErrorCode.PolicyViolation,
                "The broker's memory is nearly exhausted: increase its memory limit, or delete topics."
            )
            : ApiError.None;
    }
}
