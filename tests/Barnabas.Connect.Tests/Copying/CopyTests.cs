using Barnabas.Base;
using Barnabas.Broker.Faults;
using Barnabas.Client;
using Barnabas.Client.Administering;
using Barnabas.Client.Administering.Copying;
using Barnabas.Client.Producing;
using Barnabas.Connect.Copying.Config;
using Barnabas.Connect.Runtime;
using Barnabas.Messages;
using Barnabas.Protocol.Records;
using Barnabas.Shared;
using static Barnabas.Connect.Tests.Copying.TestCluster;

namespace Barnabas.Connect.Tests.Copying;

/// <summary>Checks what a mirror copies, and that it copies each record once.</summary>
public sealed class CopyTests
{
    [Fact]
    public async Task Records_keep_partition_key_headers_and_timestamp()
    {
        await using var rig = await MirrorRig.StartAsync();
        await rig.East.CreateAsync("orders", 3, "retention.ms=-1", "max.message.bytes=5000");
        var time = DateTimeOffset.FromUnixTimeMilliseconds(1_000_000_000_123);
        await rig.East.SendAsync(
            new("orders", "k", "v")
            {
                Partition = 2,
                Timestamp = time,
                Headers = [new("h", [1, 2]), new("h", null), new("", [])],
            },
            new("orders", null, "") { Partition = 2 },
            new("orders", "", null) { Partition = 0 }
        );
        await rig.East.WriteAsync("orders", [new string('x', 2455)], 1);
        await rig.CopyAsync(4);

        var (originals, copies) = (await rig.East.ReadAsync("orders"), await rig.West.ReadAsync("orders"));
        Assert.Equal(originals.Select(each => Describe(each, each.Headers)), copies.Select(each => Describe(each, each.Headers[..^1])));
        var id = (await rig.West.Admin.Topics.DescribeAsync("orders")).Id;
        Assert.Equal(
            originals.Select(each => new[] { $"{each.Offset}", $"{id}", rig.East.Broker.ClusterId }),
            copies.Select(each => each.Origin)
        );
        Assert.Contains(await rig.West.Admin.Configs.DescribeAsync(ConfigResource.Topic("orders")), each =>
            each is { Name: "retention.ms", Value: "-1" }
        );
        Assert.DoesNotContain(await rig.East.Admin.Topics.ListAsync(), topic => topic.Name.StartsWith("_mirror", StringComparison.Ordinal));

        static string Describe(Stored record, KeyValuePair<string, byte[]?>[] headers) =>
            $"{record.Partition} {record.Key ?? "null"} {record.Value ?? "null"} {record.TimestampMs} "
            + string.Join(
                ',',
                headers.Select(header => $"{header.Key}={(header.Value is { } value ? Convert.ToHexString(value) : "null")}")
            );
    }

    [Fact]
    public async Task Append_time_of_the_source_becomes_the_create_time_of_the_copy()
    {
        await using var rig = await MirrorRig.StartAsync(new KeyValuePair<string, string>("log.message.timestamp.type", "LogAppendTime"));
        await rig.East.CreateAsync("orders");
        await rig.East.SendAsync(new ProduceRecord<string?, string?>("orders", "k", "v") { Timestamp = DateTimeOffset.UnixEpoch });
        await rig.CopyAsync(1);
        Assert.Equal((await rig.East.ReadAsync("orders"))[0].TimestampMs, (await rig.West.ReadAsync("orders"))[0].TimestampMs);
    }

    // https://github.com/apache/kafka/pull/12366
    [Fact]
    public async Task Aborted_and_open_transactions_are_not_copied()
    {
        await using var rig = await MirrorRig.StartAsync();
        await rig.East.CreateAsync("orders");
        await rig.East.WriteTransactionAsync("orders", ["aborted"], commits: false);
        await rig.East.WriteTransactionAsync("orders", ["1", "2"], commits: true);
        await using var producer = rig.East.CreateProducer("open");
        await using var open = await producer.BeginTransactionAsync();
        await producer.SendAsync("orders", "k", "open");
        var mirror = rig.Run();
        await mirror.UntilCopied(2);
        await open.AbortAsync();
        await rig.East.WriteAsync("orders", ["3"]);
        await mirror.UntilCopied(3);
        Assert.Equal("1 2 3", await rig.West.ReadTextAsync("orders"));
    }

    [Theory]
    [InlineData("", true), InlineData("east.", false)]
    [Trait("Category", "Slow")]
    public async Task Schema_topic_is_skipped_with_one_warning_unless_the_mirror_has_a_prefix(string prefix, bool isSkipped)
    {
        await using var rig = await MirrorRig.StartAsync();
        await rig.East.CreateAsync("_schemas");
        var mirror = rig.Run(rig.East, rig.West, prefix);

        // The second topic needs another discovery, which must not repeat the warning.
        foreach (var topic in new[] { "orders", "payments" })
        {
            await rig.East.CreateAsync(topic);
            await mirror.UntilMirroring(topic);
        }

        Assert.Equal(isSkipped, (await rig.West.Admin.Topics.ListAsync()).All(topic => topic.Name != prefix + "_schemas"));
        Assert.Equal(isSkipped ? 1 : 0, mirror.Warnings.Count(warning => warning.Contains("skips _schemas", StringComparison.Ordinal)));
    }

    [Fact]
    public async Task New_topics_and_partitions_follow_and_the_filter_applies()
    {
        await using var rig = await MirrorRig.StartAsync();
        await Task.WhenAll(new[] { "orders", "Orders", "pay.test", "other", "_capture.pay" }.Select(name => rig.East.CreateAsync(name)));
        var mirror = rig.Run(
            MirrorRig.GetSettings(rig.East, rig.West) with
            {
                Prefix = "east.",
                Topics = new NameFilter("topics", "orders,.*pay.*,ord*", ".*test"),
            }
        );
        await mirror.UntilMirroring("orders");
        await rig.East.CreateAsync("payments");
        await rig.East.WriteAsync("payments", ["p"]);
        await rig.East.Admin.Topics.SetPartitionCountAsync("orders", 3);
        await rig.East.WriteAsync("orders", ["a", "b"], partition: 2);
        await mirror.UntilCopied(3);
        Assert.Single(mirror.Warnings, warning => warning.StartsWith("No topic of the source matches ord* yet", StringComparison.Ordinal));
        Assert.Equal(["east.orders", "east.payments"], await rig.West.ListAsync());
        Assert.Equal([(2, "a"), (2, "b")], (await rig.West.ReadAsync("east.orders")).Select(record => (record.Partition, record.Value!)));
    }

    [Fact]
    public async Task Standby_takes_over_without_a_repeat()
    {
        await using var rig = await MirrorRig.StartAsync();
        await rig.East.WriteAsync("orders", ["1"]);
        var first = rig.Run();
        await first.UntilCopied(1);
        var second = rig.Run();
        await second.Until(status => status.Phase == MirrorPhase.Standby);
        Assert.Equal(2, (await rig.Control.DescribeAsync(default))!.Instances);
        await first.StopAsync();
        await rig.East.WriteAsync("orders", ["2"]);
        await second.UntilCopied(1);
        Assert.Equal("1 2", await rig.West.ReadTextAsync("orders"));
    }

    [Fact]
    [Trait("Category", "Slow")]
    public async Task Lost_responses_and_fencing_cause_no_repeat_and_no_gap()
    {
        await using var rig = await MirrorRig.StartAsync();
        await rig.East.CreateAsync("orders");
        var mirror = rig.Run();
        await mirror.UntilMirroring("orders");
        Func<Task>[] faults =
        [
            () => Inject(rig.West, ApiKey.EndTxn, new RequestFault { LosesResponse = true }),
            () => Inject(rig.West, ApiKey.EndTxn, new RequestFault { Error = ErrorCode.InvalidTxnState }),
            () => Inject(rig.West, ApiKey.Produce, new RequestFault { LosesResponse = true }),
            () => Inject(rig.East, ApiKey.Fetch, new RequestFault { TruncatesResponseAfterBytes = 20 }),
            () => rig.West.Admin.Transactions.FenceAsync("mirror.dr"),
        ];
        for (var i = 0; i < faults.Length; i++)
        {
            await faults[i]();
            await rig.East.WriteAsync("orders", Numbers(i * 100, 100));
            await UntilLast((i * 100) + 99);
        }

        Assert.Equal(Numbers(0, faults.Length * 100), (await rig.West.ReadAsync("orders")).Select(record => record.Value));

        static Task Inject(TestCluster cluster, ApiKey api, RequestFault fault) => Task.Run(() => cluster.Broker.Faults.Add(api, fault));

        // The totals of the instance omit a commit whose outcome it did not learn.
        async Task UntilLast(int number)
        {
            var isCopied = false;
            await Polling.Until(
                () => isCopied,
                async () => isCopied = (await rig.West.ReadAsync("orders")).Any(each => each.Value == $"{number}")
            );
        }
    }

    [Fact]
    public async Task Records_are_not_committed_without_their_position()
    {
        await using var rig = await MirrorRig.StartAsync();
        await rig.East.WriteAsync("orders", ["1"]);

        // Only records cause a commit, so the first write that fails is a position.
        rig.Limits = rig.Limits with { IdleIntervalMs = int.MaxValue, StatusIntervalMs = int.MaxValue };
        var mirror = rig.Run();
        await mirror.UntilCopied(1);
        await rig.West.ConfigureAsync("_mirror.dr", "max.message.bytes", "10");
        await UntilStateTopicAccepts(false);
        await rig.East.WriteAsync("orders", ["2"]);
        Assert.Contains("max.message.bytes", await mirror.UntilExited());

        await rig.West.ConfigureAsync("_mirror.dr", "max.message.bytes", "1000000");
        await UntilStateTopicAccepts(true);
        await rig.CopyAsync(1);
        Assert.Equal("1 2", await rig.West.ReadTextAsync("orders"));

        Task UntilStateTopicAccepts(bool expected)
        {
            var accepts = !expected;
            return Polling.Until(
                () => accepts == expected,
                async () => accepts = await Xunit.Record.ExceptionAsync(() => rig.West.WriteAsync("_mirror.dr", ["probe"])) is null
            );
        }
    }

    [Fact]
    public async Task Instance_that_has_missed_the_election_cannot_commit()
    {
        await using var rig = await MirrorRig.StartAsync();
        await rig.West.CreateAsync("orders");
        await rig.East.WriteAsync("orders", ["1"]);
        var clients = new KafkaClients(ConnectorKind.Mirror, "dr", MirrorRig.GetSettings(rig.East, rig.West).Target);
        await using var former = await TransactionWriter.StartAsync(clients, default);
        former.Send(
            "orders",
            0,
            new SerializedRecord
            {
                Key = OptionalBytes.Null,
                Value = "1"u8,
                TimestampMs = WallClock.NowMs,
            }
        );
        await former.FlushAsync();

        await rig.CopyAsync(1);
        await Assert.ThrowsAnyAsync<BarnabasException>(former.CommitAsync);
        Assert.Equal("1", await rig.West.ReadTextAsync("orders"));
    }

    [Fact]
    public async Task Status_reports_an_unreachable_source_and_a_growing_time_behind()
    {
        await using var rig = await MirrorRig.StartAsync();
        await rig.East.WriteAsync("orders", ["1"]);
        rig.Limits = rig.Limits with { SourceTimeoutMs = 500 };
        var mirror = rig.Run();
        await mirror.UntilMirroring("orders");
        rig.East.Broker.Faults.Add(ApiKey.Metadata, new RequestFault { DropsConnection = true }, int.MaxValue);
        CopyStatus? stored = null;

        // The time behind includes the time that the failed call has waited.
        await Polling.Until(
            () => stored is { Phase: MirrorPhase.Retrying, Topics: [{ BehindMs: > 0 }] },
            async () => stored = (await rig.Control.DescribeAsync(default))!.Status
        );
        Assert.StartsWith("A request to the source failed", stored!.LastError);
        var topic = Assert.Single(stored.GetTopics(stored.MeasuredMs + 60_000));
        Assert.Equal((MirrorPhase.Retrying, null), (topic.Phase, topic.Lag));
        Assert.True(topic.BehindMs > 60_000);

        rig.East.Broker.Faults.Clear();
        await mirror.UntilMirroring("orders");
    }

    [Fact]
    public async Task Lag_counts_the_offsets_that_are_not_copied()
    {
        await using var rig = await MirrorRig.StartAsync();
        await rig.East.WriteAsync("orders", Numbers(0, 7));
        rig.East.Broker.Faults.Add(ApiKey.Fetch, new RequestFault { DropsConnection = true }, int.MaxValue);
        var mirror = rig.Run();
        await mirror.Until(_ => mirror.Find("orders") is { Lag: 7, BehindMs: > 50 });
        rig.East.Broker.Faults.Clear();
        await mirror.Until(_ => mirror.Find("orders") is { Lag: 0, BehindMs: 0 });
    }

    [Fact]
    public async Task Wrong_clusters_or_another_prefix_end_the_mirror()
    {
        await using var rig = await MirrorRig.StartAsync();
        await using var north = await StartAsync();
        await rig.East.WriteAsync("orders", ["1"]);
        await north.WriteAsync("invoices", ["1"]);
        await rig.CopyAsync(1);
        Assert.Contains("both have the cluster ID", await rig.Run(rig.West, rig.West).UntilExited());
        Assert.Contains($"copies from the cluster {rig.East.Broker.ClusterId}", await rig.Run(north, rig.West).UntilExited());
        Assert.Contains("has prefix=, but the file has prefix=east.", await rig.Run(rig.East, rig.West, "east.").UntilExited());
        Assert.Equal(["orders"], await rig.West.ListAsync());
    }
}
