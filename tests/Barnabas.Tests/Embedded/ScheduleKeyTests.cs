using System.Globalization;
using System.Text;
using Barnabas.Base;
using Barnabas.Base.Bytes;
using Barnabas.Messages;
using Barnabas.Protocol.Records;
using Barnabas.Shared;
using Barnabas.Tests.Broker.Handlers;

namespace Barnabas.Tests.Embedded;

/// <summary>Tests the settings and metrics of schedule topics as a client observes them, with a manual clock.</summary>
public sealed class ScheduleKeyTests
{
    private const string Settings = "barnabas.schedule.target=orders barnabas.schedule.check.topic=checks";
    private static readonly HttpClient Http = new();

    [Fact]
    [Trait("Category", "Slow")]
    public async Task Metrics_follow_waiting_held_parked_and_overdue_records()
    {
        await using var broker = await ConfiguredBroker.Start("barnabas.http.listen=0");
        var target = broker.Create("orders");
        broker.Create("checks");
        Assert.Empty(await Scrape(broker));
        broker.Create("later", $"{Settings} barnabas.schedule.check.after.ms=3600000 barnabas.schedule.check.attempts=1");
        const string OneDay = "barnabas.delay.ms=86400000";
        foreach (var header in (string[])["barnabas.delay.ms=0", "barnabas.action=hold", OneDay, OneDay])
        {
            Assert.Equal(ErrorCode.None, Produce(broker, header));
        }

        await AdvanceUntil(TimeSpan.FromMilliseconds(100), metrics =>
            metrics["overdue_seconds"] == 0
            && (metrics["waiting"], metrics["held"], metrics["parked"], metrics["released_total"]) == (2, 1, 0, 1)
        );
        broker.Time.Advance(TimeSpan.FromHours(1));
        await AdvanceUntil(TimeSpan.FromSeconds(1), metrics => (metrics["waiting"], metrics["held"], metrics["parked"]) == (2, 0, 1));

        broker.Client.Call<DeleteTopicsResponse>(new DeleteTopicsRequest { TimeoutMs = 60_000, Topics = [new() { TopicId = target }] }, 6);
        broker.Time.Advance(TimeSpan.FromHours(24));
        await AdvanceUntil(TimeSpan.FromMilliseconds(100), metrics => metrics["overdue_seconds"] is >= 3600 and < 86_400);
        broker.Create("orders");
        await AdvanceUntil(TimeSpan.FromSeconds(1), metrics =>
            (metrics["waiting"], metrics["released_total"], metrics["overdue_seconds"]) == (0, 3, 0)
        );

        Task AdvanceUntil(TimeSpan step, Func<Dictionary<string, double>, bool> condition)
        {
            Dictionary<string, double> metrics = [];
            return Polling.Until(
                () => metrics.Count > 0 && condition(metrics),
                async () =>
                {
                    broker.Time.Advance(step);
                    await Task.Delay(10);
                    metrics = await Scrape(broker);
                }
            );
        }
    }

    [Fact]
    public async Task Target_rejects_time_headers_only_while_it_has_a_schedule_topic()
    {
        await using var broker = await ConfiguredBroker.Start("");
        broker.Create("orders");
        Assert.Equal(ErrorCode.None, Produce(broker, "barnabas.delay.ms=1", "orders"));
        var id = broker.Create("later", "barnabas.schedule.target=orders");
        Polling.Until(() => Produce(broker, "barnabas.delay.ms=1", "orders") == ErrorCode.InvalidRecord);
        broker.Client.Call<DeleteTopicsResponse>(new DeleteTopicsRequest { TimeoutMs = 60_000, Topics = [new() { TopicId = id }] }, 6);
        Polling.Until(() => Produce(broker, "barnabas.delay.ms=1", "orders") == ErrorCode.None);
    }

    [Fact]
    [ConfigKey("barnabas.schedule.memory.bytes")]
    public async Task Held_records_are_limited_by_the_memory_budget_which_is_dynamic()
    {
        const string Key = "barnabas.schedule.memory.bytes";
        await using var broker = await ConfiguredBroker.Start($"{Key}=2000");
        broker.Create("orders");
        broker.Create("checks");
        broker.Create("later", Settings);
        Polling.Until(() => Produce(broker, "barnabas.action=hold") == ErrorCode.PolicyViolation);
        var raise = new IncrementalAlterConfigsRequest
        {
            Resources =
            [
                new()
                {
                    ResourceType = 4,
                    ResourceName = "",
                    Configs = [new() { Name = Key, Value = "1000000000" }],
                },
            ],
        };
        Assert.Equal(ErrorCode.None, broker.Client.Call<IncrementalAlterConfigsResponse>(raise, 1).Responses[0].ErrorCode);
        Polling.Until(() => Produce(broker, "barnabas.action=hold") == ErrorCode.None);
    }

    // Produces a record with a unique key and one header, given as name=value.
    private static ErrorCode Produce(ConfiguredBroker broker, string header, string topic = "later")
    {
        using ByteWriter batch = new(),
            headers = new();
        var parts = header.Split('=');
        RecordHeaders.Write(headers, Encoding.ASCII.GetBytes(parts[0]), Encoding.ASCII.GetBytes(parts[1]));
        using var builder = new RecordBatchBuilder(batch);
        builder.Begin(new BatchOptions());
        builder.Append(0, broker.NowMs, Guid.NewGuid().ToByteArray(), "value"u8.ToArray(), 1, headers.Written);
        builder.End();
        return broker.Client.Produce(topic, 0, batch.Written.ToArray()).ErrorCode;
    }

    // Returns the schedule metrics by their names without the common prefix.
    private static async Task<Dictionary<string, double>> Scrape(ConfiguredBroker broker)
    {
        const string Prefix = "barnabas_schedule_";
        var page = await Http.GetStringAsync(new Uri(broker.Broker.HttpAddress!, "/metrics"));
        return page.Split('\n')
            .Where(line => line.StartsWith(Prefix, StringComparison.Ordinal))
            .Select(line => line[Prefix.Length..].Split("{topic=\"later\",partition=\"0\"} "))
            .ToDictionary(parts => parts[0], parts => double.Parse(parts[1], CultureInfo.InvariantCulture));
    }
}
