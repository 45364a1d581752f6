using System.Text;
using System.Text.Json;
using Barnabas.Client;
using Barnabas.Messages;
using Barnabas.Shared;

namespace Barnabas.Tests.App.Commands.Mirroring;

/// <summary>Tests schedule topics through the steps of the disaster recovery runbook.</summary>
[Trait("Category", "Slow")]
public sealed class MirroredScheduleTests : MirroredClusters
{
    private const string Later = "orders.later",
        Hour = "barnabas.delay.ms=3600000";

    protected override KeyValuePair<string, string>[] Settings =>
        [new("log.retention.check.interval.ms", "100"), new("barnabas.schedule.trim.delay.ms", "0")];

    private string Failback => $"mirror failback dr --from {West.Address} --save {At("tail.jsonl")} {Now}";

    [Fact]
    public async Task Waiting_records_cancels_and_verdicts_survive_a_failover_a_failback_and_the_restored_standby()
    {
        await East.AssertAsync("topic create checks");
        await CreateScheduleAsync("-c barnabas.schedule.check.topic=checks -c barnabas.schedule.check.after.ms=3600000");
        await SendAsync(East, "released");
        await East.WaitForValuesAsync("orders", "a b released");
        await SendAsync(East, "waiting", "");
        await SendAsync(East, "canceled", Hour);
        await SendAsync(East, "half", "barnabas.action=hold", "barnabas.delay.ms=0");
        await MirrorAsync(".*");

        await West.AssertAsync("mirror promote dr --force --execute");
        await SendAsync(West, "new");
        await West.WaitForValuesAsync("orders", "a b released new");
        await SendAsync(West, "half", "barnabas.action=commit", "");
        await West.WaitForValuesAsync("orders", "a b released new half");
        await West.AssertAsync($"schedule cancel {Later} canceled --execute", "it matched 1 record");
        await West.AssertAsync($"config set topic {Later} barnabas.schedule.delay.ms=0");
        await West.WaitForValuesAsync("orders", "a b released new half waiting");
        await SendAsync(West, "outage", Hour);

        // The primary releases a record that the standby has released too, and one that the standby has never seen.
        await SendAsync(East, "unmirrored");
        await East.AssertAsync($"config set topic {Later} barnabas.schedule.delay.ms=0");
        await East.WaitForEndAsync("orders", 5);
        await East.AssertAsync(Failback, "saved 1 record");
        var saved = JsonDocument.Parse(File.ReadAllText(At("tail.jsonl"))).RootElement;
        Assert.Equal($"{Later} unmirrored", $"{saved.GetProperty("topic")} {saved.GetProperty("value")}");

        await East.AssertAsync("mirror promote dr --idle-seconds 0 --execute", "promoted 3 topics");
        await West.AssertAsync($"mirror failback dr --from {East.Address} --save {At("none.jsonl")} {Now}", "saved 0 records");
        await SendAsync(East, "last");
        foreach (var site in (Site[])[East, West])
        {
            await site.WaitForValuesAsync("orders", "a b released new half waiting last");
            await OperatedCluster.UntilAsync(async () =>
                await site.Admin.Schedules.ListRecordsAsync(Later).ToListAsync() is [var left] && "outage"u8.SequenceEqual(left.Name)
            );
        }
    }

    [Fact]
    public async Task Failback_saves_each_unmirrored_record_once_after_the_old_source_has_carried_it()
    {
        await East.AssertAsync("topic create checks");
        await CreateScheduleAsync("-c segment.ms=1 -c barnabas.schedule.check.topic=checks -c barnabas.schedule.check.after.ms=3600000");
        await SendAsync(East, "mirrored", Hour);
        await MirrorAsync(".*");
        await West.AssertAsync("mirror promote dr --force --execute");
        await SendAsync(East, "waiting", Hour);
        await SendAsync(East, "held", "barnabas.action=hold", Hour);
        await SendAsync(East, "committed", "barnabas.action=hold", Hour);
        await SendAsync(East, "committed", "barnabas.action=commit");
        var (partition, released) = (new TopicPartition(Later, 0), new List<string>());
        var end = (await East.Admin.Topics.GetEndOffsetsAsync([partition]))[partition];
        await OperatedCluster.UntilAsync(async () =>
        {
            released.Add($"released-{released.Count}");
            await SendAsync(East, released[^1], "barnabas.delay.ms=0", $"padding={new string('x', 4_000)}");
            return (await East.Admin.Topics.GetBeginningOffsetsAsync([partition]))[partition] >= end;
        });
        var expected = await ListWaitingAsync(East);

        await East.AssertAsync(Failback);
        Assert.Equal(released.Concat(["waiting", "held", "committed"]).Order(), ReadTail().Order());
        File.WriteAllLines(At("later.jsonl"), File.ReadLines(At("tail.jsonl")).Where(line => !line.Contains("released-")));
        await West.AssertAsync($"produce {Later} {At("later.jsonl")} -i jsonl --keep-partitions");
        Assert.Equal(expected, await ListWaitingAsync(West));

        static async Task<List<string>> ListWaitingAsync(Site site) =>
            [
                .. (await site.Admin.Schedules.ListRecordsAsync(Later).ToListAsync())
                    .Select(record => $"{Encoding.UTF8.GetString(record.Value!)} {record.State} {record.DueTime:O}")
                    .Where(line => !line.Contains("released-"))
                    .Order(),
            ];
    }

    [Fact]
    public async Task Failback_saves_a_release_whose_unmirrored_record_the_schedule_topic_no_longer_has()
    {
        await CreateScheduleAsync();
        await MirrorAsync(".*");
        await West.AssertAsync("mirror promote dr --force --execute");
        await SendAsync(East, "trimmed");
        await SendAsync(East, "kept");
        await East.WaitForValuesAsync("orders", "a b trimmed kept");
        await East.DeleteRecordsAsync(Later, 1);

        await East.AssertAsync(Failback);
        Assert.Equal(["kept", "trimmed"], ReadTail());
    }

    [Fact]
    public async Task Record_that_the_source_releases_during_the_promotion_is_not_released_again()
    {
        await CreateScheduleAsync();
        await SendAsync(East, "once", "");
        await MirrorAsync(".*");

        // The target is still read-only, so the record waits here while the source releases it.
        await West.AssertAsync($"mirror promote dr --topics {Later} --force --execute");
        await Task.WhenAll(new[] { East, West }.Select(site => site.AssertAsync($"config set topic {Later} barnabas.schedule.delay.ms=0")));
        await West.WaitForValuesAsync("orders", "a b once");
        await West.AssertAsync("mirror promote dr --force --execute");
        await SendAsync(West, "next");
        await West.WaitForValuesAsync("orders", "a b once next");

        // A scheduler on another broker sends this request.
        var request = new DescribeStatisticsRequest
        {
            Kind = (sbyte)StatisticsKind.MirroredReleases,
            SinceMs = 1,
            Positions = [new() { TopicId = (await West.Admin.Topics.DescribeAsync("orders")).Id }],
        };
        using var client = new WireClient(West.Nodes.GetPort(1));
        Assert.Equal(0, Assert.Single(client.Call<DescribeStatisticsResponse>(request, 0).Releases).Offset);
    }

    [Fact]
    public async Task Release_of_another_schedule_topic_does_not_hide_a_waiting_record()
    {
        await CreateScheduleAsync();
        await East.AssertAsync("schedule create other --target orders");
        await using var producer = East.CreateProducer();
        await using var undecided = new Producer<string?, string>(
            new ProducerOptions { BootstrapServers = East.Address, TransactionalId = "undecided" }
        );
        await using var transaction = await undecided.BeginTransactionAsync();

        // Both records get offset 1 and the same due time. The open transaction keeps the source from releasing the second.
        ProduceRecord<string?, string> cancel = new("other", "second", "") { Partition = 0, Action = RecordAction.Cancel };
        await undecided.SendAsync(cancel);
        await producer.SendAsync(cancel with { Topic = Later });
        var dueAt = DateTimeOffset.UtcNow.AddSeconds(2);
        ProduceRecord<string?, string> first = new(Later, "first", "first") { Partition = 0, DeliverAt = dueAt };
        await producer.SendAsync(first);
        await producer.SendAsync(first with { Topic = "other", Key = "second", Value = "second" });
        await MirrorAsync(".*");
        await West.WaitForValuesAsync("orders", "a b first");

        await West.AssertAsync("mirror promote dr --force --execute");
        await West.WaitForValuesAsync("orders", "a b first second");
    }

    [Fact]
    public async Task Switch_of_a_target_without_its_schedule_topic_is_rejected()
    {
        await CreateScheduleAsync();
        await MirrorAsync(".*");
        await West.AssertAsync("mirror promote dr --topics orders --execute", $"add {Later} to --topics", code: 1);
    }

    [Fact]
    public async Task Failback_from_a_topic_that_does_not_release_names_the_remedy()
    {
        await CreateScheduleAsync();
        await MirrorAsync(".*");
        await West.AssertAsync("mirror promote dr --force --execute");
        var keys = "target delay.ms delay.max.ms check.after.ms check.interval.ms check.attempts".Split(' ');
        await West.AssertAsync($"config unset topic {Later} {string.Join(' ', keys.Select(key => $"barnabas.schedule.{key}"))}");

        var remedy = (await East.AssertAsync(Failback, "only in this cluster", code: 1)).Split('\'')[^2];
        await West.AssertAsync(remedy["barnabas ".Length..]);
        await East.AssertAsync(Failback);
    }

    private static async Task SendAsync(Site site, string name, params string[] headers)
    {
        await using var producer = site.CreateProducer();
        await producer.SendAsync(
            new ProduceRecord<string?, string>(Later, name, name)
            {
                Partition = 0,
                Headers =
                [
                    .. headers
                        .DefaultIfEmpty("barnabas.delay.ms=0")
                        .Append($"barnabas.id={name}")
                        .Where(header => header.Length > 0)
                        .Select(header => header.Split('='))
                        .Select(pair => KeyValuePair.Create<string, byte[]?>(pair[0], Encoding.UTF8.GetBytes(pair[1]))),
                ],
            }
        );
    }

    private Task<string> CreateScheduleAsync(string options = "") =>
        East.AssertAsync(
            $"topic create {Later} -c barnabas.schedule.target=orders -c barnabas.schedule.delay.ms=3600000 {options}".TrimEnd()
        );
}
