using Barnabas.Client.Administering;
using Barnabas.Operations.Statistics;
using Barnabas.Protocol;
using Barnabas.WebConsole.Ui;
using Barnabas.WebConsole.Visitors;

namespace Barnabas.WebConsole.Pages;

/// <summary>The list of topics. It sends a fixed number of requests, however many topics and groups exist. Stateless.</summary>
internal static class TopicListPage
{
    /// <summary>Whether a topic holds neither the state of the brokers nor that of the registry.</summary>
    public static bool IsApplicationTopic(TopicInfo topic) =>
        !topic.IsInternal && StateTopics.Find(topic.Name) is null or { IsConnector: true };

    public static async Task<Page> CreateAsync(Visit visit)
    {
        var topicsTask = visit.RequireTopicsAsync();
        var summaryTask = visit.ReadSummaryAsync();
        var dirsTask = visit.ReadLogDirsAsync();
        var tiersTask = ReadTiersAsync();
        var marksTask = ReadMarksAsync();
        var countsTask = ReadCountsAsync();
        var isStaleTask = visit.LacksControllerAsync();
        await Task.WhenAll(topicsTask, summaryTask, dirsTask, tiersTask, marksTask, countsTask, isStaleTask);
        var summary = summaryTask.Result;
        var tiers = tiersTask.Result;
        var sizes = new PartitionSizes(dirsTask.Result);
        var lags = (summary?.Groups.Values ?? []).SelectMany(group => group.Topics).ToLookup(lag => lag.Topic);
        var topics = (await visit.MarkAddingAsync(topicsTask.Result))
            .Where(topic => IsApplicationTopic(topic) || visit.Has("internal"))
            .ToList();
        var listing = new Listing<TopicInfo>(
            visit,
            "topics",
            topics,
            topic => topic.Name,
            new(
                "Topic",
                topic => Links.Topic(topic.Name) with { Detail = marksTask.Result.GetValueOrDefault(topic.Name) },
                topic => topic.Name
            ),
            new(
                "ISR",
                topic => isStaleTask.Result ? Cell.Unknown : StateCells.Replication(topic.Partitions),
                topic => -StateCells.CountUnhealthy(topic.Partitions)
            ),
            new(Column.Number("Partitions"), topic => Figures.Count(topic.Partitions.Count), topic => topic.Partitions.Count),
            new(Column.Number("Replicas"), topic => StateCells.ReplicationFactor(topic.Partitions), topic => CountReplicas(topic)),
            new(Column.Number("Records"), topic => Figures.Count(countsTask.Result[topic.Name]), topic => countsTask.Result[topic.Name]),
            new(
                Column.Number(tiers is null ? "Size" : "Local size"),
                topic => Figures.Bytes(sizes.Find(topic)),
                topic => sizes.Find(topic)
            ),
            tiers is null
                ? null
                : new(
                    Column.Number("Remote size"),
                    topic => tiers.Topics.ContainsKey(topic.Name) ? Figures.Bytes(tiers.FindRemoteBytes(topic.Name)) : Cell.None,
                    topic => tiers.FindRemoteBytes(topic.Name)
                ),
            summary is null
                ? null
                : new(Column.Number("Rate"), topic => Figures.Rate(GetRates(topic)?.RecordsIn), topic => GetRates(topic)?.RecordsIn),
            summary is null
                ? null
                : new(Column.Number("In"), topic => Figures.ByteRate(GetRates(topic)?.BytesIn), topic => GetRates(topic)?.BytesIn),
            summary is null ? null : new(Column.Number("Groups"), FormatGroups, topic => lags[topic.Name].Count()),
            summary is null ? null : new(Column.Number("Max lag"), FormatLag, topic => lags[topic.Name].Max(lag => lag.Records))
        );
        var grid = listing.ToGrid(
            new EmptyState("topics", "There is no topic that you may describe.")
            {
                Command = visit.Format(new("topic create", "greetings")),
            }
        );
        Link[] choices =
        [
            new("Application", visit.Link(("internal", null), ("page", null))) { IsCurrent = !visit.Has("internal") },
            new("All", visit.Link(("internal", 1), ("page", null))) { IsCurrent = visit.Has("internal") },
        ];
        return new Page(
            "Topics",
            [grid with { Choices = choices, Note = "Records counts offsets, including transaction markers and compacted records." }]
        )
        {
            Badges = [Cell.Badge(Figures.Count(topics.Count)!)],
            Actions = [Link.Change("Create topic", "create-topic", Tone.Accent)],
        };

        async Task<Dictionary<string, string>> ReadMarksAsync() => await MirrorsPage.ReadMarksAsync(visit, await topicsTask);

        async Task<Dictionary<string, long?>> ReadCountsAsync() => await RecordCounts.ReadAsync(visit, await topicsTask);

        async Task<TierReport?> ReadTiersAsync() => await summaryTask is { HasTieredTopics: true } ? await visit.ReadTiersAsync() : null;

        TopicRates? GetRates(TopicInfo topic) => summary!.GetRates(topic.Name, topic.Partitions.Select(each => each.Leader).OfType<int>());

        Cell FormatGroups(TopicInfo topic) =>
            lags[topic.Name].Count() is > 0 and var count
                ? Cell.Link(Figures.Count(count)!, Links.To("topic-groups", ("topic", topic.Name)))
            : summary!.Coverage.IsComplete ? Cell.None
            : Cell.Unknown;

        Cell FormatLag(TopicInfo topic) =>
            !lags.Contains(topic.Name)
                ? FormatGroups(topic)
                : StateCells.Lag(
                    lags[topic.Name].All(lag => lag.Records is not null) ? lags[topic.Name].Max(lag => lag.Records) : null,
                    hasExpired: false,
                    lags[topic.Name].Max(lag => lag.Uncommitted)
                );
    }

    private static int? CountReplicas(TopicInfo topic) => topic.Partitions.Max(partition => (int?)partition.ReplicationFactor);
}
