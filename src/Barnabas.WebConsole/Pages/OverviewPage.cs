using Barnabas.Base.Text;
using Barnabas.Client.Administering;
using Barnabas.Client.Administering.Diagnosis;
using Barnabas.Client.Administering.Statistics;
using Barnabas.WebConsole.Ui;
using Barnabas.WebConsole.Visitors;

namespace Barnabas.WebConsole.Pages;

/// <summary>The first page: health, headline figures, charts, and the groups and topics that need attention. Stateless.</summary>
internal static class OverviewPage
{
    private const int MaxRows = 5;

    public static async Task<Page> CreateAsync(Visit visit)
    {
        var health = visit.ReadAsync(new("the health checks", ClusterReads.DescribeCluster, MaxAgeSeconds: 5), async token =>
            await new ClusterDiagnosis(visit.Visitor.Operator) { ChecksWorkloads = false }.RunAsync(token).ToListAsync(token));
        var (history, summary, dirs) = (HistoryCharts.ReadClusterAsync(visit), visit.ReadSummaryAsync(), visit.ReadLogDirsAsync());
        var (cluster, topics) = (visit.RequireBrokersAsync(), visit.RequireTopicsAsync());
        await Task.WhenAll(health, history, summary, dirs, cluster, topics);
        var visible = topics.Result.Where(topic => !topic.IsInternal).ToList();
        return new Page("Overview",
        [
            DescribeHealth(health.Result, cluster.Result), CreateTiles(cluster.Result, visible, summary.Result, dirs.Result),
            visible.Count > 0
                ? null
                : new EmptyState("topics", "There is no topic yet that you may see. This command writes a first record:")
            {
                Command = $"{visit.Format(new("topic create", "greetings"))} && echo hello | {visit.Format(new("produce", "greetings"))}",
            },
            HistoryCharts.Draw(visit, history.Result),
            summary.Result is { } figures && visible.Count > 0 ? new Columns(ListLaggingGroups(figures), ListBusyTopics(figures)) : null,
        ])
        {
            Badges = [Cell.Muted($"Cluster {cluster.Result.Id}")], RefreshSeconds = HistoryCharts.GetRefreshSeconds(visit),
            Actions = [Link.Change("Create topic", "create-topic", visible.Count == 0 ? Tone.Accent : Tone.None)],
        };
    }

    private static Notice? DescribeHealth(List<Finding>? findings, ClusterInfo cluster)
    {
        var problems = findings?.Where(finding => finding.IsProblem).Select(finding => finding.Message).ToList();
        return problems is null ? null
            : problems.Count == 0 ? new Notice(
                Tone.Good, "The cluster is healthy",
                $"{(cluster.Brokers.Count == 1 ? "Its broker is" : $"All {cluster.Brokers.Count} brokers are")} up, "
                    + $"and every replica is in sync.")
            : new Notice(Tone.Warning, $"The checks found {Plural.Format(problems.Count, "problem")}")
            {
                Items = [.. problems.Take(MaxRows), .. problems.Count > MaxRows ? ["'barnabas doctor' lists the others."] : (string[])[]],
            };
    }

    private static Tiles CreateTiles(ClusterInfo cluster, List<TopicInfo> topics, ClusterSummary? summary, List<LogDirInfo> dirs)
    {
        var live = cluster.Brokers.Count(broker => !broker.IsFenced);
        var rates = summary?.Topics.Values.ToList();
        var hasAllDirs = dirs.DistinctBy(dir => dir.Broker).Count() == live;
        Tile[] traffic = rates is null ? [] :
        [
            new("Produced", Figures.ByteRate(rates.Sum(each => each.BytesIn)),
                $"{Figures.Compact(rates.Sum(each => each.RecordsIn))} records/s"),
            new("Consumed", Figures.ByteRate(rates.Sum(each => each.BytesOut)), Plural.Format(summary!.Groups.Count, "group")),
        ];
        return new Tiles(
        [
            new("Brokers", new Cell($"{live} of {cluster.Brokers.Count}") { Url = "cluster" }, "up"),
            new("Topics", new Cell(Figures.Count(topics.Count)!) { Url = "topics" },
                Plural.Format(topics.Sum(topic => topic.Partitions.Count), "partition")),
            .. traffic,
            new("Stored", Figures.Bytes(hasAllDirs ? dirs.Sum(dir => dir.Replicas.Sum(replica => replica.SizeBytes)) : null),
                hasAllDirs && dirs.Min(dir => dir.UsableBytes) is { } free ? $"{Figures.Bytes(free)} free, fullest disk" : null),
        ]);
    }

    private static Grid ListLaggingGroups(ClusterSummary summary) => new(
        "Groups furthest behind", ["Group", "Trend", Column.Number("Lag"), Column.Number("Behind")],
        [
            .. summary.Groups.Values.Where(group => group.Records > 0).OrderByDescending(group => group.Seconds).Take(MaxRows)
                .Select(Cell[] (group) =>
                [
                    Links.Group(group.Id), StateCells.Trend(group), StateCells.Lag(group.Records, group.HasExpired),
                    StateCells.LagTime(group.Records, group.Seconds),
                ]),
        ])
    {
        Empty = new("check", summary.Groups.Count == 0 ? "No group has committed an offset yet." : "No group has a known lag."),
    };

    private static Grid ListBusyTopics(ClusterSummary summary) => new(
        "Busiest topics", ["Topic", Column.Number("Records"), Column.Number("In"), Column.Number("Out")],
        [
            .. summary.Topics.Where(
                topic => topic.Value.BytesIn + topic.Value.BytesOut > 0 && !topic.Key.StartsWith("__", StringComparison.Ordinal))
                .OrderByDescending(topic => topic.Value.BytesIn + topic.Value.BytesOut).Take(MaxRows).Select(Cell[] (topic) =>
                [
                    Links.Topic(topic.Key), Figures.Rate(topic.Value.RecordsIn), Figures.ByteRate(topic.Value.BytesIn),
                    Figures.ByteRate(topic.Value.BytesOut),
                ]),
        ])
    {
        Empty = new("topics", "No client is producing or consuming."),
    };
}
