using System.CommandLine;
using Barnabas.App.ClientConfig;
using Barnabas.App.Commands.Administration;
using Barnabas.App.Commands.Completion;
using Barnabas.App.Output;
using Barnabas.App.Records;
using Barnabas.Base.Text;
using Barnabas.Client;
using Barnabas.Client.Administering;
using Barnabas.Client.Scheduling;
using Barnabas.Protocol.Schedules;

namespace Barnabas.App.Commands.Schedules;

/// <summary><c>barnabas schedule cancel</c>, <c>commit</c> and <c>rollback</c>: write actions for records. Stateless.</summary>
internal static class ScheduleActionCommand
{
    /// <summary>The most records that a plan shows. Any number of records can share a name.</summary>
    private const int MaxPlanRows = 100;

    /// <summary>Creates the command for a value of the action header.</summary>
    public static Command Create(string action, string description)
    {
        var topic = new Argument<string>("topic") { Description = "The schedule topic" }.CompleteScheduleTopics();
        var isVerdict = action != ScheduleHeaders.Cancel;
        var id = new Argument<string?>("id")
        {
            Description = $"The name of the records: their {ScheduleHeaders.Id} header, or else their key",
            Arity = isVerdict ? ArgumentArity.ZeroOrOne : ArgumentArity.ExactlyOne,
        };
        var parked = new Option<bool>("--parked")
        {
            Description = "All parked records that the target has rejected, instead of the records that have a name",
        };
        var undecided = new Option<bool>("--include-undecided")
        {
            Description = "With --parked, also the parked half messages that have no outcome",
        };
        var execute = AdminCommand.CreateExecuteOption();
        Symbol[] symbols = isVerdict ? [topic, id, parked, undecided, execute] : [topic, id, execute];
        return AdminCommand.Create(
            action,
            description,
            symbols,
            async (admin, parsed, token) =>
            {
                if (isVerdict && parsed.GetValue(parked) == (parsed.GetValue(id) is not null))
                {
                    throw new ArgumentException("specify either the ID of a record, or --parked for all parked records");
                }

                if (parsed.GetValue(id) is null)
                {
                    await ResolveParkedAsync(admin, parsed, parsed.GetValue(topic)!, action, parsed.GetValue(undecided), execute, token)
                        .ConfigureAwait(false);
                    return;
                }

                if (isVerdict && parsed.GetValue(undecided))
                {
                    throw new ArgumentException("--include-undecided needs --parked");
                }

                var name = parsed.GetValue(id) is { Length: > 0 } text
                    ? text
                    : throw new ArgumentException($"the ID is empty; specify the {ScheduleHeaders.Id} header or the key of a record");
                var schedule = await ScheduleLookup.FindAsync(admin, parsed.GetValue(topic)!, token).ConfigureAwait(false);
                var (plan, matches, waiting) = await PlanAsync(admin, schedule.Name, action, name, token).ConfigureAwait(false);
                var isConfirmed = await AdminCommand.ConfirmAsync(admin, parsed, plan, execute, token).ConfigureAwait(false);
                if (isConfirmed)
                {
                    await WriteAsync(
                            parsed,
                            action,
                            producer => ScheduleActions.WriteToAllPartitionsAsync(producer, schedule, action, name, token),
                            token
                        )
                        .ConfigureAwait(false);
                    Console.Error.WriteLine($"{action} written to {schedule.Name}; it matched {RecordSender.FormatCount(matches)}");
                }
                else if (matches > MaxPlanRows)
                {
                    Console.Error.WriteLine($"The plan shows {MaxPlanRows} of {matches} records.");
                }

                if (matches == 0)
                {
                    ErrorOutput.Report(
                        waiting > 0
                            ? $"'{name}' is waiting, not held, so {action} has no effect on it; to drop it, use 'barnabas schedule cancel'"
                            : $"{schedule.Name} has no record named '{name}'; it may have been released or dropped already"
                    );
                }
            },
            ClientKinds.Producer
        );
    }

    private static async Task ResolveParkedAsync(
        Admin admin,
        ParseResult parsed,
        string topic,
        string action,
        bool includesUndecided,
        Option<bool> execute,
        CancellationToken token
    )
    {
        await ScheduleLookup.FindAsync(admin, topic, token).ConfigureAwait(false);
        var plan = await ParkedRecordPlan.CreateAsync(admin, topic, includesUndecided, MaxPlanRows, token).ConfigureAwait(false);
        if (plan.UndecidedCount > 0)
        {
            var records = $"{Plural.Format(plan.UndecidedCount, "half message")} without an outcome";
            ErrorOutput.Report(
                includesUndecided
                    ? $"the {action} includes {records}"
                    : $"the {action} omits {records}; commit or roll back each by its name, or add --include-undecided"
            );
        }

        if (plan.SkippedCount > 0)
        {
            ErrorOutput.Report(
                $"the {action} omits {RecordSender.FormatCount(plan.SkippedCount)} with the name of a half message, "
                    + "which it would reach too; repeat the command when the half messages have an outcome"
            );
        }

        if (await AdminCommand.ConfirmAsync(admin, parsed, plan.Table, execute, token).ConfigureAwait(false))
        {
            await WriteAsync(parsed, action, producer => ScheduleActions.WriteAsync(producer, topic, action, plan.Names, token), token)
                .ConfigureAwait(false);
            Console.Error.WriteLine($"{action} written to {topic}; it matched {RecordSender.FormatCount(plan.Count)}");
        }
        else if (plan.Count > MaxPlanRows)
        {
            Console.Error.WriteLine($"The plan shows {MaxPlanRows} of {plan.Count} records.");
        }
    }

    private static async Task<(Table Plan, long Matches, long Waiting)> PlanAsync(
        Admin admin,
        string topic,
        string action,
        string name,
        CancellationToken cancellationToken
    )
    {
        var plan = ScheduledRecordPrinter.CreateTable();
        var matches = 0L;
        var waiting = 0L;
        var records = admin.Schedules.ListRecordsAsync(topic, new() { Name = name }, cancellationToken);
        await foreach (var record in records.ConfigureAwait(false))
        {
            if (record.State == ScheduledRecordState.Waiting && action != ScheduleHeaders.Cancel)
            {
                waiting++;
            }
            else if (++matches <= MaxPlanRows)
            {
                ScheduledRecordPrinter.AddRow(plan, record);
            }
        }

        return (plan, matches, waiting);
    }

    private static async Task WriteAsync(
        ParseResult parsed,
        string action,
        Func<Producer<byte[]?, byte[]?>, Task> write,
        CancellationToken cancellationToken
    )
    {
        var defaults = new ProducerOptions { MaxBlockMs = ConnectionOptions.Shared.GetSettings(parsed).DefaultConnectTimeoutMs };
        var options = await ConnectionOptions.Shared.ReadAsync(parsed, defaults, cancellationToken).ConfigureAwait(false);

        // The command reports success only after the in-sync replicas have the action, whatever a shared properties file says.
        options.Set("acks", "all");
        options.TransactionalId = null;
        var producer = new Producer<byte[]?, byte[]?>(options);
        await using var _ = producer.ConfigureAwait(false);
        try
        {
            await write(producer).ConfigureAwait(false);
        }
        catch (BarnabasException exception) when (exception.IsRetriable)
        {
            throw new BarnabasException(
                exception.Error,
                $"{exception.Message}. The {action} may have reached only some partitions; repeat the command",
                exception
            );
        }
    }
}
