using System.Collections.Concurrent;
using Barnabas.Client;
using Barnabas.Client.Administering;
using Orders.Tour.Hosting;

namespace Orders.Tour.Steps;

/// <summary>Step 4: the members of a share group take records from the same partition, and a failed record is delivered again.</summary>
internal static class WorkQueue
{
    public const string Topic = "shipments";
    private const string Group = "packers";
    private const int JobCount = 12;
    private const int FailingOrder = 7;

    public static async Task RunAsync(string servers, CancellationToken cancellationToken)
    {
        await using var admin = new Admin(new AdminOptions { BootstrapServers = servers });
        await admin.Topics.CreateAsync(new NewTopic(Topic) { Partitions = 1, ReplicationFactor = 3 }, cancellationToken);

        // By default, a share group skips the records that exist when it first fetches.
        await admin.ShareGroups.SetOffsetsAsync(Group, new Dictionary<TopicPartition, long> { [new(Topic, 0)] = 0 }, cancellationToken);

        await using var producer = new Producer<string, Order>(new ProducerOptions { BootstrapServers = servers }, values: Order.Serde);
        for (var number = 1; number <= JobCount; number++)
        {
            await producer.SendAsync(Topic, $"order-{number}", Order.Create(number), cancellationToken);
        }

        Narrator.Say($"Three workers pack {JobCount} orders from one partition.");
        var packed = new ConcurrentQueue<(int Worker, int Number, int Delivery)>();
        await BackgroundWork.RunDuringAsync(
            work: stop => RunWorkersAsync(servers, OnPacked, stop),
            during: async token =>
            {
                while (packed.DistinctBy(job => job.Number).Count() < JobCount)
                {
                    await Task.Delay(50, token);
                }
            },
            cancellationToken
        );
        foreach (var jobs in packed.GroupBy(job => job.Worker).OrderBy(jobs => jobs.Key))
        {
            var orders = jobs.Select(job => job.Delivery == 1 ? $"{job.Number}" : $"{job.Number} (delivery {job.Delivery})");
            Narrator.Say($"Worker {jobs.Key} packed: {string.Join(", ", orders)}");
        }

        void OnPacked(int worker, ConsumeRecord<string, Order> job)
        {
            if (job is { Value.Number: FailingOrder, DeliveryCount: 1 })
            {
                Narrator.Say($"Worker {worker} fails on order {FailingOrder}, so the broker delivers that order again.");
                throw new IOException("the label printer is jammed");
            }

            packed.Enqueue((worker, job.Value.Number, job.DeliveryCount));
        }
    }

    /// <summary>Runs three members of the share group until they are canceled.</summary>
    public static Task RunWorkersAsync(
        string servers,
        Action<int, ConsumeRecord<string, Order>> onPacked,
        CancellationToken cancellationToken
    ) => Task.WhenAll(Enumerable.Range(1, 3).Select(worker => RunWorkerAsync(servers, worker, onPacked, cancellationToken)));

    private static async Task RunWorkerAsync(
        string servers,
        int worker,
        Action<int, ConsumeRecord<string, Order>> onPacked,
        CancellationToken cancellationToken
    )
    {
        var options = new ShareConsumerOptions
        {
            BootstrapServers = servers,
            GroupId = Group,
            ClientId = $"worker-{worker}",
            OnWarning = Narrator.Warn,
        };
        await using var consumer = new ShareConsumer<string, Order>(options, values: Order.Serde);
        consumer.Subscribe(Topic);

        // A handler that returns accepts its record. A handler that throws releases the record for another delivery.
        await consumer.HandleAsync(
            async (job, token) =>
            {
                await Task.Delay(150, token); // The work.
                onPacked(worker, job);
            },
            concurrency: 1,
            cancellationToken
        );
    }
}
