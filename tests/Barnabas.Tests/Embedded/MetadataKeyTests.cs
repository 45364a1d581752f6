using Barnabas.Shared;
using Barnabas.Tests.Broker.Network;

namespace Barnabas.Tests.Embedded;

/// <summary>Tests the effect of metadata log keys on its directory, with a manual clock.</summary>
public sealed class MetadataKeyTests
{
    private const string RetainAll = "metadata.max.retention.ms=-1 metadata.max.retention.bytes=-1 ";

    [Fact]
    [ConfigKey("metadata.log.max.record.bytes.between.snapshots")]
    public async Task Snapshot_is_taken_after_the_configured_bytes()
    {
        await using var broker = await ConfiguredBroker.Start(
            RetainAll + "metadata.log.max.record.bytes.between.snapshots=3000 metadata.log.max.snapshot.interval.ms=0"
        );
        var before = Snapshots(broker);
        for (var i = 0; Snapshots(broker) == before; i++)
        {
            Assert.True(i < 1000);
            broker.Create($"t{i}");
        }
    }

    [Fact]
    [ConfigKey("metadata.log.max.snapshot.interval.ms")]
    [Trait("Category", "Slow")]
    public async Task Snapshot_is_taken_after_the_configured_interval()
    {
        await using var broker = await ConfiguredBroker.Start(RetainAll + "metadata.log.max.snapshot.interval.ms=36000000");
        var before = Snapshots(broker);
        broker.Create("t");
        var passed = await broker.AdvanceUntil(() => Snapshots(broker) > before, TimeSpan.FromMinutes(1));
        Assert.True(passed > TimeSpan.FromHours(9), $"after {passed}");
    }

    [Theory]
    [InlineData("metadata.max.retention.bytes=1 metadata.max.retention.ms=-1", 1)]
    [InlineData("metadata.max.retention.bytes=-1 metadata.max.retention.ms=1", 1)]
    [InlineData("metadata.max.retention.bytes=-1 metadata.max.retention.ms=-1", 4)]
    [ConfigKey("metadata.max.retention.bytes")]
    [ConfigKey("metadata.max.retention.ms")]
    public async Task Old_snapshots_are_deleted_according_to_retention(string settings, int kept)
    {
        await using var broker = await ConfiguredBroker.Start(settings + " metadata.log.max.record.bytes.between.snapshots=1");
        broker.Time.Advance(TimeSpan.FromDays(40_000)); // Move past the files' modification times, which come from the system clock.
        for (var i = 0; i < 4; i++)
        {
            var newest = Newest(broker);
            broker.Create($"t{i}");
            await TestServer.Until(() => Newest(broker) != newest);
        }

        await TestServer.Until(() => kept == 1 ? Snapshots(broker) == 1 : Snapshots(broker) >= kept);
    }

    [Fact]
    [ConfigKey("metadata.log.segment.ms")]
    public async Task Metadata_segment_rolls_at_its_age_limit()
    {
        await using var broker = await ConfiguredBroker.Start("metadata.log.segment.ms=1000");
        broker.Create("t");
        var before = broker.Files("__cluster_metadata-0", "*.log").Length;
        broker.Create("u");
        Assert.Equal(before, broker.Files("__cluster_metadata-0", "*.log").Length);
        broker.Time.Advance(TimeSpan.FromMilliseconds(1001));
        broker.Create("v");
        Assert.Equal(before + 1, broker.Files("__cluster_metadata-0", "*.log").Length);
    }

    private static int Snapshots(ConfiguredBroker broker) => broker.Files("__cluster_metadata-0", "*.checkpoint").Length;

    private static string Newest(ConfiguredBroker broker) => broker.Files("__cluster_metadata-0", "*.checkpoint").Max(f => f.Name) ?? "";
}
