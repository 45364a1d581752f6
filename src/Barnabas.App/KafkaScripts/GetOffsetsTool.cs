using System.Globalization;
using Barnabas.App.Output;
using Barnabas.Client;

namespace Barnabas.App.KafkaScripts;

/// <summary><c>kafka-get-offsets</c>: prints the offset of each partition at a time. Stateless.</summary>
internal static class GetOffsetsTool
{
    /// <summary>The names of the special timestamps -1, -2 and so on.</summary>
    private static readonly string[] Times =
    [
        "latest",
        "earliest",
        "max-timestamp",
        "earliest-local",
        "latest-tiered",
        "earliest-pending-upload",
    ];

    public static KafkaTool Create() =>
        new(
            "kafka-get-offsets",
            "bootstrap-server= command-config= topic= partitions= topic-partitions= time= exclude-internal-topics",
            new Dictionary<string, string>(),
            RunAsync
        );

    private static async Task<int> RunAsync(ToolOptions arguments, TextWriter output, CancellationToken token)
    {
        var time = ParseTime(arguments.GetValue("time") ?? Times[0]);
        var filters = ParseFilters(arguments);
        var admin = arguments.CreateAdmin();
        await using var _ = admin.ConfigureAwait(false);
        var partitions = (
            from topic in await admin.Topics.ListAsync(token).ConfigureAwait(false)
            where !topic.IsInternal || !arguments.Has("exclude-internal-topics")
            let ranges = filters.FindAll(filter => filter.Topics.Matches(topic.Name))
            from partition in topic.Partitions
            where ranges.Exists(range => partition.Partition >= range.First && partition.Partition < range.End)
            select (Name: new TopicPartition(topic.Name, partition.Partition), IsOnline: partition.Leader is not null)
        ).ToList();
        if (partitions.Count == 0)
        {
            throw new ArgumentException("the filters select no partition; check the topic names and partition numbers");
        }

        foreach (var (name, _) in partitions.Where(each => !each.IsOnline))
        {
            ErrorOutput.Report($"Skip getting offsets for topic-partition {name} due to error: the partition has no leader");
        }

        var offsets = await admin
            .Calls.FindOffsetsAsync(
                partitions.Where(each => each.IsOnline).ToDictionary(each => each.Name, _ => time),
                admin.Calls.Begin(token)
            )
            .ConfigureAwait(false);

        // Kafka's tool sorts by text, so partition 10 precedes partition 2.
        foreach (var (name, found) in offsets.Where(each => each.Value.Offset >= 0).OrderBy(each => $"{each.Key}", StringComparer.Ordinal))
        {
            output.WriteLine($"{name.Topic}:{name.Partition}:{found.Offset}");
        }

        return 0;
    }

    private static long ParseTime(string text) =>
        Array.IndexOf(Times, text) is >= 0 and var index ? -1 - index
        : long.TryParse(text, NumberStyles.AllowLeadingSign, CultureInfo.InvariantCulture, out var time) && time >= -Times.Length ? time
        : throw new ArgumentException($"--time {text}: expected milliseconds since 1970, or one of {string.Join(", ", Times)}");

    private static List<(TopicFilter Topics, int First, long End)> ParseFilters(ToolOptions arguments)
    {
        if (arguments.GetValue("topic-partitions") is { } rules)
        {
            return arguments.Has("topic") || arguments.Has("partitions")
                ? throw new ArgumentException("--topic-partitions already selects both; remove --topic and --partitions")
                : [.. rules.Split(',').Select(ParseRule)];
        }

        var topics = new TopicFilter(arguments.GetValue("topic") ?? ".*");
        return arguments.GetValue("partitions") is not { Length: > 0 } list
            ? [(topics, 0, long.MaxValue)]
            :
            [
                .. list.Split(',')
                    .Select(item => ParseNumber(item, $"--partitions {list}"))
                    .Select(number => (topics, number, number + 1L)),
            ];
    }

    // A rule is TOPIC, TOPIC:N or TOPIC:FIRST-END. The topic and both bounds are optional.
    private static (TopicFilter Topics, int First, long End) ParseRule(string rule)
    {
        var parts = rule.Split(':', 2);
        var context = $"--topic-partitions {rule}";
        var topics = new TopicFilter(parts[0].Length > 0 ? parts[0] : ".*");
        return (parts.ElementAtOrDefault(1) ?? "").Split('-', 2) switch
        {
            [var first, var end] => (
                topics,
                first.Length > 0 ? ParseNumber(first, context) : 0,
                end.Length > 0 ? ParseNumber(end, context) : long.MaxValue
            ),
            [{ Length: > 0 } only] => (topics, ParseNumber(only, context), ParseNumber(only, context) + 1L),
            _ => (topics, 0, long.MaxValue),
        };
    }

    private static int ParseNumber(string text, string context) =>
        int.TryParse(text, NumberStyles.None, CultureInfo.InvariantCulture, out var number)
            ? number
            : throw new ArgumentException($"{context}: '{text}' is not a partition number");
}
