using System.Text.Json;
using Barnabas.Conformance.Support;
using Barnabas.Shared;

namespace Barnabas.Conformance.Shares;

/// <summary>Runs the share consumers and the share group tool of Kafka 4.4, and the share consumer of librdkafka.</summary>
[Trait("Category", "Slow")]
public sealed class ShareClientTests : IDisposable
{
    private const string Topic = "jobs";
    private const int Partitions = 2,
        RecordsPerPartition = 15,
        Records = Partitions * RecordsPerPartition;

    private static readonly string[] Values = [.. Enumerable.Range(0, Records).Select(number => $"{number:D2}")];

    private readonly BrokerProcess _broker = BrokerProcess.Start(
        new Dictionary<string, string>(GroupTimings.Create(200, 300_000))
        {
            ["share.coordinator.state.topic.num.partitions"] = "3",
            ["group.share.record.lock.duration.ms"] = "300000",
            ["group.share.max.record.lock.duration.ms"] = "300000",
        }
    );

    private readonly KafkaTools _tools = new() { IsKafka44 = true };

    public void Dispose()
    {
        _tools.Dispose();
        _broker.Dispose();
    }

    [BrokerFact(Need.Kafka44)]
    public void Kafka_tools_consume_describe_reset_and_delete_share_groups()
    {
        Prepare("console", "verifiable", "perf");
        Assert.Equal(Values, Consume());
        WaitUntilLagIsZero();

        var events = Lines(
                Run(
                    "verifiable-share-consumer",
                    "--topic",
                    Topic,
                    "--group-id",
                    "verifiable",
                    "--max-messages",
                    $"{Records}",
                    "--acknowledgement-mode",
                    "sync"
                )
            )
            .Select(line => JsonDocument.Parse(line).RootElement)
            .Where(each => each.GetProperty("name").GetString() == "offsets_acknowledged")
            .ToList();
        Assert.All(events, each => Assert.True(each.GetProperty("success").GetBoolean(), $"{each}"));
        Assert.Equal(Records, events.Sum(each => each.GetProperty("count").GetInt32()));

        var report = Run(
            "share-consumer-perf-test",
            "--topic",
            Topic,
            "--group",
            "perf",
            "--num-records",
            $"{Records}",
            "--timeout",
            $"{Polling.Limit.TotalMilliseconds}"
        );
        Assert.Matches($@", {Records}, \d+\n", report);

        Assert.Matches(@"console\s+Share\s+share", Run("groups", "--list"));
        Assert.Equal(["console", "perf", "verifiable"], Lines(Run("share-groups", "--list")));
        Assert.Matches(@"console\s+127.0.0.1:\d+ +\(1\)\s+Empty\s+0", Run("share-groups", "--describe", "--group", "console", "--state"));
        Run("share-groups", "--reset-offsets", "--group", "console", "--topic", Topic, "--to-earliest", "--execute");
        Assert.Equal(Values, Consume("--reject"));
        WaitUntilLagIsZero();
        Run("share-groups", "--delete-offsets", "--group", "console", "--topic", Topic);
        Assert.DoesNotContain(Topic, Run("share-groups", "--describe", "--group", "console"));
        Assert.Contains("was successful", Run("share-groups", "--delete", "--group", "console"));
        Assert.Equal(["perf", "verifiable"], Lines(Run("share-groups", "--list")));

        // An operator who disables the feature can still delete the groups that it leaves behind.
        Run("features", "disable", "--feature", "share.version");
        Polling.Until(() =>
            Command
                .Run(Checkout.Program, ["group", "describe", "perf", "-b", _broker.Bootstrap])
                .Errors.Contains("lists group 'perf', but does not describe it", StringComparison.Ordinal)
        );
        Command.Run(Checkout.Program, ["group", "delete", "perf", "--execute", "-b", _broker.Bootstrap]).Succeeded();

        string[] Consume(params string[] options) =>
            Lines(Run("console-share-consumer", ["--topic", Topic, "--group", "console", "--max-messages", $"{Records}", .. options]));

        void WaitUntilLagIsZero() =>
            Polling.Until(() =>
                Lines(Run("share-groups", "--describe", "--group", "console"))
                    .Count(line => line.Contains(Topic, StringComparison.Ordinal) && line.EndsWith(" 0", StringComparison.Ordinal))
                == Partitions
            );
    }

    [BrokerFact]
    public void Librdkafka_accepts_releases_and_rejects_records_also_after_a_broker_is_killed()
    {
        Prepare("workers");
        var deliveries = new List<(string Value, int Count)>();
        using var consumer = new LibrdkafkaShareConsumer(_broker.Bootstrap, "workers", Topic);

        // Record 03 succeeds in its second delivery, and record 04 never does, so it reaches the default delivery limit.
        (string, int)[] expected = [.. Values.Select(value => (value, 1)), ("03", 2), ("04", 2), ("04", 3), ("04", 4), ("04", 5)];
        PollUntil(expected.Length);
        Assert.Equal(expected.Order(), deliveries.Order());

        _broker.Kill();
        _broker.Start();
        deliveries.Clear();
        using var connection = new WireClient(_broker.Port);
        for (var partition = 0; partition < Partitions; partition++)
        {
            Polling.Until(() => ShareSessionClient.GetOffset(connection, Topic, partition) >= 0);
            ShareSessionClient.Produce(connection, Topic, ["later"], partition);
        }

        // A finished record that came again would precede the new record of its partition.
        PollUntil(Partitions);
        Assert.Equal(Enumerable.Repeat("later", Partitions), deliveries.Select(delivery => delivery.Value));

        void PollUntil(int count) =>
            Polling.Until(() =>
            {
                consumer.Poll(
                    (value, deliveryCount) =>
                    {
                        deliveries.Add((value, deliveryCount));
                        return (value, deliveryCount) switch
                        {
                            ("03", 1) or ("04", _) => ShareSessionClient.Release,
                            ("05", _) => ShareSessionClient.Reject,
                            _ => ShareSessionClient.Accept,
                        };
                    }
                );
                return deliveries.Count >= count;
            });
    }

    private static string[] Lines(string text) =>
        [.. text.Split('\n', StringSplitOptions.RemoveEmptyEntries | StringSplitOptions.TrimEntries).Order(StringComparer.Ordinal)];

    private string Run(string tool, params string[] arguments) => _tools.Run(tool, ["--bootstrap-server", _broker.Bootstrap, .. arguments]);

    private void Prepare(params string[] groups)
    {
        using var connection = new WireClient(_broker.Port);
        ShareSessionClient.CreateTopic(connection, Topic, Partitions);
        foreach (var (partition, values) in Values.Chunk(RecordsPerPartition).Index())
        {
            ShareSessionClient.Produce(connection, Topic, values, partition);
        }

        Array.ForEach(groups, group => ShareSessionClient.Configure(connection, group, ("share.auto.offset.reset", "earliest")));
    }
}
