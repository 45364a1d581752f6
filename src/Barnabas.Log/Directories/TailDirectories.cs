using System.Globalization;
using Barnabas.Base;
using Barnabas.Base.Seams;
using Barnabas.Log.Segments;

namespace Barnabas.Log.Directories;

/// <summary>Committed records that a follower has to truncate, and the directory that keeps them.</summary>
/// <param name="Partition">The partition. After a restart, a very long topic name is shortened.</param>
/// <param name="Path">The directory.</param>
/// <param name="FirstOffset">The first offset.</param>
/// <param name="HighWatermark">The follower's high watermark before the truncation.</param>
public sealed record KeptTail(TopicPartition Partition, string Path, long FirstOffset, long HighWatermark)
{
    /// <summary>Whether some of the records are not in the directory, because their segment had lost them.</summary>
    public bool IsIncomplete { get; init; }

    /// <summary>Why the copy, and so the truncation, has to wait, or null.</summary>
    public string? Error { get; init; }
}

/// <summary>
/// Names and reads the directories of truncated records in a log directory. They end in <c>-stray</c>, which Kafka ignores, and have no
/// <c>partition.metadata</c>, so they are never restored. Immutable; its methods block, and may throw <see cref="IOException"/>.
/// </summary>
public sealed class TailDirectories
{
    /// <summary>The file that is being written. Only a whole copy gets a segment's name.</summary>
    internal const string PartialName = "copy.tmp";

    /// <summary>The empty file that records <see cref="KeptTail.IsIncomplete"/>.</summary>
    internal const string IncompleteName = "incomplete";

    // The unique part of a name has the high watermark in 16 hexadecimal digits, this marker, and the history in 8.
    private const string Marker = "7461696c";
    private static readonly Range HighWatermarkDigits = ^38..^22,
        MarkerDigits = ^22..^14;

    private readonly string _root;

    internal TailDirectories(IDisk disk, string root, IEnumerable<PartitionDirectory> strays)
    {
        (Disk, _root) = (disk, root);
        Found = [.. strays.Where(stray => ParseHighWatermark(stray.Path) >= 0)];
    }

    /// <summary>The directories that existed at startup.</summary>
    public IReadOnlyList<PartitionDirectory> Found { get; }

    internal IDisk Disk { get; }

    /// <summary>Returns what a directory holds now, or null if it has no segment.</summary>
    public KeptTail? Read(TopicPartition partition, string path)
    {
        var entries = Disk.DirectoryExists(path) ? Disk.List(path) : [];
        foreach (var entry in entries)
        {
            if (SegmentNames.TryParse(entry.Name, SegmentNames.Data, out var firstOffset))
            {
                return new(partition, path, firstOffset, ParseHighWatermark(path))
                {
                    IsIncomplete = entries.Any(each => each.Name == IncompleteName),
                };
            }
        }

        return null;
    }

    /// <summary>Deletes the unfinished file of an interrupted copy, and the directory if nothing else is in it.</summary>
    public void RemovePartial(string path)
    {
        if (Disk.DirectoryExists(path))
        {
            Disk.Delete(Path.Join(path, PartialName));
            if (Disk.List(path).Count == 0)
            {
                Remove(path);
            }
        }
    }

    /// <summary>Deletes a directory with its records.</summary>
    public void Remove(string path)
    {
        Disk.DeleteDirectory(path);
        Disk.SyncDirectory(_root);
    }

    /// <summary>Returns the path for a new directory. Never blocks.</summary>
    internal string GetPath(TopicPartition partition, uint history, long highWatermark)
    {
        var unique = new Uuid((ulong)highWatermark, (Convert.ToUInt64(Marker, 16) << 32) | history);
        return Path.Join(_root, DirectoryListing.CreateUniqueName(partition, unique, DirectoryListing.StraySuffix));
    }

    /// <summary>Returns the directory that has the later records of the same history, or else <paramref name="newPath"/>.</summary>
    internal string FindStarted(TopicPartition partition, string newPath)
    {
        var name = Path.GetFileName(newPath);
        var (prefix, suffix) = (name[..HighWatermarkDigits.Start], name[HighWatermarkDigits.End..]);
        return Disk.List(_root, each => each.Length == name.Length && each.StartsWith(prefix) && each.EndsWith(suffix))
            .Select(entry => Path.Join(_root, entry.Name))
            .FirstOrDefault(path => Read(partition, path) is not null)
            ?? newPath;
    }

    private static long ParseHighWatermark(string path) =>
        path.Length > HighWatermarkDigits.Start.Value
        && path[MarkerDigits] == Marker
        && long.TryParse(path[HighWatermarkDigits], NumberStyles.AllowHexSpecifier, CultureInfo.InvariantCulture, out var offset)
            ? offset
            : -1;
}
