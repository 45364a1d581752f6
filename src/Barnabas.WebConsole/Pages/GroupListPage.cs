using Barnabas.Client.Administering;
using Barnabas.Client.Administering.Statistics;
using Barnabas.WebConsole.Ui;
using Barnabas.WebConsole.Visitors;

namespace Barnabas.WebConsole.Pages;

/// <summary>
/// The list of groups. It sorts by the lag that the brokers sample, and reads the exact lag only for the groups on the page. Stateless.
/// </summary>
internal static class GroupListPage
{
    public static async Task<Page> CreateAsync(Visit visit)
    {
        var (groupsTask, summaryTask) = (visit.ReadGroupsAsync(), visit.ReadSummaryAsync());
        await Task.WhenAll(groupsTask, summaryTask);
        var sampled = summaryTask.Result?.Groups;
        IReadOnlyDictionary<string, GroupBacklog> exact = new Dictionary<string, GroupBacklog>();
        var listing = new Listing<GroupSummary>(
            visit, "groups", groupsTask.Result.OrderBy(group => group.Id, StringComparer.Ordinal), group => group.Id,
            new("Group", group => Links.Group(group.Id), group => group.Id),
            new("State", group => StateCells.Group(group.State), group => group.State),
            new("Type", group => $"{group.Kind}".ToLowerInvariant(), group => group.Kind),
            sampled is null
                ? null
                : new(Column.Number("Members"), group => Figures.Count(Find(group)?.MemberCount), group => Find(group)?.MemberCount),
            new("Topics", group => exact[group.Id].Partitions.Count == 0 ? Cell.None
                : Figures.List(exact[group.Id].Partitions.Select(each => each.Partition.Topic).Distinct())),
            sampled is null ? null : new("Trend", group => StateCells.Trend(Find(group))),
            new(Column.Number("Lag"), group => HasNoOffsets(group)
                ? Cell.None
                : StateCells.Lag(exact[group.Id].Records, exact[group.Id].HasExpired),
                sampled is null ? null : group => Find(group)?.Records),
            new(Column.Number("Behind"), group => HasNoOffsets(group)
                ? Cell.None
                : StateCells.LagTime(exact[group.Id].Records, exact[group.Id].Seconds),
                sampled is null ? null : group => Find(group)?.Seconds));
        exact = await visit.ReadBacklogsAsync([.. listing.Items.Select(group => group.Id)]);
        return new Page("Groups",
        [
            listing.ToGrid(new EmptyState("groups", "There is no group that you may describe. A consumer creates its group when it joins:")
            {
                Command = visit.Format(new ShellCommand("consume", "greetings").With("--group", "my-group")),
            }),
        ])
        {
            Badges = [Cell.Badge(Figures.Count(groupsTask.Result.Count)!)],
        };

        GroupLagSummary? Find(GroupSummary group) => sampled!.GetValueOrDefault(group.Id);

        bool HasNoOffsets(GroupSummary group) => exact[group.Id] is { Partitions.Count: 0, Unknown: UnknownReason.None };
    }
}
