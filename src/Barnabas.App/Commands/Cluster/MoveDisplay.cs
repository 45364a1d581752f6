using System.CommandLine;
using System.Diagnostics;
using Barnabas.App.ClientConfig;
using Barnabas.App.Output;
using Barnabas.Client;
using Barnabas.Operations.Reassigning;
using Barnabas.Operations.Text;

namespace Barnabas.App.Commands.Cluster;

/// <summary>Prints the plan, the progress and the end of one command that moves replicas. Used by one caller.</summary>
internal sealed class MoveDisplay(Admin admin, ParseResult parsed, MoveOptions options, CancellationToken cancellationToken)
{
    /// <summary>The time between two lines of progress in a log.</summary>
    private static readonly TimeSpan LogInterval = TimeSpan.FromSeconds(10);

    private readonly ProgressLine _line = new();
    private readonly Stopwatch _elapsed = new();
    private TimeSpan _loggedAt;
    private long? _initialBytes;
    private bool _isComplete;

    /// <summary>The batch size and the throttle.</summary>
    public MoveLimits Limits { get; } = options.GetLimits(parsed);

    private TextWriter Output => parsed.InvocationConfiguration.Output;

    private string? Format => parsed.GetValue(options.Format);

    /// <summary>Prints a plan, and runs it if the user asked to.</summary>
    /// <param name="plan">The plan.</param>
    /// <param name="emptyReason">The message for a plan without moves.</param>
    /// <exception cref="ArgumentException">The plan has problems.</exception>
    public async Task OfferAsync(MovePlan plan, string emptyReason)
    {
        plan = await PrintAsync(plan, emptyReason).ConfigureAwait(false);
        if (Confirm(hasWork: plan.Moves.Count > 0))
        {
            await RunAsync(plan).ConfigureAwait(false);
        }
    }

    /// <summary>Returns whether to run a plan. An empty plan runs too, because it removes the throttles of an interrupted one.</summary>
    public bool Confirm(bool hasWork) => hasWork ? PlanOutput.Confirm(parsed, options.Execute) : parsed.GetValue(options.Execute);

    /// <summary>Checks a plan against the configuration, and prints it.</summary>
    /// <inheritdoc cref="OfferAsync"/>
    public async Task<MovePlan> PrintAsync(MovePlan plan, string emptyReason)
    {
        plan = await MoveChecks.CheckConfigAsync(admin, plan, Limits, cancellationToken).ConfigureAwait(false);
        PlanOutput.Reject(plan.Problems);
        await PlanOutput.PrintClusterAsync(admin, parsed, cancellationToken).ConfigureAwait(false);
        if (parsed.GetValue(options.Save) is { } path)
        {
            ReassignmentFile.Save(path, plan.Moves.Select(move => new Assignment(move.Partition, move.To, move.LogDirs)));
        }

        if (plan.Moves.Count == 0)
        {
            PlanOutput.PrintEmpty(parsed, CreateTable(plan), options.Format, emptyReason);
        }
        else
        {
            CreateTable(plan).Print(Format, Output);
            PrintSummary(plan);
        }

        foreach (var note in plan.Notes.Concat(MoveChecks.DescribeFactorChanges(plan.Moves)))
        {
            Console.Error.WriteLine($"Note: {note}");
        }

        return plan;
    }

    /// <summary>Prints the moves that the cluster is running.</summary>
    public void PrintRunning(MovePlan running)
    {
        if (running.Moves.Count == 0)
        {
            PlanOutput.PrintEmpty(parsed, CreateTable(running), options.Format, "no partition is moving");
        }
        else
        {
            CreateTable(running).Print(Format, Output);
        }
    }

    /// <summary>Runs a plan, and shows its progress.</summary>
    public async Task RunAsync(MovePlan plan)
    {
        await GuardAsync(() => new MoveRunner(admin, Limits, Show).RunAsync(plan, cancellationToken)).ConfigureAwait(false);
        if (plan.Moves.Count > 0)
        {
            Console.Error.WriteLine($"reassigned {Wording.Count(plan.Moves.Count, "partition")}");
        }
    }

    /// <summary>Runs an operation, and says how to continue if it is interrupted or loses the cluster.</summary>
    public async Task GuardAsync(Func<Task> operation)
    {
        try
        {
            using (_line)
            {
                await operation().ConfigureAwait(false);
            }
        }
        catch (Exception error) when (error is OperationCanceledException or BarnabasException { IsRetriable: true })
        {
            var command = $"barnabas cluster reassign{ConnectionOptions.Shared.Repeat(parsed)}";
            Console.Error.WriteLine(
                _isComplete
                    ? "Interrupted. To continue, run this command again."
                    : $"""
                    Interrupted. The moves that have started keep running, with their throttle.
                      To watch them:   {command} --wait
                      To cancel them:  {command} --cancel --execute
                    To start the remaining moves, run this command again afterwards.
                    """
            );
            throw;
        }
    }

    /// <summary>Prints a line between the updates of the progress.</summary>
    public void Print(string message)
    {
        _line.Clear();
        Console.Error.WriteLine(message);
    }

    /// <summary>Updates the progress.</summary>
    public void Show(MoveProgress progress)
    {
        _elapsed.Start();
        _isComplete = progress.Completed == progress.Total;
        var rate = (progress.CopiedBytes - (_initialBytes ??= progress.CopiedBytes)) / Math.Max(_elapsed.Elapsed.TotalSeconds, 1);
        var text =
            $"{progress.Completed} of {Wording.Count(progress.Total, "partition")}, {new ByteCount(progress.CopiedBytes)} of "
            + $"{new ByteCount(progress.TotalBytes)}"
            + (
                progress.DownBrokers.Count > 0 ? $"; waiting for broker {string.Join(", ", progress.DownBrokers)}, which is down"
                : rate >= 1 ? $", {new ByteCount((long)rate)}/s"
                : ""
            );
        _line.Show(text);
        if (Console.IsErrorRedirected && _elapsed.Elapsed - _loggedAt >= LogInterval)
        {
            _loggedAt = _elapsed.Elapsed;
            Console.Error.WriteLine(text);
        }
    }

    // JSON always has every column. A table omits those that would be empty.
    private Table CreateTable(MovePlan plan)
    {
        var isJson = Format is not (null or "table");
        var hasRunning = plan.Moves.Any(move => move.IsRunning);
        var hasDirs = plan.Moves.Any(move => move.LogDirs.Count > 0);
        bool[] isShown = [true, true, true, true, true, isJson || hasRunning, isJson || hasDirs];
        T[] Select<T>(params T[] cells) => [.. cells.Where((_, column) => isShown[column])];
        var table = new Table(Select("topic", "partition", "replicas", "new replicas", "bytes to copy", "bytes copied", "new log dirs"));
        foreach (var move in plan.Moves)
        {
            table.Add(
                Select<object?>(
                    move.Partition.Topic,
                    move.Partition.Partition,
                    move.From,
                    move.To,
                    new ByteCount(move.BytesToCopy),
                    move.IsRunning ? new ByteCount(plan.Cluster.Replicas.GetCopiedBytes(move)) : null,
                    move.LogDirs.Count > 0 ? string.Join(',', move.LogDirs.Select(dir => $"{dir.Key}:{dir.Value}")) : null
                )
            );
        }

        return table;
    }

    private void PrintSummary(MovePlan plan)
    {
        if (Format is null or "table")
        {
            var loads = new Table("broker", "replicas", "leaders", "bytes");
            static string Compare<T>(T before, T after) => $"{before}" == $"{after}" ? $"{before}" : $"{before} -> {after}";
            foreach (var (before, after) in plan.Cluster.GetLoads([]).Zip(plan.Cluster.GetLoads(plan.Moves)))
            {
                loads.Add(
                    before.Broker,
                    Compare(before.Replicas, after.Replicas),
                    Compare(before.Leaders, after.Leaders),
                    Compare(new ByteCount(before.Bytes), new ByteCount(after.Bytes))
                );
            }

            Output.WriteLine();
            loads.Print(null, Output);
        }

        Console.Error.WriteLine(
            $"The plan changes {Wording.Count(plan.Moves.Count, "partition")}, {Limits.BatchSize} at a time, and copies "
                + $"{Wording.Count(plan.Moves.Sum(move => move.Copying.Count()), "replica")} with "
                + $"{new ByteCount(plan.Moves.Sum(move => move.BytesToCopy))}"
                + (Limits.BytesPerSecond is { } rate ? $" at up to {new ByteCount(rate)}/s per broker." : " without a throttle.")
        );
    }
}
