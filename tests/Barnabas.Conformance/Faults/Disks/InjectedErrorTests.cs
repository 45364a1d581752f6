using Barnabas.Base;
using Barnabas.Conformance.Support;
using Barnabas.Shared;

namespace Barnabas.Conformance.Faults.Disks;

/// <summary>
/// Uses strace to fail the system calls of a broker process on one of its two log directories. The first directory holds the metadata log.
/// </summary>
public sealed class InjectedErrorTests : IDisposable
{
    private const string Topic = "t";
    private const int Partitions = 4;
    private readonly TempFolder folder = new();

    public void Dispose() => folder.Dispose();

    [BrokerTheory(Need.Linux, Need.Root, Need.Strace)]
    [InlineData("fdatasync", "EIO", "00000000000000000000.log")]
    [InlineData("fdatasync", "ENOSPC", "00000000000000000000.log")]
    [InlineData("pwritev", "EIO", "00000000000000000000.log")]
    [InlineData("?rename,?renameat,?renameat2", "EIO", "../replication-offset-checkpoint.tmp")]
    [InlineData("fsync", "EIO", "..")]
    [InlineData("fdatasync", "EIO", "00000000000000000000.log", true)]
    [InlineData("pwritev", "EIO", "00000000000000000000.log", true)]
    public void Only_the_failing_directory_goes_offline(string calls, string errno, string file, bool usesJournal = false)
    {
        using var broker = Start(usesJournal);
        var partitions = Enumerable.Range(0, Partitions).Select(index => new PartitionProbe(broker, Topic, index)).ToList();
        Array.ForEach([.. partitions], ProduceRecords);
        var failing = partitions.FindAll(p => Directory.Exists(folder.At($"b/{Topic}-{p.Index}")));
        var healthy = partitions.Except(failing).ToList();
        Assert.Equal(Partitions / 2, failing.Count);
        using (
            new SyscallFaultInjector(broker.Process.Id, calls, errno, Path.GetFullPath(folder.At($"b/{Topic}-{failing[0].Index}/{file}")))
        )
        {
            Assert.True(
                SpinWait.SpinUntil(() => failing[0].Produce() == ErrorCode.KafkaStorageError, Polling.Limit),
                "produce never failed"
            );
            Assert.True(
                SpinWait.SpinUntil(() => failing.All(p => p.GetLeader() == -1), Polling.Limit),
                "the offline partitions still have leaders"
            );
            Assert.All(failing, p => Assert.Equal(ErrorCode.KafkaStorageError, p.Produce()));
            Assert.All(failing, p => Assert.Equal(ErrorCode.KafkaStorageError, p.Fetch(0).ErrorCode));
            Array.ForEach([.. healthy], ProduceRecords);
            Assert.All(healthy, p => Assert.Equal(1, p.GetLeader()));
        }

        Assert.Equal(1, broker.Process.Output.Split($"{folder.At("b")} is offline").Length - 1);
        Assert.Equal(usesJournal ? 1 : 0, broker.Terminate());
        Assert.Equal(usesJournal, broker.Process.Errors.Contains($"barnabas log replay {folder.At("b")}", StringComparison.Ordinal));
        Assert.Equal((true, false), (File.Exists(folder.At("a/.kafka_cleanshutdown")), File.Exists(folder.At("b/.kafka_cleanshutdown"))));

        // After a restart with a working disk, every acknowledged record is present.
        broker.Start();
        foreach (var partition in partitions)
        {
            partition.Reconnect();
            partition.AssertNoDataLoss(allowUnacknowledged: true);
            ProduceRecords(partition);
            partition.AssertNoDataLoss(allowUnacknowledged: true);
            partition.Dispose();
        }
    }

    [BrokerFact(Need.Linux, Need.Root, Need.Strace)]
    public void Append_that_fails_with_ENOSPC_is_rolled_back_and_produce_recovers()
    {
        using var broker = Start();
        using var partition = new PartitionProbe(broker, Topic, 0);
        ProduceRecords(partition);
        var logDirectory = Directory.Exists(folder.At($"a/{Topic}-0")) ? "a" : "b";
        using (
            new SyscallFaultInjector(
                broker.Process.Id,
                "pwritev",
                "ENOSPC",
                folder.At($"{logDirectory}/{Topic}-0/00000000000000000000.log")
            )
        )
        {
            for (var i = 0; i < 5; i++)
            {
                Assert.Equal(ErrorCode.KafkaStorageError, partition.Produce());
            }
        }

        Assert.True(SpinWait.SpinUntil(() => partition.Produce() == ErrorCode.None, Polling.Limit), "produce did not recover");
        partition.AssertNoDataLoss();
        Assert.Equal(0, broker.Terminate());
        Assert.DoesNotContain("offline", broker.Process.Output);
    }

    [BrokerTheory(Need.Linux, Need.Root, Need.Strace)]
    [InlineData("fdatasync", "EIO"), InlineData("pwritev", "EIO")]
    public void Metadata_disk_failure_exits_with_a_one_line_error(string calls, string errno)
    {
        using var broker = Start();
        using var injection = new SyscallFaultInjector(
            broker.Process.Id,
            calls,
            errno,
            folder.At("a/__cluster_metadata-0/00000000000000000000.log")
        );
        Assert.ThrowsAny<Exception>(() => PartitionProbe.CreateTopic(broker, "late", 1));
        var code = broker.Process.WaitForExit();
        Assert.True(code == 1, $"{code}\n{broker.Process.Errors}\n{broker.Process.Output}");
        var line = Assert.Single(broker.Process.Errors.Split('\n', StringSplitOptions.RemoveEmptyEntries));
        Assert.Contains($"__cluster_metadata-0/00000000000000000000.log: {errno}", line);
    }

    [BrokerFact(Need.Linux, Need.Root, Need.Strace)]
    public void Metadata_changes_fail_until_disk_space_is_available()
    {
        using var broker = Start();
        using (
            new SyscallFaultInjector(
                broker.Process.Id,
                "pwrite64,pwritev",
                "ENOSPC",
                folder.At("a/__cluster_metadata-0/00000000000000000000.log")
            )
        )
        {
            Assert.ThrowsAny<Exception>(() => PartitionProbe.CreateTopic(broker, "late", 1));
        }

        PartitionProbe.CreateTopic(broker, "late", 1);
        Assert.Equal(0, broker.Terminate());
    }

    private static void ProduceRecords(PartitionProbe partition)
    {
        for (var i = 0; i < 20; i++)
        {
            Assert.Equal(ErrorCode.None, partition.Produce());
        }
    }

    // With the journal, a segment is first written and synced at a checkpoint.
    private BrokerProcess Start(bool usesJournal = false)
    {
        var broker = BrokerProcess.Start(
            new Dictionary<string, string>
            {
                ["log.dirs"] = $"{folder.At("a")},{folder.At("b")}",
                ["barnabas.log.journal"] = usesJournal ? "auto" : "off",
                ["barnabas.log.journal.checkpoint.ms"] = "1000",
                ["replica.high.watermark.checkpoint.interval.ms"] = "100",
            }
        );
        PartitionProbe.CreateTopic(broker, Topic, Partitions);
        return broker;
    }
}
