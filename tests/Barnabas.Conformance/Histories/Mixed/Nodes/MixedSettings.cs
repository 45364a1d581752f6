using Barnabas.Base.Seams;
using Barnabas.Conformance.Support;

namespace Barnabas.Conformance.Histories.Mixed.Nodes;

/// <summary>Creates the settings of the nodes: short timeouts, and tiny caches and limits. Stateless.</summary>
internal static class MixedSettings
{
    public static Dictionary<string, string> Create(Randomness random)
    {
        string Pick(params int[] values) => $"{values[random.Next(values.Length)]}";

        return new(GroupTimings.Create(heartbeatMs: 500, sessionMs: 6_000))
        {
            ["barnabas.log.journal"] = "on",
            ["barnabas.log.journal.cache.bytes"] = Pick(128 << 10, 1 << 20),
            ["barnabas.log.journal.checkpoint.ms"] = Pick(700, 5_000),
            ["barnabas.log.max.open.files"] = Pick(4, 12),
            ["barnabas.schedule.memory.bytes"] = Pick(4_608, 32_768),
            ["barnabas.schedule.trim.delay.ms"] = $"{RoundTopics.RetentionMs}",
            ["replica.fetch.max.bytes"] = Pick(8_000, 1 << 20),
            ["auto.create.topics.enable"] = "false",
            ["broker.heartbeat.interval.ms"] = "500",
            ["broker.session.timeout.ms"] = "3000",
            ["replica.lag.time.max.ms"] = "3000",
            ["replica.fetch.backoff.ms"] = "200",
            ["log.roll.ms"] = "10000",
            ["log.retention.ms"] = "-1",
            ["log.initial.task.delay.ms"] = "0",
            ["log.retention.check.interval.ms"] = "1000",
            ["log.segment.delete.delay.ms"] = "500",
            ["log.cleaner.backoff.ms"] = "1000",
            ["log.cleaner.dedupe.buffer.size"] = $"{2 << 20}",
            ["remote.log.storage.system.enable"] = "true",
            ["barnabas.tier.deleted.topic.retention.ms"] = "1000",
            ["remote.log.manager.task.interval.ms"] = "1000",
            ["rlmm.config.remote.log.metadata.topic.num.partitions"] = "2",
            ["offsets.topic.num.partitions"] = "2",
            ["transaction.state.log.num.partitions"] = "2",
            ["transaction.abort.timed.out.transaction.cleanup.interval.ms"] = "1000",
            ["share.coordinator.state.topic.num.partitions"] = "2",
            ["group.share.min.record.lock.duration.ms"] = "4000",
            ["group.share.record.lock.duration.ms"] = "4000",
            ["group.share.max.delivery.count.limit"] = "25",
        };
    }

    /// <summary>Returns the replication settings of a cluster with this many nodes.</summary>
    public static Dictionary<string, string> CreateReplication(int nodes) =>
        new()
        {
            ["default.replication.factor"] = $"{nodes}",
            ["offsets.topic.replication.factor"] = $"{nodes}",
            ["transaction.state.log.replication.factor"] = $"{nodes}",
            ["share.coordinator.state.topic.replication.factor"] = $"{nodes}",
            ["min.insync.replicas"] = $"{Math.Min(nodes, 2)}",
            ["transaction.state.log.min.isr"] = $"{Math.Min(nodes, 2)}",
            ["share.coordinator.state.topic.min.isr"] = $"{Math.Min(nodes, 2)}",
        };
}
