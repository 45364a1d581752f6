using System.CommandLine;
using Barnabas.App.Commands.Administration;
using Barnabas.App.Output;
using Barnabas.Broker.Config;
using Barnabas.Client;
using Barnabas.Client.Administering;
using Barnabas.Client.Administering.Mirroring;

namespace Barnabas.App.Commands.Mirroring;

/// <summary><c>barnabas mirror failback</c>: turns the old source into a mirror of the cluster that took over. Stateless.</summary>
internal static class MirrorFailbackCommand
{
    public static Command CreateCommand()
    {
        var name = new Argument<string>("mirror") { Description = "The name of the mirror that was promoted" };
        var source = new SourceOptions("The bootstrap servers of the cluster whose topics were promoted");
        var save = new Option<string>("--save")
        {
            Description = "The new file for the records that only this cluster has, as JSON lines", HelpName = "FILE", Required = true,
        };
        var (format, execute) = (AdminCommand.CreateFormatOption(), AdminCommand.CreateExecuteOption());
        const string Description = "In the old source, save and remove the records that were never mirrored, and mirror the promoted "
            + "topics back. Run it again to resume";
        Symbol[] symbols = [name, source.From, source.Config, save, format, execute];
        return AdminCommand.Create("failback", Description, symbols, async (admin, parsed, token) =>
        {
            var (mirror, file) = (parsed.GetValue(name)!, new TailFile(parsed.GetValue(save)!));
            PlanOutput.Reject(await new MirrorAdmin(admin).FindUnsupportedAsync(token).ConfigureAwait(false));
            var remote = await source.ConnectAsync(parsed, token).ConfigureAwait(false);
            await using var _ = remote.ConfigureAwait(false);
            var plan = await new FailbackPlanner(admin, remote.Admin, mirror, MirrorConfig.CompilePatterns)
                .PlanAsync(remote.Source, remote.Keys, token).ConfigureAwait(false);
            var failback = new Failback(admin, mirror, plan);
            PlanOutput.Reject(plan.Problems);
            PlanOutput.Reject((await failback.FindActiveGroupsAsync(token).ConfigureAwait(false))
                .Append(plan.Pending.Count > 0 ? file.FindProblem(mayExist: plan.HasBegun) : null));
            await PlanOutput.PrintClusterAsync(admin, parsed, token).ConfigureAwait(false);
            var topics = !parsed.GetValue(execute) ? plan.Pending
                : await RunAsync(failback, new TailReader(admin, remote.Admin, token), file, token).ConfigureAwait(false);
            CreateTable(topics, plan).Print(parsed.GetValue(format), parsed.InvocationConfiguration.Output);
            if (PlanOutput.Confirm(parsed, execute))
            {
                Console.Error.WriteLine($"mirror {mirror} is running; to move the clients back, promote it in this cluster");
            }
        });
    }

    private static async Task<IReadOnlyList<FailbackTopic>> RunAsync(
        Failback failback, TailReader reader, TailFile file, CancellationToken token)
    {
        using var display = new WaitDisplay();
        try
        {
            return await failback.RunAsync(async topics =>
            {
                await file.SaveAsync(output => reader.WriteAsync(topics, output)).ConfigureAwait(false);
                display.Dispose();
                Console.Error.WriteLine(Terminal.Escape($"saved {Wording.Count(reader.RecordCount, "record")} in {file.Path}"));
            }, display.Show, token).ConfigureAwait(false);
        }
        catch (Exception error) when (error is BarnabasException or IOException or UnauthorizedAccessException)
        {
            display.Dispose();
            Console.Error.WriteLine("The failback is not complete, and its topics may be read-only. Run the command again to resume.");
            throw;
        }
    }

    private static Table CreateTable(IReadOnlyList<FailbackTopic> topics, FailbackPlan plan)
    {
        var table = new Table("topic", "unmirrored offsets", "action");
        foreach (var topic in topics)
        {
            table.Add(
                topic.Name, topic.TailLength,
                topic.CopyReason is { } reason ? $"save, delete and copy again, because {reason}"
                : $"save, truncate and mirror{(topic.HasDiverged ? "; the logs differ before the point of the promotion" : "")}");
        }

        foreach (var topic in plan.Others)
        {
            table.Add(topic, null, "mirror");
        }

        return table;
    }
}
