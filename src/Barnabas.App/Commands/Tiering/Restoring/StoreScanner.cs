using System.Globalization;
using Barnabas.Base;
using Barnabas.Base.Seams;
using Barnabas.Broker.Tiering.Stores;
using Barnabas.Cluster.Tiering.Objects;
using Barnabas.Cluster.Tiering.Segments;
using Barnabas.Operations.Text;

namespace Barnabas.App.Commands.Tiering.Restoring;

/// <summary>Reads all catalogs and manifests, and adds the unusable segments to a plan's losses. Owned by the planner; blocks.</summary>
internal sealed class StoreScanner(IObjectStore store, StoreKeys keys, SegmentObjects objects, RestorePlan plan)
{
    private const int TopicIdLength = 22,
        MaxMissingCatalogs = 10_000;

    /// <summary>Returns the tiered partitions of the backup, and all others that have a catalog or that the operator names.</summary>
    public List<StoredPartition> Scan(HistoryChoices choices)
    {
        // A directory store shortens long names, so only the topic ID at the end of a folder's name identifies it.
        var root = keys.Prefix[..(keys.Prefix.LastIndexOf('/') + 1)];
        var lengths = store.List(root, name => name.Length > TopicIdLength && name[^(TopicIdLength + 1)] == '-').ToDictionary();
        var manifests = (
            from key in lengths.Keys
            let path = key[root.Length..].Split('/')
            where path is [{ Length: > TopicIdLength }, _, _] && key.EndsWith(SegmentObjects.ManifestSuffix, StringComparison.Ordinal)
            where key.StartsWith(keys.Prefix, StringComparison.Ordinal) || path[0].Length == DirectoryStore.MaxNameLength
            select (Key: key, Folder: path[0], Index: path[1], Name: path[2])
        ).ToList();
        var named = manifests
            .Select(each => (each.Folder, each.Index))
            .Distinct()
            .Select(each => ParseFolder(root + each.Folder, each.Index))
            .OfType<RemotePartition>()
            .Where(name => choices.Names(name.Topic));
        var partitions = ReadCatalogs([.. named]).ToDictionary(each => $"{each.Name.TopicId}/{each.Name.Index}");
        var results = ConcurrentRequests.Select(manifests, each =>
            Inspect(each.Key, each.Name, partitions.GetValueOrDefault($"{each.Folder[^TopicIdLength..]}/{each.Index}"), lengths)
        );
        foreach (var copies in results.Select(each => each.Copy).OfType<InspectedSegment>().GroupBy(copy => copy.Segment.Partition))
        {
            partitions[$"{copies.Key.TopicId}/{copies.Key.Index}"].Copies.AddRange(copies);
        }

        plan.Losses.AddRange(
            results
                .Where(each => each.Copy is null)
                .CountBy(each => each.Problem)
                .Select(each => $"{Wording.Count(each.Value, "segment")} {each.Key}")
        );
        return [.. partitions.Values];
    }

    private RemotePartition? ParseFolder(string folder, string number) =>
        folder.Length - TopicIdLength - 1 is var end
        && end > keys.Prefix.Length
        && Uuid.TryParse(folder[^TopicIdLength..], out var id)
        && ushort.TryParse(number, CultureInfo.InvariantCulture, out var index)
            ? new(folder[keys.Prefix.Length..end], id, index)
            : null;

    private IEnumerable<StoredPartition> ReadCatalogs(List<RemotePartition> named)
    {
        // A deleted topic returns only if the backup or the operator names it.
        var deleted = keys.ListDeletedTopics(store);
        deleted.ExceptWith(plan.Backup.Topics.Select(topic => topic.Id).Concat(named.Select(name => name.TopicId)).Select(id => $"{id}"));
        var listed = plan
            .LatestFolder.ListCatalogs()
            .Union(plan.Folder.ListCatalogs())
            .Where(id => !deleted.Contains($"{id.TopicId}"))
            .ToList();
        var cataloged = ConcurrentRequests
            .Select(listed, id =>
                (
                    id.TopicId,
                    id.Index,
                    Catalog: plan.LatestFolder.ReadCatalog(id.TopicId, id.Index) ?? plan.Folder.ReadCatalog(id.TopicId, id.Index)
                )
            )
            .Where(each => each.Catalog is not null)
            .ToDictionary(each => (each.TopicId, each.Index), each => each.Catalog!);

        // Even a corrupt catalog proves that its partition exists. A stray file, such as a copy named after a date, must not add millions.
        var counts = listed
            .GroupBy(id => id.TopicId, id => id.Index)
            .ToDictionary(
                topic => topic.Key,
                topic => topic.Where(index => index < topic.Count() + MaxMissingCatalogs).Append(0).Max() + 1
            );

        // A stray or copied folder must not change a topic that is known to be tiered, or give its ID a second name.
        var catalogedIds = cataloged.Keys.Select(key => key.TopicId).ToHashSet();
        named.RemoveAll(name =>
            catalogedIds.Contains(name.TopicId)
            || plan.Backup.Topics.Any(topic => topic.Id == name.TopicId && (topic.Retention is not null || topic.Name != name.Topic))
        );
        return from topic in cataloged
                .Select(each => (Name: each.Value.Topic, Id: each.Key.TopicId, Partitions: counts[each.Key.TopicId]))
                .Concat(
                    plan.Backup.Topics.Where(topic => topic.Retention is not null || named.Exists(name => name.TopicId == topic.Id))
                        .Select(topic => (topic.Name, topic.Id, topic.Partitions))
                )
                .Concat(named.Select(name => (Name: name.Topic, Id: name.TopicId, Partitions: name.Index + 1)))
                .OrderBy(topic => topic.Name, StringComparer.Ordinal)
                .ThenByDescending(topic => topic.Partitions)
                .DistinctBy(topic => topic.Id)
            from index in Enumerable.Range(0, topic.Partitions)
            select new StoredPartition(new(topic.Name, topic.Id, index), cataloged.GetValueOrDefault((topic.Id, index)));
    }

    private (InspectedSegment? Copy, string Problem) Inspect(
        string key,
        string name,
        StoredPartition? partition,
        Dictionary<string, long> lengths
    )
    {
        if (partition is null)
        {
            return (
                null,
                $"in {key[..^name.Length]}, which neither the backup nor a catalog lists as a tiered partition. "
                    + "If the whole topic is missing, try --history TOPIC=TIME"
            );
        }

        try
        {
            var copy = objects.Inspect(partition.Name, name, suffix => lengths.GetValueOrDefault(Path.ChangeExtension(key, suffix), -1));
            return copy.Origin.ClusterId is { } id && !plan.Lineage.Contains(id) ? (null, $"of the abandoned cluster {id}") : (copy, "");
        }
        catch (MalformedException e)
        {
            return (null, $"that is corrupt, {key}: {e.Message}");
        }
    }
}
