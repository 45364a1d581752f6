using Barnabas.Base;
using Barnabas.Broker.Platform.Disk;
using Barnabas.Cluster.Controller;

namespace Barnabas.Broker.Platform;

/// <summary>What the process has left for its brokers, whatever their disks have. Stateless; any thread may ask.</summary>
internal static class ProcessRoom
{
    /// <summary>Why so many new partitions would find no place.</summary>
    public static Refusal Judge(int partitions) =>
        !FileReserve.HasRoomFor(partitions)
            ? new Refusal(ErrorCode.PolicyViolation, $"Each of the {partitions} new partition(s) needs an open file, and there are "
                + $"not so many left: {FileReserve.Advice}.")
        : MemoryWatch.IsShort
            ? new Refusal(ErrorCode.PolicyViolation, "The broker's memory is nearly used up: give it more, or delete topics.")
        : Refusal.None;
}
