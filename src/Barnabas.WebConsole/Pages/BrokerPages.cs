using System.Globalization;
using Barnabas.Client.Administering;
using Barnabas.Operations.Diagnosis;
using Barnabas.WebConsole.Ui;
using Barnabas.WebConsole.Visitors;

namespace Barnabas.WebConsole.Pages;

/// <summary>The tabs of a broker: its history, its disks, whether it can stop, and its configuration. Stateless.</summary>
internal static class BrokerPages
{
    private const string MinIsrKey = "min.insync.replicas";
    private const int MaxReasons = 5;

    public static async Task<Page> CreateOverviewAsync(Visit visit)
    {
        var broker = await RequireBrokerAsync(visit);
        var history = HistoryCharts.ReadClusterAsync(visit);
        var dirs = visit.ReadLogDirsAsync();
        var check = CheckStopAsync(visit, broker);
        await Task.WhenAll(history, dirs, check);
        var disks = new Grid(
            "Log directories",
            ["Path", "State", Column.Number("Replicas"), Column.Number("Size"), "Disk"],
            [
                .. dirs
                    .Result.Where(dir => dir.Broker == broker.Id)
                    .Select(
                        Cell[] (dir) =>
                            [
                                Cell.Code(dir.Path),
                                dir.IsFailed ? Cell.Badge("offline", Tone.Danger)
                                : dir.IsCordoned ? Cell.Badge("cordoned", Tone.Warning)
                                : Cell.Badge("online", Tone.Good),
                                Figures.Count(dir.IsFailed ? null : dir.Replicas.Count),
                                Figures.Bytes(dir.IsFailed ? null : dir.Replicas.Sum(each => each.SizeBytes)),
                                StateCells.DiskUsage([dir]),
                            ]
                    ),
            ]
        )
        {
            Empty = new(
                "cluster",
                $"The broker has not reported its directories. It must be up, and you need {ClusterReads.DescribeCluster}."
            ),
        };
        return Create(broker, "broker", [check.Result, HistoryCharts.Draw(visit, history.Result, broker.Id), disks]) with
        {
            RefreshSeconds = HistoryCharts.GetRefreshSeconds(visit),
        };
    }

    public static async Task<Page> CreateConfigAsync(Visit visit)
    {
        var broker = await RequireBrokerAsync(visit);
        Block? grid = broker.IsFenced
            ? new EmptyState("cluster", "Only a broker that is up reports its configuration.")
            : await ConfigGrid.CreateAsync(visit, ConfigResource.Broker(broker.Id), "the cluster", key =>
                Links.To("set-broker-config", ("broker", broker.Id), ("key", key))
            );
        return Create(broker, "broker-config", [grid]) with { RefreshSeconds = 0 };
    }

    private static async Task<BrokerInfo> RequireBrokerAsync(Visit visit)
    {
        var id = visit.RequireNumber("broker");
        return (await visit.RequireBrokersAsync()).Brokers.FirstOrDefault(broker => broker.Id == id)
            ?? throw new PageException(StatusCodes.Status404NotFound, $"Broker {id} is not registered.");
    }

    private static Page Create(BrokerInfo broker, string tab, IReadOnlyList<Block?> blocks) =>
        new($"Broker {broker.Id}", blocks)
        {
            Parent = new("Cluster", "cluster"),
            Badges =
            [
                broker.IsFenced ? Cell.Badge("down", Tone.Danger) : Cell.Badge("up", Tone.Good),
                Cell.Muted(
                    (broker.Host.Length > 0 ? $"{broker.Host}:{broker.Port}" : "") + (broker.Rack is null ? "" : $" in rack {broker.Rack}")
                ),
            ],
            Tabs =
            [
                new("Overview", Links.To("broker", ("broker", broker.Id))) { IsCurrent = tab == "broker" },
                new("Configuration", Links.To("broker-config", ("broker", broker.Id))) { IsCurrent = tab != "broker" },
            ],
        };

    // The topics are read for each page, because an outdated permission to stop could make partitions unavailable.
    private static async Task<Notice?> CheckStopAsync(Visit visit, BrokerInfo broker)
    {
        if (broker.IsFenced)
        {
            return null;
        }

        var quorumTask = visit.ReadQuorumAsync();
        var topics = await visit.RequireTopicsAsync();
        var minIsr = await visit.ReadAsync(new($"{MinIsrKey} of the topics", "DescribeConfigs on the topics"), token =>
            visit.Admin.Configs.GetTopicValuesAsync(topics.Select(topic => topic.Name), [MinIsrKey], token)
        );
        if (await quorumTask is not { } quorum || minIsr is null || !topics.All(topic => minIsr.ContainsKey((topic.Name, MinIsrKey))))
        {
            return new Notice(
                Tone.Neutral,
                "It is unknown whether this broker can stop",
                $"The check needs the quorum, and {MinIsrKey} of every topic."
            );
        }

        int GetMinIsr(string topic) => int.Parse(minIsr[(topic, MinIsrKey)], CultureInfo.InvariantCulture);
        var running = (await visit.RequireBrokersAsync()).Brokers.Where(each => !each.IsFenced);
        var reports = await visit.ReadAsync(new("the damaged replicas", ClusterReads.DescribeCluster), token =>
            ConditionReport.ReadAsync(running, visit.Admin.Core.Settings, visit.PartialTime / 2, token)
        );
        List<string> reasons =
        [
            .. StopCheck.CheckQuorum([broker.Id], quorum) is { } problem ? [problem] : (string[])[],
            .. StopCheck.CheckPartitions([broker.Id], topics, GetMinIsr),
            .. StopCheck.CheckDamage([broker.Id], topics, GetMinIsr, reports ?? []),
        ];
        var unknown = reports is null
            ? "the brokers have not listed their damaged replicas"
            : StopCheck.FindUnknownDamage([broker.Id], topics, reports);
        if (reasons.Count == 0 && unknown is not null)
        {
            return new Notice(Tone.Neutral, "It is unknown whether this broker can stop") { Items = [unknown] };
        }

        var notice =
            reasons.Count == 0
                ? new Notice(
                    Tone.Good,
                    "This broker can stop",
                    "The quorum and every topic that you may describe stay available without it."
                )
                : new Notice(
                    Tone.Warning,
                    "Stopping this broker would cause an outage",
                    reasons.Count > MaxReasons ? $"These are {MaxReasons} of {reasons.Count} reasons." : null
                );
        return notice with { Items = [.. reasons.Take(MaxReasons)], Command = visit.Format(new("cluster can-stop", $"{broker.Id}")) };
    }
}
