using System.Text;
using Barnabas.Conformance.Support;
using Barnabas.Shared;

namespace Barnabas.Conformance.Clusters;

/// <summary>Tests clusters of Barnabas and Apache Kafka brokers: each replicates from the other, and the logs are byte-identical.</summary>
public sealed class MixedClusterTests
{
    private const string FirstSegment = "00000000000000000000.log";
    private static readonly byte[] Lines = Encoding.ASCII.GetBytes(string.Concat(Enumerable.Range(0, 20_000).Select(i => $"record {i}\n")));

    [BrokerFact(Need.Kafka, Need.Kcat)]
    public void Barnabas_broker_joins_a_Kafka_cluster()
    {
        using var kafka = BrokerProcess.Start(BrokerKind.Kafka);
        using var barnabas = BrokerProcess.Join(kafka, 2);
        CheckReplication(kafka, barnabas);
        CheckRepair(kafka, barnabas);
    }

    [BrokerFact(Need.Kafka, Need.Kcat)]
    public void Kafka_broker_joins_a_Barnabas_cluster()
    {
        using var barnabas = BrokerProcess.Start(BrokerKind.Barnabas);
        using var kafka = BrokerProcess.Join(barnabas, 2, BrokerKind.Kafka);
        CheckReplication(barnabas, kafka);
        MixedScheduleTests.CheckKafkaBroker(barnabas, kafka);
    }

    private static void CheckReplication(BrokerProcess first, BrokerProcess second)
    {
        using var tools = new KafkaTools();
        tools.Run(
            "topics",
            "--bootstrap-server",
            first.Bootstrap,
            "--create",
            "--topic",
            "both",
            "--partitions",
            "4",
            "--replication-factor",
            "2",
            "--config",
            "min.insync.replicas=2"
        );
        var metadata = Polling.Retry(
            () => Kcat.List(first).Text,
            text => !text.Contains("leader 1", StringComparison.Ordinal) || !text.Contains("leader 2", StringComparison.Ordinal)
        );
        Assert.Contains("leader 1", metadata);
        Assert.Contains("leader 2", metadata);

        // Disable sticky partitioning. By default kcat uses one partition for 10 ms, which may leave the others empty.
        string[] producerOptions = ["-X", "acks=all", "-X", "enable.idempotence=true", "-X", "sticky.partitioning.linger.ms=0"];
        Kcat.Produce(first, "both", Lines, producerOptions).Succeeded();
        Kcat.Produce(second, "both", Lines, [.. producerOptions, "-z", "lz4"]).Succeeded();
        var read = Kcat.Consume(second, "both").Succeeded().Text.Split('\n', StringSplitOptions.RemoveEmptyEntries);
        Assert.Equal(Enumerable.Repeat(2, 20_000), read.CountBy(line => line).Select(line => line.Value));

        // With acks=all every replica has the records, even if the followers have not learned the high watermark yet.
        foreach (var (firstDirectory, secondDirectory) in first.PartitionFolders("both").Zip(second.PartitionFolders("both")))
        {
            // Small batches reach their segment with the journal's next checkpoint.
            Polling.Until(() => GetFirstSegmentLength(firstDirectory) == GetFirstSegmentLength(secondDirectory));
            Assert.Equal(ReadFirstSegment(firstDirectory), ReadFirstSegment(secondDirectory));
        }
    }

    private static void CheckRepair(BrokerProcess kafka, BrokerProcess barnabas)
    {
        barnabas.Terminate();
        foreach (var folder in barnabas.PartitionFolders("both"))
        {
            // The byte is in the first record, far from the tail that a startup may scan.
            var bytes = ReadFirstSegment(folder);
            bytes[70] ^= 1;
            File.WriteAllBytes(Path.Combine(folder, FirstSegment), bytes);
        }

        // Without this file, the scrubber starts a new pass.
        File.Delete(Path.Combine(barnabas.DataFolder, "barnabas-scrub"));
        barnabas.Start();
        Polling.Until(() => Enumerable.Range(0, 4).All(i => barnabas.Process.Output.Contains($"both-{i} is repaired from an intact copy")));
        Assert.Equal(kafka.PartitionFolders("both").Select(ReadFirstSegment), barnabas.PartitionFolders("both").Select(ReadFirstSegment));
    }

    private static long GetFirstSegmentLength(string folder) => new FileInfo(Path.Combine(folder, FirstSegment)).Length;

    private static byte[] ReadFirstSegment(string folder)
    {
        var bytes = File.ReadAllBytes(Path.Combine(folder, FirstSegment));
        Assert.NotEmpty(bytes);
        return bytes;
    }
}
