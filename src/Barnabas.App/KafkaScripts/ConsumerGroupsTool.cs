using Barnabas.App.Commands.Security;
using Barnabas.App.Output;
using Barnabas.Base;
using Barnabas.Client;
using Barnabas.Client.Administering;

namespace Barnabas.App.KafkaScripts;

/// <summary><c>kafka-consumer-groups</c>. Stateless.</summary>
internal static class ConsumerGroupsTool
{
    public static KafkaTool Create() =>
        new(
            "kafka-consumer-groups",
            """
            bootstrap-server= command-config= timeout= list describe delete reset-offsets delete-offsets group= all-groups topic= all-topics state=? type=?
            members offsets verbose execute dry-run export to-earliest to-latest to-current to-offset= shift-by= to-datetime= by-duration= from-file=
            """,
            new Dictionary<string, string> { ["validate-regex"] = "the broker validates a pattern when a member subscribes with it" },
            RunAsync
        );

    private static async Task<int> RunAsync(ToolOptions arguments, TextWriter output, CancellationToken cancellationToken)
    {
        var action = arguments.GetAction("list", "describe", "delete", "reset-offsets", "delete-offsets");
        arguments.AllowOnly(
            action,
            "timeout "
                + action switch
                {
                    "list" => "state type",
                    "describe" => "group all-groups all-topics members offsets state verbose",
                    "delete" => "group all-groups",
                    "delete-offsets" => "group topic",
                    _ => $"group all-groups topic all-topics execute dry-run export {string.Join(' ', GroupOffsetReset.Strategies)}",
                }
        );
        if (action != "list" && arguments.Has("group") == arguments.Has("all-groups"))
        {
            throw new ArgumentException($"--{action} needs one of --group and --all-groups");
        }

        var run = action switch
        {
            "list" => CreateListAction(arguments),
            "describe" => GroupDescriber.CreateAction(arguments),
            "delete" => DeleteAsync,
            "delete-offsets" => CreateDeleteOffsetsAction(arguments),
            _ => GroupOffsetReset.CreateAction(arguments),
        };
        var options = arguments.Client.Configure(new AdminOptions());
        options.CallTimeoutMs = arguments.GetNumber("timeout") ?? options.CallTimeoutMs;
        var admin = new Admin(options);
        await using var _ = admin.ConfigureAwait(false);
        try
        {
            var groups =
                action == "list" ? []
                : arguments.Has("all-groups")
                    ? [.. (await ListConsumerGroupsAsync(admin, cancellationToken).ConfigureAwait(false)).Select(group => group.Id)]
                : arguments.GetValues("group");
            await run(admin, groups, output, cancellationToken).ConfigureAwait(false);
        }
        catch (Exception exception)
            when (exception is BarnabasException or InvalidDataException or (IOException and not BrokenPipeException))
        {
            if (exception is BarnabasException denied && AuthorizationHint.GetResourceKind(denied.Error) is not null)
            {
                ErrorOutput.Report(arguments.Explain(denied));
            }

            // Kafka's tool also exits with 0 after such an error, and scripts rely on that.
            output.WriteLine(
                $"\nError: Executing consumer group command failed due to "
                    + $"{(exception is BarnabasException brokerError ? JavaStyleError.From(brokerError) : exception.Message)}"
            );
        }

        return 0;
    }

    private static GroupAction CreateListAction(ToolOptions arguments)
    {
        var states = ReadEnumValues<GroupState>(arguments, "state", GroupState.NotReady);
        var kinds = ReadEnumValues<GroupKind>(arguments, "type", GroupKind.Share, GroupKind.Streams);
        return async (admin, _, output, cancellationToken) =>
        {
            var found = (await ListConsumerGroupsAsync(admin, cancellationToken).ConfigureAwait(false))
                .Where(group => (states.Count == 0 || states.Contains(group.State)) && (kinds.Count == 0 || kinds.Contains(group.Kind)))
                .ToList();
            if (!arguments.Has("state") && !arguments.Has("type"))
            {
                found.ForEach(group => output.WriteLine(group.Id));
                return;
            }

            var table = new ToolTable([
                ("GROUP", 25),
                .. arguments.Has("type") ? [("TYPE", 20)] : Array.Empty<(string, int)>(),
                .. arguments.Has("state") ? [("STATE", 20)] : Array.Empty<(string, int)>(),
            ]);
            found.ForEach(group =>
                table.Add([
                    group.Id,
                    .. arguments.Has("type") ? [group.Kind] : Array.Empty<object>(),
                    .. arguments.Has("state") ? [group.State] : Array.Empty<object>(),
                ])
            );
            table.Write(output);
        };
    }

    private static async Task DeleteAsync(Admin admin, IReadOnlyList<string> groups, TextWriter output, CancellationToken cancellationToken)
    {
        IReadOnlyList<AdminFailure> failures = [];
        try
        {
            await admin.Groups.DeleteAsync([.. groups], cancellationToken).ConfigureAwait(false);
        }
        catch (AdminException exception)
        {
            failures = exception.Failures;
        }

        var deleted = string.Join(
            ", ",
            groups.Where(group => !failures.Any(failure => failure.Item == group)).Select(group => $"'{group}'")
        );
        if (failures.Count == 0)
        {
            output.WriteLine($"Deletion of requested consumer groups ({deleted}) was successful.");
            return;
        }

        output.WriteLine("\nError: Deletion of some consumer groups failed:");
        foreach (var failure in failures)
        {
            output.WriteLine($"* Group '{failure.Item}' could not be deleted due to: {JavaStyleError.From(failure)}");
        }

        output.Write(deleted.Length > 0 ? $"\nThese consumer groups were deleted successfully: {deleted}\n" : "");
    }

    private static GroupAction CreateDeleteOffsetsAction(ToolOptions arguments)
    {
        arguments.Require("topic");
        return async (admin, groups, output, cancellationToken) =>
        {
            var (known, unknown) = await TopicScope.FindAsync(admin, arguments.GetValues("topic"), cancellationToken).ConfigureAwait(false);
            IReadOnlyList<AdminFailure> failures = [];
            JavaStyleError? groupError = null;
            try
            {
                await RejectOtherTypesAsync(admin, groups[0], cancellationToken).ConfigureAwait(false);
                await admin.Groups.DeleteOffsetsAsync(groups[0], known, cancellationToken).ConfigureAwait(false);
            }
            catch (AdminException exception) when (exception.Failures is [var single] && single.Item == groups[0])
            {
                groupError = JavaStyleError.From(exception);
            }
            catch (AdminException exception)
            {
                failures = exception.Failures;
            }

            output.WriteLine(
                groupError is { } all ? $"\nError: {all.Message}"
                : failures.Count > 0 ? "\nError: Encountered some partition-level error, see the follow-up details."
                : $"Request succeeded for deleting offsets from group {groups[0]}."
            );
            var table = new ToolTable(("TOPIC", 15), ("PARTITION", 10), ("STATUS", 15));
            foreach (var partition in known)
            {
                var failure = groupError
                    ?? (
                        failures.FirstOrDefault(item => item.Item == $"{partition}") is { } partitionFailure
                            ? JavaStyleError.From(partitionFailure)
                            : null
                    );
                table.Add(partition.Topic, partition.Partition, failure is null ? "Successful" : $"Error: {failure}");
            }

            foreach (var topic in unknown)
            {
                table.Add(topic, null, $"Error: {new JavaStyleError(ErrorCode.UnknownTopicOrPartition)}");
            }

            output.WriteLine();
            table.Write(output);
        };
    }

    /// <summary>Returns a classic or consumer group. Kafka has separate tools for the other types.</summary>
    /// <exception cref="InvalidDataException">The group is a share group or a streams group.</exception>
    public static GroupInfo RequireConsumerGroup(GroupInfo group) =>
        group.Kind is not (GroupKind.Share or GroupKind.Streams)
            ? group
            : throw new InvalidDataException(
                $"Group {group.Id} is not a consumer group. Use 'barnabas group' for share and streams groups."
            );

    private static async Task RejectOtherTypesAsync(Admin admin, string id, CancellationToken cancellationToken)
    {
        try
        {
            RequireConsumerGroup(await admin.Groups.DescribeAsync(id, cancellationToken).ConfigureAwait(false));
        }
        catch (BarnabasException exception) when (exception.Error == ErrorCode.GroupIdNotFound)
        {
            // The request that follows reports this error in the words of Kafka's tool.
        }
    }

    // Omits groups of other protocols, such as Kafka Connect.
    private static async Task<IEnumerable<GroupSummary>> ListConsumerGroupsAsync(Admin admin, CancellationToken cancellationToken) =>
        (await admin.Groups.ListAsync(cancellationToken).ConfigureAwait(false)).Where(group =>
            group.Kind == GroupKind.Consumer || (group.Kind == GroupKind.Classic && group.ProtocolType is "" or "consumer")
        );

    private static List<T> ReadEnumValues<T>(ToolOptions arguments, string option, params T[] others)
        where T : struct, Enum
    {
        var known = Enum.GetValues<T>().Skip(1).Except(others).ToList();
        return
        [
            .. (arguments.GetValue(option) ?? "")
                .Split(',', StringSplitOptions.RemoveEmptyEntries | StringSplitOptions.TrimEntries)
                .Select(name =>
                    Enum.TryParse<T>(name, ignoreCase: true, out var value) && known.Contains(value)
                        ? value
                        : throw new ArgumentException($"--{option} {name}: expected one of {string.Join(", ", known)}")
                ),
        ];
    }
}
