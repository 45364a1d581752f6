using System.Globalization;
using System.Text;
using Barnabas.Base;
using Barnabas.Base.Seams;

namespace Barnabas.Log.Directories;

/// <summary>The <c>meta.properties</c> file, which identifies the owner of a log directory. Immutable.</summary>
/// <param name="ClusterId">The 22-character cluster ID.</param>
/// <param name="NodeId">The ID of the broker or controller.</param>
/// <param name="DirectoryId">The directory ID, or null in files written before Kafka 3.7.</param>
public sealed record MetaProperties(string ClusterId, int NodeId, Uuid? DirectoryId)
{
    public const string FileName = "meta.properties";

    /// <summary>
    /// Reads a directory's file, or returns null if there is none. Throws <see cref="LogDirectoryException"/> if it is invalid.
    /// </summary>
    public static MetaProperties? Read(IDisk disk, string directoryPath)
    {
        var path = Path.Join(directoryPath, FileName);
        if (!disk.FileExists(path))
        {
            return null;
        }

        var values = Parse(Encoding.Latin1.GetString(SmallFile.Read(disk, path)));
        var version = values.GetValueOrDefault("version");
        if (version != "1")
        {
            throw new LogDirectoryException(
                $"{path} has version '{version}', but only version 1 (KRaft) can be read; migrate a ZooKeeper cluster to KRaft first"
            );
        }

        if (
            !values.TryGetValue("cluster.id", out var clusterId)
            || !values.TryGetValue("node.id", out var node)
            || !int.TryParse(node, NumberStyles.None, CultureInfo.InvariantCulture, out var nodeId)
        )
        {
            throw new LogDirectoryException(
                $"{path} lacks a cluster.id or a numeric node.id; restore the values that the directory was formatted with"
            );
        }

        if (clusterId.Length == 0)
        {
            throw new LogDirectoryException($"{path} has an empty cluster.id; restore the ID that the cluster was formatted with");
        }

        if (!values.TryGetValue("directory.id", out var text))
        {
            return new MetaProperties(clusterId, nodeId, null);
        }

        return Uuid.TryParse(text, out var id)
            ? new MetaProperties(clusterId, nodeId, id)
            : throw new LogDirectoryException(
                $"{path} has an invalid directory.id '{text}'; restore the ID that the directory was formatted with"
            );
    }

    /// <summary>Replaces the directory's file atomically.</summary>
    public void Write(IDisk disk, string directoryPath)
    {
        var id = DirectoryId is { } known ? $"directory.id={known}\n" : "";
        var text = $"#\ncluster.id={ClusterId}\n{id}node.id={NodeId.ToString(CultureInfo.InvariantCulture)}\nversion=1\n";
        SmallFile.Replace(disk, Path.Join(directoryPath, FileName), Encoding.Latin1.GetBytes(text));
    }

    /// <summary>
    /// Parses the subset of Java's properties format that this file uses: comments, '=' or ':' separators, and backslash escapes.
    /// </summary>
    private static Dictionary<string, string> Parse(string text)
    {
        var values = new Dictionary<string, string>(StringComparer.Ordinal);
        foreach (var raw in text.Split('\n'))
        {
            var line = raw.Trim();
            var separator = line.AsSpan().IndexOfAny('=', ':');
            if (separator > 0 && line[0] is not ('#' or '!'))
            {
                values[line[..separator].TrimEnd()] = line[(separator + 1)..].Trim().Replace("\\", "", StringComparison.Ordinal);
            }
        }

        return values;
    }
}
