using Barnabas.Base;
using Barnabas.Broker.Platform.Disk;
using Barnabas.Cluster.Controller;

namespace Barnabas.Broker.Platform;

/// <summary>Checks the process-wide resources that new partitions need, apart from disk space. Stateless.</summary>
internal static class ProcessCapacity
{
    /// <summary>Returns an error if the process lacks the file descriptors or memory for this many new partitions.</summary>
    public static ApiError CheckNewPartitions(int partitions) =>
        !DescriptorReserve.CanOpen(partitions)
            ? new ApiError(ErrorCode.PolicyViolation, $"Each of the {partitions} new partition(s) needs an open file, but too few "
                + $"file descriptors are available: {DescriptorReserve.Advice}.")
        : MemoryMonitor.IsLow
            ? new ApiError(
                ErrorCode.PolicyViolation, "The broker's memory is nearly exhausted: increase its memory limit, or delete topics.")
        : ApiError.None;
}
