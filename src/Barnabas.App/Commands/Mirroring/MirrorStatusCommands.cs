using System.CommandLine;
using System.Globalization;
using Barnabas.App.Commands.Administration;
using Barnabas.App.Commands.Mirroring.Copying;
using Barnabas.App.Output;
using Barnabas.Base;
using Barnabas.Client;
using Barnabas.Connect.Runtime;
using Barnabas.Operations.Mirroring;
using Barnabas.Protocol.Mirroring;
using MirrorReport = Barnabas.Connect.Copying.MirrorReport;

namespace Barnabas.App.Commands.Mirroring;

/// <summary><c>barnabas mirror list</c> and <c>status</c>. Stateless.</summary>
internal static class MirrorStatusCommands
{
    public static Command CreateListCommand()
    {
        var format = AdminCommand.CreateFormatOption();
        return AdminCommand.Create("list", "List the mirrors whose target is this cluster", [format], async (admin, parsed, token) =>
        {
            var table = new Table("mirror", "source", "state", "topics", "patterns");
            var (mirrors, copies) = await DescribeBothModesAsync(admin, parsed, null, token).ConfigureAwait(false);
            foreach (var mirror in mirrors)
            {
                table.Add(
                    mirror.Name,
                    mirror.Definition.Source,
                    mirror.State,
                    mirror.Topics.Count,
                    mirror.Definition.Find(MirrorKeys.Topics)
                );
            }

            copies.ForEach(copy =>
                table.Add(copy.Name, copy.Status.Source, copy.GetState(WallClock.NowMs), copy.Status.Topics.Count, copy.Status.Patterns)
            );
            table.Print(parsed.GetValue(format), parsed.InvocationConfiguration.Output);
        });
    }

    public static Command CreateStatusCommand()
    {
        var name = MirrorCommands.CreateNameArgument();
        name.Arity = ArgumentArity.ZeroOrOne;
        name.Description = $"{name.Description}. Default: all mirrors";
        var partitions = new Option<bool>("--partitions") { Description = "Show the offsets of each partition" };
        var format = AdminCommand.CreateFormatOption();
        const string Description = "Show the state and the lag of each mirror topic, and why it has stopped";
        return AdminCommand.Create("status", Description, [name, partitions, format], async (admin, parsed, token) =>
        {
            var (mirrors, copies) = await DescribeBothModesAsync(admin, parsed, parsed.GetValue(name), token).ConfigureAwait(false);
            List<MirrorStatusLine> lines =
            [
                .. mirrors.SelectMany(mirror => mirror.GetLines()),
                .. copies.SelectMany(copy => copy.GetLines(WallClock.NowMs, ms => FormatDuration(ms))),
            ];
            if (parsed.GetValue(partitions) && mirrors.Count == 0 && copies.Count > 0)
            {
                throw new ArgumentException("a mirror in copy mode reports only whole topics; remove --partitions");
            }

            if (parsed.GetValue(partitions) || parsed.GetValue(format) is not (null or "table"))
            {
                (parsed.GetValue(partitions) ? CreatePartitionTable(mirrors) : CreateDetails(lines)).Print(
                    parsed.GetValue(format),
                    parsed.InvocationConfiguration.Output
                );
            }
            else
            {
                Print(lines, showsMirror: parsed.GetValue(name) is null, parsed.InvocationConfiguration.Output);
            }
        });
    }

    /// <summary>Returns the status of all mirrors.</summary>
    public static async Task<List<MirrorStatus>> DescribeAllAsync(Admin admin, CancellationToken token)
    {
        var mirrors = new MirrorAdmin(admin);
        return await mirrors.DescribeAsync(await mirrors.ListAsync(token).ConfigureAwait(false), null, token).ConfigureAwait(false);
    }

    /// <summary>Returns the status in the JSON formats.</summary>
    public static Table CreateDetails(IEnumerable<MirrorStatusLine> lines)
    {
        var table = new Table("mirror", "topic", "state", "lag", "behind ms", "note");
        foreach (var line in lines)
        {
            table.Add(line.Mirror, line.Topic, line.State, line.Lag, line.BehindMs, line.Note);
        }

        return table;
    }

    /// <summary>Formats a duration, such as <c>0.2 s</c> or <c>4 min</c>. Null stays null.</summary>
    public static string? FormatDuration(long? ms) =>
        ms switch
        {
            null => null,
            < 100_000 => string.Create(CultureInfo.InvariantCulture, $"{ms / 1000.0:0.0} s"),
            < 6_000_000 => $"{ms / 60_000} min",
            _ => string.Create(CultureInfo.InvariantCulture, $"{ms / 3_600_000.0:0.0} h"),
        };

    /// <summary>Returns the mirrors with a name, or all mirrors if the name is null.</summary>
    private static async Task<(List<MirrorStatus> Exact, List<MirrorReport> Copies)> DescribeBothModesAsync(
        Admin admin,
        ParseResult parsed,
        string? name,
        CancellationToken token
    )
    {
        var copies = await CopyLookup.DescribeAsync(admin, parsed, name, token).ConfigureAwait(false);
        var mirrors = new MirrorAdmin(admin);
        try
        {
            var found =
                name is not null && copies.Count == 0
                    ? [await mirrors.FindAsync(name, token).ConfigureAwait(false)]
                    : (await mirrors.ListAsync(token).ConfigureAwait(false)).FindAll(mirror => name is null || mirror.Name == name);
            return (await mirrors.DescribeAsync(found, null, token).ConfigureAwait(false), copies);
        }
        catch (BarnabasException denied) when (denied.Error == ErrorCode.ClusterAuthorizationFailed && name is not null && copies.Count > 0)
        {
            // Copy mode needs no permission on the cluster.
            return ([], copies);
        }
    }

    private static void Print(List<MirrorStatusLine> lines, bool showsMirror, TextWriter output)
    {
        var skipped = showsMirror ? 0 : 1;
        var table = new Table(new[] { "mirror", "topic", "state", "lag", "behind", "note" }[skipped..]);
        foreach (var line in lines.Where(line => line.Topic is not null))
        {
            table.Add(new object?[] { line.Mirror, line.Topic, line.State, line.Lag, FormatDuration(line.BehindMs), line.Note }[skipped..]);
        }

        table.Print(null, output);
        foreach (var line in lines.Where(line => line.Topic is null))
        {
            output.WriteLine(Terminal.Escape($"{line.Mirror}: {line.State}: {line.Note}"));
        }
    }

    private static Table CreatePartitionTable(List<MirrorStatus> mirrors)
    {
        var table = new Table("topic", "partition", "state", "end", "source end", "lag", "open transactions", "note");
        foreach (var (mirror, topic) in mirrors.SelectMany(mirror => mirror.Topics, (mirror, topic) => (mirror, topic)))
        {
            var reports = topic.Partitions.ToDictionary(each => each.Partition);
            foreach (var partition in topic.Info.Partitions.Select(each => each.Partition))
            {
                var report = topic.State == MirrorState.Promoted ? null : reports.GetValueOrDefault(partition);
                long? promotedAt = partition < topic.Settings.Ends.Count ? topic.Settings.Ends[partition] : null;
                table.Add(
                    topic.Name,
                    partition,
                    mirror.GetState(topic),
                    report?.HighWatermark ?? promotedAt,
                    IfKnown(report?.SourceEndOffset),
                    IfKnown(report?.Lag),
                    report?.OpenTransactions.Count,
                    report?.Error is [_, ..] error ? error : null
                );
            }
        }

        return table;

        static long? IfKnown(long? figure) => figure >= 0 ? figure : null;
    }
}
