using System.CommandLine;
using Barnabas.App.Commands.Administration;
using Barnabas.App.Output;
using Barnabas.App.Parsing;
using Barnabas.Client;
using Barnabas.Operations.Mirroring;
using Barnabas.Operations.Text;
using Barnabas.Protocol.Mirroring;

namespace Barnabas.App.Commands.Mirroring;

/// <summary>
/// <c>barnabas mirror failback</c>, which turns the old source into a mirror of the cluster that took over, and <c>demote</c>, which turns
/// promoted topics into mirrors of their source again. Immutable.
/// </summary>
/// <param name="fromDescription">Describes the cluster that becomes the source.</param>
/// <param name="noun">What the messages call the operation.</param>
/// <param name="nextStep">What the operator does afterwards.</param>
internal sealed class MirrorFailbackCommand(string fromDescription, string noun, string nextStep)
{
    private readonly Argument<string> _name = new("mirror") { Description = "The name of the mirror that was promoted" };
    private readonly SourceOptions _source = new(fromDescription);
    private readonly MirrorOptions _options = new(needsTopics: false);

    private readonly Option<string> _save = new("--save")
    {
        Description = "The new file for the records that only this cluster has, as JSON lines",
        HelpName = "FILE",
        Required = true,
    };

    private readonly Option<bool> _discardOlder = new("--discard-older")
    {
        Description = "Copy a topic again even if that deletes older records that the other cluster no longer has. They are not saved",
    };

    private readonly Option<int?> _idle = MirrorCommands.CreateIdleOption("this cluster's topics");
    private readonly Option<string?> _format = AdminCommand.CreateFormatOption();
    private readonly Option<bool> _execute = AdminCommand.CreateExecuteOption();

    public static Command CreateCommand()
    {
        var command = new MirrorFailbackCommand(
            "The bootstrap servers of the cluster whose topics were promoted",
            "failback",
            "to move the clients back, promote it in this cluster"
        );
        const string Description =
            "In the old source, save and remove the records that were never mirrored, and mirror the promoted "
            + "topics back. Omitted options are those of the promoted mirror. Run it again to resume";
        return AdminCommand.Create("failback", Description, command.GetSymbols(command._options.All), (admin, parsed, token) =>
        {
            var options = command._options.ReadGivenKeys(parsed);
            return command.RunAsync(admin, parsed, planner => planner.PlanFailbackAsync(options), token);
        });
    }

    public static Command CreateDemoteCommand()
    {
        var command = new MirrorFailbackCommand(
            "The bootstrap servers of the mirror's source",
            "demotion",
            "this cluster is the standby again, so keep the clients in the source"
        );
        var topics = new Option<string?>("--topics")
        {
            Description = "The topics to demote. Default: all",
            HelpName = MirrorPatterns.HelpName,
        };
        const string Description =
            "Undo a promotion: save and remove the records that were written here since, and mirror the source "
            + "again. Run it again to resume";
        return AdminCommand.Create("demote", Description, command.GetSymbols([topics, command._options.Acls]), (admin, parsed, token) =>
        {
            var selects = MirrorPatterns.Parse(topics.Name, parsed.GetValue(topics) ?? ".*");
            Dictionary<string, string?> options = !parsed.Has(command._options.Acls)
                ? []
                : new() { [MirrorKeys.Acls] = parsed.GetValue(command._options.Acls) ? "true" : null };
            return command.RunAsync(admin, parsed, planner => planner.PlanDemotionAsync(selects, options), token);
        });
    }

    private static Table CreateTable(IReadOnlyList<FailbackTopic> topics, FailbackPlan plan)
    {
        var table = new Table("topic", "unmirrored offsets", "older offsets to delete", "action");
        foreach (var topic in topics)
        {
            var action = topic.CopyReason is { } reason
                ? $"save, delete and copy again, because {reason}"
                : $"save, truncate and mirror{(topic.HasDiverged ? "; the logs differ before the point of the promotion" : "")}";
            table.Add(topic.Name, topic.TailLength, topic.DeletedLength, string.Join("; ", topic.Changes.Prepend(action)));
        }

        foreach (var topic in plan.Others)
        {
            table.Add(topic, null, null, "mirror");
        }

        foreach (var topic in plan.Skipped)
        {
            table.Add(topic, null, null, "skip, because this cluster has another topic with that name");
        }

        return table;
    }

    private Symbol[] GetSymbols(IEnumerable<Option> own) =>
        [_name, _source.From, _source.Config, _save, .. own, _discardOlder, _idle, _format, _execute];

    private async Task<IReadOnlyList<FailbackTopic>> ExecuteAsync(
        Failback failback,
        TailReader reader,
        TailFile file,
        CancellationToken token
    )
    {
        using var display = new WaitDisplay();
        try
        {
            return await failback
                .RunAsync(
                    async topics =>
                    {
                        await file.SaveAsync(output => reader.WriteAsync(topics, output)).ConfigureAwait(false);
                        display.Dispose();
                        Console.Error.WriteLine(Terminal.Escape($"saved {Wording.Count(reader.RecordCount, "record")} in {file.Path}"));
                    },
                    display.Show,
                    token
                )
                .ConfigureAwait(false);
        }
        catch (Exception error) when (error is BarnabasException or IOException or UnauthorizedAccessException)
        {
            display.Dispose();
            Console.Error.WriteLine($"The {noun} is not complete, and its topics may be read-only. Run the command again to resume.");
            throw;
        }
    }

    private async Task RunAsync(
        Admin admin,
        ParseResult parsed,
        Func<FailbackPlanner, Task<FailbackPlan>> planAsync,
        CancellationToken token
    )
    {
        var mirror = parsed.GetValue(_name)!;
        var file = new TailFile(parsed.GetValue(_save)!);
        PlanOutput.Reject(await new MirrorAdmin(admin).FindUnsupportedAsync(token).ConfigureAwait(false));
        var remote = await _source.ConnectAsync(parsed, token).ConfigureAwait(false);
        await using var _ = remote.ConfigureAwait(false);
        var plan = await planAsync(
                new FailbackPlanner(admin, remote.Admin, remote.Source, mirror, token)
                {
                    Connection = remote.Keys,
                    IdleTime = MirrorCommands.GetIdleTime(parsed, _idle),
                }
            )
            .ConfigureAwait(false);
        var failback = new Failback(admin, remote.Admin, mirror, plan) { DiscardsOlder = parsed.GetValue(_discardOlder) };
        var losses = failback.DiscardsOlder ? [] : plan.Pending.Select(topic => topic.HistoryProblem).OfType<string>().ToList();
        PlanOutput.Reject(plan.Problems.Concat(parsed.GetValue(_execute) ? losses : []));
        PlanOutput.Reject(
            (await failback.FindActiveGroupsAsync(token).ConfigureAwait(false)).Append(
                plan.Pending.Count > 0 ? file.FindProblem(mayExist: plan.HasBegun) : null
            )
        );
        await PlanOutput.PrintClusterAsync(admin, parsed, token).ConfigureAwait(false);
        Console.Error.WriteLine(Terminal.Escape($"Options: {_options.Format(new MirrorDefinition(mirror, plan.Keys))}"));
        losses.ForEach(loss => Console.Error.WriteLine(Terminal.Escape($"Warning: {loss}")));
        foreach (var acl in plan.RevokedAcls)
        {
            Console.Error.WriteLine(Terminal.Escape($"ACL to remove, because the other cluster lacks it: {Grants.Format(acl)}"));
        }

        foreach (var acl in plan.PlaceholderAcls)
        {
            Console.Error.WriteLine(Terminal.Escape($"ACL to add, because a resource without ACLs is open: {Grants.Format(acl)}"));
        }

        var topics = !parsed.GetValue(_execute)
            ? plan.Pending
            : await ExecuteAsync(failback, new TailReader(admin, remote.Admin, token), file, token).ConfigureAwait(false);
        CreateTable(topics, plan).Print(parsed.GetValue(_format), parsed.InvocationConfiguration.Output);
        if (PlanOutput.Confirm(parsed, _execute))
        {
            Console.Error.WriteLine($"mirror {mirror} is running; {nextStep}");
        }
    }
}
