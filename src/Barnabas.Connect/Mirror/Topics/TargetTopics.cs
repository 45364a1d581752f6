using System.Globalization;
using Barnabas.Client;
using Barnabas.Client.Administering;
using Barnabas.Client.Browsing;
using Barnabas.Connect.Runtime;

namespace Barnabas.Connect.Mirror.Topics;

/// <summary>Creates, extends and inspects the topics of the target. Immutable.</summary>
internal sealed class TargetTopics(Admin admin, int? replicationFactor)
{
    // A record grows by the origin header.
    private const int HeaderAllowanceBytes = 1024;

    // The last transaction may be followed by markers and aborted records.
    private const int TailOffsets = 100;

    private static readonly string[] EffectiveKeys =
        ["cleanup.policy", "retention.ms", "retention.bytes", "delete.retention.ms", "min.compaction.lag.ms", "max.compaction.lag.ms"];

    // Older brokers do not know these keys, so only an override of the source topic is copied.
    private static readonly string[] OverrideKeys = ["compression.type", "message.timestamp.after.max.ms"];

    /// <summary>Returns a topic, or null if it does not exist.</summary>
    public Task<ConfiguredTopic?> FindAsync(string name, CancellationToken cancellationToken) =>
        TopicLookup.FindAsync(admin, name, cancellationToken).At(ClusterCalls.Target);

    /// <summary>Returns the target of a source topic, which is created if necessary.</summary>
    public Task<ConfiguredTopic> FindOrCreateAsync(string name, ConfiguredTopic source, CancellationToken cancellationToken)
    {
        var configs = source.Configs.Where(entry => entry.Value is not null
                && (EffectiveKeys.Contains(entry.Name) || (OverrideKeys.Contains(entry.Name) && entry.Source == ConfigSource.Topic)))
            .ToDictionary(entry => entry.Name, entry => entry.Value!);
        configs["message.timestamp.type"] = "CreateTime";
        configs["max.message.bytes"] =
            int.CreateSaturating((long)source.MaxMessageBytes + HeaderAllowanceBytes).ToString(CultureInfo.InvariantCulture);
        var wanted = new NewTopic(name, source.Info.Partitions.Count, replicationFactor) { Configs = configs };
        return TopicLookup.FindOrCreateAsync(admin, wanted, cancellationToken).At(ClusterCalls.Target);
    }

    /// <summary>Adds partitions if the topic has fewer than this many.</summary>
    public Task GrowAsync(TopicInfo topic, int partitions, CancellationToken cancellationToken) => topic.Partitions.Count < partitions
        ? admin.Topics.SetPartitionCountAsync(topic.Name, partitions, cancellationToken).At(ClusterCalls.Target)
        : Task.CompletedTask;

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
}
