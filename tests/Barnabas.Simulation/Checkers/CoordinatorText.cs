using System.Globalization;
using System.Text;
using Barnabas.Cluster.Groups;
using Barnabas.Cluster.Groups.Classic;
using Barnabas.Cluster.Groups.Consumer;
using Barnabas.Cluster.Groups.Offsets;
using Barnabas.Cluster.Transactions;
using Barnabas.Messages;
using Barnabas.Simulation.Faults;

namespace Barnabas.Simulation.Checkers;

/// <summary>Formats a coordinator's replicated state as text, for comparison. Stateless.</summary>
internal static class CoordinatorText
{
    /// <summary>Formats every transactional ID with its latest value.</summary>
    public static string Format(TransactionCoordinator coordinator)
    {
        var text = new StringBuilder();
        foreach (var transaction in coordinator.All.OrderBy(each => each.Id, StringComparer.Ordinal))
        {
            // The previous epoch is not stored in the log.
            var value = transaction.Value with { LastEpoch = -1, Partitions = PartitionList.Empty };
            text.AppendLine(CultureInfo.InvariantCulture, $"{transaction.Id} {value} {string.Join(' ', transaction.Value.Partitions.All)}");
        }

        return text.ToString();
    }

    /// <summary>Formats the groups of both protocols, their committed offsets and the pending transactional offsets.</summary>
    public static string Format(GroupCoordinator coordinator)
    {
        var text = new StringBuilder();
        foreach (var group in coordinator.Groups.OrderBy(group => group.Id, StringComparer.Ordinal))
        {
            var offsets = coordinator.Offsets.Find(group.Id);
            if (group is ClassicGroup { Recorded: null } && offsets is null)
            {
                // A member has started to join, but no record has been written yet.
                continue;
            }

            text.Append(group.Id).Append(' ');
            Add(text, group);
            foreach (var (topic, partitions) in offsets?.Topics ?? [])
            {
                foreach (var (partition, stored) in partitions)
                {
                    text.AppendLine(CultureInfo.InvariantCulture, $"{topic}-{partition} {stored}");
                }
            }
        }

        foreach (var (producerId, pending) in ByProducer(coordinator.Offsets.Pending))
        {
            foreach (var (key, stored) in pending.OrderBy(each => $"{each.Key}", StringComparer.Ordinal))
            {
                text.AppendLine(CultureInfo.InvariantCulture, $"producer {producerId}: {key} {stored}");
            }
        }

        return text.ToString();
    }

    private static void Add(StringBuilder text, Group group)
    {
        switch (group)
        {
            case ClassicGroup classic:
                text.AppendLine(classic.Recorded is null ? "-" : Convert.ToHexString(MessageCodec.Encode(classic.Recorded, 3)));
                break;
            case ConsumerGroup consumer:
                Add(text, consumer);
                break;
        }
    }

    private static void Add(StringBuilder text, ConsumerGroup group)
    {
        text.AppendLine(CultureInfo.InvariantCulture, $"{group.Epoch} {group.TopicsHash} {group.TargetEpoch} {group.TargetTimestampMs}");
        foreach (var member in group.Members)
        {
            text.Append(' ').AppendLine(member.Id);
            text.AppendLine(Convert.ToHexString(MessageCodec.Encode(MemberRecords.CreateMetadataRecord(group.Id, member).Value!, 0)));
            text.AppendLine(Convert.ToHexString(MessageCodec.Encode(MemberRecords.CreateAssignmentRecord(group.Id, member).Value!, 0)));
            text.AppendLine(string.Join(' ', group.GetTarget(member.Id) ?? []));
        }

        foreach (var (pattern, resolved) in group.Patterns)
        {
            text.AppendLine(
                CultureInfo.InvariantCulture,
                $" {pattern} {string.Join(',', resolved.Topics)} {resolved.Version} {resolved.TimestampMs}"
            );
        }

        text.Append(string.Join(',', group.NamedTopics.Order(StringComparer.Ordinal)))
            .Append('/')
            .AppendLine(string.Join(',', group.MemberPatterns.Order(StringComparer.Ordinal)));
    }

    private static SortedDictionary<long, Dictionary<(string, string, int), StoredOffset>> ByProducer(PendingOffsets pending) =>
        PrivateField<PendingOffsets, SortedDictionary<long, Dictionary<(string, string, int), StoredOffset>>>.Get(pending);
}
