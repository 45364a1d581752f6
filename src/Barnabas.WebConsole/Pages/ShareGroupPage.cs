using Barnabas.Client;
using Barnabas.Client.Administering;
using Barnabas.WebConsole.Ui;
using Barnabas.WebConsole.Visitors;

namespace Barnabas.WebConsole.Pages;

/// <summary>
/// The part of a group's page that is specific to a share group. It shows no lag in time, because the stored state does not identify the
/// oldest unfinished record. Stateless.
/// </summary>
internal static class ShareGroupPage
{
    /// <summary>Formats the total lag of the partitions in which the group has acknowledged a record.</summary>
    public static Cell FormatLag(IReadOnlyDictionary<TopicPartition, ShareGroupOffset>? offsets)
    {
        if (offsets is null)
        {
            return Cell.Unknown;
        }

        var omitted = offsets.Values.Count(each => each.Lag is null);
        return omitted < offsets.Count ? StateCells.Lag(offsets.Values.Sum(each => each.Lag), hasExpired: false, omitted) : Cell.None;
    }

    public static async Task<Block?[]> CreateBlocksAsync(Visit visit, GroupInfo group)
    {
        var offsets = await visit.ReadAsync(new($"the offsets of group {group.Id}", $"Describe on group:{group.Id}"), token =>
            visit.Admin.ShareGroups.GetOffsetsAsync(group.Id, token)
        );
        var owners = group
            .Members.SelectMany(member => member.Partitions, (member, partition) => (member, partition))
            .ToLookup(each => each.partition, each => each.member.ClientId);
        var partitions = new Listing<TopicPartition>(
            visit,
            "partitions",
            (offsets?.Keys ?? []).Union(owners.Select(each => each.Key)).Order(),
            each => $"{each}",
            new("Topic", each => Links.Topic(each.Topic), each => each.Topic),
            new(Column.Number("Partition"), each => $"{each.Partition}", each => each.Partition),
            new("Clients", each => owners.Contains(each) ? Figures.List(owners[each]) : Cell.Muted("unassigned")),
            new(Column.Number("Start offset"), each => Figures.Exact(Find(each)?.StartOffset) ?? GetPlaceholder()),
            new(
                Column.Number("Lag"),
                each => Find(each)?.Lag is { } lag ? StateCells.Lag(lag, hasExpired: false) : GetPlaceholder(),
                each => Find(each)?.Lag
            )
        );
        return
        [
            new Tiles(
                new("Lag", FormatLag(offsets), "records neither accepted nor archived"),
                new("Members", Figures.Count(group.Members.Count))
            ),
            partitions.ToGrid(new("topics", "The group has no partition that you may describe.")),
        ];

        ShareGroupOffset? Find(TopicPartition partition) => offsets?.GetValueOrDefault(partition);

        Cell GetPlaceholder() => offsets is null ? Cell.Unknown : Cell.None;
    }
}
