using System.CommandLine;
using Barnabas.App.Commands.Administration;
using Barnabas.App.Commands.Completion;
using Barnabas.App.Commands.ProduceConsume;
using Barnabas.App.Output;
using Barnabas.App.Parsing;
using Barnabas.Client;
using Barnabas.Client.Administering;
using Barnabas.Operations.Reassigning;
using Barnabas.Operations.Text;

namespace Barnabas.App.Commands.Cluster;

/// <summary><c>barnabas cluster elect</c>: runs preferred and unclean leader elections. Stateless.</summary>
internal static class ElectCommand
{
    private const int BatchSize = 1000;

    public static Command CreateCommand()
    {
        var names = new Argument<string[]>("topic")
        {
            Description = "The topics. Default: all",
            Arity = ArgumentArity.ZeroOrMore,
        }.CompleteTopics();
        var partition = new Option<int?>("--partition", "-p") { Description = "Only this partition" }.AtLeast(0);
        var unclean = new Option<bool>("--unclean")
        {
            Description = "Give offline partitions a leader from outside the ISR. This loses the records that the new leader lacks",
        };
        var format = AdminCommand.CreateFormatOption();
        var execute = AdminCommand.CreateExecuteOption();
        Symbol[] symbols = [names, partition, unclean, format, execute];
        return AdminCommand.Create("elect", "Return leadership to the preferred replicas", symbols, async (admin, parsed, token) =>
        {
            var isUnclean = parsed.GetValue(unclean);
            var plan = await PlanAsync(admin, parsed.GetValue(names) ?? [], parsed.GetValue(partition), isUnclean, token)
                .ConfigureAwait(false);
            var skipped =
                plan.Impossible.Count == 0 ? null
                : isUnclean ? $"no running broker has a replica of {Wording.List(plan.Impossible)}: start one that has"
                : $"the preferred replica of {Wording.List(plan.Impossible)} is not in the ISR: start its broker, "
                    + "or wait until it catches up";
            var table = new Table("topic", "partition", "leader", "candidates");
            if (plan.Possible.Count == 0)
            {
                PlanOutput.Reject(skipped);
                PlanOutput.PrintEmpty(parsed, table, format, isUnclean ? "no partition is offline" : "the preferred replicas already lead");
                return;
            }

            foreach (var election in plan.Possible)
            {
                table.Add(election.Partition.Topic, election.Partition.Partition, election.Leader, election.Candidates);
            }

            await PlanOutput.PrintClusterAsync(admin, parsed, token).ConfigureAwait(false);
            table.Print(parsed.GetValue(format), parsed.InvocationConfiguration.Output);
            if (skipped is not null)
            {
                Console.Error.WriteLine($"Note: {skipped}");
            }

            if (isUnclean)
            {
                Console.Error.WriteLine(
                    "Warning: an unclean election loses data. Acknowledged records that the new leader lacks are "
                        + "deleted from every replica. If a broker with the newest records can return, start it instead. "
                        + "A tiered partition keeps its uploaded records."
                );
            }

            if (PlanOutput.Confirm(parsed, execute))
            {
                foreach (var batch in plan.Possible.Select(election => election.Partition).Chunk(BatchSize))
                {
                    await (
                        isUnclean
                            ? admin.Replicas.ElectUncleanLeadersAsync(batch, token)
                            : admin.Replicas.ElectPreferredLeadersAsync(batch, token)
                    ).ConfigureAwait(false);
                }

                Console.Error.WriteLine($"elected {Wording.Count(plan.Possible.Count, "leader")}");
            }
        });
    }

    private static async Task<ElectionPlan> PlanAsync(Admin admin, string[] names, int? only, bool isUnclean, CancellationToken token)
    {
        List<TopicInfo> topics =
            names.Length > 0 ? await TopicLookup.FindAllAsync(admin, names, token).ConfigureAwait(false)
            : only is null ? [.. await admin.Topics.ListAsync(token).ConfigureAwait(false)]
            : throw new ArgumentException("--partition needs a topic");
        var partitions = topics.ToDictionary(topic => topic.Name, topic => topic.Partitions);
        return ElectionPlan.Create(
            await admin.Cluster.DescribeAsync(token).ConfigureAwait(false),
            TopicLookup.SelectPartitions(topics, only).Select(name => (name, partitions[name.Topic][name.Partition])),
            isUnclean
        );
    }
}
