using Barnabas.Base.Text;
using Barnabas.Client.Administering;
using Barnabas.Operations.Statistics;
using Barnabas.WebConsole.Ui;

namespace Barnabas.WebConsole.Pages;

/// <summary>Formats the states that several pages show. Stateless.</summary>
internal static class StateCells
{
    public static Cell Replication(IReadOnlyList<PartitionInfo> partitions) =>
        partitions.Count(each => each.Leader is null) is > 0 and var offline ? Cell.Badge($"{Figures.Count(offline)} offline", Tone.Danger)
        : CountUnhealthy(partitions) is > 0 and var behind ? Cell.Badge($"{Figures.Count(behind)} under-replicated", Tone.Warning)
        : Cell.Badge("in sync", Tone.Good);

    public static int CountUnhealthy(IReadOnlyList<PartitionInfo> partitions) =>
        partitions.Count(each => each.Leader is null || each.IsUnderReplicated);

    public static Cell Group(GroupState state) =>
        Cell.Badge(
            $"{state}",
            state switch
            {
                GroupState.Stable => Tone.Good,
                GroupState.Empty or GroupState.Dead or GroupState.Unknown => Tone.Neutral,
                _ => Tone.Warning,
            }
        );

    /// <summary>Formats a lag in records.</summary>
    /// <param name="records">The lag, or null if it is unknown.</param>
    /// <param name="hasExpired">Whether retention has deleted records that the group had not read.</param>
    /// <param name="uncommitted">The number of partitions that the lag omits, because they have no committed offset.</param>
    public static Cell Lag(long? records, bool hasExpired, int uncommitted = 0)
    {
        var expired = hasExpired ? "records expired unread" : null;
        if (uncommitted == 0)
        {
            return (records == 0 ? Cell.Muted("caught up") : Figures.Count(records)) with { Detail = expired };
        }

        var omitted = $"no committed offset in {Plural.Format(uncommitted, "partition")}";
        Cell total = records > 0 ? $"at least {Figures.Count(records)}" : null;
        return total with { Detail = expired is null ? omitted : $"{expired}; {omitted}" };
    }

    /// <summary>Formats the replication factor of a topic, as a range if its partitions differ.</summary>
    public static Cell ReplicationFactor(IReadOnlyList<PartitionInfo> partitions) =>
        partitions.Select(each => each.ReplicationFactor).Distinct().Order().ToList() switch
        {
            [] => Cell.Unknown,
            [var only] => $"{only}",
            var factors => Cell.Badge($"{factors[0]} to {factors[^1]}", Tone.Warning),
        };

    /// <summary>Formats the age of the oldest unread record.</summary>
    public static Cell LagTime(long? records, double? seconds) => records == 0 ? Cell.None : Figures.Duration(seconds);

    public static Cell Trend(GroupLagSummary? lag) =>
        lag is null || lag.Direction == LagDirection.Unknown
            ? Cell.None
            : Cell.Muted($"{lag.Direction}".ToLowerInvariant()) with
            {
                Sparkline = Chart.DrawSparkline(lag.Trend),
            };

    /// <summary>Formats the used part of some disks.</summary>
    public static Cell DiskUsage(IReadOnlyCollection<LogDirInfo> dirs) =>
        dirs.Sum(dir => dir.TotalBytes) is > 0 and var total && dirs.Sum(dir => dir.UsableBytes) is { } free
            ? new Cell($"{Figures.Bytes(free)} free") { Fraction = 1 - ((double)free / total) }
            : Cell.Unknown;

    /// <summary>Lists partitions by topic, such as <c>orders (0, 1)</c>.</summary>
    public static Cell Partitions(IEnumerable<Client.TopicPartition> partitions) =>
        partitions.Order().GroupBy(each => each.Topic).ToList() switch
        {
            [] => Cell.None,
            { Count: > 3 } topics => $"{Plural.Format(topics.Sum(topic => topic.Count()), "partition")} of {topics.Count} topics",
            var topics => string.Join("; ", topics.Select(topic => $"{topic.Key} ({Figures.List(topic.Select(each => each.Partition))})")),
        };
}
