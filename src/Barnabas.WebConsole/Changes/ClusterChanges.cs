using Barnabas.Base.Text;
using Barnabas.Client;
using Barnabas.Operations.Reassigning;
using Barnabas.Operations.Text;
using Barnabas.WebConsole.Pages;
using Barnabas.WebConsole.Ui;
using Barnabas.WebConsole.Visitors;

namespace Barnabas.WebConsole.Changes;

/// <summary>
/// The operations on a cluster that complete within one request. Longer ones need a command that keeps running. Stateless.
/// </summary>
internal static class ClusterChanges
{
    private const int MaxRows = 200,
        ElectionBatch = 1000;

    public static Task<Change> ElectLeadersAsync(Visit visit) =>
        Review("Elect preferred leaders", new("Cluster", "cluster"), "Alter on the cluster", async () =>
        {
            var partitions = (await visit.RequireTopicsAsync()).SelectMany(
                topic => topic.Partitions,
                (topic, each) => (new TopicPartition(topic.Name, each.Partition), each)
            );
            var plan = ElectionPlan.Create(await visit.RequireBrokersAsync(), partitions, isUnclean: false);

            async Task<ChangeResult> ExecuteAsync()
            {
                foreach (var batch in plan.Possible.Select(election => election.Partition).Chunk(ElectionBatch))
                {
                    await visit.Visitor.Operator.Replicas.ElectPreferredLeadersAsync(batch);
                }

                return new($"Elected {Plural.Format(plan.Possible.Count, "leader")}");
            }

            return plan.Possible.Count == 0
                ? throw new PageException(
                    StatusCodes.Status409Conflict,
                    plan.Impossible.Count == 0
                        ? "The preferred replicas already lead."
                        : $"The preferred replicas of {Figures.List(plan.Impossible)} are not in the ISR. Start their brokers, "
                            + $"or wait until they catch up."
                )
                : new ChangePlan(visit.Format(new ShellCommand("cluster elect").WithFlag("--execute")), ExecuteAsync)
                {
                    Details = CreateDetails(["Partition", "Leader", "New leader"], plan.Possible, each =>
                        [$"{each.Partition}", Figures.Exact(each.Leader) ?? Cell.None, $"{each.Candidates[0]}"]
                    ),
                };
        });

    public static Task<Change> CancelReassignmentsAsync(Visit visit) =>
        Review("Cancel reassignments", new("Reassignments", "reassignments"), "Alter, Describe and AlterConfigs on the cluster", async () =>
        {
            var cluster = await ClusterSnapshot.ReadAsync(visit.Visitor.Operator, visit.CancellationToken);
            var running = new MovePlan(cluster, PartitionMove.FindRunning(cluster), []);

            async Task<ChangeResult> ExecuteAsync()
            {
                await MoveRunner.CancelAsync(visit.Visitor.Operator, running, CancellationToken.None);
                return new($"Cancelled {Plural.Format(running.Moves.Count, "move")}");
            }

            return running.Moves.Count == 0
                ? throw new PageException(StatusCodes.Status409Conflict, "No partition is moving.")
                : new ChangePlan(
                    visit.Format(new ShellCommand("cluster reassign").WithFlag("--cancel").WithFlag("--execute")),
                    ExecuteAsync
                )
                {
                    Warning =
                        "The partitions return to their previous replicas, and the throttles of these moves are removed. "
                        + "What was copied is discarded."
                        + string.Concat(MoveRunner.DescribeKeptRates(running).Select(note => $" Note that {note}.")),
                    Details = CreateDetails(["Partition", "Returns to", "Instead of"], running.Moves, move =>
                        [$"{move.Partition}", string.Join(", ", move.From), string.Join(", ", move.To)]
                    ),
                };
        });

    public static Task<Change> AbortTransactionAsync(Visit visit)
    {
        var id = visit.Require("transaction");
        return Review("Abort transaction", new("Transactions", "transactions"), $"Describe and Write on transaction:{id}", async () =>
        {
            var transaction = await visit.Visitor.Operator.Transactions.DescribeAsync(id, visit.CancellationToken);

            async Task<ChangeResult> ExecuteAsync()
            {
                await visit.Visitor.Operator.Transactions.FenceAsync(id);
                return new($"Fenced the producer of {id}, which aborts its open transaction");
            }

            return new ChangePlan(visit.Format(new ShellCommand("txn abort", id).WithFlag("--execute")), ExecuteAsync)
            {
                Warning =
                    $"This fences the producer of {id}, whose transaction is {transaction.State}. "
                    + $"Its uncommitted records are discarded.",
            };
        });
    }

    private static Task<Change> Review(string title, Link parent, string permission, Func<Task<ChangePlan>> plan) =>
        Task.FromResult(new Change(title, parent, permission, plan) { IsReviewed = true });

    private static Grid CreateDetails<T>(Column[] columns, IReadOnlyList<T> items, Func<T, Cell[]> format) =>
        new("Plan", columns, [.. items.Take(MaxRows).Select(format)])
        {
            Note = items.Count > MaxRows ? $"These are {MaxRows} of {Figures.Count(items.Count)} partitions." : null,
        };
}
