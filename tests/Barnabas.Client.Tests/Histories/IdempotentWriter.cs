using Barnabas.Histories.Model;
using Barnabas.Shared;

namespace Barnabas.Client.Tests.Histories;

/// <summary>
/// Sends bursts of records without transactions, some of them while a former leader withholds a response. Owned by its task.
/// </summary>
internal sealed class IdempotentWriter(Scenario scenario, Random random)
{
    private const string ClientId = "writer";

    private readonly List<Task> _sends = [];

    public async Task RunAsync()
    {
        await using var producer = scenario.CreateProducer(random, ClientId);
        var hangingBurst = random.Next(1, 10);
        for (var burst = 0; burst < 6; burst++)
        {
            var partition = scenario.Inputs[random.Next(scenario.Inputs.Length)];
            if (burst == hangingBurst)
            {
                await ChangeLeaderDuringRequestAsync(producer, partition);
            }

            for (var remaining = random.Next(1, 7); remaining > 0; remaining--)
            {
                Send(producer, random.Next(4) == 0 ? scenario.Inputs[0] : partition);
            }

            await (random.Next(2) == 0 ? Task.WhenAll(_sends) : Task.Delay(random.Next(40)));
        }

        await Task.WhenAll(_sends);
    }

    private void Send(Producer<string, string> producer, TopicPartition partition) =>
        _sends.Add(
            scenario.Log.SendAsync(
                producer,
                partition,
                new()
                {
                    Op = Operation.Send,
                    Who = ClientId,
                    Value = $"w{_sends.Count}",
                }
            )
        );

    private async Task ChangeLeaderDuringRequestAsync(Producer<string, string> producer, TopicPartition partition)
    {
        // The producer keeps several batches of a partition in flight only after the first acknowledgement.
        Send(producer, partition);
        await Task.WhenAll(_sends);
        TaskCompletionSource appended = new(TaskCreationOptions.RunContinuationsAsynchronously),
            released = new();
        scenario.Faults.OnNextProduce(ClientId, exchange =>
        {
            exchange.Forward();
            appended.SetResult();
            released.Task.Wait(Polling.Limit);
            exchange.ClosesConnection = true;
        });
        Send(producer, partition);
        await Task.WhenAny(appended.Task, _sends[^1]);
        scenario.Log.Note($"moving the leader of {partition} while it withholds a response");
        await scenario.Cluster.MoveLeaderAsync(partition);
        await Task.Delay(random.Next(150));

        // Send more batches than the five that a leader remembers per producer.
        for (var remaining = random.Next(5, 9); remaining > 0; remaining--)
        {
            Send(producer, partition);
            await Task.WhenAny(_sends[^1], Task.Delay(30));
        }

        await Task.WhenAny(_sends[^1], Task.Delay(200));
        released.SetResult();
    }
}
