using System.Collections.Concurrent;
using Barnabas.Base.Seams;
using Barnabas.Client.Consuming.Assignors;
using Barnabas.Client.Tests.Support;
using Barnabas.Shared;

namespace Barnabas.Client.Tests.Consuming;

/// <summary>Members join and leave at random times while records are produced.</summary>
[Collection(BrokersCollection.Name)]
[Trait("Category", "Slow")]
public sealed class GroupTests(BrokersFixture brokers)
{
    private const int Partitions = 6,
        Steps = 8,
        BatchesPerStep = 12,
        RecordsPerBatch = 5;

    [Theory]
    [OnBarnabas("range"), OnBarnabas("cooperative-sticky"), OnBarnabas("consumer")]
    [OnKafka("range"), OnKafka("cooperative-sticky"), OnKafka("consumer")]
    public async Task Each_record_is_processed_once_while_members_join_and_leave(BrokerKind kind, string protocol)
    {
        var seed = (ulong)Environment.TickCount64;
        var random = new Randomness(seed);
        var topic = brokers.NewTopic(kind, Partitions);
        var done = new ConcurrentQueue<string>();
        var members = new List<Reader>();
        var written = 0;
        for (var step = 0; step < Steps; step++)
        {
            if (members.Count < 2 || (members.Count < 5 && random.Chance(0.5)))
            {
                members.Add(Join(kind, protocol, topic, done));
            }
            else
            {
                var i = random.Next(members.Count);
                await members[i].DisposeAsync();
                members.RemoveAt(i);
            }

            for (var batch = 0; batch < BatchesPerStep; batch++, written += RecordsPerBatch)
            {
                WrittenRecords.Write(
                    brokers.Port(kind),
                    topic,
                    batch % Partitions,
                    Enumerable.Range(written, RecordsPerBatch).Select(value => value.ToString())
                );
            }

            await Task.Delay(random.Next(100)); // This only varies the timing.
        }

        Polling.Until(() => done.Count >= written);
        await Task.WhenAll(members.Select(member => member.DisposeAsync().AsTask()));
        Assert.True(
            done.Select(int.Parse).Order().SequenceEqual(Enumerable.Range(0, written)),
            $"seed {seed}: duplicates "
                + $"{string.Join(' ', done.GroupBy(value => value).Where(same => same.Count() > 1).Select(same => same.Key))}"
        );
    }

    private Reader Join(BrokerKind kind, string protocol, string topic, ConcurrentQueue<string> done)
    {
        var settings = Reader.Member("g-" + topic, protocol == "consumer", member =>
            member with
            {
                Assignors = protocol == "range" ? [new RangeAssignor()] : [new CooperativeStickyAssignor()],
            }
        );
        var consumer = new Consumer<string, string>(brokers.Connect(kind), settings);
        consumer.Subscribe(topic);
        return new Reader(consumer, record =>
        {
            done.Enqueue(record.Value);
            return default;
        });
    }
}
