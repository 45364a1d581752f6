using Barnabas.Client.Administering;
using Barnabas.Operations.Statistics;
using Barnabas.Operations.Text;
using Barnabas.WebConsole.Ui;
using Barnabas.WebConsole.Visitors;

namespace Barnabas.WebConsole.Pages;

/// <summary>
/// The list of groups. It shows the lag that the brokers sample. It reads offsets and records only for those groups on the page that have
/// no sample, which on Apache Kafka are all. Stateless.
/// </summary>
internal static class GroupListPage
{
    public static async Task<Page> CreateAsync(Visit visit)
    {
        var groupsTask = visit.ReadGroupsAsync();
        var summaryTask = visit.ReadSummaryAsync();
        await Task.WhenAll(groupsTask, summaryTask);
        var samples = summaryTask.Result?.Groups;
        var lags = new Dictionary<string, Lag>();
        var listing = new Listing<GroupSummary>(
            visit,
            "groups",
            groupsTask.Result.OrderBy(group => group.Id, StringComparer.Ordinal),
            group => group.Id,
            new("Group", group => Links.Group(group.Id), group => group.Id),
            new("State", group => StateCells.Group(group.State), group => group.State),
            new("Type", group => $"{group.Kind}".ToLowerInvariant(), group => group.Kind),
            samples is null
                ? null
                : new(Column.Number("Members"), group => Figures.Count(Find(group)?.MemberCount), group => Find(group)?.MemberCount),
            new("Topics", group => lags[group.Id].Topics),
            samples is null ? null : new("Trend", group => StateCells.Trend(Find(group))),
            new(Column.Number("Lag"), group => lags[group.Id].Records, samples is null ? null : group => Find(group)?.Records),
            new(Column.Number("Behind"), group => lags[group.Id].Time, samples is null ? null : group => Find(group)?.Seconds)
        );
        foreach (var sample in listing.Items.Select(Find).Where(sample => sample is { Records: not null, Seconds: not null }))
        {
            lags[sample!.Id] = Format(
                [.. sample.Topics.Select(each => each.Topic)],
                sample.Records,
                sample.Seconds,
                sample.HasExpired,
                sample.Uncommitted
            );
        }

        var shares = listing.Items.Where(group => group.Kind == GroupKind.Share).Select(group => group.Id).ToList();
        var backlogs = visit.ReadBacklogsAsync([.. listing.Items.Select(group => group.Id).Except(lags.Keys).Except(shares)]);
        var progress =
            shares.Count == 0
                ? null
                : await visit.ReadAsync(new($"the offsets of the groups {Figures.List(shares)}", "Describe on the groups"), token =>
                    visit.Admin.ShareGroups.TryGetOffsetsAsync(shares, visit.Admin.Calls.Begin(token))
                );
        foreach (var id in shares)
        {
            var offsets = progress?.GetValueOrDefault(id) is { Failure: null } found ? found.Value : null;
            var topics = Figures.List(
                offsets?.Keys.Select(each => each.Topic).Distinct().Order(StringComparer.Ordinal) ?? Enumerable.Empty<string>()
            );
            lags[id] = new(topics is "" ? Cell.None : topics, ShareGroupPage.FormatLag(offsets), Cell.None);
        }

        foreach (var (id, exact) in await backlogs)
        {
            lags[id] = exact is { Partitions.Count: 0, Unknown: UnknownReason.None }
                ? new(Cell.None, Cell.None, Cell.None)
                : Format(
                    [.. exact.Partitions.Select(each => each.Partition.Topic).Distinct()],
                    exact.Records,
                    exact.Seconds,
                    exact.HasExpired,
                    exact.Uncommitted.Count
                );
        }

        var empty = new EmptyState("groups", "There is no group that you may describe. A consumer creates its group when it joins:")
        {
            Command = visit.Format(new ShellCommand("consume", "greetings").With("--group", "my-group")),
        };
        return new Page("Groups", [listing.ToGrid(empty)]) { Badges = [Cell.Badge(Figures.Count(groupsTask.Result.Count)!)] };

        GroupLagSummary? Find(GroupSummary group) => samples?.GetValueOrDefault(group.Id);
    }

    private static Lag Format(List<string> topics, long? records, double? seconds, bool hasExpired, int uncommitted) =>
        new(
            topics.Count == 0 ? Cell.Unknown : Figures.List(topics),
            StateCells.Lag(records, hasExpired, uncommitted),
            StateCells.LagTime(records, seconds)
        );

    private sealed record Lag(Cell Topics, Cell Records, Cell Time);
}
