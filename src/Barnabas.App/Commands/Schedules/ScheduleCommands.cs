using System.CommandLine;
using Barnabas.App.Commands.Administration;
using Barnabas.App.Commands.Completion;
using Barnabas.App.Output;
using Barnabas.App.Parsing;
using Barnabas.Base;
using Barnabas.Base.Text;
using Barnabas.Client;
using Barnabas.Client.Administering;
using Barnabas.Client.Administering.Schedules;
using Barnabas.Operations.RecordSearch;
using Barnabas.Protocol.Schedules;

namespace Barnabas.App.Commands.Schedules;

/// <summary><c>barnabas schedule</c>: creates schedule topics, and lists their records. Stateless.</summary>
internal static class ScheduleCommands
{
    public static Command CreateCommand() =>
        new("schedule", "Manage delayed and held records")
        {
            Create(),
            List(),
            ScheduleActionCommand.Create(ScheduleHeaders.Cancel, "Drop the waiting, held and parked records that have a name"),
            ScheduleActionCommand.Create(ScheduleHeaders.Commit, "Release the held and parked records that have a name, when they are due"),
            ScheduleActionCommand.Create(ScheduleHeaders.Rollback, "Drop the held and parked records that have a name"),
        };

    private static Command Create()
    {
        var name = new Argument<string>("topic") { Description = "The schedule topic, to which producers send their records" };
        var target = new Option<string?>("--target")
        {
            Description = "The topic that receives the records when they are due. It is created if it does not exist",
            HelpName = "TOPIC",
            Required = true,
        }.CompleteTopics();
        var delay = new Option<string?>("--delay")
        {
            Description = "The delay of records without a time header, such as 90s, 30m or 1d12h. Default: none",
            HelpName = "DURATION",
        };
        var checkTopic = new Option<string?>("--check-topic")
        {
            Description = "The topic that receives the checks of held records. It is created if it does not exist",
            HelpName = "TOPIC",
        }.CompleteTopics();
        return AdminCommand.Create(
            "create",
            "Create a schedule topic with the partition count and replication factor of its target, or restore its settings",
            [name, target, delay, checkTopic],
            async (admin, parsed, token) =>
            {
                var schedule = new ScheduleTopic(parsed.GetValue(name)!, parsed.GetValue(target)!)
                {
                    Delay = parsed.GetValue(delay) is { } text ? ParseDelay(text) : null,
                    CheckTopic = parsed.GetValue(checkTopic),
                };
                string[] topics = [.. (await admin.Topics.ListAsync(token).ConfigureAwait(false)).Select(topic => topic.Name)];
                RejectTypo(target, schedule.Target, schedule, topics);
                RejectTypo(checkTopic, schedule.CheckTopic, schedule, topics);
                var created = await admin.Schedules.CreateAsync(schedule, token).ConfigureAwait(false);
                foreach (var topic in created.Where(topic => topic != schedule.Name))
                {
                    Console.Error.WriteLine(
                        $"topic {topic} did not exist; created it"
                            + (topic == schedule.Target ? " with the broker's default partition count and replication factor" : "")
                    );
                }

                Console.Error.WriteLine(
                    created.Contains(schedule.Name)
                        ? $"schedule topic {schedule.Name} created; it releases records to {schedule.Target}"
                        : $"topic {schedule.Name} already exists; its schedule settings are applied, "
                            + $"and it releases records to {schedule.Target}"
                );
                if (!created.Contains(schedule.Name))
                {
                    var differences = await admin.Schedules.CompareWithTargetAsync(schedule, token).ConfigureAwait(false);
                    differences.ForEach(text => ErrorOutput.Report(text));
                }
                else if (
                    await admin.Schedules.FindConfigAsync(schedule.Target, token).ConfigureAwait(false) is
                    { Error: ErrorCode.TopicAuthorizationFailed } denied
                )
                {
                    ErrorOutput.Report(TargetComparison.ExplainUnreadable(schedule.Name, denied)!);
                }
            }
        );
    }

    private static TimeSpan ParseDelay(string text) =>
        text == "0" ? TimeSpan.Zero
        : RecordTime.TryParseDuration(text, out var ms) && ms <= ScheduleSettings.MaxDurationMs ? TimeSpan.FromMilliseconds(ms)
        : throw new ArgumentException(
            $"--delay {text}: expected a duration of up to 100 years, such as 90s, 30m or 1d12h; the units are ms, s, m, h, d and w"
        );

    // A misspelled target would be created, and would collect records that no consumer reads.
    private static void RejectTypo(Option option, string? topic, ScheduleTopic schedule, string[] existing)
    {
        if (
            topic is not null
            && !existing.Contains(topic)
            && NearestName.Find(topic, existing.Except([schedule.Name, schedule.Target])) is { } nearest
        )
        {
            throw new ArgumentException(
                $"{option.Name} {topic}: there is no such topic; did you mean '{nearest}'? "
                    + $"If not, create it first with 'barnabas topic create {topic}'"
            );
        }
    }

    private static Command List()
    {
        var topic = new Argument<string?>("topic")
        {
            Description = "The schedule topic. Default: list the schedule topics instead",
            Arity = ArgumentArity.ZeroOrOne,
        }.CompleteScheduleTopics();
        var name = new Option<string?>("--name")
        {
            Description = $"Only records with this name: their {ScheduleHeaders.Id} header, or else their key",
            HelpName = "NAME",
        };
        var state = new Option<string?>("--state") { Description = "Only records in this state" }.OneOf([
            .. Enum.GetValues<ScheduledRecordState>().Select(ScheduledRecordPrinter.FormatState),
        ]);
        var count = new Option<int?>("--count", "-n") { Description = "Only this many records, with the earliest due times" }.AtLeast(1);
        var format = AdminCommand.CreateFormatOption();
        return AdminCommand.Create(
            "list",
            "List the records of a schedule topic by due time. The JSON formats include complete keys, values and headers",
            [topic, name, state, count, format],
            async (admin, parsed, token) =>
            {
                if (parsed.GetValue(topic) is not { } schedule)
                {
                    var table = Array.Find<Option>([name, state, count], parsed.Has) is { } option
                        ? throw new ArgumentException($"{option.Name} selects records, so it needs a schedule topic")
                        : await ListTopicsAsync(admin, token).ConfigureAwait(false);
                    AdminCommand.Print(table, parsed.GetValue(format));
                    return;
                }

                var filter = new ScheduledRecordFilter
                {
                    Name = parsed.GetValue(name),
                    State = parsed.GetValue(state) is { } text ? Enum.Parse<ScheduledRecordState>(text, ignoreCase: true) : null,
                };
                await ScheduleLookup.FindAsync(admin, schedule, token).ConfigureAwait(false);
                var records = admin.Schedules.ListRecordsAsync(schedule, filter, token);
                await ScheduledRecordPrinter
                    .PrintAsync(parsed.GetValue(count) is { } limit ? records.Take(limit) : records, parsed.GetValue(format))
                    .ConfigureAwait(false);
            }
        );
    }

    /// <summary>Returns the output of <c>schedule list</c> without a topic.</summary>
    public static async Task<Table> ListTopicsAsync(Admin admin, CancellationToken cancellationToken)
    {
        var table = new Table("topic", "target", "delay ms", "check topic");
        foreach (var topic in await admin.Schedules.ListAsync(cancellationToken).ConfigureAwait(false))
        {
            table.Add(topic.Name, topic.Target, (long?)topic.Delay?.TotalMilliseconds, topic.CheckTopic);
        }

        return table;
    }
}
