using System.Globalization;
using System.Xml;
using Barnabas.App.Records;
using Barnabas.Base;
using Barnabas.Client;
using Barnabas.Client.Administering;
using Barnabas.Operations.Offsets;
using Barnabas.Operations.RecordSearch;

namespace Barnabas.App.KafkaScripts;

/// <summary><c>kafka-consumer-groups --reset-offsets</c>: parses the options, and prints the plans. Stateless.</summary>
internal static class GroupOffsetReset
{
    /// <summary>The options that select the new offsets.</summary>
    public static IReadOnlyList<string> Strategies =>
        ["to-earliest", "to-latest", "to-current", "to-offset", "shift-by", "to-datetime", "by-duration", "from-file"];

    /// <summary>Creates the action for the command line.</summary>
    /// <exception cref="ArgumentException">The options are missing or conflict.</exception>
    public static GroupAction CreateAction(ToolOptions arguments)
    {
        var strategy = arguments.GetAction([.. Strategies]);
        if (strategy != "from-file" && arguments.Has("topic") == arguments.Has("all-topics"))
        {
            throw new ArgumentException("--reset-offsets needs one of --topic and --all-topics");
        }

        if (arguments.Has("execute") && arguments.Has("dry-run"))
        {
            throw new ArgumentException("--execute cannot be combined with --dry-run; use one of them");
        }

        return async (admin, groups, output, cancellationToken) =>
        {
            var files =
                strategy == "from-file" ? await ReadFileAsync(admin, arguments, groups, cancellationToken).ConfigureAwait(false) : null;
            var table = new ToolTable(("GROUP", 15), ("TOPIC", 15), ("PARTITION", 10), ("NEW-OFFSET", 15));
            var exported = new StringWriter { NewLine = "\n" };
            var inactive = await SelectInactiveAsync(admin, groups, output, cancellationToken).ConfigureAwait(false);
            foreach (var group in inactive.Where(group => files?.ContainsKey(group) == false))
            {
                output.WriteLine($"\nError: No reset plan for group {group} found");
            }

            inactive.RemoveAll(group => files?.ContainsKey(group) == false);
            var plans =
                inactive.Count == 0
                    ? []
                    : await PlanAsync(admin, inactive, strategy, files, arguments, output, cancellationToken).ConfigureAwait(false);
            foreach (var plan in plans)
            {
                if (arguments.Has("execute"))
                {
                    await plan.ExecuteAsync(admin, cancellationToken).ConfigureAwait(false);
                }

                var group = plan.Group.Id;
                foreach (var (partition, offset) in plan.Offsets.OrderBy(pair => pair.Key))
                {
                    table.Add(group, partition.Topic, partition.Partition, offset);
                    exported.WriteLine(OffsetFile.FormatRow(arguments.GetValues("group") is [_] ? null : group, partition, offset));
                }
            }

            output.WriteLine(arguments.Has("export") ? $"{exported}" : "");
            if (!arguments.Has("export"))
            {
                table.Write(output);
            }

            if (!arguments.Has("execute") && !arguments.Has("dry-run"))
            {
                Console.Error.WriteLine($"barnabas: nothing was changed at {arguments.Client.Brokers}; add --execute to apply this plan");
            }
        };
    }

    private static async Task<Dictionary<string, Dictionary<TopicPartition, long>>> ReadFileAsync(
        Admin admin,
        ToolOptions arguments,
        IReadOnlyList<string> groups,
        CancellationToken cancellationToken
    )
    {
        try
        {
            using var file = InputFile.Open(arguments.GetValue("from-file")!, new InputOptions { SplitsAtCarriageReturn = true });
            var onlyGroup = arguments.GetValues("group") is [var only] ? only : null;
            var rows = await OffsetFile.ReadAsync(file, onlyGroup, cancellationToken).ConfigureAwait(false);
            var plans = groups
                .Distinct()
                .Where(group => rows.ContainsKey(OffsetFile.GetKey(group)))
                .ToDictionary(group => group, group => rows[OffsetFile.GetKey(group)]);
            await OffsetFile
                .CheckPartitionsAsync(admin, file.Name, plans.Values.SelectMany(plan => plan), cancellationToken)
                .ConfigureAwait(false);
            return plans.ToDictionary(group => group.Key, group => group.Value.ToDictionary(row => row.Key, row => row.Value.Offset));
        }
        catch (Exception exception) when (exception is InvalidDataException or IOException)
        {
            // An ArgumentException makes the tool exit with 1. Kafka's tool exits with 0 here, so a script would continue with the old
            // offsets.
            throw new ArgumentException(exception.Message, exception);
        }
    }

    private static async Task<List<OffsetResetPlan>> PlanAsync(
        Admin admin,
        List<string> groups,
        string strategy,
        Dictionary<string, Dictionary<TopicPartition, long>>? files,
        ToolOptions arguments,
        TextWriter output,
        CancellationToken cancellationToken
    )
    {
        var committed = (await admin.Groups.CreateReader(cancellationToken).ReadCommittedAsync(groups).ConfigureAwait(false)).GetValues();
        var named =
            files is not null || arguments.Has("all-topics")
                ? null
                : await ResolvePartitionsAsync(admin, arguments, cancellationToken).ConfigureAwait(false);
        IEnumerable<TopicPartition> Select(string group) => named?.Distinct() ?? files?[group].Keys ?? committed[group].Keys;
        var target = ReadTarget(strategy, arguments);
        var logs = await target.ReadLogsAsync(admin, [.. groups.SelectMany(Select).Distinct()], cancellationToken).ConfigureAwait(false);
        foreach (var (partition, _) in logs.Where(log => target is OffsetTarget.Time && log.Value.AtTime is null))
        {
            output.WriteLine(
                $"\nWarn: Partition {partition.Partition} from topic {partition.Topic} is empty. Falling back to latest known offset."
            );
        }

        var plans = groups.ConvertAll(group =>
            OffsetResetPlan.Create(
                new ResetGroup(group, IsShare: false, committed[group]),
                files is null ? target : new OffsetTarget.Listed(files[group]),
                Select(group).Select(partition => KeyValuePair.Create(partition, logs[partition]))
            )
        );
        return plans.Find(plan => plan.Skipped.Count > 0) is { } incomplete
            ? throw new ArgumentException($"--shift-by needs a committed offset, and {incomplete.Skipped[0]} has none; use --to-offset")
            : plans;
    }

    private static async Task<IReadOnlyList<TopicPartition>> ResolvePartitionsAsync(
        Admin admin,
        ToolOptions arguments,
        CancellationToken cancellationToken
    )
    {
        var (known, unknown) = await TopicScope.FindAsync(admin, arguments.GetValues("topic"), cancellationToken).ConfigureAwait(false);
        return unknown.Count == 0 ? known : throw new InvalidDataException(new JavaStyleError(ErrorCode.UnknownTopicOrPartition).Message);
    }

    private static async Task<List<string>> SelectInactiveAsync(
        Admin admin,
        IReadOnlyList<string> groups,
        TextWriter output,
        CancellationToken cancellationToken
    )
    {
        var inactive = new List<string>();
        foreach (var (group, result) in await admin.Groups.TryDescribeAsync(groups, cancellationToken).ConfigureAwait(false))
        {
            var state =
                result.Error == ErrorCode.GroupIdNotFound
                    ? GroupState.Dead
                    : ConsumerGroupsTool.RequireConsumerGroup(result.GetValue()).State;
            if (state is GroupState.Empty or GroupState.Dead)
            {
                inactive.Add(group);
            }
            else
            {
                output.WriteLine(
                    $"\nError: Assignments can only be reset if the group '{group}' is inactive, but the current state is {state}."
                );
            }
        }

        return inactive;
    }

    // With --from-file, each group gets a separate target, which needs the same offsets of the logs as the end does.
    private static OffsetTarget ReadTarget(string strategy, ToolOptions arguments) =>
        strategy switch
        {
            "to-earliest" => new OffsetTarget.Start(),
            "to-current" => new OffsetTarget.Committed(),
            "to-offset" => new OffsetTarget.Offset(ParseNumber(arguments.GetValue(strategy)!, strategy)),
            "shift-by" => new OffsetTarget.Shift(ParseNumber(arguments.GetValue(strategy)!, strategy)),
            "to-datetime" or "by-duration" => new OffsetTarget.Time(ParseTime(arguments.GetValue(strategy)!, strategy)),
            _ => new OffsetTarget.End(),
        };

    private static DateTimeOffset ParseTime(string text, string strategy)
    {
        try
        {
            return strategy switch
            {
                "by-duration" => DateTimeOffset.UtcNow - XmlConvert.ToTimeSpan(text),
                "to-datetime" when text.Contains('T', StringComparison.Ordinal) && RecordTime.TryParse(text, out var ms) =>
                    DateTimeOffset.FromUnixTimeMilliseconds(ms),
                _ => throw new InvalidDataException($"--to-datetime {text}: expected a time such as 2026-01-31T10:00:00.000"),
            };
        }
        catch (Exception exception) when (exception is FormatException or OverflowException or ArgumentOutOfRangeException)
        {
            throw new InvalidDataException($"--by-duration {text}: expected an ISO 8601 duration such as P1DT2H or PT30M");
        }
    }

    private static long ParseNumber(string text, string option) =>
        long.TryParse(text, NumberStyles.AllowLeadingSign, CultureInfo.InvariantCulture, out var number)
            ? number
            : throw new InvalidDataException($"--{option} {text}: expected a whole number");
}
