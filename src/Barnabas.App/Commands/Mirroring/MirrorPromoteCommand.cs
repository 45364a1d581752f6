using System.CommandLine;
using Barnabas.App.Commands.Administration;
using Barnabas.App.Output;
using Barnabas.App.Parsing;
using Barnabas.Client;
using Barnabas.Client.Administering;
using Barnabas.Operations.Mirroring;
using Barnabas.Operations.Text;
using Barnabas.Protocol.Mirroring;

namespace Barnabas.App.Commands.Mirroring;

/// <summary><c>barnabas mirror promote</c>: makes mirror topics writable. Stateless.</summary>
internal static class MirrorPromoteCommand
{
    public static Command CreateCommand()
    {
        var name = MirrorCommands.CreateNameArgument();
        var format = AdminCommand.CreateFormatOption();
        var execute = AdminCommand.CreateExecuteOption();
        var topics = new Option<string?>("--topics")
        {
            Description = "The topics to promote. Default: all",
            HelpName = MirrorPatterns.HelpName,
        };
        var force = new Option<bool>("--force") { Description = "Do not wait for the source. Records that are not mirrored yet are lost" };
        var idle = MirrorCommands.CreateIdleOption("the source");
        const string Description = "Stop mirroring, and make the topics writable. Run it again to resume";
        return AdminCommand.Create("promote", Description, [name, topics, force, idle, format, execute], async (admin, parsed, token) =>
        {
            parsed.RejectTogether(force, idle);
            var mirrors = new MirrorAdmin(admin);
            var selects = MirrorPatterns.Parse(topics.Name, parsed.GetValue(topics) ?? ".*");
            var promotion = new MirrorPromotion(mirrors, parsed.GetValue(name)!, selects)
            {
                IsForced = parsed.GetValue(force),
                IdleTime = MirrorCommands.GetIdleTime(parsed, idle),
            };
            var status = await mirrors.DescribeAsync(parsed.GetValue(name)!, token).ConfigureAwait(false);
            PlanOutput.Reject(
                promotion.Select(status).Count > 0
                    ? promotion.FindProblems(status)
                    : [$"mirror {status.Name} has no {(parsed.Has(topics) ? $"topic that matches '{parsed.GetValue(topics)}'" : "topics")}"]
            );
            var damage = promotion.FindDamageAsync(status, token);
            PlanOutput.Reject(promotion.IsForced ? [] : await damage.ConfigureAwait(false));
            await PlanOutput.PrintClusterAsync(admin, parsed, token).ConfigureAwait(false);
            var earlier = promotion.Select(status).FindAll(topic => topic.State == MirrorState.Promoted);
            var before = status;
            if (parsed.GetValue(execute))
            {
                using var display = new WaitDisplay();
                (before, status) = await promotion.RunAsync(display.Show, token).ConfigureAwait(false);
            }

            CreateTable(promotion.Select(status), status, parsed.GetValue(format))
                .Print(parsed.GetValue(format), parsed.InvocationConfiguration.Output);
            PrintNotes(promotion, before, status);
            await PrintUnwritableAsync(admin, status, promotion.Select(status), token).ConfigureAwait(false);
            PrintEarlierPromotions(earlier);
            (await damage.ConfigureAwait(false)).ForEach(warning => Console.Error.WriteLine($"Warning: {warning}."));
            if (PlanOutput.Confirm(parsed, execute))
            {
                var count = promotion.Select(status).Count(topic => topic.State == MirrorState.Promoted) - earlier.Count;
                Console.Error.WriteLine(
                    count == 0
                        ? "promoted 0 topics, because all were already promoted"
                        : $"promoted {Wording.Count(count, "topic")}; restart the clients with this cluster's address"
                );
            }
        });
    }

    private static Table CreateTable(List<MirrorTopic> topics, MirrorStatus status, string? format)
    {
        var isTable = format is null or "table";
        string[] columns = ["topic", "state", "last known lag", isTable ? "last contact" : "last contact ms", "aborted transactions"];
        var table = new Table(isTable ? columns : [.. columns, "promoted ms"]);
        foreach (var topic in topics)
        {
            var (lag, contactMs) = MirrorPromotion.GetLoss(topic);
            object?[] row =
            [
                topic.Name,
                status.GetState(topic),
                lag,
                isTable ? MirrorStatusCommands.FormatDuration(contactMs) : contactMs,
                topic.UnfinishedTransactions,
            ];
            table.Add(isTable ? row : [.. row, topic.Settings.PromotedMs > 0 ? topic.Settings.PromotedMs : null]);
        }

        return table;
    }

    private static void PrintEarlierPromotions(List<MirrorTopic> topics)
    {
        if (topics.MinBy(topic => topic.Settings.PromotedMs) is { } first)
        {
            Console.Error.WriteLine(
                $"Warning: {Wording.List(topics.Select(topic => topic.Name))} {(topics.Count == 1 ? "was" : "were")} "
                    + $"already promoted at {first.PromotionTime}. The figures are from that time, and this cluster lacks all records that "
                    + "the source has accepted since."
            );
        }
    }

    private static async Task PrintUnwritableAsync(Admin admin, MirrorStatus status, List<MirrorTopic> topics, CancellationToken token)
    {
        if (!status.Definition.CopiesAcls)
        {
            return;
        }

        IReadOnlyList<Acl> acls;
        try
        {
            acls = await admin.Acls.ListAsync(token).ConfigureAwait(false);
        }
        catch (BarnabasException)
        {
            // A note must not fail a promotion that has succeeded.
            return;
        }

        if (topics.FindAll(topic => !acls.Any(acl => Grants.Allows(acl, AclOperation.Write, topic.Name))) is [_, ..] closed)
        {
            Console.Error.WriteLine(
                $"Note: no ACL allows producers to write to {Wording.List(closed.Select(topic => topic.Name))} in this "
                    + "cluster. The mirror also copies the removal of an ACL, so add the missing ones with 'barnabas acl add'."
            );
        }
    }

    // After the promotion, the brokers report only what its last synchronization could not do for the groups.
    private static void PrintNotes(MirrorPromotion promotion, MirrorStatus before, MirrorStatus after)
    {
        var last = after.GetLines().FindAll(line => line.State == MirrorStatusLine.Remark);
        var earlier = before
            .GetLines()
            .Where(line =>
                line.State == MirrorStatusLine.Skipped
                || (
                    line.State == MirrorStatusLine.Remark && !last.Exists(each => each.Note!.EndsWith(line.Note!, StringComparison.Ordinal))
                )
            );
        foreach (var line in earlier.Concat(last))
        {
            Console.Error.WriteLine(Terminal.Escape($"Note: {(line.Topic is null ? "" : $"topic {line.Topic}: ")}{line.Note}"));
        }

        if (promotion.IsForced)
        {
            Console.Error.WriteLine(
                "This cluster lacks the last known lag, and all records that the source accepted after the last contact."
            );
            Console.Error.WriteLine("Groups may read records again, and a transaction may be aborted in only some of its partitions.");
            Console.Error.WriteLine(
                "A group without mirrored offsets starts at its reset position, and can skip records. See 'barnabas group lag GROUP'."
            );
            if (promotion.IsSourceAlive(before))
            {
                Console.Error.WriteLine(
                    "Note: the source still responds, and accepts records that this cluster will not receive. "
                        + "Stop its producers. A promotion without --force waits for their last records."
                );
            }
        }
    }
}
