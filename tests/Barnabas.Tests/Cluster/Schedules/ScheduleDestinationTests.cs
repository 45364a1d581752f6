using Barnabas.Cluster.Metadata;
using Barnabas.Cluster.Schedules.Releasing;
using Barnabas.Log;
using Barnabas.Protocol.Records;

namespace Barnabas.Tests.Cluster.Schedules;

public sealed class ScheduleDestinationTests
{
    [Fact]
    public void Release_is_limited_to_what_compaction_can_decompress()
    {
        var config = LogConfig.Default with
        {
            MaxMessageBytes = int.MaxValue,
            StoredCompression = CompressionType.Zstd,
            Cleanup = CleanupPolicy.Compact,
        };
        var destination = new ScheduleDestination(new TopicImage("t", default, []), config);

        // The exact limit depends on this host's memory.
        Assert.InRange(destination.GetLimits(isCheck: false).MaxBatchBytes, 1 << 20, 512 << 20);
    }
}
