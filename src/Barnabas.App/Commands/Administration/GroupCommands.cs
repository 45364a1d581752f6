using System.CommandLine;
using Barnabas.App.Commands.Completion;
using Barnabas.App.Commands.ProduceConsume;
using Barnabas.App.Output;
using Barnabas.App.Parsing;
using Barnabas.App.Records;
using Barnabas.Base;
using Barnabas.Client;
using Barnabas.Client.Administering;
using Barnabas.Operations.Offsets;

namespace Barnabas.App.Commands.Administration;

/// <summary><c>barnabas group</c>: shows groups of every type and their lag, resets offsets and deletes groups. Stateless.</summary>
internal static class GroupCommands
{
    public static Command CreateCommand() =>
        new("group", "Manage consumer, share and streams groups, and their offsets") { List(), Describe(), Lag(), Seek(), Delete() };

    /// <summary>Returns the output of <c>group list</c>.</summary>
    public static async Task<Table> ListAsync(Admin admin, CancellationToken cancellationToken)
    {
        var table = new Table("group", "protocol", "state");
        foreach (var group in await admin.Groups.ListAsync(cancellationToken).ConfigureAwait(false))
        {
            table.Add(group.Id, $"{group.Kind}", $"{group.State}");
        }

        return table;
    }

    /// <summary>Returns the output of <c>group lag</c>.</summary>
    public static Table CreateLagTable(IEnumerable<GroupLag> lags)
    {
        var table = new Table("topic", "partition", "committed", "end", "lag", "client");
        foreach (var lag in lags.OrderBy(lag => lag.Partition))
        {
            var clients = lag.Member is null ? null : string.Join(' ', lag.Members.Select(member => member.ClientId));
            table.Add(lag.Partition.Topic, lag.Partition.Partition, lag.Committed, lag.End, lag.Lag, clients);
        }

        return table;
    }

    private static Argument<string> CreateGroupArgument() =>
        new Argument<string>("group") { Description = "The group ID" }.CompleteGroups();

    private static Command List()
    {
        var format = AdminCommand.CreateFormatOption();
        return AdminCommand.Create("list", "List the groups", [format], async (admin, parsed, cancellationToken) =>
        {
            var table = await ListAsync(admin, cancellationToken).ConfigureAwait(false);
            AdminCommand.Print(table, parsed.GetValue(format));
        });
    }

    private static Command Describe()
    {
        var name = CreateGroupArgument();
        var format = AdminCommand.CreateFormatOption();
        var topology = new Option<bool>("--topology") { Description = "Show the topology of a streams group instead of its members" };
        return AdminCommand.Create(
            "describe",
            "Show the members of a group and their partitions or tasks",
            [name, topology, format],
            async (admin, parsed, cancellationToken) =>
            {
                var group = await ResourceNames
                    .QueryGroupAsync(admin, parsed.GetValue(name)!, admin.Groups.DescribeAsync, cancellationToken)
                    .ConfigureAwait(false);
                Console.Error.WriteLine(
                    $"{group.Id}: {group.State}, {group.Kind} protocol{(group.Assignor.Length > 0 ? $", {group.Assignor}" : "")}"
                );
                AdminCommand.Print(parsed.GetValue(topology) ? TabulateTopology(group) : TabulateMembers(group), parsed.GetValue(format));
            }
        );
    }

    private static Table TabulateMembers(GroupInfo group)
    {
        string[] columns = ["member", "instance", "client", "host", "partitions"];
        var table = new Table(group.Kind == GroupKind.Streams ? [.. columns, "process", "endpoint", "active", "standby"] : columns);
        foreach (var member in group.Members)
        {
            object?[] cells = [member.Id, member.InstanceId, member.ClientId, member.Host, string.Join(' ', member.Partitions.Order())];
            table.Add(
                member.Streams is not { } streams
                    ? cells
                    :
                    [
                        .. cells,
                        streams.ProcessId,
                        streams.Endpoint,
                        string.Join(' ', streams.ActiveTasks),
                        string.Join(' ', streams.StandbyTasks.Concat(streams.WarmupTasks)),
                    ]
            );
        }

        return table;
    }

    private static Table TabulateTopology(GroupInfo group)
    {
        if (group.Kind != GroupKind.Streams)
        {
            throw new ArgumentException($"--topology applies only to a streams group, and {group.Id} has another type");
        }

        var table = new Table("subtopology", "sources", "repartition sources", "repartition sinks", "changelogs");
        foreach (var part in group.Topology?.Subtopologies ?? [])
        {
            table.Add(
                part.Id,
                string.Join(' ', part.SourceTopics),
                string.Join(' ', part.RepartitionSourceTopics),
                string.Join(' ', part.RepartitionSinkTopics),
                string.Join(' ', part.ChangelogTopics)
            );
        }

        return table;
    }

    private static Command Lag()
    {
        var name = CreateGroupArgument();
        var format = AdminCommand.CreateFormatOption();
        return AdminCommand.Create(
            "lag",
            "Show the lag of a group for each partition",
            [name, format],
            async (admin, parsed, cancellationToken) =>
            {
                var lags = await ResourceNames
                    .QueryGroupAsync(admin, parsed.GetValue(name)!, admin.Groups.GetLagAsync, cancellationToken)
                    .ConfigureAwait(false);
                var table = CreateLagTable(lags);
                AdminCommand.Print(table, parsed.GetValue(format));
                if (parsed.GetValue(format) is null or "table")
                {
                    var unknown = lags.Count(lag => lag.Lag is null) is > 0 and var count ? $" (unknown for {count} partitions)" : "";
                    Console.Out.WriteLine($"Total lag: {lags.Sum(lag => lag.Lag)}{unknown}");
                }
            }
        );
    }

    private static Command Seek()
    {
        var name = CreateGroupArgument();
        var execute = AdminCommand.CreateExecuteOption();
        var topics = new Option<string[]>("--topic", "-t") { Description = "The topic; repeatable", HelpName = "TOPIC" }.CompleteTopics();
        var allTopics = new Option<bool>("--all-topics") { Description = "Every topic for which the group has committed offsets" };
        var partition = new Option<int?>("--partition", "-p") { Description = "Only this partition" }.AtLeast(0);
        var to = AdminCommand.CreatePositionOption("--to", "The position at which the group resumes");
        var shift = new Option<long?>("--shift-by")
        {
            Description = "Add this number to each committed offset; negative to read again",
            HelpName = "N",
        };
        var share = new Option<bool>("--share") { Description = "If the group does not exist, create it as a share group" };
        Symbol[] symbols = [name, topics, allTopics, partition, to, shift, share, execute];
        return AdminCommand.Create("seek", "Reset the offsets of a group that has no members", symbols, async (admin, parsed, token) =>
        {
            parsed.RequireOne(topics, allTopics);
            parsed.RequireOne(to, shift);
            var position = parsed.GetValue(to) is { } text ? RecordPosition.Parse(to.Name, text) : null;
            var group = await ResetGroup.ReadAsync(admin, parsed.GetValue(name)!, parsed.GetValue(share), token).ConfigureAwait(false);
            var names = parsed.Has(topics) ? parsed.GetValue(topics)! : await group.ListTopicsAsync(admin, token).ConfigureAwait(false);
            var found = await TopicLookup.FindAllAsync(admin, names, token, skipsMissing: parsed.Has(allTopics)).ConfigureAwait(false);
            var partitions = TopicLookup.SelectPartitions(found, parsed.GetValue(partition));
            var shifted = new OffsetTarget.Shift(parsed.GetValue(shift) ?? 0);
            var (target, logs) = position is null
                ? (shifted, await shifted.ReadLogsAsync(admin, partitions, token).ConfigureAwait(false))
                : await AdminCommand.ReadPositionAsync(admin, parsed, position, partitions, token).ConfigureAwait(false);
            var plan = OffsetResetPlan.Create(group, target, logs);
            if (plan.Offsets.Count == 0)
            {
                throw new ArgumentException(
                    $"group '{group.Id}' has no committed offsets for these partitions; check its name, or use --topic with --to"
                );
            }

            var table = new Table("topic", "partition", "from", "to");
            foreach (var each in partitions)
            {
                table.Add(
                    each.Topic,
                    each.Partition,
                    group.FindCommitted(each),
                    plan.Offsets.TryGetValue(each, out var offset) ? offset : null
                );
            }

            if (await AdminCommand.ConfirmAsync(admin, parsed, table, execute, token).ConfigureAwait(false))
            {
                await plan.ExecuteAsync(admin, token).ConfigureAwait(false);
                Console.Error.WriteLine("moved");
            }
        });
    }

    private static Command Delete()
    {
        var names = new Argument<string[]>("group")
        {
            Description = "One or more group IDs",
            Arity = ArgumentArity.OneOrMore,
        }.CompleteGroups();
        var execute = AdminCommand.CreateExecuteOption();
        return AdminCommand.Create(
            "delete",
            "Delete groups that have no members, and their committed offsets",
            [names, execute],
            async (admin, parsed, cancellationToken) =>
            {
                var table = new Table("group", "state", "partitions with offsets");
                var groups = await admin.Groups.TryDescribeAsync(parsed.GetValue(names)!, cancellationToken).ConfigureAwait(false);
                var ids = groups.ToLookup(each => each.Value.Value?.Kind == GroupKind.Share, each => each.Key);
                var committed = await admin.Groups.CreateReader(cancellationToken).ReadCommittedAsync(ids[false]).ConfigureAwait(false);
                var shared = await admin
                    .ShareGroups.TryGetOffsetsAsync(ids[true], admin.Calls.Begin(cancellationToken))
                    .ConfigureAwait(false);
                foreach (var (name, group) in groups)
                {
                    var state = group.Failure is null
                        ? group.Value!.State
                        : await ResourceNames
                            .QueryGroupAsync(admin, name, (id, token) => GetStateAsync(admin, id, token), cancellationToken)
                            .ConfigureAwait(false);
                    table.Add(
                        name,
                        $"{state}",
                        shared.TryGetValue(name, out var offsets)
                            ? GroupOffsetReader.ToGroupOffsets(offsets.GetValue()).Count
                            : committed[name].GetValue().Count
                    );
                }

                if (await AdminCommand.ConfirmAsync(admin, parsed, table, execute, cancellationToken).ConfigureAwait(false))
                {
                    await admin.Groups.DeleteAsync(parsed.GetValue(names)!, cancellationToken).ConfigureAwait(false);
                    Console.Error.WriteLine("deleted");
                }
            }
        );
    }

    // While share.version or streams.version is 0, brokers list and delete the groups of that type, but do not describe them.
    private static async Task<GroupState> GetStateAsync(Admin admin, string name, CancellationToken cancellationToken)
    {
        try
        {
            return (await admin.Groups.DescribeAsync(name, cancellationToken).ConfigureAwait(false)).State;
        }
        catch (BarnabasException exception) when (exception.Error == ErrorCode.GroupIdNotFound)
        {
            var groups = await admin.Groups.ListAsync(cancellationToken).ConfigureAwait(false);
            if (groups.FirstOrDefault(group => group.Id == name) is { } listed)
            {
                return listed.State;
            }

            throw;
        }
    }
}
