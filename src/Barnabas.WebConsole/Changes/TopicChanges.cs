using Barnabas.Base.Text;
using Barnabas.Client;
using Barnabas.Client.Administering;
using Barnabas.Client.Reading;
using Barnabas.Operations.Offsets;
using Barnabas.Operations.Text;
using Barnabas.Operations.Topics;
using Barnabas.WebConsole.Pages;
using Barnabas.WebConsole.Ui;
using Barnabas.WebConsole.Visitors;

namespace Barnabas.WebConsole.Changes;

/// <summary>Creates, grows, empties and deletes topics. Stateless.</summary>
internal static class TopicChanges
{
    public static Task<Change> CreateAsync(Visit visit) =>
        Task.FromResult(
            new Change("Create topic", new("Topics", "topics"), $"Create on topic:{visit.Get("name")}", () =>
                Task.FromResult(PlanCreation(visit))
            )
            {
                Fields =
                [
                    new("name", "Name") { IsRequired = true, Hint = "Letters, digits, '.', '_' and '-'." },
                    new("partitions", "Partitions") { IsShort = true, Placeholder = "broker default" },
                    new("replicas", "Replication factor") { IsShort = true, Placeholder = "broker default" },
                    new("configuration", "Configuration", FieldKind.Lines)
                    {
                        Placeholder = "retention.ms=604800000",
                        Hint = "One KEY=VALUE on each line.",
                    },
                ],
            }
        );

    public static async Task<Change> AddPartitionsAsync(Visit visit)
    {
        var topic = await visit.RequireTopicAsync();

        // Planning the form's initial value rejects an internal topic before the form is shown.
        var smallest = new TopicGrowthPlan(topic, topic.Partitions.Count + 1);
        return new Change("Add partitions", GetParent(topic), $"Alter on topic:{topic.Name}", () =>
        {
            var count = (int)(visit.GetNumber("total", min: smallest.Count) ?? throw new ArgumentException("The total is missing."));
            var growth = new TopicGrowthPlan(topic, count);

            async Task<ChangeResult> ExecuteAsync()
            {
                await growth.ExecuteAsync(visit.Visitor.Operator, CancellationToken.None);
                return new($"{topic.Name} now has {count} partitions");
            }

            return Task.FromResult(
                new ChangePlan(visit.Format(new ShellCommand("topic alter", topic.Name).With("--partitions", count)), ExecuteAsync)
                {
                    Warning =
                        $"{topic.Name} will have {Figures.Count(count)} partitions instead of {Figures.Count(topic.Partitions.Count)}. "
                        + $"A key may then "
                        + "map to another partition, and partitions cannot be removed.",
                    StateWarnings = growth.Warnings,
                }
            );
        })
        {
            IsReviewed = true,
            Fields =
            [
                new("total", "New total")
                {
                    IsRequired = true,
                    IsShort = true,
                    Value = $"{smallest.Count}",
                },
            ],
        };
    }

    public static async Task<Change> PurgeAsync(Visit visit)
    {
        var topic = await visit.RequireTopicAsync();
        return new Change("Delete records", GetParent(topic), $"Delete on topic:{topic.Name}", async () =>
        {
            // Records that arrive after the review are not deleted.
            var end = new OffsetTarget.End();
            async Task<IReadOnlyDictionary<TopicPartition, LogOffsets>> ReadLogsAsync() =>
                visit.Form?[ChangeFlow.ReviewedField].ToString().Split(' ') is [var id, var reviewed] && id == $"{topic.Id}"
                    ? OffsetRange
                        .Parse(reviewed)
                        .ToDictionary(log => new TopicPartition(topic.Name, log.Partition), log => new LogOffsets(log.Start, log.End))
                    : await visit.RequireLogsAsync(
                        end,
                        [.. topic.Partitions.Select(each => new TopicPartition(topic.Name, each.Partition))],
                        visit.Options.PageTimeout
                    );
            var deletion = await RecordDeletionPlan.CreateAsync(
                visit.Admin,
                [topic.Name],
                async () => (end, await ReadLogsAsync()),
                visit.CancellationToken
            );
            var ranges = deletion
                .Logs.Select(log => new OffsetRange(log.Key.Partition, log.Value.Start, deletion.Offsets[log.Key]))
                .ToList();
            return new ChangePlan(visit.Format(new ShellCommand("topic purge", topic.Name).WithFlag("--execute")), async () =>
            {
                RejectIfRecreated(visit, topic);
                await deletion.ExecuteAsync(visit.Visitor.Operator, CancellationToken.None);
                return new($"Deleted the records of {topic.Name}");
            })
            {
                Warning =
                    $"This deletes {Plural.Format(ranges.Sum(range => range.Length), "offset")} of {topic.Name}, and cannot be undone. "
                    + $"The topic remains.",
                StateWarnings = deletion.Warnings,
                ConfirmedName = topic.Name,
                Reviewed = $"{topic.Id} {OffsetRange.Format(ranges)}",
            };
        }) { IsReviewed = true };
    }

    public static async Task<Change> DeleteAsync(Visit visit)
    {
        var topic = await visit.RequireTopicAsync();
        var deletion = new TopicDeletionPlan([topic]);
        var plan = new ChangePlan(visit.Format(new ShellCommand("topic delete", topic.Name).WithFlag("--execute")), async () =>
        {
            RejectIfRecreated(visit, topic);
            await deletion.ExecuteAsync(visit.Visitor.Operator, CancellationToken.None);
            return new($"Deleted the topic {topic.Name}", "topics");
        })
        {
            Warning =
                $"This deletes {topic.Name} with its {Plural.Format(topic.Partitions.Count, "partition")} and all their records, "
                + $"and cannot be undone.",
            StateWarnings = deletion.Warnings,
            ConfirmedName = topic.Name,
            Reviewed = $"{topic.Id}",
        };
        return new Change("Delete topic", GetParent(topic), $"Delete on topic:{topic.Name}", () => Task.FromResult(plan))
        {
            IsReviewed = true,
        };
    }

    /// <summary>Parses lines of <c>NAME=VALUE</c>, and ignores empty lines.</summary>
    /// <exception cref="ArgumentException">A line has no name or no equals sign.</exception>
    public static List<(string Name, string Value)> ParsePairs(string? lines) =>
        [
            .. (lines ?? "")
                .Split(['\r', '\n'])
                .Where(line => line.Trim().Length > 0)
                .Select(line =>
                    line.Split('=', 2) is [{ Length: > 0 } name, var value]
                        ? (name, value)
                        : throw new ArgumentException($"'{line}' is not NAME=VALUE.")
                ),
        ];

    private static Link GetParent(TopicInfo topic) => new(topic.Name, Links.To("topic", ("topic", topic.Name)));

    private static void RejectIfRecreated(Visit visit, TopicInfo topic)
    {
        if (visit.Get(ChangeFlow.ReviewedField)?.Split(' ')[0] is { } id && id != $"{topic.Id}")
        {
            throw new ArgumentException($"{topic.Name} was deleted and created again since the review. Confirm again for the new topic.");
        }
    }

    private static ChangePlan PlanCreation(Visit visit)
    {
        var configs = new Dictionary<string, string>();
        ParsePairs(visit.Get("configuration")).ForEach(pair => configs[pair.Name.Trim()] = pair.Value.Trim());
        var topic = new NewTopic(
            visit.Require("name").Trim(),
            (int?)visit.GetNumber("partitions", min: 1),
            (int?)visit.GetNumber("replicas", min: 1, max: short.MaxValue)
        )
        {
            Configs = configs,
        };
        var creation = TopicCreationPlan.Create(topic);
        var command = configs.Aggregate(
            new ShellCommand("topic create", topic.Name)
                .With("--partitions", topic.Partitions)
                .With("--replication-factor", topic.ReplicationFactor),
            (each, config) => each.With("--config", $"{config.Key}={config.Value}")
        );
        return new ChangePlan(visit.Format(command), async () =>
        {
            await creation.ExecuteAsync(visit.Visitor.Operator, CancellationToken.None);
            return new($"Created the topic {topic.Name}", Links.To("records", ("topic", topic.Name)));
        });
    }
}
