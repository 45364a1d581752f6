using System.CommandLine;
using Barnabas.App.Commands.Administration;
using Barnabas.App.Commands.Completion;
using Barnabas.App.Commands.ProduceConsume;
using Barnabas.App.Output;
using Barnabas.App.Parsing;
using Barnabas.Client;
using Barnabas.Operations.Reassigning;
using Barnabas.Operations.Text;

namespace Barnabas.App.Commands.Cluster;

/// <summary><c>barnabas cluster reassign</c>: moves chosen partitions, and manages the moves in progress. Immutable.</summary>
internal sealed class ReassignCommand
{
    private readonly MoveOptions _options = new();

    private readonly Argument<string[]> _topics = new Argument<string[]>("topic")
    {
        Description = "The topics to move. Without a topic or --file, the command shows the moves in progress",
        Arity = ArgumentArity.ZeroOrMore,
    }.CompleteTopics();

    private readonly Option<int?> _factor = new Option<int?>("--replication-factor", "-r", "--replicas")
    {
        Description = "The new replication factor",
    }.AtLeast(1, short.MaxValue);

    private readonly Option<string?> _to = new("--to")
    {
        Description = "The brokers over which to spread the topics. With --partition, its exact replicas, with the leader first",
        HelpName = "ID,ID",
    };

    private readonly Option<int?> _partition = new Option<int?>("--partition", "-p") { Description = "Only this partition" }.AtLeast(0);

    private readonly Option<string?> _file = new("--file", "-f")
    {
        Description = "A plan in the JSON format of kafka-reassign-partitions; - for standard input",
        HelpName = "FILE",
    };

    private readonly Option<bool> _wait = new("--wait") { Description = "Wait for the moves in progress, and remove their throttles" };
    private readonly Option<bool> _cancel = new("--cancel") { Description = "Cancel the moves in progress" };

    public static Command CreateCommand()
    {
        var command = new ReassignCommand();
        return AdminCommand.Create(
            "reassign",
            "Move partitions or change a replication factor, and watch, throttle or cancel the moves",
            [
                command._topics,
                command._factor,
                command._to,
                command._partition,
                command._file,
                command._wait,
                command._cancel,
                .. command._options.All,
            ],
            command.RunAsync
        );
    }

    private async Task RunAsync(Admin admin, ParseResult parsed, CancellationToken token)
    {
        var names = parsed.GetValue(_topics) ?? [];
        var display = new MoveDisplay(admin, parsed, _options, token);
        Validate(parsed, names.Length > 0);
        var assignments = parsed.GetValue(_file) is { } path ? await ReassignmentFile.ReadAsync(path, token).ConfigureAwait(false) : null;
        var brokers = parsed.GetValue(_to) is { } list ? NodeIds.ParseList(_to.Name, list) : null;
        var topics = await TopicLookup.FindAllAsync(admin, names, token).ConfigureAwait(false);
        var cluster = await ClusterSnapshot.ReadAsync(admin, token).ConfigureAwait(false);
        var planner = new MovePlanner(cluster, parsed.GetValue(_options.IgnoreRacks));
        var factor = parsed.GetValue(_factor);
        if (assignments is null && brokers is null && factor is null)
        {
            var running = PartitionMove.FindRunning(cluster).FindAll(move => names.Length == 0 || names.Contains(move.Partition.Topic));
            await ManageRunningAsync(admin, parsed, display, new MovePlan(cluster, running, []), token).ConfigureAwait(false);
            return;
        }

        var partitions = TopicLookup.SelectPartitions(topics, parsed.GetValue(_partition));
        if (brokers is not null && factor is null && parsed.Has(_partition))
        {
            assignments = [.. partitions.Select(partition => new Assignment(partition, brokers, new Dictionary<int, string>()))];
        }

        await display
            .OfferAsync(
                assignments is null ? planner.Reassign(partitions, brokers, factor) : planner.Assign(assignments),
                "the partitions already have these replicas"
            )
            .ConfigureAwait(false);
    }

    private void Validate(ParseResult parsed, bool hasTopics)
    {
        foreach (var planning in new Option[] { _factor, _to, _partition, _file, _options.Save, _options.Batch, _options.IgnoreRacks })
        {
            parsed.RejectTogether(planning, _wait);
            parsed.RejectTogether(planning, _cancel);
        }

        parsed.RejectTogether(_cancel, _wait);
        parsed.RejectTogether(_cancel, _options.Throttle);
        var hasTarget = parsed.Has(_factor) || parsed.Has(_to);
        var managesRunning = parsed.Has(_cancel) || parsed.Has(_wait) || parsed.Has(_options.Throttle);
        if (parsed.Has(_file) && (hasTopics || hasTarget || parsed.Has(_partition)))
        {
            throw new ArgumentException("--file names the partitions and their replicas; omit the topics, --to, -p and -r");
        }

        if (hasTarget && !hasTopics)
        {
            throw new ArgumentException("name the topics to move, as in 'barnabas cluster reassign orders --replication-factor 3'");
        }

        if (
            !hasTarget
            && !parsed.Has(_file)
            && (parsed.Has(_partition) || parsed.Has(_options.Save) || (parsed.Has(_options.Execute) && !managesRunning))
        )
        {
            throw new ArgumentException("reassign needs --to, --replication-factor or --file to move partitions");
        }
    }

    private async Task ManageRunningAsync(Admin admin, ParseResult parsed, MoveDisplay display, MovePlan running, CancellationToken token)
    {
        var isChange = parsed.GetValue(_cancel) || parsed.Has(_options.Throttle);
        if (isChange)
        {
            PlanOutput.Reject((await MoveChecks.CheckConfigAsync(admin, running, display.Limits, token).ConfigureAwait(false)).Problems);
            await PlanOutput.PrintClusterAsync(admin, parsed, token).ConfigureAwait(false);
        }

        display.PrintRunning(running);
        if (isChange && !display.Confirm(hasWork: running.Moves.Count > 0))
        {
            return;
        }

        if (parsed.GetValue(_cancel))
        {
            await MoveRunner.CancelAsync(admin, running, token).ConfigureAwait(false);
            Console.Error.WriteLine($"cancelled {Wording.Count(running.Moves.Count, "move")}");
            foreach (var note in MoveRunner.DescribeKeptRates(running))
            {
                Console.Error.WriteLine($"Note: {note}");
            }
        }
        else if (parsed.GetValue(_wait))
        {
            await display.RunAsync(running).ConfigureAwait(false);
        }
        else if (display.Limits.BytesPerSecond is { } rate && running.Moves.Count > 0)
        {
            await new MoveThrottle(admin).ApplyAsync(running.Moves, rate, running.Cluster.LiveBrokers, token).ConfigureAwait(false);
            Console.Error.WriteLine(
                $"the throttle is now {new ByteCount(rate)}/s; 'barnabas cluster reassign --wait' removes it after the moves"
            );
        }
    }
}
