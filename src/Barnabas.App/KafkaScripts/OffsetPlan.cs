using System.Globalization;
using System.Xml;
using Barnabas.App.Records;
using Barnabas.Base;
using Barnabas.Client;
using Barnabas.Client.Administering;

namespace Barnabas.App.KafkaScripts;

/// <summary><c>kafka-consumer-groups --reset-offsets</c>: computes and applies new offsets. Stateless.</summary>
internal static class OffsetPlan
{
    /// <summary>The options that select the new offsets.</summary>
    public static IReadOnlyList<string> Places => ["to-earliest", "to-latest", "to-current", "to-offset", "shift-by", "to-datetime", "by-duration", "from-file"];

    /// <summary>Creates the action for the command line.</summary>
    /// <exception cref="ArgumentException">The options are missing or conflict.</exception>
    public static GroupAction Reset(ToolOptions given)
    {
        var place = given.Action([.. Places]);
        if (place != "from-file" && given.Has("topic") == given.Has("all-topics"))
        {
            throw new ArgumentException("--reset-offsets needs one of --topic and --all-topics");
        }

        if (given.Has("execute") && given.Has("dry-run"))
        {
            throw new ArgumentException("--execute cannot be combined with --dry-run; use one of them");
        }

        return async (admin, groups, output, cancel) =>
        {
            var files = place == "from-file" ? await ReadFileAsync(admin, given, groups, cancel).ConfigureAwait(false) : null;
            var table = new ToolTable(("GROUP", 15), ("TOPIC", 15), ("PARTITION", 10), ("NEW-OFFSET", 15));
            var exported = new StringWriter { NewLine = "\n" };
            foreach (var group in groups)
            {
                if (await StateAsync(admin, group, cancel).ConfigureAwait(false) is not (GroupState.Empty or GroupState.Dead) and var state)
                {
                    output.WriteLine($"\nError: Assignments can only be reset if the group '{group}' is inactive, but the current state is {state}.");
                    continue;
                }

                if (files?.ContainsKey(group) == false)
                {
                    output.WriteLine($"\nError: No reset plan for group {group} found");
                    continue;
                }

                var plan = await PlanAsync(admin, group, place, files?[group] ?? [], given, output, cancel).ConfigureAwait(false);
                if (given.Has("execute") && plan.Count > 0)
                {
                    await admin.Groups.SetOffsetsAsync(group, plan.ToDictionary(pair => pair.Key, pair => new GroupOffset(pair.Value)), cancel).ConfigureAwait(false);
                }

                foreach (var (at, offset) in plan.OrderBy(pair => pair.Key))
                {
                    table.Add(group, at.Topic, at.Partition, offset);
                    exported.WriteLine($"{(groups.Count > 1 ? $"{group}," : "")}{at.Topic},{at.Partition},{offset}");
                }
            }

            output.WriteLine(given.Has("export") ? $"{exported}" : "");
            if (!given.Has("export"))
            {
                table.Write(output);
            }

            if (!given.Has("execute") && !given.Has("dry-run"))
            {
                Console.Error.WriteLine($"barnabas: nothing was changed at {given.Client.Brokers}; add --execute to apply this plan");
            }
        };
    }

    private static async Task<Dictionary<string, Dictionary<TopicPartition, long>>> ReadFileAsync(
        Admin admin, ToolOptions given, IReadOnlyList<string> groups, CancellationToken cancellationToken)
    {
        try
        {
            using var file = InputFile.Open(given.Value("from-file")!, new InputOptions { SplitsAtCarriageReturn = true });
            var onlyGroup = given.Values("group") is [var only] ? only : null;
            var rows = await OffsetFile.ReadAsync(file, onlyGroup, cancellationToken).ConfigureAwait(false);
            foreach (var group in groups.Where(rows.ContainsKey))
            {
                await OffsetFile.CheckPartitionsAsync(admin, file.Name, rows[group], cancellationToken).ConfigureAwait(false);
            }

            return rows.ToDictionary(group => group.Key, group => group.Value.ToDictionary(row => row.Key, row => row.Value.Offset));
        }
        catch (Exception fault) when (fault is InvalidDataException or IOException)
        {
            // Kafka's tool exits with 0 here, and a script would continue with the old offsets.
            throw new ArgumentException(fault.Message, fault);
        }
    }

    private static async Task<Dictionary<TopicPartition, long>> PlanAsync(
        Admin admin, string group, string place, Dictionary<TopicPartition, long> wanted, ToolOptions given, TextWriter output,
        CancellationToken cancel)
    {
        var committed = await admin.Groups.GetOffsetsAsync(group, cancel).ConfigureAwait(false);
        TopicPartition[] partitions = [.. place == "from-file" ? wanted.Keys : given.Has("all-topics") ? committed.Keys : await ScopeAsync(admin, given, cancel).ConfigureAwait(false)];
        var starts = await admin.Topics.GetBeginningOffsetsAsync(partitions, cancel).ConfigureAwait(false);
        var ends = await admin.Topics.GetEndOffsetsAsync(partitions, cancel).ConfigureAwait(false);
        var times = TimeOf(place, given) is { } time ? await admin.Topics.GetOffsetsForTimeAsync(partitions, time, cancel).ConfigureAwait(false) : ends;
        foreach (var at in partitions.Where(at => !times.ContainsKey(at)))
        {
            output.WriteLine($"\nWarn: Partition {at.Partition} from topic {at.Topic} is empty. Falling back to latest known offset.");
        }

        var number = place is "to-offset" or "shift-by" ? Number(given.Value(place)!, place) : 0;
        return partitions.Distinct().ToDictionary(at => at, at => (long)Int128.Clamp(
            place switch
            {
                "to-earliest" => starts[at],
                "to-offset" => number,
                "shift-by" => (Int128)number + (committed.GetValueOrDefault(at)
                    ?? throw new ArgumentException($"Cannot shift offset for partition {at} since there is no current committed offset")).Offset,
                "to-current" => committed.GetValueOrDefault(at)?.Offset ?? ends[at],
                "from-file" => wanted[at],
                _ => times.GetValueOrDefault(at, ends[at]),
            },
            starts[at], ends[at]));
    }

    private static async Task<IReadOnlyList<TopicPartition>> ScopeAsync(Admin admin, ToolOptions given, CancellationToken cancel)
    {
        var (known, unknown) = await TopicScope.FindAsync(admin, given.Values("topic"), cancel).ConfigureAwait(false);
        return unknown.Count == 0 ? known : throw new InvalidDataException(new BrokerFault(ErrorCode.UnknownTopicOrPartition).Sentence);
    }

    private static async Task<GroupState> StateAsync(Admin admin, string group, CancellationToken cancel)
    {
        try
        {
            return (await admin.Groups.DescribeAsync(group, cancel).ConfigureAwait(false)).State;
        }
        catch (BarnabasException fault) when (fault.Error == ErrorCode.GroupIdNotFound)
        {
            return GroupState.Dead;
        }
    }

    private static DateTimeOffset? TimeOf(string place, ToolOptions given)
    {
        var text = given.Value(place) ?? "";
        try
        {
            return place switch
            {
                "by-duration" => DateTimeOffset.UtcNow - XmlConvert.ToTimeSpan(text),
                "to-datetime" when text.Contains('T', StringComparison.Ordinal) && RecordTime.TryParse(text, out var ms) => DateTimeOffset.FromUnixTimeMilliseconds(ms),
                "to-datetime" => throw new InvalidDataException($"--to-datetime {text}: expected a time such as 2026-01-31T10:00:00.000"),
                _ => null,
            };
        }
        catch (Exception fault) when (fault is FormatException or OverflowException or ArgumentOutOfRangeException)
        {
            throw new InvalidDataException($"--by-duration {text}: expected an ISO 8601 duration such as P1DT2H or PT30M");
        }
    }

    private static long Number(string text, string where) => long.TryParse(text, NumberStyles.AllowLeadingSign, CultureInfo.InvariantCulture, out var number) ? number
        : throw new InvalidDataException($"Cannot parse argument '{text}' of option {where}");
}
