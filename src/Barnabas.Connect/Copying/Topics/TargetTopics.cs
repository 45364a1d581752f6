using System.Globalization;
using Barnabas.Base;
using Barnabas.Client;
using Barnabas.Client.Administering;
using Barnabas.Client.Administering.Copying;
using Barnabas.Client.Reading;
using Barnabas.Connect.Copying.Records;
using Barnabas.Connect.Runtime;

namespace Barnabas.Connect.Copying.Topics;

/// <summary>Creates, extends and inspects the topics of the target. Immutable.</summary>
internal sealed class TargetTopics(Admin admin, int? replicationFactor)
{
    // A record grows by the origin header.
    private const int HeaderAllowanceBytes = 1024;

    // The last transaction may be followed by markers and aborted records.
    private const int TailOffsets = 100;

    private static readonly string[] EffectiveKeys =
    [
        "cleanup.policy",
        "retention.ms",
        "retention.bytes",
        "delete.retention.ms",
        "min.compaction.lag.ms",
        "max.compaction.lag.ms",
    ];

    // The source may have accepted its records under other limits than it has now. Brokers before Kafka 3.6 do not know these keys.
    private static readonly string[] TimestampKeys = ["message.timestamp.after.max.ms", "message.timestamp.before.max.ms"];

    /// <summary>Returns a topic, or null if it does not exist.</summary>
    public Task<ConfiguredTopic?> FindAsync(string name, CancellationToken cancellationToken) =>
        TopicLookup.FindAsync(admin, name, cancellationToken).At(ClusterCalls.Target);

    /// <summary>Returns the target of a source topic, which is created if necessary.</summary>
    public async Task<ConfiguredTopic> FindOrCreateAsync(string name, ConfiguredTopic source, CancellationToken cancellationToken)
    {
        var configs = source
            .Configs.Where(entry =>
                entry.Value is not null
                && (EffectiveKeys.Contains(entry.Name) || entry is { Name: "compression.type", Source: ConfigSource.Topic })
            )
            .ToDictionary(entry => entry.Name, entry => entry.Value!);
        configs["message.timestamp.type"] = "CreateTime";
        configs["max.message.bytes"] = int.CreateSaturating((long)source.MaxMessageBytes + HeaderAllowanceBytes)
            .ToString(CultureInfo.InvariantCulture);
        var wanted = new NewTopic(name, source.Info.Partitions.Count, replicationFactor) { Configs = configs };
        var unlimited = TimestampKeys.Select(key => KeyValuePair.Create(key, long.MaxValue.ToString(CultureInfo.InvariantCulture)));
        try
        {
            return await CreateAsync(wanted with { Configs = configs.Concat(unlimited).ToDictionary() });
        }
        catch (BarnabasException rejected) when (rejected.Error is ErrorCode.InvalidConfig or ErrorCode.PolicyViolation)
        {
            return await CreateAsync(wanted);
        }

        Task<ConfiguredTopic> CreateAsync(NewTopic topic) =>
            TopicLookup.FindOrCreateAsync(admin, topic, cancellationToken).At(ClusterCalls.Target);
    }

    /// <summary>
    /// Raises the size limit of a topic that a mirror has created, because its source had another limit when it accepted a record. Returns
    /// the new limit, or null if the topic has an operator's settings, if its limit suffices, or if the target rejects the change.
    /// </summary>
    public async Task<int?> TryRaiseSizeLimitAsync(string name, int recordBytes, CancellationToken cancellationToken)
    {
        var limit = recordBytes + HeaderAllowanceBytes;
        try
        {
            if (await FindAsync(name, cancellationToken) is not { } topic || topic.MaxMessageBytes >= limit || !IsCreatedByMirror(topic))
            {
                return null;
            }

            var values = new Dictionary<string, string?> { ["max.message.bytes"] = limit.ToString(CultureInfo.InvariantCulture) };
            await admin.Configs.SetAsync(ConfigResource.Topic(name), values, cancellationToken);
            return limit;
        }
        catch (BarnabasException)
        {
            // The topic stops with the remedy for its rejected record, and is retried.
            return null;
        }
    }

    /// <summary>Adds partitions if the topic has fewer than this many.</summary>
    public Task GrowAsync(TopicInfo topic, int partitions, CancellationToken cancellationToken) =>
        topic.Partitions.Count < partitions
            ? admin.Topics.SetPartitionCountAsync(topic.Name, partitions, cancellationToken).At(ClusterCalls.Target)
            : Task.CompletedTask;

    /// <summary>Returns each partition's range, and the highest source offset among its copies or -1.</summary>
    public async Task<List<(OffsetRange Range, long LastOrigin)>> FindLastCopiesAsync(
        TopicInfo topic,
        TopicRoute route,
        CancellationToken cancellationToken
    )
    {
        using var log = new TargetLog(admin, topic);
        List<(OffsetRange, long)> found = [];
        foreach (var range in await log.GetRangesAsync(cancellationToken).At(ClusterCalls.Target))
        {
            var lastOrigin = -1L;
            await log.SearchBackwardAsync(range, Visit, () => lastOrigin >= 0, cancellationToken).At(ClusterCalls.Target);
            found.Add((range, lastOrigin));

            bool Visit(in RecordView record)
            {
                lastOrigin = Math.Max(lastOrigin, route.FindOrigin(record.Headers));
                return true;
            }
        }

        return found;
    }

    /// <summary>Returns whether a mirror has copied one of the first or last records of a partition from a cluster.</summary>
    /// <param name="topic">The target topic.</param>
    /// <param name="topicIds">The encoded IDs that count as this topic in the origin header.</param>
    /// <param name="cluster">The encoded ID of the source.</param>
    /// <param name="cancellationToken">Cancels the call.</param>
    public async Task<bool> HasCopiesAsync(TopicInfo topic, byte[][] topicIds, byte[] cluster, CancellationToken cancellationToken)
    {
        using var log = new TargetLog(admin, topic);
        var hasCopies = false;
        foreach (var range in await log.GetRangesAsync(cancellationToken).At(ClusterCalls.Target))
        {
            foreach (var start in new[] { range.Start, Math.Max(range.Start, range.End - TailOffsets) }.Distinct())
            {
                var part = range with { Start = start, End = Math.Min(range.End, start + TailOffsets) };
                while (part.Length > 0 && !hasCopies)
                {
                    part = part with { Start = await log.ReadAsync(part, IsNoCopy, cancellationToken).At(ClusterCalls.Target) };
                }
            }
        }

        return hasCopies;

        bool IsNoCopy(in RecordView record)
        {
            foreach (var topicId in topicIds)
            {
                hasCopies |= OriginHeader.FindOffset(record.Headers, topicId, cluster) >= 0;
            }

            return !hasCopies;
        }
    }

    // A mirror overrides all these keys, even with their default values.
    private static bool IsCreatedByMirror(ConfiguredTopic topic) =>
        EffectiveKeys
            .Concat(["message.timestamp.type", "max.message.bytes"])
            .All(key => topic.Configs.Any(entry => entry.Name == key && entry.Source == ConfigSource.Topic));
}
