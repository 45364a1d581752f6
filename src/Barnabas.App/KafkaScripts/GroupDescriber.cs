using Barnabas.Client;
using Barnabas.Client.Administering;

namespace Barnabas.App.KafkaScripts;

/// <summary><c>kafka-consumer-groups --describe</c>: prints the offsets, the members or the state of groups. Stateless.</summary>
internal static class GroupDescriber
{
    /// <summary>Creates the action for the selected view.</summary>
    /// <exception cref="ArgumentException">Several views are selected.</exception>
    public static GroupAction CreateAction(ToolOptions arguments)
    {
        var view = new[] { "members", "offsets", "state" }.Where(arguments.Has).ToArray();
        if (view.Length > 1)
        {
            throw new ArgumentException($"--describe takes only one of --{string.Join(", --", view)}");
        }

        return async (admin, groups, output, cancellationToken) =>
        {
            var described = await admin.Groups.TryDescribeAsync(groups, cancellationToken).ConfigureAwait(false);
            var found = described.Values.Where(each => each.Failure is null).Select(each => each.Value!).ToList();
            var isVerbose = arguments.Has("verbose");
            var tabulate = view switch
            {
                ["members"] => group => Members(group, isVerbose),
                ["state"] => await ReadStatesAsync(admin, found, isVerbose, cancellationToken).ConfigureAwait(false),
                _ => await ReadOffsetsAsync(admin, found, isVerbose, cancellationToken).ConfigureAwait(false),
            };
            foreach (var id in groups)
            {
                var group = ConsumerGroupsTool.RequireConsumerGroup(described[id].GetValue());
                var table = tabulate(group);
                if (group.Members.Count == 0 || group.State is GroupState.PreparingRebalance or GroupState.CompletingRebalance)
                {
                    Console.Error.WriteLine(
                        group.Members.Count == 0
                            ? $"\nConsumer group '{id}' has no active members."
                            : $"\nWarning: Consumer group '{id}' is rebalancing."
                    );
                }

                output.WriteLine();
                table.Write(output);
            }
        };
    }

    private static async Task<Func<GroupInfo, ToolTable>> ReadOffsetsAsync(
        Admin admin,
        List<GroupInfo> groups,
        bool isVerbose,
        CancellationToken cancellationToken
    )
    {
        var reader = admin.Groups.CreateReader(cancellationToken);
        var committed = isVerbose ? await reader.ReadCommittedAsync(groups.Select(group => group.Id)).ConfigureAwait(false) : null;
        var lags = await reader.ReadLagsAsync(groups).ConfigureAwait(false);

        // Kafka computes the lag from the high watermark, even when a transaction is open.
        var ends = await admin
            .Topics.GetEndOffsetsAsync(
                [.. lags.Values.SelectMany(each => each.Value ?? []).Where(lag => lag.End is not null).Select(lag => lag.Partition)],
                cancellationToken
            )
            .ConfigureAwait(false);
        return group => Offsets(group, lags[group.Id].GetValue(), ends, committed?[group.Id].GetValue());
    }

    private static ToolTable Offsets(
        GroupInfo group,
        IReadOnlyList<GroupLag> lags,
        IReadOnlyDictionary<TopicPartition, long> ends,
        IReadOnlyDictionary<TopicPartition, GroupOffset>? committed
    )
    {
        var isVerbose = committed is not null;
        var table = new ToolTable([
            ("GROUP", 15),
            ("TOPIC", 15),
            ("PARTITION", 10),
            .. isVerbose ? [("LEADER-EPOCH", 15)] : Array.Empty<(string, int)>(),
            ("CURRENT-OFFSET", 15),
            ("LOG-END-OFFSET", 15),
            ("LAG", 15),
            ("CONSUMER-ID", 15),
            ("HOST", 15),
            ("CLIENT-ID", 0),
        ]);
        foreach (var lag in lags)
        {
            long? end = ends.TryGetValue(lag.Partition, out var found) ? found : null;
            table.Add([
                group.Id,
                lag.Partition.Topic,
                lag.Partition.Partition,
                .. isVerbose ? [committed!.GetValueOrDefault(lag.Partition)?.LeaderEpoch] : Array.Empty<object?>(),
                lag.Committed,
                end,
                end - lag.Committed,
                lag.Member?.Id,
                lag.Member?.Host,
                lag.Member?.ClientId,
            ]);
        }

        return table;
    }

    private static ToolTable Members(GroupInfo group, bool isVerbose)
    {
        var table = new ToolTable([
            ("GROUP", 15),
            ("CONSUMER-ID", 15),
            .. group.Members.Any(member => member.InstanceId is not null) ? [("GROUP-INSTANCE-ID", 17)] : Array.Empty<(string, int)>(),
            ("HOST", 15),
            ("CLIENT-ID", 15),
            ("#PARTITIONS", 15),
            .. isVerbose
                ? [("CURRENT-EPOCH", 15), ("CURRENT-ASSIGNMENT", 20), ("TARGET-EPOCH", 15), ("TARGET-ASSIGNMENT", 20)]
                : Array.Empty<(string, int)>(),
        ]);
        foreach (var member in group.Members)
        {
            table.Add([
                group.Id,
                member.Id,
                .. group.Members.Any(candidate => candidate.InstanceId is not null) ? [member.InstanceId] : Array.Empty<object?>(),
                member.Host,
                member.ClientId,
                member.Partitions.Count,
                .. isVerbose
                    ? [member.Epoch, FormatAssignment(member.Partitions), group.AssignmentEpoch, FormatAssignment(member.Target ?? [])]
                    : Array.Empty<object?>(),
            ]);
        }

        return table;
    }

    private static async Task<Func<GroupInfo, ToolTable>> ReadStatesAsync(
        Admin admin,
        List<GroupInfo> groups,
        bool isVerbose,
        CancellationToken cancellationToken
    )
    {
        var coordinators = new Dictionary<string, BrokerInfo>();
        var batches =
            groups.Count == 0
                ? []
                : await BatchRouting
                    .ToCoordinators(admin.Calls)
                    .GroupAsync([.. groups.Select(group => group.Id)], admin.Calls.Begin(cancellationToken))
                    .ConfigureAwait(false);
        foreach (var batch in batches)
        {
            var coordinator = await admin.Groups.FindCoordinatorAsync(batch[0], cancellationToken).ConfigureAwait(false);
            Array.ForEach(batch, id => coordinators[id] = coordinator);
        }

        return group => State(group, coordinators[group.Id], isVerbose);
    }

    private static ToolTable State(GroupInfo group, BrokerInfo coordinator, bool isVerbose)
    {
        var table = new ToolTable([
            ("GROUP", 15),
            ("COORDINATOR (ID)", 25),
            ("ASSIGNMENT-STRATEGY", 20),
            ("STATE", 20),
            .. isVerbose ? [("GROUP-EPOCH", 15), ("TARGET-ASSIGNMENT-EPOCH", 25)] : Array.Empty<(string, int)>(),
            ("#MEMBERS", 0),
        ]);
        table.Add([
            group.Id,
            $"{coordinator.Host}:{coordinator.Port} ({coordinator.Id})",
            group.Assignor,
            group.State,
            .. isVerbose ? [group.Epoch, group.AssignmentEpoch] : Array.Empty<object?>(),
            group.Members.Count,
        ]);
        return table;
    }

    private static string FormatAssignment(IEnumerable<TopicPartition> partitions) =>
        string.Join(
            ';',
            partitions
                .GroupBy(partition => partition.Topic)
                .OrderBy(topic => topic.Key, StringComparer.Ordinal)
                .Select(topic => $"{topic.Key}:{string.Join(',', topic.Select(partition => partition.Partition).Order())}")
        );
}
