using Barnabas.Client;
using Barnabas.Client.Administering;
using Barnabas.Operations.Statistics;
using Barnabas.WebConsole.Ui;
using Barnabas.WebConsole.Visitors;

namespace Barnabas.WebConsole.Pages;

/// <summary>A group: its lag over time and by partition, and its members. Stateless.</summary>
internal static class GroupPage
{
    private const int MaxMembers = 200;

    public static async Task<Page> CreateAsync(Visit visit)
    {
        var id = visit.Require("group");
        var charts = HistoryCharts.DrawGroupAsync(visit, id);
        var group = await visit.RequireGroupAsync();
        var backlogs = visit.ReadBacklogsAsync(
            [id],
            [.. group.Members.SelectMany(each => each.Partitions).Select(each => each.Topic).Distinct()]
        );
        await Task.WhenAll(charts, backlogs);
        var blocks =
            group.Kind == GroupKind.Share
                ? await ShareGroupPage.CreateBlocksAsync(visit, group)
                : CreateBlocks(visit, group, backlogs.Result[id], charts.Result);
        return new Page(id, [.. blocks, ListMembers(group)])
        {
            Parent = new("Groups", "groups"),
            Badges = [StateCells.Group(group.State), Cell.Muted($"{group.Kind} group".ToLowerInvariant())],
            RefreshSeconds = HistoryCharts.GetRefreshSeconds(visit),
            Actions =
            [
                Link.Change("Delete group", Links.To("delete-group", ("group", id)), Tone.Danger),
                Link.Change("Reset offsets", Links.To("reset-offsets", ("group", id)), Tone.Accent),
            ],
        };
    }

    private static Block?[] CreateBlocks(Visit visit, GroupInfo group, GroupBacklog backlog, Block? charts)
    {
        var hasOffsets = backlog.Partitions.Count + backlog.Uncommitted.Count > 0 || backlog.Unknown != UnknownReason.None;
        var tiles = new Tiles(
            new(
                "Lag",
                hasOffsets ? StateCells.Lag(backlog.Records, hasExpired: false, backlog.Uncommitted.Count) : Cell.None,
                hasOffsets ? "unread records" : "no committed offset"
            ),
            new("Behind", hasOffsets ? StateCells.LagTime(backlog.Records, backlog.Seconds) : Cell.None, "age of the oldest unread record"),
            new("Members", Figures.Count(group.Members.Count)),
            new(
                "Assignor",
                group.Assignor.Length > 0 ? group.Assignor : Cell.None,
                group.Epoch is { } epoch ? $"group epoch {epoch}" : null
            )
        );
        return [Explain(visit, backlog), tiles, charts, ListPartitions(visit, group, backlog)];
    }

    private static Notice? Explain(Visit visit, GroupBacklog backlog) =>
        backlog.HasExpired
            ? new Notice(
                Tone.Warning,
                "Records expired unread",
                $"Retention deleted {Figures.Count(backlog.Partitions.Sum(each => each.ExpiredOffsets))} offsets before the group "
                    + $"reached them."
            )
        : backlog.Partitions.FirstOrDefault(each => each.Unknown == UnknownReason.NoPermission) is { } denied
            ? new Notice(
                Tone.Neutral,
                "Cannot show the lag in time",
                $"{visit.Visitor.Principal} needs Read on topic:{denied.Partition.Topic}."
            )
        : null;

    private static Grid ListPartitions(Visit visit, GroupInfo group, GroupBacklog backlog)
    {
        var owners = group
            .Members.SelectMany(member => member.Partitions, (member, partition) => (member, partition))
            .ToLookup(each => each.partition, each => each.member);
        var lags = backlog.Partitions.ToDictionary(each => each.Partition);
        var uncommitted = backlog.Uncommitted.ToHashSet();
        return new Listing<TopicPartition>(
            visit,
            "partitions",
            lags.Keys.Union(owners.Select(each => each.Key)).Union(uncommitted).Order(),
            each => $"{each}",
            new("Topic", each => Links.Topic(each.Topic), each => each.Topic),
            new(Column.Number("Partition"), each => $"{each.Partition}", each => each.Partition),
            new("Client", each =>
                owners.Contains(each) ? Figures.List(owners[each].Select(member => member.ClientId)) : Cell.Muted("unassigned")
            ),
            new(Column.Number("Committed"), each =>
                Format(each, lag =>
                    Cell.Link(
                        Figures.Exact(lag.Committed)!,
                        Links.To("records", ("topic", each.Topic), ("partition", each.Partition), ("from", "offset"), ("at", lag.Committed))
                    )
                )
            ),
            new(Column.Number("End offset"), each => Format(each, lag => Figures.Exact(lag.End))),
            new(
                Column.Number("Lag"),
                each =>
                    uncommitted.Contains(each) ? Cell.Unknown : Format(each, lag => StateCells.Lag(lag.Records, lag.ExpiredOffsets > 0)),
                each => lags.GetValueOrDefault(each)?.Records
            ),
            new(
                Column.Number("Behind"),
                each => Format(each, lag => StateCells.LagTime(lag.Records, lag.Seconds)),
                each => lags.GetValueOrDefault(each)?.Seconds
            )
        ).ToGrid(new("topics", "The group has no assigned partition and no committed offset that you may describe."));

        Cell Format(TopicPartition partition, Func<PartitionBacklog, Cell> format) =>
            lags.TryGetValue(partition, out var lag) ? format(lag)
            : backlog.Unknown == UnknownReason.None ? Cell.None
            : Cell.Unknown;
    }

    private static string? DescribeTasks(StreamsMemberInfo? member) =>
        member is null or { ActiveTasks: [], StandbyTasks: [] }
            ? null
            : "tasks "
                + Figures.List(
                    member.ActiveTasks.Select(task => $"{task}").Concat(member.StandbyTasks.Select(task => $"{task} (standby)"))
                );

    private static Grid ListMembers(GroupInfo group) =>
        new(
            "Members",
            ["Client", "Host", "Assignment"],
            [
                .. group
                    .Members.OrderBy(member => member.Id, StringComparer.Ordinal)
                    .Take(MaxMembers)
                    .Select(
                        Cell[] (member) =>
                            [
                                new Cell(member.ClientId) { Detail = member.InstanceId ?? member.Id },
                                Cell.Code(member.Host.TrimStart('/')),
                                StateCells.Partitions(member.Partitions) with
                                {
                                    Detail = DescribeTasks(member.Streams),
                                },
                            ]
                    ),
            ]
        )
        {
            Empty = new("clients", "No consumer is connected."),
            Note =
                group.Members.Count > MaxMembers
                    ? $"'barnabas group describe' lists all {Figures.Count(group.Members.Count)} members."
                    : null,
        };
}
