using Barnabas.Client.Administering;
using Barnabas.Histories.Model;

namespace Barnabas.Client.Tests.Histories;

/// <summary>
/// Deletes and recreates a topic while a producer and a consumer keep running. The history treats each incarnation as a separate partition,
/// which the consumer must read from its first record. Owned by its task.
/// </summary>
internal sealed class RecreatedTopic(Scenario scenario, Random random)
{
    public const string Writer = "rewriter";

    private const string Reader = "rereader";

    private readonly TopicPartition _partition = new($"{scenario.Name}.recreated", 0);
    private int _sent;

    public async Task RunAsync()
    {
        scenario.Log.Add(new() { Op = Operation.Client, Who = Reader });
        await using var producer = scenario.CreateProducer(random, Writer);
        await using var consumer = new Consumer<string, string>(scenario.CreateConsumerOptions(random, Reader));
        var count = random.Next(2, 6);
        await WriteAsync(producer, "old", count);
        consumer.Assign(_partition);
        var (recreatesAt, last) = (random.Next(count), (string?)null);
        while (true)
        {
            try
            {
                await foreach (var record in consumer.ReadAsync(scenario.Stop))
                {
                    var seen = new ConsumedRecord(record.Value.Split('/')[0], record.Offset, record.Value);
                    scenario.Log.Add(
                        new()
                        {
                            Op = Operation.Poll,
                            Who = Reader,
                            Records = [seen],
                        }
                    );
                    if (record.Value == last)
                    {
                        await scenario.Cluster.DeleteTopicsAsync(_partition.Topic);
                        return;
                    }

                    if (last is null && recreatesAt-- == 0)
                    {
                        await scenario.Cluster.DeleteTopicsAsync(_partition.Topic);
                        last = await WriteAsync(producer, "new", random.Next(2, 8));
                    }
                }
            }
            catch (BarnabasException error) when (error is not AdminException)
            {
                scenario.Log.Note($"{Reader} fails: {error.Message}");
            }
        }
    }

    /// <summary>Creates the topic and writes until this many records are acknowledged. Returns the last value.</summary>
    private async Task<string> WriteAsync(Producer<string, string> producer, string incarnation, int count)
    {
        await scenario.Cluster.CreateTopicsAsync(new NewTopic(_partition.Topic, 1));
        var (value, end) = ("", 0L);
        while (count > 0)
        {
            value = $"{incarnation}/{_sent++}";
            var send = new Entry
            {
                Op = Operation.Send,
                Who = Writer,
                Partition = incarnation,
                Value = value,
            };
            if (await scenario.Log.SendAsync(producer, _partition, send) is { } offset)
            {
                (count, end) = (count - 1, Math.Max(end, offset) + 1);
            }
        }

        await scenario.Cluster.ReadFinalAsync(scenario.Log, _partition, incarnation, end);
        return value;
    }
}
