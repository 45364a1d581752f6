using Barnabas.Base.Text;
using Barnabas.Client;
using Barnabas.Client.Administering;
using Barnabas.Client.Reading;
using Barnabas.Operations.Offsets;
using Barnabas.Operations.RecordSearch;
using Barnabas.Operations.Text;
using Barnabas.WebConsole.Pages;
using Barnabas.WebConsole.Records;
using Barnabas.WebConsole.Ui;
using Barnabas.WebConsole.Visitors;

namespace Barnabas.WebConsole.Changes;

/// <summary>Resets the offsets of a group, and deletes a group. Both need a group without members. Stateless.</summary>
internal static class GroupChanges
{
    private const string AllTopics = "*";

    public static async Task<Change> ResetOffsetsAsync(Visit visit)
    {
        var group = await visit.RequireGroupAsync();
        var committed = await visit.RequireAsync(new($"the offsets of group {group.Id}", $"Describe on group:{group.Id}"), token =>
            visit.Admin.Groups.GetOffsetsAsync(group.Id, token)
        );
        var topics = committed.Keys.Select(each => each.Topic).Distinct().Order(StringComparer.Ordinal).ToList();
        var names = $"{visit.Get("topic")},{visit.Get("others")}"
            .Split([',', ' '], StringSplitOptions.RemoveEmptyEntries)
            .SelectMany(name => name == AllTopics ? topics : [name])
            .Distinct()
            .ToList();
        return new Change(
            "Reset offsets",
            GetParent(group),
            $"Read on group:{group.Id} and on {Figures.List(names.Select(name => $"topic:{name}"))}",
            () => PlanResetAsync(visit, group, names, committed)
        )
        {
            IsReviewed = true,
            Introduction = DescribeMembers(group),
            Fields =
            [
                topics.Count > 0
                    ? Field.Choice("topic", "Topic", topics.Select(topic => (topic, topic)).Append((AllTopics, "All topics of the group")))
                    : new("topic", "Topic") { IsRequired = true, IsShort = true },
                new("others", "Additional topics") { IsShort = true, Placeholder = "separated by commas" },
                new("partition", "Partition") { IsShort = true, Placeholder = "all" },
                Field.Choice(
                    "to",
                    "Move to",
                    ("start", "Oldest"),
                    ("end", "Newest"),
                    ("time", "Time"),
                    ("offset", "Offset"),
                    ("shift", "Shift by")
                ),
                new("at", "Time, offset or shift") { IsShort = true, Placeholder = "-1h, 1200 or -10" },
            ],
        };
    }

    public static async Task<Change> DeleteAsync(Visit visit)
    {
        var group = await visit.RequireGroupAsync();
        return new Change("Delete group", GetParent(group), $"Delete on group:{group.Id}", () =>
        {
            RejectIfActive(group);

            async Task<ChangeResult> ExecuteAsync()
            {
                await visit.Visitor.Operator.Groups.DeleteAsync(group.Id);
                return new($"Deleted the group {group.Id}", "groups");
            }

            return Task.FromResult(
                new ChangePlan(visit.Format(new ShellCommand("group delete", group.Id).WithFlag("--execute")), ExecuteAsync)
                {
                    Warning = $"This deletes {group.Id} and its offsets. A consumer that joins later starts where its reset policy says.",
                    ConfirmedName = VisibleText.Escape(group.Id),
                }
            );
        }) { IsReviewed = true };
    }

    private static Link GetParent(GroupInfo group) => new(group.Id, Links.To("group", ("group", group.Id)));

    private static string? DescribeMembers(GroupInfo group) =>
        group.Members.Count == 0
            ? null
            : $"The group has {Plural.Format(group.Members.Count, "member")}. Stop these consumers first: "
                + $"{Figures.List(group.Members.Select(member => $"{member.ClientId} on {member.Host.TrimStart('/')}"))}.";

    private static void RejectIfActive(GroupInfo group)
    {
        if (DescribeMembers(group) is { } members)
        {
            throw new PageException(StatusCodes.Status409Conflict, members);
        }
    }

    private static async Task<ChangePlan> PlanResetAsync(
        Visit visit,
        GroupInfo group,
        List<string> names,
        IReadOnlyDictionary<TopicPartition, GroupOffset> committed
    )
    {
        RejectIfActive(group);
        var to = visit.Require("to");
        var only = (int?)visit.GetNumber("partition");
        var number = ReadResetValue(visit, to);
        var before = new ResetGroup(group.Id, group.Kind == GroupKind.Share, committed);
        OffsetTarget target = to switch
        {
            "start" => new OffsetTarget.Start(),
            "end" => new OffsetTarget.End(),
            "time" => new OffsetTarget.Time(DateTimeOffset.FromUnixTimeMilliseconds(number!.Value)),
            "shift" => new OffsetTarget.Shift(number!.Value),
            _ => new OffsetTarget.Offset(number!.Value),
        };

        // A confirmation applies the offsets that the visitor saw, although the end of the log and the time have moved.
        var plan = visit.Form?[ChangeFlow.ReviewedField] is [{ } reviewed]
            ? new OffsetResetPlan(before, ParseTargets(reviewed))
            : OffsetResetPlan.Create(
                before,
                target,
                (await Task.WhenAll(names.Select(name => ReadLogsAsync(visit, name, before, target)))).SelectMany(logs => logs)
            );
        var targets = plan.Offsets;
        if (targets.Count == 0)
        {
            throw new ArgumentException(
                names.Count == 0 ? "The topic is missing." : "The group has no committed offset to shift in these partitions."
            );
        }

        var command = targets
            .Keys.Select(each => each.Topic)
            .Distinct()
            .Aggregate(new ShellCommand("group seek", group.Id), (seek, topic) => seek.With("--topic", topic))
            .With("--partition", only)
            .With(to == "shift" ? "--shift-by" : "--to", to == "time" ? RecordTime.Format(number!.Value) : (object?)number ?? to)
            .WithFlag("--execute");
        return new ChangePlan(visit.Format(command), async () =>
        {
            await plan.ExecuteAsync(visit.Visitor.Operator, CancellationToken.None);
            return new($"Reset the offsets of {Plural.Format(targets.Count, "partition")}");
        })
        {
            Reviewed = FormatTargets(targets),
            Details = new Grid(
                "Plan",
                ["Partition", Column.Number("Current offset"), Column.Number("New offset"), "Effect"],
                [
                    .. targets.Select(
                        Cell[] (each) =>
                            [
                                $"{each.Key}",
                                Figures.Exact(before.FindCommitted(each.Key)) ?? Cell.None,
                                Figures.Exact(each.Value),
                                (each.Value - before.FindCommitted(each.Key)) switch
                                {
                                    > 0 and var skipped => Cell.Badge($"skips {Figures.Count(skipped)}", Tone.Warning),
                                    < 0 and var repeated => Cell.Badge($"reads {Figures.Count(-repeated)} again", Tone.Accent),
                                    _ => Cell.None,
                                },
                            ]
                    ),
                ]
            ),
        };
    }

    private static string FormatTargets(IReadOnlyDictionary<TopicPartition, long> targets) =>
        string.Join(
            ' ',
            targets
                .GroupBy(each => each.Key.Topic, each => new OffsetRange(each.Key.Partition, each.Value, each.Value))
                .Select(topic => $"{topic.Key}:{OffsetRange.Format(topic)}")
        );

    private static Dictionary<TopicPartition, long> ParseTargets(string text) =>
        text.Split(' ')
            .Select(topic =>
                topic.Split(':') is [_, _] parts ? parts : throw new ArgumentException("The plan is malformed. Review it again.")
            )
            .SelectMany(
                parts => OffsetRange.Parse(parts[1]),
                (parts, range) => (new TopicPartition(parts[0], range.Partition), range.Start)
            )
            .ToDictionary();

    private static long? ReadResetValue(Visit visit, string to)
    {
        if (to is "start" or "end")
        {
            return visit.Has("at") ? throw new ArgumentException("Clear the value, or move to a time, an offset or a shift.") : null;
        }

        if (!visit.Has("at"))
        {
            throw new ArgumentException($"Enter the {to}.");
        }

        if (to == "time")
        {
            return RecordQuery.ParseTime(visit.Require("at"));
        }

        return visit.GetNumber("at", min: to == "shift" ? -long.MaxValue : 0, max: long.MaxValue);
    }

    private static async Task<OrderedDictionary<TopicPartition, LogOffsets>> ReadLogsAsync(
        Visit visit,
        string name,
        ResetGroup group,
        OffsetTarget target
    )
    {
        var topic = await visit.RequireNamedTopicAsync(name);
        var only = visit.GetNumber("partition", max: topic.Partitions.Count - 1);

        // A partition that a shift omits may be offline.
        var partitions = topic
            .Partitions.Select(each => new TopicPartition(name, each.Partition))
            .Where(each =>
                (only ?? each.Partition) == each.Partition && (target is not OffsetTarget.Shift || group.Committed.ContainsKey(each))
            );
        return await visit.RequireLogsAsync(target, [.. partitions], visit.Options.CallTimeout);
    }
}
