using System.Globalization;
using Barnabas.Messages;
using Barnabas.Operations.Text;
using Condition = Barnabas.Messages.DescribeStatisticsResponse.Condition;

namespace Barnabas.Operations.Diagnosis;

/// <summary>
/// Turns the conditions that brokers report into findings. The brokers supply the texts, so a new kind needs no change here. Stateless.
/// </summary>
internal static class ConditionDiagnosis
{
    public const string About = "conditions";

    /// <summary>The number of findings of one kind that are shown.</summary>
    private const int MaxShown = 5;

    /// <summary>Returns a problem for each current condition, the critical ones first.</summary>
    public static IEnumerable<Finding> DescribeCurrent(IReadOnlyList<ConditionReport> reports)
    {
        // The check of the brokers reports a lost peer. A follower that hangs or is down does not fetch, although its links work.
        var silent = reports.Where(report => !report.HasResponded).Select(report => report.BrokerId).ToHashSet();
        var current = reports
            .SelectMany(report => report.Conditions)
            .Where(each => each.EndedMs < 0 && (ConditionKind)each.Kind != ConditionKind.PeerLost)
            .Where(each => !((ConditionKind)each.Kind == ConditionKind.LinkBroken && silent.Contains(each.PeerId)))
            .OrderByDescending(each => each.Severity);
        return Limit(current, reports, (each, more) =>
            new(About, $"{each.Cause} (since {Format(each.SinceMs)}{Repeat(each)}){more}. {Explain(each)}")
            {
                IsOutage = each.Severity == (sbyte)ConditionSeverity.Critical,
            }
        );
    }

    /// <summary>Returns a note for each condition that has ended, the latest first.</summary>
    public static IEnumerable<Finding> DescribeEnded(IReadOnlyList<ConditionReport> reports)
    {
        // Every broker reports the incidents of the whole cluster, with the same text.
        var ended = reports
            .SelectMany(report => report.Conditions)
            .Where(each => each.EndedMs >= 0)
            .OrderByDescending(each => each.EndedMs)
            .DistinctBy(each => each.Cause);
        return Limit(ended, reports, (each, more) =>
        {
            var seconds = (each.EndedMs - each.SinceMs) / 1000;
            var duration =
                seconds < 1 ? ""
                : seconds < 120 ? $" for {seconds} s"
                : $" for {seconds / 60} min";
            return new(About, $"{each.Cause} (at {Format(each.SinceMs)}{duration}{Repeat(each)}){more}. {Explain(each)}", IsProblem: false)
            {
                HasEnded = true,
            };
        });
    }

    /// <summary>Returns the findings for running brokers whose conditions are unknown.</summary>
    public static IEnumerable<Finding> DescribeMissing(IReadOnlyList<ConditionReport> reports)
    {
        foreach (var same in reports.Where(report => report.Status != ReportStatus.Listed).GroupBy(report => (report.Status, report.Error)))
        {
            var brokers = $"broker{(same.Count() == 1 ? "" : "s")} {Wording.List(same.Select(report => report.BrokerId))}";
            yield return same.Key.Status switch
            {
                ReportStatus.NotSupported => new(
                    "brokers",
                    $"the state of the disks, links and certificates of {brokers} is unknown, because Apache Kafka and earlier versions "
                        + "of Barnabas do not report it",
                    IsProblem: false
                ),

                // The connection settings are right, because a broker has described the cluster.
                ReportStatus.Closed => new(
                    "addresses",
                    $"new connections to {brokers} are closed without a response, usually because of a hung disk, a lack of file "
                        + "descriptors or max.connections.per.ip: the broker's log names the cause. Until then, the state of disks, "
                        + "topics and groups is unknown"
                )
                {
                    IsOutage = true,
                },
                ReportStatus.TimedOut => Finding.Unknown(
                    About,
                    $"no report from {brokers}: {same.Key.Error}. Check for a paused or overloaded process, and run the command again. "
                        + "Until then, the state of disks, topics and groups is unknown too"
                ),
                _ => Finding.Unknown(About, $"no report from {brokers}: {same.Key.Error}"),
            };
        }
    }

    private static IEnumerable<Finding> Limit(
        IEnumerable<Condition> conditions,
        IReadOnlyList<ConditionReport> reports,
        Func<Condition, string, Finding> describe
    )
    {
        foreach (var kind in conditions.GroupBy(each => (ConditionKind)each.Kind))
        {
            // The many partitions of internal topics must not hide those of applications, nor a lossless election any other.
            var all = kind.OrderBy(each => kind.Key == ConditionKind.UncleanElection && each.Severity == (sbyte)ConditionSeverity.Warning)
                .ThenBy(each => each.Topic.StartsWith("__", StringComparison.Ordinal))
                .ToList();
            var isLimited = reports.Any(report => report.LimitedKinds.Contains(kind.Key)) || kind.Key == ConditionKind.UncleanElection;
            var more = all.Count > MaxShown ? $", and {(isLimited ? "at least " : "")}{all.Count - MaxShown} more like it" : "";
            foreach (var (index, condition) in all.Take(MaxShown).Index())
            {
                yield return describe(condition, index == MaxShown - 1 ? more : "");
            }
        }
    }

    private static string Explain(Condition condition) => $"Action taken: {condition.Action}. Left to do: {condition.Remedy}";

    private static string Repeat(Condition condition) => condition.Count > 1 ? $", the latest of {condition.Count} times" : "";

    private static string Format(long timeMs) =>
        DateTimeOffset
            .FromUnixTimeMilliseconds(Math.Clamp(timeMs, 0, DateTimeOffset.MaxValue.ToUnixTimeMilliseconds()))
            .ToString("yyyy-MM-dd HH:mm:ss 'UTC'", CultureInfo.InvariantCulture);
}
