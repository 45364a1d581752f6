using System.Globalization;
using Barnabas.App.Output;
using Barnabas.Base;
using Barnabas.Broker.Config;
using Barnabas.Broker.Tiering.Backups;
using Barnabas.Cluster.Metadata;
using Barnabas.Cluster.Tiering.Objects;
using Barnabas.Cluster.Topics;
using Barnabas.Messages;
using Barnabas.Operations.RecordSearch;
using Barnabas.Operations.Text;
using Barnabas.Protocol;
using Barnabas.Protocol.Schedules;

namespace Barnabas.App.Commands.Tiering.Restoring;

/// <summary>Prints a plan, and the steps after its execution. Immutable.</summary>
internal sealed class RestoreReport(RestorePlan plan, BrokerConfig config, TextWriter output)
{
    private readonly Dictionary<(Uuid, int), long> _ends = plan.Backup.Logs.ToDictionary(
        log => (log.TopicId, log.Partition),
        log => log.EndOffset
    );

    public void PrintPlan(string location)
    {
        var records = Array.ConvertAll(plan.Records, record => record.Message);
        var acls = records.Count(record => record is AccessControlEntryRecord);
        var quotas = records.Count(record => record is ClientQuotaRecord);
        var groups = plan.Positions.Values.SelectMany(positions => positions).DistinctBy(position => position.Group).Count();
        var time = DateTimeOffset.FromUnixTimeMilliseconds(plan.Backup.TimeMs).ToString("u", CultureInfo.InvariantCulture);
        Print($"Cluster {plan.SourceId} in {location} wrote its last backup at {time}.");
        Print(
            $"Node {config.NodeId} gets {Wording.Count(plan.Topics.Count, "topic")} with one replica each, {Wording.Count(acls, "ACL")}, "
                + $"{Wording.Count(quotas, "quota")}, and the offsets of {Wording.Count(groups, "group")}."
        );
        Print($"Its directories are {string.Join(", ", config.LogDirs.Union([config.MetadataLogDir]))}.");
        if (plan.Generations is not [])
        {
            Print($"For earlier backups, --backup accepts {string.Join(", ", plan.Generations.Select(each => each.Name))}.");
        }

        Print("");
        var table = new Table("topic", "partition", "start", "end", "segments", "size");
        foreach (var partition in plan.Partitions.Values)
        {
            var (name, prefix) = (partition.Name, partition.Prefix);
            var segments = partition.Ranges.Select(range => range.Segment).Distinct().ToArray();
            table.Add(
                name.Topic,
                name.Index,
                prefix.StartOffset,
                prefix.EndOffset,
                segments.Length,
                new ByteCount(segments.Sum(segment => (long)segment.SizeBytes))
            );
        }

        table.Print(null, output);
        PrintList(
            "The following is not restored:",
            [
                "any record from END on. New records reuse those offsets, and a transaction may survive in only some partitions",
                .. plan.Partitions.Values.SelectMany(DescribeLosses),
                .. plan
                    .Abandoned.Where(each => each.Copies.Count > 0)
                    .Select(each => $"{each.Name} with the topic ID {each.Name.TopicId}, which has {DescribeSegments(each.Copies)}"),
                .. plan.Losses,
                .. plan
                    .Topics.Where(topic =>
                        topic is { Retention: null, Name: not StateTopics.Schemas } && !TopicNames.HoldsBrokerState(topic.Name)
                    )
                    .Select(DescribeUntiered),
                .. plan.Backup.Omitted,
                "group members, transactional IDs, and the acknowledgements of share groups above their start offsets",
                "commits, deletions of records and metadata changes after the last backup of their broker",
            ]
        );
        PrintList(
            "The restore also changes the following:",
            [
                "The cluster gets a new ID. Surviving nodes cannot join it, and can no longer change the store.",
                .. plan.Changes,
                .. plan.Partitions.Values.SelectMany(DescribeChanges),
            ]
        );
    }

    public void PrintNextSteps(string clusterId) =>
        PrintList(
            $"Node {config.NodeId} now has the restored cluster {clusterId}. Next:",
            [
                "Start this node. Then start the others with empty directories, and with controller.quorum.auto.join.enable=true.",
                .. plan
                    .Topics.Where(topic => topic.ReplicationFactor > 1 && !TopicNames.HoldsBrokerState(topic.Name))
                    .GroupBy(topic => topic.ReplicationFactor, topic => topic.Name)
                    .Select(topics =>
                        new ShellCommand("cluster reassign", [.. topics]).With("--replication-factor", topics.Key).WithFlag("--execute")
                    )
                    .Select(command => $"Run: {command.Format([])}"),
                "Wait until the controller has added the replicas of the internal topics, and run: barnabas cluster rebalance --execute",
                "Create any lost users and mirrors again.",
                "Do not resync the mirrors of the lost cluster before you have saved their records, which may include the lost ones.",
                "Restart all clients, because they remember offsets that now have other records.",
            ]
        );

    private IEnumerable<string> DescribeLosses(RestoredPartition partition)
    {
        var (name, history, prefix) = (partition.Name, partition.History, partition.Prefix);
        foreach (var (start, end) in partition.Holes)
        {
            yield return $"{FormatOffsets(start, end)} of {name}, "
                + (
                    end <= prefix.StartOffset
                        ? "which this history has lost or retention has deleted"
                        : "which this history has lost. Consumers stop there. With read_committed, an open transaction stops them earlier. "
                            + $"Copy the earlier records, and then delete those before offset {end}"
                );
        }

        foreach (var segment in partition.Unusable)
        {
            yield return $"the segment at offset {segment.StartOffset} of {name}, whose .indexes object is corrupt";
        }

        foreach (
            var other in partition.Histories.Select(each => each.Members.Except(history.Members).ToList()).Where(each => each.Count > 0)
        )
        {
            yield return $"another history of {name}, with {DescribeSegments(other)}";
        }

        if (partition.Stored.Copies.Except(partition.Histories.SelectMany(each => each.Members)).ToList() is [_, ..] remaining)
        {
            yield return $"further histories of {name}, with {DescribeSegments(remaining)}";
        }

        var knownEnd = Math.Max(
            history.Ranges.EndOffset,
            history.IsFromManifests ? 0 : _ends.GetValueOrDefault((name.TopicId, name.Index))
        );
        if (knownEnd > prefix.EndOffset)
        {
            yield return $"at least {FormatOffsets(prefix.EndOffset, knownEnd)} of {name}";
        }

        foreach (var producer in prefix.ListOpenTransactions())
        {
            yield return $"the outcome of the transaction at offset {producer.TransactionFirstOffset} of {name}, so it is aborted";
        }
    }

    private static IEnumerable<string> DescribeChanges(RestoredPartition partition)
    {
        if (partition.History.IsFromManifests)
        {
            yield return $"{partition.Name} {(partition.Stored.Catalog is null ? "has no intact catalog" : "gets an abandoned history")}. "
                + "Deleted records can return, and its groups may need other offsets.";
        }

        if (partition.History.Catalog.InferredEnd is > 0 and var end && partition.History.Ranges.GetCoveredEnd(end - 1) >= end)
        {
            yield return $"{partition.Name} gets segments before offset {end} that {TopicNames.RemoteLogMetadata} had lost. "
                + "They are those of an earlier leader, which may be wrong if the cluster has ever started on old directories.";
        }
    }

    private static string DescribeSegments(List<InspectedSegment> copies) =>
        $"{Wording.Count(copies.Count, "segment")} within "
        + FormatOffsets(copies.Min(copy => copy.Segment.StartOffset), copies.Max(copy => copy.Segment.EndOffset))
        + $", uploaded from {RecordTime.Format(copies.Min(copy => copy.Origin.UploadedMs))} "
        + $"to {RecordTime.Format(copies.Max(copy => copy.Origin.UploadedMs))}";

    private static string FormatOffsets(long start, long end) => end - start == 1 ? $"offset {start}" : $"the offsets {start} to {end - 1}";

    private static string DescribeUntiered(TopicBackup topic) =>
        topic.Settings.ContainsKey(ScheduleSettings.TargetKey) ? $"the waiting records of the schedule topic {topic.Name}"
        : StateTopics.Find(topic.Name) is { Owner: StateOwner.Capture }
            ? $"the position in {topic.Name}, so that capture needs a new snapshot"
        : $"all records of {topic.Name}, which is not tiered and starts empty";

    private void PrintList(string title, List<string> items)
    {
        Print("");
        Print(title);
        items.ForEach(item => Print($"  - {item}"));
    }

    private void Print(string line) => output.WriteLine(Terminal.Escape(line));
}
