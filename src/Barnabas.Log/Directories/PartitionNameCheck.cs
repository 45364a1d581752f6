using Barnabas.Base;
using Barnabas.Base.Seams;
using Barnabas.Log.Segments;

namespace Barnabas.Log.Directories;

/// <summary>Keeps a partition from taking a name in a log directory that is not available to it. Owned by one thread; blocks.</summary>
internal sealed class PartitionNameCheck(IDisk disk, string root)
{
    private HashSet<string>? _listed;

    /// <summary>Returns whether the directory exists. Without a topic ID, the name must be unused.</summary>
    /// <exception cref="PartitionNameException">The name is reserved, or the directory belongs to another topic.</exception>
    internal bool Verify(string name, TopicPartition partition, Uuid? topicId)
    {
        var path = Path.Join(root, name);
        if (disk.IsReservedName(name))
        {
            throw new PartitionNameException(partition, $"{path} names a device on Windows: delete the topic, and choose another name");
        }

        var exists = disk.DirectoryExists(path);
        if (exists && !(topicId is { } id && CanAdopt(name, path, id)))
        {
            throw new PartitionNameException(
                partition,
                $"{path} already holds another log. If the names of two topics differ only in letter case, this disk "
                    + "cannot store both: delete the new topic, and choose another name. Otherwise, move the directory elsewhere"
            );
        }

        return exists;
    }

    // An interrupted creation leaves a directory without records, which the retry adopts. The spelling must match too, because the next
    // startup takes the topic's name from it.
    private bool CanAdopt(string name, string path, Uuid topicId)
    {
        var isOwn = PartitionMetadataFile.Read(disk, path, out _) is { } stored
            ? stored == topicId
            : !disk.List(path).Any(entry => entry.Length > 0 && SegmentNames.TryParse(entry.Name, SegmentNames.Data, out _));
        return isOwn && (_listed ??= [.. disk.List(root).Select(entry => entry.Name)]).Contains(name);
    }
}
