using Barnabas.Client.Administering;
using Barnabas.Client.Producing;
using Barnabas.Client.Serialization;
using Barnabas.Client.Tests.Support;
using Barnabas.Histories.Model;
using Barnabas.Shared;

namespace Barnabas.Client.Tests.Histories;

/// <summary>
/// One seed: an idempotent and a transactional producer write to a topic that one group reads and another copies, all through a proxy that
/// injects faults, while leaders and coordinators move. Then the faults stop, and every client must finish. The seed determines the
/// settings and each actor's choices, but not the timing.
/// </summary>
internal sealed class Scenario : IDisposable
{
    /// <summary>The client ID of the client that bypasses the proxy.</summary>
    public const string Observer = "observer";

    /// <summary>The prefix of the value of a partition's last record.</summary>
    public const string EndMarker = "end";

    private readonly Random _random;
    private readonly ProtocolProxy _proxy;
    private readonly CancellationTokenSource _stop = new();
    private volatile bool _isHealed;

    public Scenario(SharedCluster cluster, int seed)
    {
        (Cluster, Name, _random) = (cluster, $"s{seed}", new Random(seed));
        Release = _random.Next(3) == 0 ? new KafkaRelease(KafkaRelease.Names[_random.Next(KafkaRelease.Names.Count)]) : null;
        Inputs = [new($"{Name}.in", 0), new($"{Name}.in", 1)];
        Output = new($"{Name}.out", 0);
        Faults = new FaultInjector(NewRandom(), Log, Inputs[0].Topic);
        _proxy = new ProtocolProxy(cluster.Ports) { Release = Release, Intercept = Faults.Intercept };
    }

    public SharedCluster Cluster { get; }

    /// <summary>The prefix of the scenario's topics, groups and transactional IDs.</summary>
    public string Name { get; }

    public KafkaRelease? Release { get; }

    public HistoryLog Log { get; } = new();

    public FaultInjector Faults { get; }

    public TopicPartition[] Inputs { get; }

    public TopicPartition Output { get; }

    /// <summary>Whether the faults have stopped. The actors then stop misbehaving too.</summary>
    public bool IsHealed => _isHealed;

    public CancellationToken Stop => _stop.Token;

    public async Task<History> RunAsync()
    {
        await Cluster.CreateTopicsAsync(new NewTopic(Inputs[0].Topic, Inputs.Length), new NewTopic(Output.Topic, 1));
        Log.Add(
            new()
            {
                Op = Operation.Client,
                Who = Observer,
                Idempotent = true,
            }
        );
        var (readers, copiers) = (new ReaderGroup(this, NewRandom()), new CopierGroup(this, NewRandom()));
        var writer = new TransactionalWriter(this, NewRandom());
        Task[] writing = [new IdempotentWriter(this, NewRandom()).RunAsync(), writer.RunAsync(), MoveLeadersAsync(NewRandom())];
        var recreating =
            _random.Next(4) == 0 && Release?.GetHighestVersion(Messages.ApiKey.Fetch) is null or > 12
                ? new RecreatedTopic(this, NewRandom()).RunAsync()
                : Task.CompletedTask;
        Task[] reading = [readers.RunAsync(), copiers.RunAsync()];
        Dictionary<TopicPartition, long> ends = [];
        try
        {
            await Task.WhenAll(writing).WaitAsync(Polling.Limit);
            await Task.Delay(_random.Next(100, 500));
            _isHealed = true;
            await Faults.StopAsync();
            await Cluster.Admin.Transactions.FenceAsync(writer.TransactionalId);
            foreach (var partition in Inputs)
            {
                ends[partition] = await MarkEndAsync(partition);
            }

            await WaitAsync(reading, () => Task.FromResult(readers.HasFinished), "the readers to reach the end");
            await WaitAsync(reading, () => copiers.HasCommittedAsync(ends), "the copiers to reach the end");
            await recreating.WaitAsync(Polling.Limit);
        }
        finally
        {
            await _stop.CancelAsync();
        }

        await Task.WhenAll(reading).WaitAsync(Polling.Limit);
        await copiers.RecordCommittedAsync();
        ends[Output] = await MarkEndAsync(Output);
        await Task.WhenAll(ends.Select(end => Cluster.ReadFinalAsync(Log, end.Key, $"{end.Key}", end.Value)));
        await Cluster.DeleteTopicsAsync(Inputs[0].Topic, Output.Topic);
        return Log.ToHistory();
    }

    /// <summary>Adds a producer to the history and creates it, with random settings.</summary>
    public Producer<string, string> CreateProducer(Random random, string clientId, string? transactionalId = null, string group = "")
    {
        Log.Add(
            new()
            {
                Op = Operation.Client,
                Who = clientId,
                Idempotent = true,
                TransactionalId = transactionalId ?? "",
                Group = group,
            }
        );
        var options = Configure(
            random,
            clientId,
            new ProducerOptions
            {
                TransactionalId = transactionalId,
                TransactionTimeoutMs = 15_000,
                LingerMs = random.Next(3),
                BatchBytes = random.Next(2) == 0 ? 1 : 200,
                MaxInFlight = random.Next(4) == 0 ? 1 : 5,
                MaxRetries = random.Next(8) == 0 && !IsHealed ? 2 : int.MaxValue,
                DeliveryTimeoutMs = random.Next(6) == 0 && !IsHealed ? 200 : 30_000,
            }
        );
        return new(
            new ProducerCore(options.ToConnectionSettings() with { OverdueMs = random.Next(2) == 0 ? 40 : 1000 }, options.ToSettings()),
            Serdes.Text!,
            Serdes.Text!
        );
    }

    /// <summary>Returns random options for a consumer that starts at the earliest offset.</summary>
    public ConsumerOptions CreateConsumerOptions(Random random, string clientId) =>
        Configure(
            random,
            clientId,
            new ConsumerOptions
            {
                OffsetReset = OffsetReset.Earliest,
                SessionTimeoutMs = SharedCluster.SessionTimeoutMs,
                HeartbeatIntervalMs = 50,
                AutoCommitIntervalMs = 20,
                MaxFetchWaitMs = 100,
                MaxPartitionFetchBytes = random.Next(4) == 0 ? 300 : 1 << 20,
            }
        );

    /// <summary>Chooses eager, cooperative or server-side rebalancing.</summary>
    public Action<ConsumerOptions> ChooseProtocol(Random random) =>
        random.Next(Release is null ? 4 : 2) switch
        {
            0 => options => options.Assignors = [GroupAssignor.Range],
            1 => options => options.Assignors = [GroupAssignor.CooperativeSticky],
            _ => options => options.GroupProtocol = GroupProtocol.Consumer,
        };

    public void Dispose()
    {
        _stop.Dispose();
        _proxy.Dispose();
    }

    private static async Task WaitAsync(Task[] actors, Func<Task<bool>> isDone, string description)
    {
        var done = await isDone();
        await Polling.Until(
            () => done,
            async () =>
            {
                await await Task.WhenAny([.. actors, Task.Delay(20)]);
                done = await isDone();
            },
            description
        );
    }

    private Random NewRandom() => new(_random.Next());

    private T Configure<T>(Random random, string clientId, T options)
        where T : ClientOptions
    {
        (options.BootstrapServers, options.ClientId, options.OnWarning) = (_proxy.BootstrapServers, clientId, text =>
            Log.Note($"{clientId} warns: {text}")
        );
        (options.ReconnectBackoffMs, options.RetryBackoffMs, options.MaxBackoffMs) = (2, 5, 50);
        options.MaxMetadataAgeMs = random.Next(2) == 0 ? 60 : 300_000;
        return options;
    }

    private async Task<long> MarkEndAsync(TopicPartition partition) =>
        (
            await Log.SendAsync(
                Cluster.Producer,
                partition,
                new()
                {
                    Op = Operation.Send,
                    Who = Observer,
                    Value = $"{EndMarker} of {partition}",
                }
            )
        )!.Value + 1;

    private async Task MoveLeadersAsync(Random random)
    {
        for (var moves = random.Next(3); moves > 0; moves--)
        {
            await Task.Delay(random.Next(200));

            // Coordinators are shared with the other seeds, so they move less often.
            var partition = random.Next(12) switch
            {
                0 => new TopicPartition("__consumer_offsets", random.Next(SharedCluster.Nodes)),
                1 => new TopicPartition("__transaction_state", random.Next(SharedCluster.Nodes)),
                < 5 => Output,
                var other => Inputs[other % Inputs.Length],
            };
            Log.Note($"{Observer} moves the leader of {partition}");
            await Cluster.MoveLeaderAsync(partition);
        }
    }
}
