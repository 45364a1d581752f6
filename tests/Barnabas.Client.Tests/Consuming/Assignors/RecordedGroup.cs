using System.IO.Compression;
using Barnabas.Client.Consuming.Assignors;
using Barnabas.Shared;

namespace Barnabas.Client.Tests.Consuming.Assignors;

/// <summary>One line of groups.txt.gz. AssignorJudge.java documents the fields.</summary>
internal sealed class RecordedGroup
{
    private readonly List<string> _names = [];

    private RecordedGroup(string line)
    {
        Line = line;
        Fields = line.Split('|');
        var topics = new Dictionary<string, IReadOnlyList<IReadOnlyCollection<string>>>();
        foreach (var topic in Fields[0].Split(' ').Select(text => text.Split('=')))
        {
            _names.Add(topic[0]);
            topics.Add(
                topic[0],
                [.. topic[1].Split('.').Select(racks => racks.Replace("-", "").Select(rack => rack.ToString()).ToArray())]
            );
        }

        Group = new AssignorInput([.. Fields[1].Split(' ').Select(ParseMember)], topics);
    }

    public string Line { get; }

    public string[] Fields { get; }

    public AssignorInput Group { get; }

    public static IEnumerable<RecordedGroup> All()
    {
        using var file = File.OpenRead(Checkout.At("tests/Barnabas.Client.Tests/Consuming/Assignors/groups.txt.gz"));
        using var lines = new StreamReader(new GZipStream(file, CompressionMode.Decompress));
        while (lines.ReadLine() is { } line)
        {
            yield return new RecordedGroup(line);
        }
    }

    /// <summary>Formats an assignment as the file does.</summary>
    public string Format(List<TopicPartition>[] assigned) =>
        string.Join(
            ' ',
            assigned.Select(partitions =>
                string.Join(',', partitions.Select(at => $"{_names.IndexOf(at.Topic)}:{at.Partition}").Order(StringComparer.Ordinal))
            )
        );

    private GroupMember ParseMember(string text)
    {
        var words = text.Split('/');
        return new GroupMember(
            words[0],
            OrNull(words[1]),
            OrNull(words[2]),
            [.. Split(words[3]).Select(topic => _names[int.Parse(topic)])],
            [.. Split(words[4]).Select(at => new TopicPartition(_names[int.Parse(at.Split(':')[0])], int.Parse(at.Split(':')[1])))],
            int.Parse(words[5])
        );
    }

    private static string? OrNull(string text) => text.Length == 0 ? null : text;

    private static string[] Split(string text) => text.Split(',', StringSplitOptions.RemoveEmptyEntries);
}
