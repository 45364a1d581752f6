using Barnabas.Base.Text;
using Barnabas.Client.Administering;
using Barnabas.Operations.Diagnosis;
using Barnabas.Operations.Statistics;
using Barnabas.WebConsole.Ui;
using Barnabas.WebConsole.Visitors;

namespace Barnabas.WebConsole.Pages;

/// <summary>The first page: health, headline figures, charts, and the groups and topics that need attention. Stateless.</summary>
internal static class OverviewPage
{
    private const int MaxRows = 5;

    public static async Task<Page> CreateAsync(Visit visit)
    {
        var diagnosis = new ClusterDiagnosis(visit.Visitor.Operator)
        {
            ChecksWorkloads = false,
            ElectionTimeout = visit.GetElectionTimeout(),
        };
        var health = visit.ReadAsync(new("the health checks", ClusterReads.DescribeCluster, MaxAgeSeconds: 5), async token =>
            await diagnosis.RunAsync(token).ToListAsync(token)
        );
        var history = HistoryCharts.ReadClusterAsync(visit);
        var summary = visit.ReadSummaryAsync();
        var dirs = visit.ReadLogDirsAsync();
        var cluster = visit.RequireBrokersAsync();
        var topics = visit.RequireTopicsAsync();
        await Task.WhenAll(health, history, summary, dirs, cluster, topics);
        var visible = topics.Result.Where(TopicListPage.IsApplicationTopic).ToList();
        return new Page(
            "Overview",
            [
                DescribeHealth(health.Result, cluster.Result),
                ListIncidents(health.Result),
                CreateTiles(cluster.Result, health.Result, visible, summary.Result, dirs.Result),
                visible.Count > 0
                    ? null
                    : new EmptyState("topics", "There is no topic yet that you may see. This command writes a first record:")
                    {
                        Command =
                            $"{visit.Format(new("topic create", "greetings"))} && echo hello | {visit.Format(new("produce", "greetings"))}",
                    },
                HistoryCharts.Draw(visit, history.Result),
                summary.Result is { } figures && visible.Count > 0
                    ? new Columns(ListLaggingGroups(figures), ListBusyTopics(figures))
                    : null,
            ]
        )
        {
            Badges = [Cell.Muted($"Cluster {cluster.Result.Id}")],
            RefreshSeconds = HistoryCharts.GetRefreshSeconds(visit),
            Actions = [Link.Change("Create topic", "create-topic", visible.Count == 0 ? Tone.Accent : Tone.None)],
        };
    }

    private static Notice DescribeHealth(List<Finding>? findings, ClusterInfo cluster)
    {
        const string UnknownTitle = "The health of the cluster is unknown";
        if (findings is null)
        {
            return new Notice(Tone.Neutral, UnknownTitle, "The checks have not completed.");
        }

        var problems = findings.Where(finding => finding.IsProblem).OrderBy(finding => (!finding.IsOutage, finding.IsUnknown)).ToList();
        if (problems.Count == 0)
        {
            var brokers = cluster.Brokers.Count == 1 ? "Its broker is" : $"All {cluster.Brokers.Count} brokers are";
            return new Notice(
                Tone.Good,
                "The cluster is healthy",
                $"{brokers} up, and every replica is in sync. 'barnabas doctor' also checks schedules and groups."
            );
        }

        var count = problems.Count(finding => !finding.IsUnknown);
        var notice =
            count == 0
                ? new Notice(Tone.Neutral, UnknownTitle)
                : new Notice(problems[0].IsOutage ? Tone.Danger : Tone.Warning, $"The checks found {Plural.Format(count, "problem")}");
        string[] others = problems.Count > MaxRows ? ["'barnabas doctor' lists the others."] : [];
        return notice with { Items = [.. problems.Take(MaxRows).Select(finding => finding.Message), .. others] };
    }

    private static Notice? ListIncidents(List<Finding>? findings)
    {
        var ended = findings?.Where(finding => finding.HasEnded).Select(finding => finding.Message).ToList() ?? [];
        string[] others = ended.Count > MaxRows ? ["'barnabas doctor' lists the others."] : [];
        return ended.Count == 0 ? null : new Notice(Tone.Neutral, "Faults that have ended") { Items = [.. ended.Take(MaxRows), .. others] };
    }

    private static Tiles CreateTiles(
        ClusterInfo cluster,
        List<Finding>? findings,
        List<TopicInfo> topics,
        ClusterSummary? summary,
        List<LogDirInfo> dirs
    )
    {
        // Only an active controller fences a broker, so the metadata counts as up a broker that has just failed or that has no controller.
        var live = cluster.Brokers.Count(broker => !broker.IsFenced);
        var isCurrent = findings?.Exists(each => each is { IsOutage: true, About: QuorumDiagnosis.About or "addresses" }) == false;
        var rates = summary?.Topics.Values.ToList();
        var hasAllRates = summary?.NodesWithRates.Count >= live;
        var hasAllDirs = dirs.DistinctBy(dir => dir.Broker).Count() == cluster.Brokers.Count;
        Tile[] traffic = rates is null
            ? []
            :
            [
                new(
                    "Produced",
                    Figures.ByteRate(hasAllRates ? rates.Sum(each => each.BytesIn) : null),
                    hasAllRates ? $"{Figures.Compact(rates.Sum(each => each.RecordsIn))} records/s" : null
                ),
                new(
                    "Consumed",
                    Figures.ByteRate(hasAllRates ? rates.Sum(each => each.BytesOut) : null),
                    Plural.Format(summary!.Groups.Count, "group")
                ),
            ];
        return new Tiles([
            new("Brokers", new Cell(isCurrent ? $"{live} of {cluster.Brokers.Count}" : "unknown") { Url = "cluster" }, "up"),
            new(
                "Topics",
                new Cell(Figures.Count(topics.Count)!) { Url = "topics" },
                Plural.Format(topics.Sum(topic => topic.Partitions.Count), "partition")
            ),
            .. traffic,
            new(
                "Stored",
                Figures.Bytes(hasAllDirs ? dirs.Sum(dir => dir.Replicas.Sum(replica => replica.SizeBytes)) : null),
                hasAllDirs && dirs.Min(dir => dir.UsableBytes) is { } free ? $"{Figures.Bytes(free)} free, fullest disk" : null
            ),
        ]);
    }

    private static Grid ListLaggingGroups(ClusterSummary summary) =>
        new(
            "Groups furthest behind",
            ["Group", "Trend", Column.Number("Lag"), Column.Number("Behind")],
            [
                .. summary
                    .Groups.Values.Where(group => group.Records > 0 || group.Uncommitted > 0)
                    .OrderByDescending(group => group.Seconds)
                    .Take(MaxRows)
                    .Select(
                        Cell[] (group) =>
                            [
                                Links.Group(group.Id),
                                StateCells.Trend(group),
                                StateCells.Lag(group.Records, group.HasExpired, group.Uncommitted),
                                StateCells.LagTime(group.Records, group.Seconds),
                            ]
                    ),
            ]
        )
        {
            Empty = new("check", summary.Groups.Count == 0 ? "No group has committed an offset yet." : "No group has a known lag."),
        };

    private static Grid ListBusyTopics(ClusterSummary summary) =>
        new(
            "Busiest topics",
            ["Topic", Column.Number("Records"), Column.Number("In"), Column.Number("Out")],
            [
                .. summary
                    .Topics.Where(topic =>
                        topic.Value.BytesIn + topic.Value.BytesOut > 0 && !topic.Key.StartsWith("__", StringComparison.Ordinal)
                    )
                    .OrderByDescending(topic => topic.Value.BytesIn + topic.Value.BytesOut)
                    .Take(MaxRows)
                    .Select(
                        Cell[] (topic) =>
                            [
                                Links.Topic(topic.Key),
                                Figures.Rate(topic.Value.RecordsIn),
                                Figures.ByteRate(topic.Value.BytesIn),
                                Figures.ByteRate(topic.Value.BytesOut),
                            ]
                    ),
            ]
        )
        {
            Empty = new("topics", "No client is producing or consuming."),
        };
}
