using Barnabas.Base.Loops;
using Barnabas.Base.Seams;
using Barnabas.Cluster.Partitions.DiskHealth;

namespace Barnabas.Tests.Cluster.LogManagement;

public sealed class SlowDiskDetectorTests
{
    [Theory]
    [InlineData(20_000, 0, false)]
    [InlineData(30_000, 0, true)]
    [InlineData(30_000, 9_000, true)]
    [InlineData(30_000, 10_000, false)]
    [InlineData(30_000, 4_000_000, false)]
    [InlineData(10_000_000, 4_000_000, true)]
    public void Disk_is_slow_only_if_a_long_write_was_not_waiting_for_a_core(long durationUs, long waitedUs, bool isSlow)
    {
        var detector = new SlowDiskDetector();
        detector.RecordWrite(durationUs, nowUs: 0, new Loop("shard", new NoHost(), new BusyClock(waitedUs)));
        Assert.Equal(isSlow, detector.IsSlow);
    }

    private sealed class BusyClock(long waitedUs) : IClock
    {
        public long WallMs => 0;

        public long MonotonicUs => 0;

        public long TakeCoreWaitUs() => waitedUs;
    }

    private sealed class NoHost : ILoopHost
    {
        public void Schedule(Loop loop) { }

        public void DueChanged(Loop loop) { }
    }
}
