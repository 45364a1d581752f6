using Barnabas.Broker.Replication;
using Barnabas.Cluster.Metadata;
using Barnabas.Tests.Cluster.Metadata;
using Barnabas.Tests.Cluster.Partitions;

namespace Barnabas.Tests.Broker.Replication;

/// <summary>Tests the throttling of the replicas that an operator has listed.</summary>
public sealed class ReplicationThrottleTests : IDisposable
{
    private const long Second = 1_000_000;
    private readonly ReplicaFixture _fixture = new(isr: [1, 2]);
    private long? _rate = 1000;

    public void Dispose() => _fixture.Dispose();

    [Fact]
    public void Long_term_throughput_matches_the_rate()
    {
        var throttle = Throttle("0:1");
        var (copied, nowUs) = (0, 0L);
        while (nowUs < 100 * Second)
        {
            var pauseUs = throttle.GetPauseUs(_fixture.Replica, 3, nowUs);
            nowUs += pauseUs;
            copied += pauseUs == 0 ? 300 : 0;
            throttle.RecordBytes(_fixture.Replica, 3, pauseUs == 0 ? 300 : 0, nowUs);
        }

        Assert.InRange(copied, 99_000, 102_000);
    }

    [Theory]
    [
        InlineData("*", 3, true),
        InlineData("5:1, 0:1", 3, true),
        InlineData("0:1", 2, false),
        InlineData("0:11,10:1,1:1", 3, false),
        InlineData("", 3, false)
    ]
    public void Only_listed_replicas_outside_the_ISR_are_throttled(string replicas, int follower, bool isThrottled)
    {
        var throttle = Throttle(replicas);
        throttle.RecordBytes(_fixture.Replica, follower, 5000, 0);
        Assert.Equal(isThrottled ? 4 * Second : 0, throttle.GetPauseUs(_fixture.Replica, follower, 0));
    }

    [Theory]
    [InlineData(null), InlineData(50_000L)]
    public void Rate_change_takes_effect_immediately(long? rate)
    {
        var throttle = Throttle("*");
        throttle.RecordBytes(_fixture.Replica, 3, 5000, 0);
        _rate = rate;
        Assert.Equal(0, throttle.GetPauseUs(_fixture.Replica, 3, 0));
    }

    private ReplicationThrottle Throttle(string replicas)
    {
        var builder = new ImageBuilder();
        builder.Apply(
            Records.Config(ConfigKind.Topic, _fixture.Replica.Partition.Topic, "leader.replication.throttled.replicas", replicas)
        );
        var image = builder.Build(1, 1, 1);
        return new ReplicationThrottle("leader", 1, key => key == "leader.replication.throttled.rate" ? _rate : null, () => image);
    }
}
