using System.Globalization;
using System.Runtime.ExceptionServices;
using Barnabas.Base;
using Barnabas.Base.Seams;
using Barnabas.Log.Journal;

namespace Barnabas.Log.Directories;

/// <summary>Lists the partitions in a log directory. Stateless; blocks.</summary>
internal static class DirectoryListing
{
    internal const string DeletedSuffix = "-delete",
        StraySuffix = "-stray",
        FutureSuffix = "-future";
    private const int MaxNameLength = 255,
        MinConcurrentReads = 256;

    internal readonly record struct Contents(
        IReadOnlyList<PartitionDirectory> Partitions,
        IReadOnlyList<PartitionDirectory> Futures,
        IReadOnlyList<string> PendingDeletions,
        IReadOnlyList<PartitionDirectory> Strays
    );

    /// <summary>
    /// Returns the partition, future, deleted and stray directories. Files are ignored. Any other subdirectory causes a
    /// <see cref="LogDirectoryException"/>.
    /// </summary>
    internal static Contents Read(IDisk disk, string path, Action<int, Action<int>>? forEach)
    {
        var partitions = new List<PartitionDirectory>();
        var futures = new List<PartitionDirectory>();
        var pendingDeletions = new List<string>();
        var strays = new List<PartitionDirectory>();
        var topic = "";
        foreach (var entry in disk.List(path))
        {
            var full = Path.Join(path, entry.Name);
            if (!entry.IsDirectory || IsIgnored(entry.Name))
            {
                continue;
            }

            if (entry.Name.EndsWith(StraySuffix, StringComparison.Ordinal))
            {
                if (TopicPartition.TryParse(entry.Name[..Math.Max(0, entry.Name.LastIndexOf('.'))], out var name))
                {
                    strays.Add(new PartitionDirectory(name, null, full));
                }
            }
            else if (entry.Name.EndsWith(DeletedSuffix, StringComparison.Ordinal))
            {
                pendingDeletions.Add(full);
            }
            else if (TopicPartition.TryParse(StripFutureSuffix(entry.Name), out var partition))
            {
                var list = entry.Name.EndsWith(FutureSuffix, StringComparison.Ordinal) ? futures : partitions;
                topic = partition.Topic == topic ? topic : partition.Topic; // The partitions of a topic share one string.
                list.Add(new PartitionDirectory(partition with { Topic = topic }, null, full));
            }
            else
            {
                throw new LogDirectoryException(
                    $"{full} is not named TOPIC-PARTITION; move it elsewhere, "
                        + $"because a log directory may contain only partition directories"
                );
            }
        }

        return new Contents(ReadTopicIds(disk, partitions, forEach), ReadTopicIds(disk, futures, null), pendingDeletions, strays);
    }

    /// <summary>
    /// Returns a name such as <c>orders-3.0123456789abcdef0123456789abcdef-delete</c>. The topic is shortened to fit the file
    /// system's limit.
    /// </summary>
    internal static string CreateUniqueName(TopicPartition partition, Uuid unique, string suffix)
    {
        var tail = string.Create(CultureInfo.InvariantCulture, $"-{partition.Partition}.{unique.High:x16}{unique.Low:x16}{suffix}");
        return partition.Topic[..Math.Min(partition.Topic.Length, MaxNameLength - tail.Length)] + tail;
    }

    private static PartitionDirectory[] ReadTopicIds(IDisk disk, List<PartitionDirectory> listed, Action<int, Action<int>>? forEach)
    {
        if (forEach is null || listed.Count < MinConcurrentReads)
        {
            return [.. listed.Select(found => ReadPartitionDirectory(disk, found.Partition, found.Path))];
        }

        var read = new PartitionDirectory[listed.Count];
        ExceptionDispatchInfo? failure = null;
        forEach(listed.Count, i =>
        {
            try
            {
                read[i] = failure is null ? ReadPartitionDirectory(disk, listed[i].Partition, listed[i].Path) : listed[i];
            }
            catch (IOException e)
            {
                failure = ExceptionDispatchInfo.Capture(e);
            }
        });
        failure?.Throw();
        return read;
    }

    private static PartitionDirectory ReadPartitionDirectory(IDisk disk, TopicPartition partition, string path)
    {
        try
        {
            var topicId = PartitionMetadataFile.Read(disk, path, out var isCorrupt);
            return new PartitionDirectory(
                partition,
                topicId,
                path,
                isCorrupt
                    ? $"{path} has a corrupt partition.metadata, so its topic is unknown. The directory is unchanged; "
                        + $"write the topic ID into the "
                        + "file or move the directory elsewhere, then restart the broker"
                    : null
            );
        }
        catch (DiskAccessException e)
        {
            return new PartitionDirectory(partition, null, path, PartitionDirectory.FormatAccessError(path, e));
        }
    }

    /// <summary>
    /// Returns the TOPIC-PARTITION part of a future directory's name. If the topic was shortened, the topic ID does not match, and the
    /// directory becomes a stray.
    /// </summary>
    private static string StripFutureSuffix(string name) =>
        name.EndsWith(FutureSuffix, StringComparison.Ordinal) && name.LastIndexOf('.') is > 0 and var dot ? name[..dot] : name;

    private static bool IsIgnored(string name) =>
        name is "lost+found" or "remote-log-index-cache" or JournalFormat.DirectoryName or LogDirectory.TieringName;
}
