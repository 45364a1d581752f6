using System.Buffers.Binary;
using System.Globalization;
using System.Text;
using Barnabas.Conformance.Support;
using Barnabas.Shared;

namespace Barnabas.Conformance.Faults;

/// <summary>
/// Sends SIGKILL under load BARNABAS_KILLS times (default 10). After each restart, every record acknowledged with acks=all must be at its
/// acknowledged offset, and every acknowledged topic must exist.
/// </summary>
public sealed class KillTests
{
    private const int Partitions = 3;
    private const long AcknowledgementsBetweenKills = 100_000;
    private const string Topic = "kept";
    private static readonly int Kills = int.Parse(Environment.GetEnvironmentVariable("BARNABAS_KILLS") ?? "10");

    [BrokerFact(Need.Kcat)]
    [Trait("Category", "Slow")]
    public void Kill_under_load_loses_no_acknowledged_record()
    {
        using var broker = BrokerProcess.Start(new Dictionary<string, string> { ["log.segment.bytes"] = "4194304" });
        CreateTopic(broker, Topic, Partitions);
        SpinWait.SpinUntil(() => Kcat.List(broker).Text.Contains($"topic \"{Topic}\" with {Partitions} partitions"), Polling.Limit);
        var next = 0L;
        for (var round = 0; round < Kills; round++)
        {
            var producers = Enumerable.Range(0, Partitions).Select(p => new AckingProducer(broker.Port, Topic, p, next)).ToArray();
            var threads = producers.Select(producer => new Thread(producer.Run)).ToArray();
            Array.ForEach(threads, thread => thread.Start());
            SpinWait.SpinUntil(
                () => CountAcknowledged(producers) >= AcknowledgementsBetweenKills || threads.Any(t => !t.IsAlive),
                Polling.Limit
            );
            CreateTopic(broker, $"made-{round}", 1);
            broker.Kill();
            Array.ForEach(threads, thread =>
                Assert.True(thread.Join(Polling.Limit), "a producer did not stop after the broker was killed")
            );

            Assert.All(producers, producer => Assert.Null(producer.Failure));
            Assert.True(CountAcknowledged(producers) >= AcknowledgementsBetweenKills, "too few acknowledgements before the kill");
            Assert.True(producers.Any(p => p.Sent > p.Acknowledged), "no request was in flight");
            broker.Start();
            for (var partition = 0; partition < Partitions; partition++)
            {
                AssertNoDataLoss(broker, partition, producers[partition], round);
            }

            var topics = Kcat.List(broker).Succeeded().Text;
            Assert.All(Enumerable.Range(0, round + 1), index => Assert.Contains($"topic \"made-{index}\" with 1 partitions", topics));
            next += producers.Max(p => p.Sent);
        }
    }

    private static long CountAcknowledged(AckingProducer[] producers) => producers.Sum(producer => producer.Acknowledged);

    /// <summary>
    /// Reads from the first offset of this round, and asserts that each acknowledged record is at its offset and that there are no
    /// duplicates.
    /// </summary>
    private static void AssertNoDataLoss(BrokerProcess broker, int partition, AckingProducer producer, int round)
    {
        Assert.True(producer.Offsets.Count > 0, $"kill {round}: partition {partition} acknowledged nothing");
        var read = Command
            .Run(
                "kcat",
                [
                    "-b",
                    broker.Bootstrap,
                    "-C",
                    "-t",
                    Topic,
                    "-p",
                    $"{partition}",
                    "-o",
                    $"{producer.Offsets[0]}",
                    "-e",
                    "-q",
                    "-f",
                    "%o %s\n",
                ]
            )
            .Succeeded();
        var numbersByOffset = new Dictionary<long, long>();
        foreach (var line in read.Text.Split('\n', StringSplitOptions.RemoveEmptyEntries))
        {
            var space = line.IndexOf(' ');
            numbersByOffset.Add(
                long.Parse(line.AsSpan(0, space), CultureInfo.InvariantCulture),
                long.Parse(line.AsSpan(space + 1), CultureInfo.InvariantCulture)
            );
        }

        Assert.Equal(numbersByOffset.Count, numbersByOffset.Values.Distinct().Count());
        for (var i = 0; i < producer.Offsets.Count; i++)
        {
            var number = producer.FirstNumber + i;
            Assert.True(
                numbersByOffset.TryGetValue(producer.Offsets[i], out var value) && value == number,
                $"kill {round}: record {number} of partition {partition}, acknowledged at {producer.Offsets[i]}, is missing"
            );
        }
    }

    /// <summary>Sends CreateTopics v2 and asserts that it succeeds.</summary>
    private static void CreateTopic(BrokerProcess broker, string name, int partitions)
    {
        using var connection = new RawConnection(broker.Port);
        byte[] request =
        [
            0,
            19,
            0,
            2,
            0,
            0,
            0,
            1,
            0xff,
            0xff,
            0,
            0,
            0,
            1,
            0,
            (byte)name.Length,
            .. Encoding.ASCII.GetBytes(name),
            0,
            0,
            0,
            (byte)partitions,
            0,
            1,
            0,
            0,
            0,
            0,
            0,
            0,
            0,
            0,
            0,
            0,
            0x75,
            0x30,
            0,
        ];
        connection.SendFrame(request);
        var response = connection.ReceiveFrame();
        Assert.Equal(0, BinaryPrimitives.ReadInt16BigEndian(response.AsSpan(4 + 4 + 4 + 2 + name.Length)));
    }
}
