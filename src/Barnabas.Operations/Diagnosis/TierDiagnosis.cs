using Barnabas.Messages;
using Barnabas.Operations.RecordSearch;
using Barnabas.Operations.Statistics;
using Barnabas.Operations.Text;

namespace Barnabas.Operations.Diagnosis;

/// <summary>Reports the states of tiered partitions that are not failures of a task. Stateless.</summary>
internal static class TierDiagnosis
{
    private const string About = "tiers";

    private const int MaxBacklogSegments = 4;

    public static IEnumerable<Finding> Examine(TierReport report)
    {
        if (List(status => status is null) is { } unknown)
        {
            yield return Finding.Unknown(
                About,
                $"no leader has reported {unknown}; it is down or recovering, has no store, or cannot read __remote_log_metadata"
            );
        }

        if (List(status => status is { IsDelayed: false, BacklogSegments: > MaxBacklogSegments }) is { } behind)
        {
            yield return new(
                About,
                $"more than {MaxBacklogSegments} segments of {behind} wait for their upload: if that lasts, check for a hanging "
                    + "transaction, a slow store, and remote.log.manager.copy.max.bytes.per.second",
                IsProblem: false
            );
        }

        if (List(status => status?.FewMetadataReplicas > 0) is { } exposed)
        {
            yield return new(
                About,
                $"__remote_log_metadata has fewer replicas than {exposed}, whose history is unreadable while those replicas are down: "
                    + "add replicas with 'barnabas cluster reassign __remote_log_metadata --replication-factor N'",
                IsProblem: false
            );
        }

        if (List(status => status?.DiscardedBytes > 0) is { } truncated)
        {
            yield return new(
                About,
                $"the remote size of {truncated} includes records that a failback or an unclean election has discarded; "
                    + "they are deleted when the log start offset passes them",
                IsProblem: false
            );
        }

        foreach (var topic in report.Partitions.Where(each => each.Status?.AbandonedUploadMs >= 0).GroupBy(each => each.Name.Topic))
        {
            yield return new(
                About,
                $"the store has records of {Wording.List(topic.Select(each => each.Name).ToList())} that the leader's log lacks, as after "
                    + "a start on an old snapshot. To recover them, restore a copy of the store with "
                    + $"'--history {topic.Key}={RecordTime.Format(topic.Max(each => each.Status!.AbandonedUploadMs))}'; "
                    + "see 'Recover abandoned uploads' in docs/operate/restore-from-tier.md",
                IsProblem: false
            );
        }

        if (List(status => status?.UnknownObjects > 0) is { } littered)
        {
            yield return new(
                About,
                $"the store has objects of {littered} that the metadata does not list; brokers neither read nor delete them",
                IsProblem: false
            );
        }

        string? List(Func<DescribeStatisticsResponse.Tiered?, bool> isSelected) =>
            report.Partitions.Where(each => isSelected(each.Status)).Select(each => each.Name).ToList() is [_, ..] names
                ? Wording.List(names)
                : null;
    }
}
