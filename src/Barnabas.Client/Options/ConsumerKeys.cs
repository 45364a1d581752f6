using System.Xml;

namespace Barnabas.Client.Options;

/// <summary>The configuration keys of a consumer. Stateless.</summary>
internal static class ConsumerKeys
{
    private const string ByDuration = "by_duration:",
        JavaPackage = "org.apache.kafka.clients.consumer.";

    public static ClientKeyTable CreateTable() =>
        CommonKeys
            .CreateTable()
            .Add<ConsumerOptions>("group.id", (options, value) => options.GroupId = value.Text)
            .Add<ConsumerOptions>("group.instance.id", (options, value) => options.GroupInstanceId = value.Text)
            .Add<ConsumerOptions>("group.protocol", (options, value) =>
                options.GroupProtocol = value.OneOf(("classic", GroupProtocol.Classic), ("consumer", GroupProtocol.Consumer))
            )
            .Add<ConsumerOptions>("group.remote.assignor", (options, value) => options.RemoteAssignor = value.Text)
            .Add<ConsumerOptions>("partition.assignment.strategy", SetAssignors)
            .Add<ConsumerOptions>("session.timeout.ms", (options, value) => options.SessionTimeoutMs = value.Int(1))
            .Add<ConsumerOptions>("heartbeat.interval.ms", (options, value) => options.HeartbeatIntervalMs = value.Int(1))
            .Add<ConsumerOptions>("max.poll.interval.ms", (options, value) => options.MaxPollIntervalMs = value.Int(1))
            .Add<ConsumerOptions>("auto.offset.reset", SetReset)
            .Add<ConsumerOptions>("enable.auto.commit", (options, value) => options.EnableAutoCommit = value.Bool(), isCritical: true)
            .Add<ConsumerOptions>("auto.commit.interval.ms", SetCommitInterval)
            .Add<ConsumerOptions>(
                "isolation.level",
                (options, value) =>
                    options.IsolationLevel = value.OneOf(
                        ("read_committed", ConsumerIsolationLevel.ReadCommitted),
                        ("read_uncommitted", ConsumerIsolationLevel.ReadUncommitted)
                    ),
                isCritical: true
            )
            .Add<ConsumerOptions>("check.crcs", (options, value) => options.CheckCrcs = value.Bool())
            .Add<ConsumerOptions>("client.rack", (options, value) => options.Rack = value.Text)
            .Add<ConsumerOptions>("fetch.max.wait.ms fetch.wait.max.ms", (options, value) => options.MaxFetchWaitMs = value.Int(0))
            .Add<ConsumerOptions>("fetch.min.bytes", (options, value) => options.MinFetchBytes = value.Int(0))
            .Add<ConsumerOptions>("fetch.max.bytes", (options, value) => options.MaxFetchBytes = value.Int(0))
            .Add<ConsumerOptions>("max.partition.fetch.bytes fetch.message.max.bytes", (options, value) =>
                options.MaxPartitionFetchBytes = value.Int(1)
            )
            .Add<ConsumerOptions>("queued.max.messages.kbytes", (options, value) =>
                options.BufferBytes = int.CreateSaturating((Int128)value.Long(1) * 1024)
            )
            .Add<ConsumerOptions>("default.api.timeout.ms", (options, value) => options.CallTimeoutMs = value.Int(1))
            .Add<ConsumerOptions>("max.poll.records", (options, value) => options.MaxPollRecords = value.Int(1))
            .Add<ConsumerOptions>("allow.auto.create.topics", (options, value) => options.AllowAutoCreateTopics = value.Bool())
            .Add<ConsumerOptions>("exclude.internal.topics", (options, value) => options.ExcludeInternalTopics = value.Bool())
            .Add<ConsumerOptions>(
                "enable.auto.offset.store",
                (options, value) => options.ExpectsManualOffsetStore = !value.Bool(),
                isCritical: true
            )
            .Add<ConsumerOptions>("offset.store.method", (_, value) => value.OneOf(("broker", 0)))
            .Add<ConsumerOptions>("group.protocol.type", (_, value) => value.OneOf(("consumer", 0), ("", 0)))
            .IgnoreWithAdvice("enable.partition.eof", "in this client: set ConsumerOptions.OnPartitionEnd instead", "false")
            .IgnoreWithAdvice("queued.min.messages", "in this client: set queued.max.messages.kbytes instead")
            .IgnoreWithWarning("dotnet.consumer.consume.result.fields", "all")
            .IgnoreWithWarning("fetch.error.backoff.ms fetch.queue.backoff.ms coordinator.query.interval.ms consume.callback.max.messages")
            // Deserializers are constructor arguments.
            .Ignore("key.deserializer value.deserializer");

    /// <summary>Parses a list of librdkafka assignor names or Java class names. An empty list selects the default.</summary>
    private static void SetAssignors(ConsumerOptions options, ClientSetting value) =>
        options.Assignors =
            value.Text.Length == 0
                ? new ConsumerOptions().Assignors
                :
                [
                    .. value
                        .Text.Split(',', StringSplitOptions.TrimEntries | StringSplitOptions.RemoveEmptyEntries)
                        .Select(name =>
                            (value with { Text = name }).OneOf(
                                ("range", GroupAssignor.Range),
                                ("roundrobin", GroupAssignor.RoundRobin),
                                ("sticky", GroupAssignor.Sticky),
                                ("cooperative-sticky", GroupAssignor.CooperativeSticky),
                                (JavaPackage + "RangeAssignor", GroupAssignor.Range),
                                (JavaPackage + "RoundRobinAssignor", GroupAssignor.RoundRobin),
                                (JavaPackage + "StickyAssignor", GroupAssignor.Sticky),
                                (JavaPackage + "CooperativeStickyAssignor", GroupAssignor.CooperativeSticky)
                            )
                        ),
                ];

    private static void SetReset(ConsumerOptions options, ClientSetting value)
    {
        if (value.Text.StartsWith(ByDuration, StringComparison.Ordinal))
        {
            try
            {
                options.ResetDuration = XmlConvert.ToTimeSpan(value.Text[ByDuration.Length..]);
            }
            catch (Exception error) when (error is FormatException or OverflowException)
            {
                throw new ArgumentException($"{value.Key}: '{value.Text}' is not {ByDuration} followed by a duration such as PT1H");
            }

            options.OffsetReset = OffsetReset.Duration;
            return;
        }

        options.OffsetReset = value.OneOf(
            ("earliest", OffsetReset.Earliest),
            ("latest", OffsetReset.Latest),
            ("none", OffsetReset.None),
            ("smallest", OffsetReset.Earliest),
            ("beginning", OffsetReset.Earliest),
            ("largest", OffsetReset.Latest),
            ("end", OffsetReset.Latest),
            ("error", OffsetReset.None)
        );
    }

    /// <summary>In librdkafka, an interval of 0 disables automatic commits.</summary>
    private static void SetCommitInterval(ConsumerOptions options, ClientSetting value)
    {
        options.AutoCommitIntervalMs = value.Int(0);
        options.EnableAutoCommit &= options.AutoCommitIntervalMs > 0;
    }
}
