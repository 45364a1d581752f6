using System.Globalization;
using System.Text;
using Barnabas.Base.Seams;
using Barnabas.Log;
using Barnabas.Log.Directories;

namespace Barnabas.Cluster.Repair;

/// <summary>
/// The file <c>barnabas-scrub</c> of a log directory, with which a restart continues a pass of the scrubber, and finds the known corruption
/// again. It exists only while it has something to remember. Kafka and earlier releases ignore it. Stateless; blocks.
/// </summary>
internal sealed class ScrubFile(IDisk disk, string directory)
{
    private const string Next = "next",
        Corrupt = "corrupt";

    private readonly string _path = Path.Join(directory, "barnabas-scrub");

    /// <summary>Returns where the pass continues, and the corrupt places. Invalid lines are ignored, because all are only hints.</summary>
    public (PartitionOffset? Next, List<PartitionOffset> Corrupt) Load()
    {
        var lines = disk.FileExists(_path) ? Encoding.UTF8.GetString(SmallFile.Read(disk, _path)).Split('\n') : [];
        return (Parse(lines, Next).Cast<PartitionOffset?>().FirstOrDefault(), [.. Parse(lines, Corrupt)]);
    }

    public void Store(PartitionOffset? next, IEnumerable<PartitionOffset> corrupt)
    {
        var text = (next is { } place ? Format(Next, place) : "") + string.Concat(corrupt.Select(each => Format(Corrupt, each)));
        if (text.Length > 0)
        {
            SmallFile.Replace(disk, _path, Encoding.UTF8.GetBytes(text));
        }
        else if (disk.FileExists(_path))
        {
            disk.Delete(_path);
        }
    }

    private static string Format(string kind, PartitionOffset place) =>
        string.Create(CultureInfo.InvariantCulture, $"{kind} {place.Partition} {place.Offset}\n");

    private static IEnumerable<PartitionOffset> Parse(string[] lines, string kind)
    {
        foreach (var line in lines)
        {
            if (
                line.Split(' ') is [var first, var name, var number]
                && first == kind
                && TopicPartition.TryParse(name, out var partition)
                && long.TryParse(number, NumberStyles.None, CultureInfo.InvariantCulture, out var offset)
            )
            {
                yield return new PartitionOffset(partition, offset);
            }
        }
    }
}
