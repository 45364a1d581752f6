using System.Net;
using System.Runtime.CompilerServices;
using System.Text.RegularExpressions;
using Barnabas.Base;
using Barnabas.Broker;
using Barnabas.Broker.Node;
using Barnabas.Client;
using Barnabas.Client.Administering;
using Barnabas.Messages;
using Barnabas.Protocol.Records;
using Barnabas.Shared;
using Barnabas.Tests.Broker.Handlers;
using Barnabas.Tests.Broker.Handlers.Transactions;
using Barnabas.Tests.Broker.Network;

namespace Barnabas.Tests.Embedded.Schedules;

/// <summary>An embedded broker with a manual clock, a schedule topic, its target and its check topic. Owned by its test.</summary>
internal sealed class ScheduleBroker : IAsyncDisposable
{
    public const string Later = "orders.later",
        Orders = "orders",
        Checks = "orders.checks";
    public const string WithChecks = $"barnabas.schedule.check.topic={Checks}";
    public const long Second = 1_000,
        Minute = 60 * Second,
        Hour = 60 * Minute,
        Day = 24 * Hour;

    /// <summary>A memory budget that holds several hundred index entries.</summary>
    public const int TinyBudgetBytes = 65_536;

    private const string Probe = "probe";

    public static readonly string TinyBudget = $"barnabas.schedule.memory.bytes={TinyBudgetBytes}";

    private static readonly HttpClient Http = new();

    private readonly TempFolder _folder = new();
    private readonly Dictionary<string, string> _config;
    private EmbeddedBroker? _broker;

    private ScheduleBroker(string settings) =>
        _config = Parse(
            "connections.max.idle.ms=-1 transaction.state.log.num.partitions=1 log.initial.task.delay.ms=0 log.retention.ms=-1 "
                + $"barnabas.http.listen=0 {settings}"
        );

    public JumpingTime Time { get; } = new();

    public long NowMs => Time.GetUtcNow().ToUnixTimeMilliseconds();

    public string Data => _folder.At("data");

    public TestClient Client { get; private set; } = null!;

    public Admin Admin { get; private set; } = null!;

    public BrokerNode Node => _broker!.Running!;

    /// <summary>Starts a broker and creates the topics. All settings are space-separated <c>key=value</c> pairs.</summary>
    public static async Task<ScheduleBroker> Start(string schedule = "", string target = "", string broker = "", int partitions = 1)
    {
        var started = new ScheduleBroker(broker);
        try
        {
            await started.Open();
            await started.Create(Orders, target, partitions);
            await started.Create(Checks);
            await started.Create(Later, $"barnabas.schedule.target={Orders} {schedule}", partitions);
            return started;
        }
        catch
        {
            await started.DisposeAsync();
            throw;
        }
    }

    public static Dictionary<string, string> Parse(string settings) =>
        settings
            .Split(' ', StringSplitOptions.RemoveEmptyEntries)
            .Select(setting => setting.Split('=', 2))
            .AggregateBy(parts => parts[0], "", (_, parts) => parts[1])
            .ToDictionary();

    /// <summary>Starts the broker on its directory.</summary>
    public async Task Open()
    {
        _broker = await EmbeddedBroker.StartAsync(
            new EmbeddedBrokerOptions
            {
                DataDirectory = Data,
                TimeProvider = Time,
                Config = _config,
            }
        );
        Client = new TestClient(new IPEndPoint(IPAddress.Loopback, _broker.Port));
        Admin = new Admin(new AdminOptions { BootstrapServers = _broker.BootstrapServers });
        await WaitUntilApplied();
    }

    public async Task Stop()
    {
        if (_broker is { } broker)
        {
            _broker = null;
            Client.Dispose();
            await Admin.DisposeAsync();
            await broker.DisposeAsync();
        }
    }

    public async Task Restart()
    {
        await Stop();
        await Open();
    }

    public async ValueTask DisposeAsync()
    {
        await Stop();
        _folder.Dispose();
    }

    public Task Create(string topic, string settings = "", int partitions = 1) =>
        Admin.Topics.CreateAsync(new NewTopic(topic, partitions) { Configs = Parse(settings) });

    /// <summary>Deletes a topic, and waits until its partition is gone.</summary>
    public async Task Delete(string topic)
    {
        await Admin.Topics.DeleteAsync(topic);
        await WaitUntilApplied();
    }

    /// <summary>Waits until the partitions have the latest metadata, by creating a topic and waiting for its partition.</summary>
    public async Task WaitUntilApplied()
    {
        var marker = $"marker-{Guid.NewGuid():N}";
        await Create(marker);
        GetOffset(marker);
    }

    public Task Configure(string topic, string settings) => Admin.Configs.SetAsync(ConfigResource.Topic(topic), Parse(settings)!);

    /// <summary>Sends one batch with acks=all, and returns the response.</summary>
    public ProduceResponse.PartitionProduceResponse Produce(
        string topic,
        TextRecord[] records,
        BatchOptions? options = null,
        int partition = 0,
        long? timestampMs = null,
        string? transactionalId = null
    )
    {
        var batch = TextRecord.Encode(records, timestampMs ?? NowMs, options ?? new BatchOptions());
        var request = new ProduceRequest
        {
            Acks = -1,
            TimeoutMs = 30_000,
            TransactionalId = transactionalId,
            TopicData = [new() { Name = topic, PartitionData = [new() { Index = partition, Records = batch }] }],
        };
        return Client.Call<ProduceResponse>(request, 12).Responses[0].PartitionResponses[0];
    }

    /// <summary>Stores one batch in the schedule topic, and returns its first offset.</summary>
    public long Send(params TextRecord[] records) => Stored(Produce(Later, records));

    /// <summary>Stores many records in the schedule topic.</summary>
    public void SendAll(IEnumerable<TextRecord> records) => Array.ForEach([.. records.Chunk(500)], batch => Send(batch));

    public static long Stored(ProduceResponse.PartitionProduceResponse response)
    {
        Assert.True(response.ErrorCode == ErrorCode.None, $"{response.ErrorCode}: {response.ErrorMessage}");
        return response.BaseOffset;
    }

    /// <summary>Stores records in a new transaction. The result commits or aborts it, and waits for the marker.</summary>
    public Action<bool> SendInTransaction(params TextRecord[] records)
    {
        var id = $"transaction-{GetOffset(Later)}";
        var producer = Client.Begin(id, timeoutMs: 900_000);
        var options = new BatchOptions
        {
            ProducerId = producer.ProducerId,
            ProducerEpoch = producer.ProducerEpoch,
            BaseSequence = 0,
            IsTransactional = true,
        };
        Stored(Produce(Later, records, options, transactionalId: id));
        return commit =>
        {
            // The broker may have restarted since the transaction began.
            var error = ErrorCode.None;
            Polling.Until(() =>
                (error = Client.End(id, producer.ProducerId, producer.ProducerEpoch, commit).ErrorCode)
                != ErrorCode.CoordinatorLoadInProgress
            );
            Assert.Equal(ErrorCode.None, error);
            Polling.Until(() => Client.Describe(id).TransactionState is "CompleteCommit" or "CompleteAbort");
        };
    }

    /// <summary>Returns the end offset of partition 0, or with <paramref name="timestamp"/> -2 its start offset.</summary>
    public long GetOffset(string topic, long timestamp = -1, bool readCommitted = false) =>
        Client.GetOffset(topic, 0, timestamp, readCommitted);

    /// <summary>Returns a partition's records, without the probes of <see cref="Settle"/>.</summary>
    public List<TextRecord> Read(string topic = Orders, int partition = 0, bool readCommitted = false) =>
        [.. Client.ReadFrom(topic, partition, offset: null, readCommitted).Where(record => record.Key != Probe)];

    /// <summary>
    /// Waits until everything that is due has been released, and returns the target's records. It sends a probe without a delay: a
    /// partition releases by due time and offset, so a record that has not arrived before the probe is not due. The clock does not move.
    /// </summary>
    /// <param name="partition">The partition.</param>
    /// <param name="trustedMs">The time that the broker believes, if the wall clock has jumped.</param>
    public List<TextRecord> Settle(int partition = 0, long? trustedMs = null)
    {
        // A loop that was in the middle of a turn when the clock moved still has the earlier time.
        Polling.Until(
            () =>
            {
                var from = Client.GetOffset(Orders, partition, timestamp: -1);
                var offset = Stored(Produce(Later, [TextRecord.Delayed(Probe, 0)], partition: partition));
                TextRecord? probe = null;
                Polling.Until(
                    () =>
                    {
                        var records = Client.ReadFrom(Orders, partition, from);
                        from += records.Count;
                        return (probe = records.Find(record => record.Key == Probe && record.ScheduledOffset == offset)) is not null;
                    },
                    "the release of the probe"
                );
                return probe!.DueMs == (trustedMs ?? NowMs);
            },
            "a probe with the current time"
        );
        return Read(Orders, partition);
    }

    /// <summary>Advances the clock, and returns the values that the target then has.</summary>
    public List<string> ValuesAfter(long ms)
    {
        Advance(ms);
        return [.. Settle().Select(record => record.Value!)];
    }

    /// <summary>Advances the clock, and asserts the total number of checks that have been sent by then.</summary>
    public void AssertChecksAfter(long ms, int count, int partition = 0)
    {
        Advance(ms);

        // Checks and releases take turns, so a probe can overtake a check. It cannot overtake a check that is being sent.
        Polling.Until(() => GetOffset(Checks) >= count);
        Settle(partition);
        Assert.Equal(count, GetOffset(Checks));
    }

    /// <summary>Returns a metric of the schedule topic's only partition, or -1 if it is missing.</summary>
    public long GetMetric(string name)
    {
        using var response = Http.Send(new HttpRequestMessage(HttpMethod.Get, new Uri(_broker!.HttpAddress!, "/metrics")));
        using var text = new StreamReader(response.Content.ReadAsStream());
        var match = Regex.Match(text.ReadToEnd(), $@"^{name}(\{{.*\}})? (\d+)", RegexOptions.Multiline);
        return match.Success ? long.Parse(match.Groups[2].Value) : -1;
    }

    public void Advance(long ms) => Time.Advance(TimeSpan.FromMilliseconds(ms));

    /// <summary>Advances the clock until a condition holds. Before the timeout, it moves by at most 60,000 steps.</summary>
    public Task AdvanceUntil(Func<bool> condition, long stepMs, [CallerArgumentExpression(nameof(condition))] string description = "") =>
        Polling.Until(
            condition,
            () =>
            {
                Advance(stepMs);
                return Task.Delay(2);
            },
            description
        );

    /// <summary>Advances the clock in steps, between which the broker can run its timers.</summary>
    public Task AdvanceInSteps(int steps, long stepMs) => AdvanceUntil(() => steps-- == 0, stepMs);
}
