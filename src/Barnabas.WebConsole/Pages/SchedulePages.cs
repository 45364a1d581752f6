using System.Text;
using System.Text.Unicode;
using Barnabas.Client.Administering;
using Barnabas.Operations.Text;
using Barnabas.Protocol.Schedules;
using Barnabas.WebConsole.Records;
using Barnabas.WebConsole.Ui;
using Barnabas.WebConsole.Visitors;

namespace Barnabas.WebConsole.Pages;

/// <summary>The schedule topics, and their waiting, held and parked records. Stateless.</summary>
internal static class SchedulePages
{
    private const int MaxRecords = 200,
        MaxValueBytes = 256;

    public static async Task<Page> CreateListAsync(Visit visit)
    {
        var schedules = await visit.RequireAsync(
            new("the schedule topics", "DescribeConfigs on the topics"),
            visit.Admin.Schedules.ListAsync
        );
        var listing = new Listing<ScheduleTopic>(
            visit,
            "schedule topics",
            schedules,
            each => $"{each.Name} {each.Target}",
            new("Schedule topic", each => Cell.Link(each.Name, Links.To("schedule", ("topic", each.Name))), each => each.Name),
            new("Target", each => Links.Topic(each.Target), each => each.Target),
            new("Check topic", each => each.CheckTopic is null ? Cell.None : Links.Topic(each.CheckTopic)),
            new(
                Column.Number("Default delay"),
                each => each.Delay > TimeSpan.Zero ? Figures.Duration(each.Delay.Value.TotalSeconds) : Cell.None,
                each => each.Delay
            )
        );
        var empty = new EmptyState(
            "schedules",
            "There is no schedule topic. A schedule topic delays records, or holds them until they are committed:"
        )
        {
            Command = visit.Format(new ShellCommand("schedule create", "orders.later").With("--target", "orders").With("--delay", "30m")),
        };
        return new Page("Schedules", [listing.ToGrid(empty)]) { RefreshSeconds = 0 };
    }

    /// <summary>Lists the next records. The page does not refresh, because each listing replays the whole topic.</summary>
    public static async Task<Page> CreateRecordsAsync(Visit visit)
    {
        var name = visit.Require("topic");
        var schedule = await visit.RequireAsync(new($"the schedule topic {name}", $"DescribeConfigs on topic:{name}"), token =>
            visit.Admin.Schedules.DescribeAsync(name, token)
        );
        var state = Enum.GetValues<ScheduledRecordState>()
            .Cast<ScheduledRecordState?>()
            .FirstOrDefault(each => Format(each) == visit.Get("state"));
        var records = await visit.ReadAsync(
            new($"the {Format(state) ?? "scheduled"} records of {name}", $"Read on topic:{name}"),
            async token =>
                await visit
                    .Visitor.Operator.Schedules.ListRecordsAsync(name, new() { State = state }, token)
                    .Take(MaxRecords)
                    .Select(record =>
                        record with
                        {
                            Key = null,
                            Headers = [],
                            Value = record.Value?[..Math.Min(record.Value.Length, MaxValueBytes)],
                        }
                    )
                    .ToListAsync(token)
        );
        var grid = records is null
            ? null
            : new Grid(
                "Next records",
                ["Due (UTC)", "State", "Name", "Value", Column.Number("Checks"), Column.Actions],
                [.. records.Select(record => CreateRow(visit, record))]
            )
            {
                Empty = new("schedules", $"No record is {Format(state) ?? "waiting, held or parked"}."),
                Choices =
                [
                    .. Enum.GetValues<ScheduledRecordState>()
                        .Cast<ScheduledRecordState?>()
                        .Prepend(null)
                        .Select(each => new Link(each?.ToString() ?? "All", visit.Link(("state", Format(each))))
                        {
                            IsCurrent = each == state,
                        }),
                ],
                Note = records.Count == MaxRecords ? $"These are the first {MaxRecords} records. The command lists all." : null,
            };
        return new Page(name, [grid])
        {
            Parent = new("Schedules", "schedules"),
            Badges = [Cell.Muted($"releases to {schedule.Target}")],
            RefreshSeconds = 0,
            Command = visit.Format(new ShellCommand("schedule list", name).With("--state", Format(state))),
        };
    }

    private static string? Format(ScheduledRecordState? state) => state?.ToString().ToLowerInvariant();

    private static Cell[] CreateRow(Visit visit, ScheduledRecord record)
    {
        Link Resolve(string label, string action, Tone tone) =>
            Link.Change(
                label,
                Links.To(
                    "resolve-scheduled",
                    ("topic", record.Partition.Topic),
                    ("action", action),
                    ("id", Encoding.UTF8.GetString(record.Name!))
                ),
                tone
            );
        return
        [
            record.DueTime is { } due ? Figures.Time(due.ToUnixTimeMilliseconds()) : null,
            Cell.Badge(
                Format(record.State)!,
                record.State switch
                {
                    ScheduledRecordState.Waiting => Tone.Neutral,
                    ScheduledRecordState.Held => Tone.Accent,
                    _ => Tone.Warning,
                }
            ),
            PayloadText.Preview(record.Name),
            PayloadText.Preview(record.Value),
            $"{record.Checks}",
            Cell.From(
                record.Name is not { Length: > 0 } || !Utf8.IsValid(record.Name) ? []
                : record.State == ScheduledRecordState.Waiting ? [Resolve("Cancel", ScheduleHeaders.Cancel, Tone.Danger)]
                : [Resolve("Commit", ScheduleHeaders.Commit, Tone.None), Resolve("Roll back", ScheduleHeaders.Rollback, Tone.Danger)]
            ),
        ];
    }
}
