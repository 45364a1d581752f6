using Barnabas.Cluster.Partitions;
using Barnabas.Shared;

namespace Barnabas.Tests.Cluster.LogManagement;

/// <summary>Changes each compaction key and checks its effect on a log.</summary>
public sealed class CleanerKeyTests : IDisposable
{
    private CleanerFixture? _fixture;

    public void Dispose() => _fixture?.Dispose();

    [Theory]
    [InlineData("log.cleaner.min.cleanable.ratio=0.99", "unclean.leader.election.enable=false", false)]
    [InlineData("log.cleaner.min.cleanable.ratio=0.99", "min.cleanable.dirty.ratio=0.1", true)]
    [InlineData("log.cleaner.min.cleanable.ratio=0.1", "unclean.leader.election.enable=false", true)]
    [ConfigKey("log.cleaner.min.cleanable.ratio")]
    [ConfigKey("min.cleanable.dirty.ratio")]
    public void Log_is_compacted_only_above_the_minimum_dirty_ratio(string brokerSetting, string topicSetting, bool expected)
    {
        var replica = Start([brokerSetting], topicSetting, "delete.retention.ms=0");
        Assert.True(CleanerFixture.IsClean(replica)); // the log starts out entirely dirty
        _fixture!.Append(replica, "a=x", new string('y', 150));
        _fixture.Roll(replica);
        _fixture.Host.Advance(15_000);
        Assert.Equal(expected, CleanerFixture.IsClean(replica));
    }

    [Theory]
    [InlineData("log.cleaner.min.compaction.lag.ms=60000", null)]
    [InlineData(null, "min.compaction.lag.ms=60000")]
    [ConfigKey("log.cleaner.min.compaction.lag.ms")]
    [ConfigKey("min.compaction.lag.ms")]
    public void Records_within_the_minimum_compaction_lag_are_not_compacted(string? brokerSetting, string? topicSetting)
    {
        var replica = Start(brokerSetting is null ? [] : [brokerSetting], topicSetting is null ? [] : [topicSetting]);
        Assert.Equal(24, CleanerFixture.Read(replica).Count);
        _fixture!.Host.Advance(45_000);
        Assert.Equal(24, CleanerFixture.Read(replica).Count);
        _fixture.Host.Advance(30_000);
        Assert.Equal(3, CleanerFixture.Read(replica).Count);
    }

    [Theory]
    [InlineData("log.cleaner.max.compaction.lag.ms=60000", null)]
    [InlineData(null, "max.compaction.lag.ms=60000")]
    [ConfigKey("log.cleaner.max.compaction.lag.ms")]
    [ConfigKey("max.compaction.lag.ms")]
    public void Records_past_the_maximum_compaction_lag_are_compacted_at_any_dirty_ratio(string? brokerSetting, string? topicSetting)
    {
        string[] settings = ["min.cleanable.dirty.ratio=1", .. topicSetting is null ? Array.Empty<string>() : [topicSetting]];
        var replica = Start(brokerSetting is null ? [] : [brokerSetting], settings);
        Assert.Equal(24, CleanerFixture.Read(replica).Count);
        _fixture!.Host.Advance(45_000);
        Assert.Equal(24, CleanerFixture.Read(replica).Count);
        _fixture.Host.Advance(30_000);
        Assert.Equal(3, CleanerFixture.Read(replica).Count);

        // The active segment cannot be compacted, so it rolls within the maximum compaction lag.
        _fixture.Append(replica, "z=1");
        var segments = _fixture.Files("t").Count(f => f.EndsWith(".log"));
        _fixture.Host.Advance(70_000);
        _fixture.Append(replica, "z=2");
        Assert.Equal(segments + 1, _fixture.Files("t").Count(f => f.EndsWith(".log")));
    }

    [Theory]
    [InlineData("log.cleaner.delete.retention.ms=30000", null)]
    [InlineData(null, "delete.retention.ms=30000")]
    [ConfigKey("log.cleaner.delete.retention.ms")]
    [ConfigKey("delete.retention.ms")]
    public void Tombstones_are_kept_for_the_delete_retention(string? brokerSetting, string? topicSetting)
    {
        string[] settings = ["min.cleanable.dirty.ratio=0", .. topicSetting is null ? Array.Empty<string>() : [topicSetting]];
        var replica = Start(brokerSetting is null ? [] : [brokerSetting], settings);
        Dirty(replica, "a");
        Assert.Equal(["b=7", "c=7", "a"], CleanerFixture.Read(replica));
        _fixture!.Host.Advance(14_000);
        Dirty(replica, "b=8");
        Assert.Contains("a", CleanerFixture.Read(replica));
        _fixture.Host.Advance(16_000);
        Dirty(replica, "b=9");
        Assert.Equal(["c=7", "b=9"], CleanerFixture.Read(replica));
    }

    [Fact]
    [ConfigKey("log.cleaner.backoff.ms")]
    public void Idle_cleaner_backs_off_for_the_configured_time()
    {
        _fixture = new CleanerFixture("log.cleaner.backoff.ms=5000");
        _fixture.Cleaner.Start();
        _fixture.Host.Pump();
        var replica = _fixture.AddDirty("t");
        _fixture.Host.Advance(4999);
        Assert.Equal(24, CleanerFixture.Read(replica).Count);
        _fixture.Host.Advance(1);
        Assert.Equal(3, CleanerFixture.Read(replica).Count);
    }

    [Fact]
    [ConfigKey("log.cleaner.io.max.bytes.per.second")]
    public void Throttled_cleaner_keeps_its_rate_without_holding_a_thread()
    {
        var replica = Start(["log.cleaner.io.max.bytes.per.second=1100"]);
        var bytes = replica.View.SizeBytes; // each byte is read twice
        Assert.Equal(24, CleanerFixture.Read(replica).Count);
        var elapsedMs = 0;
        for (; !CleanerFixture.IsClean(replica); elapsedMs += 100)
        {
            Assert.True(elapsedMs < 60_000);
            _fixture!.Host.Advance(100);
        }

        Assert.InRange(elapsedMs, (bytes * 2000 / 1100) - 2500, (bytes * 2000 / 1100) + 2500);
    }

    [Theory]
    [InlineData("log.cleaner.dedupe.buffer.size=1224000,log.cleaner.io.buffer.load.factor=0.0001", 5)]
    [InlineData("log.cleaner.dedupe.buffer.size=2448000,log.cleaner.io.buffer.load.factor=0.0001", 10)]
    [InlineData("log.cleaner.dedupe.buffer.size=2448000,log.cleaner.io.buffer.load.factor=0.00002", 2)]
    [InlineData("log.cleaner.dedupe.buffer.size=2448000", 24)]
    [ConfigKey("log.cleaner.dedupe.buffer.size")]
    [ConfigKey("log.cleaner.io.buffer.load.factor")]
    public void Offset_map_size_limits_one_compaction_pass(string settings, int expected)
    {
        _fixture = new CleanerFixture(settings.Split(','));
        var replica = _fixture.Add("t");
        for (var i = 0; i < 24; i++)
        {
            _fixture.Append(replica, $"key{i}={new string('.', 40)}");
        }

        _fixture.Roll(replica);
        _fixture.Cleaner.Start();
        while (replica.View.FirstDirtyOffset < 0)
        {
            Assert.True(_fixture.Host.Step());
        }

        Assert.Equal(expected, replica.View.FirstDirtyOffset);
    }

    [Theory, InlineData(1500, true), InlineData(512 << 10, false)]
    [ConfigKey("log.cleaner.io.buffer.size")]
    public void Io_buffer_size_limits_one_step(int bytes, bool isStepwise)
    {
        _fixture = new CleanerFixture($"log.cleaner.io.buffer.size={bytes}");
        var replica = _fixture.Add("t", "internal.segment.bytes=1000000");
        for (var i = 0; i < 200; i++)
        {
            _fixture.Append(replica, $"a={new string('.', 100)}");
        }

        _fixture.Roll(replica);
        _fixture.Cleaner.Start();
        var steps = 0;
        while (!CleanerFixture.IsClean(replica) && _fixture.Host.Step())
        {
            steps++;
        }

        Assert.Equal(isStepwise, steps > 25);
    }

    [Theory, InlineData(1), InlineData(2), InlineData(5)]
    [ConfigKey("log.cleaner.threads")]
    public void Thread_count_limits_concurrent_compactions(int threads)
    {
        _fixture = new CleanerFixture($"log.cleaner.threads={threads}");
        string[] topics = ["a", "b", "c"];
        var replicas = Array.ConvertAll(topics, topic => _fixture.AddDirty(topic));
        _fixture.Cleaner.Start();
        Assert.Equal(Math.Min(threads, 3), GetMaxConcurrency(topics));
        Assert.All(replicas, replica => Assert.True(CleanerFixture.IsClean(replica)));
    }

    [Fact]
    public void Increased_thread_count_applies_at_the_next_check()
    {
        _fixture = new CleanerFixture("log.cleaner.threads=1");
        string[] topics = ["a", "b", "c"];
        _fixture.Cleaner.Start();
        _fixture.Config = Barnabas.Broker.Config.BrokerConfig.FromSettings([new("log.cleaner.threads", "2")]);
        Array.ForEach(topics, topic => _fixture.AddDirty(topic));
        _fixture.Host.Advance(15_000, pumps: false);
        Assert.Equal(2, GetMaxConcurrency(topics));
    }

    [Fact]
    public void Each_log_has_one_thread_and_threads_share_the_io_limit()
    {
        _fixture = new CleanerFixture("log.cleaner.threads=3", "log.cleaner.io.max.bytes.per.second=1100");
        var first = AddLarge("a");
        _fixture.Cleaner.Start();
        _fixture.Host.Advance(500);
        Assert.Equal(1, _fixture.Cleaner.Busy);
        var aloneMs = 500 + RunUntilClean(first);

        var (second, third) = (AddLarge("b"), AddLarge("c"));
        _fixture.Host.Advance(15_000, pumps: false);
        while (_fixture.Cleaner.Busy < 2)
        {
            Assert.True(_fixture.Host.Step());
        }

        Assert.InRange(RunUntilClean(second, third), aloneMs * 3 / 2, aloneMs * 3);
    }

    private int GetMaxConcurrency(string[] topics)
    {
        var most = 0;
        while (_fixture!.Host.Step())
        {
            most = Math.Max(most, topics.Count(topic => Array.Exists(_fixture.Files(topic), file => file.EndsWith(".cleaned"))));
        }

        return most;
    }

    private Replica AddLarge(string topic)
    {
        var replica = _fixture!.Add(topic);
        for (var i = 0; i < 50; i++)
        {
            _fixture.Append(replica, $"a={new string('.', 100)}");
        }

        _fixture.Roll(replica);
        return replica;
    }

    private long RunUntilClean(params Replica[] replicas)
    {
        var elapsedMs = 0L;
        for (; !Array.TrueForAll(replicas, CleanerFixture.IsClean); elapsedMs += 100)
        {
            Assert.True(elapsedMs < 60_000);
            _fixture!.Host.Advance(100);
        }

        return elapsedMs;
    }

    private Replica Start(string[] brokerSetting, params string[] topicSetting)
    {
        _fixture = new CleanerFixture(brokerSetting);
        var replica = _fixture.AddDirty("t", topicSetting);
        _fixture.Cleaner.Start();
        _fixture.Host.Pump();
        return replica;
    }

    /// <summary>Appends a record, rolls the log, and waits for the cleaner's next check.</summary>
    private void Dirty(Replica replica, string record)
    {
        _fixture!.Append(replica, record);
        _fixture.Roll(replica);
        _fixture.Host.Advance(15_000);
    }
}
