using Barnabas.Base;
using Barnabas.Conformance.Support;
using Barnabas.Shared;

namespace Barnabas.Conformance.Faults.Disks;

/// <summary>Tests a broker on a small file system that repeatedly fills up while a producer keeps retrying.</summary>
public sealed class DiskFullTests
{
    private const string Topic = "t";
    private static readonly int Cycles = int.Parse(
        Environment.GetEnvironmentVariable("BARNABAS_FULL_DISKS") ?? "4",
        System.Globalization.CultureInfo.InvariantCulture
    );

    private const long ReserveBytes = 4 << 20;

    /// <summary>
    /// Alternates between filling the disk into the reserve, where produce requests are rejected, and filling it completely, where writes
    /// fail.
    /// </summary>
    [BrokerTheory(Need.Linux, Need.Root)]
    [InlineData("tmpfs", "off"), InlineData("ext4", "off"), InlineData("tmpfs", "on")]
    [ConfigKey("barnabas.log.journal.cache.bytes")]
    [Trait("Category", "Slow")]
    public void Repeatedly_full_disk_loses_no_acknowledged_record(string type, string journal)
    {
        using var disk = new SmallFileSystem(type, megabytes: 64);
        using var folder = new TempFolder();
        using var broker = BrokerProcess.Start(
            new Dictionary<string, string>
            {
                ["log.dirs"] = $"{folder.At("metadata")},{disk.At("logs")}",
                ["cordoned.log.dirs"] = folder.At("metadata"),
                ["barnabas.disk.reserve.bytes"] = $"{ReserveBytes}",
                ["log.segment.bytes"] = "1048576",
                ["barnabas.log.journal"] = journal,
                ["barnabas.log.journal.cache.bytes"] = $"{4 << 20}", // The default exceeds the disk, so the journal would not be used.
            }
        );
        PartitionProbe.CreateTopic(broker, Topic, 1);
        using var partition = new PartitionProbe(broker, Topic, 0);
        for (var cycle = 0; cycle < Cycles; cycle++)
        {
            ProduceSome(partition);
            if (cycle == 0 && journal == "on")
            {
                Polling.Until(() => Directory.Exists(Path.Join(disk.At("logs"), "barnabas-journal")));
            }

            var freeBytes = cycle % 2 == 0 ? ReserveBytes - 100_000 : 0;
            disk.Fill(freeBytes);

            // Use small records, because everything written before the broker detects the full disk accumulates across cycles.
            Assert.True(
                SpinWait.SpinUntil(() => partition.Produce() == ErrorCode.KafkaStorageError, Polling.Limit),
                $"cycle {cycle}: produce was never rejected\n{broker.Process.Output}"
            );

            // Everything except appends keeps working, apart from the moment when a failed append is rolled back.
            Assert.True(
                SpinWait.SpinUntil(() => partition.Fetch(0).ErrorCode == ErrorCode.None, Polling.Limit),
                $"cycle {cycle}: fetch keeps failing\n{broker.Process.Output}"
            );
            Assert.Equal(1, partition.GetLeader());
            disk.DeleteFiller();
            Assert.True(
                SpinWait.SpinUntil(() => partition.Produce() == ErrorCode.None, Polling.Limit),
                $"cycle {cycle}: produce is still rejected\n{broker.Process.Output}"
            );
        }

        partition.AssertNoDataLoss();
        Assert.Equal(0, broker.Terminate());
        Assert.DoesNotContain("is offline", broker.Process.Output);
        broker.Start();
        partition.Reconnect();
        partition.AssertNoDataLoss();
    }

    [BrokerFact(Need.Linux, Need.Root)]
    [Trait("Category", "Slow")]
    public void Producer_resumes_when_retention_frees_space_on_a_full_disk()
    {
        using var disk = new SmallFileSystem("tmpfs", megabytes: 32);
        using var folder = new TempFolder();
        using var broker = BrokerProcess.Start(
            new Dictionary<string, string>
            {
                ["log.dirs"] = $"{folder.At("metadata")},{disk.At("logs")}",
                ["cordoned.log.dirs"] = folder.At("metadata"),
                ["barnabas.disk.reserve.bytes"] = $"{ReserveBytes}",
                ["log.segment.bytes"] = "1048576",
                ["log.retention.bytes"] = "20000000",
                ["log.retention.check.interval.ms"] = "2000",
                ["log.initial.task.delay.ms"] = "1",
                ["log.segment.delete.delay.ms"] = "0",
            }
        );
        PartitionProbe.CreateTopic(broker, Topic, 1);
        using var partition = new PartitionProbe(broker, Topic, 0);
        var rejected = 0;
        Assert.True(
            SpinWait.SpinUntil(
                () =>
                {
                    rejected += partition.Produce(100_000) == ErrorCode.None ? 0 : 1;
                    return partition.Acknowledged.Count >= 600; // twice the disk capacity
                },
                Polling.Limit
            ),
            $"{partition.Acknowledged.Count} acknowledged"
        );
        Assert.True(rejected > 0, "the disk was never full");
        Assert.DoesNotContain("is offline", broker.Process.Output);
    }

    [BrokerTheory(Need.Linux, Need.Root)]
    [InlineData("tmpfs", false), InlineData("ext4", false), InlineData("ext4", true)]
    [Trait("Category", "Slow")]
    public void Broker_with_cached_journal_bytes_restarts_on_a_disk_that_another_program_has_filled(string type, bool isKilled)
    {
        using var disk = new SmallFileSystem(type, megabytes: 64);
        using var folder = new TempFolder();
        using var broker = StartWithCachedBytes(disk, folder, out var partition);
        using var probe = partition;
        disk.Fill(0);
        if (isKilled)
        {
            broker.Kill();
        }
        else
        {
            Assert.Equal(0, broker.Terminate());
        }

        broker.Start();
        partition.Reconnect();
        partition.AssertNoDataLoss();
    }

    [BrokerFact(Need.Linux, Need.Root)]
    [Trait("Category", "Slow")]
    public void Shutdown_that_leaves_a_journal_exits_with_1()
    {
        using var disk = new SmallFileSystem("tmpfs", megabytes: 64);
        using var folder = new TempFolder();
        using var broker = StartWithCachedBytes(disk, folder, out var partition);
        using var probe = partition;
        File.Delete(disk.At("logs/barnabas-journal.reserve"));
        disk.Fill(0);
        Assert.Equal(1, broker.Terminate());
        Assert.Contains($"barnabas log replay {disk.At("logs")}", broker.Process.Errors);
        disk.DeleteFiller();
        broker.Start();
        partition.Reconnect();
        partition.AssertNoDataLoss();
    }

    private static BrokerProcess StartWithCachedBytes(SmallFileSystem disk, TempFolder folder, out PartitionProbe partition)
    {
        var broker = BrokerProcess.Start(
            new Dictionary<string, string>
            {
                ["log.dirs"] = $"{folder.At("metadata")},{disk.At("logs")}",
                ["cordoned.log.dirs"] = folder.At("metadata"),
                ["barnabas.log.journal"] = "on",
                ["barnabas.log.journal.cache.bytes"] = $"{4 << 20}",
                ["barnabas.log.journal.checkpoint.ms"] = $"{int.MaxValue}",
            }
        );
        PartitionProbe.CreateTopic(broker, Topic, 1);
        var probe = partition = new PartitionProbe(broker, Topic, 0);
        var segment = disk.At($"logs/{Topic}-0/{0:D20}.log");
        Polling.Until(() =>
            probe.Produce(10_000) == ErrorCode.None && new FileInfo(segment).Length <= (probe.Acknowledged.Count - 3) * 10_000L
        );
        return broker;
    }

    private static void ProduceSome(PartitionProbe partition)
    {
        for (var i = 0; i < 20; i++)
        {
            Assert.Equal(ErrorCode.None, partition.Produce(10_000));
        }
    }
}
