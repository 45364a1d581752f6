using System.Text;
using Barnabas.Broker;
using Barnabas.Client.Administering;
using Barnabas.Shared;
using Microsoft.Extensions.Time.Testing;

namespace Barnabas.Client.Tests.Support;

/// <summary>A broker with a schedule topic, on which records become due only when the test advances the clock. Owned by one test.</summary>
internal sealed class ScheduleBroker : IAsyncDisposable
{
    public const string Schedule = "orders.later",
        Target = "orders",
        Checks = "orders.checks";

    /// <summary>The default of <c>barnabas.schedule.check.after.ms</c>, and that of <c>barnabas.schedule.check.interval.ms</c>.</summary>
    public static readonly TimeSpan CheckAfter = TimeSpan.FromSeconds(6),
        CheckInterval = TimeSpan.FromSeconds(30);

    private const string Marker = "marker ";
    private int _markers;

    private ScheduleBroker(EmbeddedBroker broker, FakeTimeProvider time) => (Broker, Time, Admin) = (broker, time, Admins.To(broker.Port));

    public EmbeddedBroker Broker { get; }

    public FakeTimeProvider Time { get; }

    public Admin Admin { get; }

    public int Port => Broker.Port;

    /// <summary>Starts a broker, and creates its topics unless <paramref name="partitions"/> is 0.</summary>
    public static async Task<ScheduleBroker> StartAsync(int partitions = 1, params (string Key, string Value)[] config)
    {
        var time = new FakeTimeProvider(DateTimeOffset.FromUnixTimeSeconds(DateTimeOffset.UtcNow.ToUnixTimeSeconds()));
        var settings = new Dictionary<string, string>(BrokersFixture.Settings)
        {
            ["offsets.topic.num.partitions"] = "1",
            ["transaction.state.log.num.partitions"] = "1",

            // The test's clock stands still, while clients stamp their records with the real time.
            ["log.message.timestamp.after.max.ms"] = $"{long.MaxValue}",
        };
        Array.ForEach(config, setting => settings[setting.Key] = setting.Value);
        var started = new ScheduleBroker(
            await EmbeddedBroker.StartAsync(
                new()
                {
                    TimeProvider = time,
                    UseRealTimeTimeouts = true,
                    Config = settings,
                }
            ),
            time
        );
        if (partitions > 0)
        {
            await started.Admin.Topics.CreateAsync(new NewTopic(Target) { Partitions = partitions });
            await started.Admin.Schedules.CreateAsync(new ScheduleTopic(Schedule, Target) { CheckTopic = Checks });
        }

        return started;
    }

    public Producer<string?, string?> CreateProducer(Action<ProducerOptions>? configure = null)
    {
        var options = new ProducerOptions { BootstrapServers = Broker.BootstrapServers };
        configure?.Invoke(options);
        return new Producer<string?, string?>(options);
    }

    /// <summary>Returns the records that clients wrote to a partition of a schedule topic.</summary>
    public List<StoredRecord> ReadSent(string topic = Schedule, int partition = 0) =>
        TopicReader.ReadAll(Port, topic, partition).FindAll(record => !record.Headers.Contains("barnabas.journal="));

    /// <summary>
    /// Returns the values of all records that are due by now, in the target's order. A partition releases by due time, so a marker that is
    /// due now arrives after them.
    /// </summary>
    public async Task<List<string?>> ReadDeliveredAsync(string schedule = Schedule, string target = Target)
    {
        await using var producer = CreateProducer();
        var marker = Marker + ++_markers;
        var values = new List<string?>();
        for (var partition = 0; partition < (await Admin.Topics.DescribeAsync(schedule)).Partitions.Count; partition++)
        {
            await producer.SendAsync(new(schedule, null, marker) { Partition = partition });
            Polling.Until(() => TopicReader.ReadAll(Port, target, partition).Exists(record => record.Value == marker));
            values.AddRange(TopicReader.ReadAll(Port, target, partition).Select(record => record.Value));
        }

        return values.FindAll(value => value?.StartsWith(Marker, StringComparison.Ordinal) != true);
    }

    /// <summary>Returns the names of the records that are held or parked.</summary>
    public async Task<List<string>> ListUnresolvedAsync(string schedule = Schedule) =>
        await Admin
            .Schedules.ListRecordsAsync(schedule)
            .Where(record => record.State != ScheduledRecordState.Waiting)
            .Select(record => Encoding.UTF8.GetString(record.Name!))
            .ToListAsync();

    /// <summary>Waits until no record is held or parked.</summary>
    public Task WaitUntilResolvedAsync(string schedule = Schedule) =>
        Polling.Until(() => ListUnresolvedAsync(schedule).Result is [], () => Task.Delay(20));

    public async ValueTask DisposeAsync()
    {
        await Admin.DisposeAsync();
        await Broker.DisposeAsync();
    }
}
