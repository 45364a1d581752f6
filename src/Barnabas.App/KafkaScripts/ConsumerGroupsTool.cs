using Barnabas.App.Commands.Security;
using Barnabas.App.Output;
using Barnabas.App.Parsing;
using Barnabas.Base;
using Barnabas.Client;
using Barnabas.Client.Administering;

namespace Barnabas.App.KafkaScripts;

/// <summary><c>kafka-consumer-groups</c>. Stateless.</summary>
internal static class ConsumerGroupsTool
{
    public static KafkaTool New() => new(
        "kafka-consumer-groups",
        """
        bootstrap-server= command-config= timeout= list describe delete reset-offsets delete-offsets group= all-groups topic= all-topics state=? type=?
        members offsets verbose execute dry-run export to-earliest to-latest to-current to-offset= shift-by= to-datetime= by-duration= from-file=
        """,
        new Dictionary<string, string> { ["validate-regex"] = "the broker validates a pattern when a member subscribes with it" },
        RunAsync);

    private static async Task<int> RunAsync(ToolOptions given, TextWriter output, CancellationToken cancel)
    {
        var action = given.Action("list", "describe", "delete", "reset-offsets", "delete-offsets");
        given.Allow(action, "timeout " + action switch
        {
            "list" => "state type",
            "describe" => "group all-groups all-topics members offsets state verbose",
            "delete" => "group all-groups",
            "delete-offsets" => "group topic",
            _ => $"group all-groups topic all-topics execute dry-run export {string.Join(' ', OffsetPlan.Places)}",
        });
        if (action != "list" && given.Has("group") == given.Has("all-groups"))
        {
            throw new ArgumentException($"--{action} needs one of --group and --all-groups");
        }

        var does = action switch
        {
            "list" => ListAsync(given),
            "describe" => GroupPicture.Describe(given),
            "delete" => DeleteAsync,
            "delete-offsets" => DeleteOffsetsAsync(given),
            _ => OffsetPlan.Reset(given),
        };
        var options = given.Client.Configure(new AdminOptions());
        options.CallTimeoutMs = given.Number("timeout") ?? options.CallTimeoutMs;
        var admin = new Admin(options);
        await using var _ = admin.ConfigureAwait(false);
        try
        {
            var groups = action == "list" ? [] : given.Has("all-groups") ? [.. (await FindAsync(admin, cancel).ConfigureAwait(false)).Select(group => group.Id)] : given.Values("group");
            await does(admin, groups, output, cancel).ConfigureAwait(false);
        }
        catch (Exception fault) when (fault is BarnabasException or InvalidDataException or (IOException and not BrokenPipeException))
        {
            if (fault is BarnabasException denied && AuthorizationHint.GetResourceKind(denied.Error) is not null)
            {
                WrongCall.Tell(given.Explain(denied));
            }

            // Kafka's tool exits with 0 here too, and scripts rely on that.
            output.WriteLine($"\nError: Executing consumer group command failed due to {(fault is BarnabasException refused ? BrokerFault.Of(refused) : fault.Message)}");
        }

        return 0;
    }

    private static GroupAction ListAsync(ToolOptions given)
    {
        var states = Named<GroupState>(given, "state", GroupState.NotReady);
        var kinds = Named<GroupKind>(given, "type", GroupKind.Share, GroupKind.Streams);
        return async (admin, _, output, cancel) =>
        {
            var found = (await FindAsync(admin, cancel).ConfigureAwait(false))
                .Where(group => (states.Count == 0 || states.Contains(group.State)) && (kinds.Count == 0 || kinds.Contains(group.Kind))).ToList();
            if (!given.Has("state") && !given.Has("type"))
            {
                found.ForEach(group => output.WriteLine(group.Id));
                return;
            }

            var table = new ToolTable([("GROUP", 25), .. given.Has("type") ? [("TYPE", 20)] : Array.Empty<(string, int)>(), .. given.Has("state") ? [("STATE", 20)] : Array.Empty<(string, int)>()]);
            found.ForEach(group => table.Add([group.Id, .. given.Has("type") ? [group.Kind] : Array.Empty<object>(), .. given.Has("state") ? [group.State] : Array.Empty<object>()]));
            table.Write(output);
        };
    }

    private static async Task DeleteAsync(Admin admin, IReadOnlyList<string> groups, TextWriter output, CancellationToken cancel)
    {
        IReadOnlyList<AdminFailure> failures = [];
        try
        {
            await admin.Groups.DeleteAsync([.. groups], cancel).ConfigureAwait(false);
        }
        catch (AdminException fault)
        {
            failures = fault.Failures;
        }

        var deleted = string.Join(", ", groups.Where(group => !failures.Any(failure => failure.Item == group)).Select(group => $"'{group}'"));
        if (failures.Count == 0)
        {
            output.WriteLine($"Deletion of requested consumer groups ({deleted}) was successful.");
            return;
        }

        output.WriteLine("\nError: Deletion of some consumer groups failed:");
        foreach (var failure in failures)
        {
            output.WriteLine($"* Group '{failure.Item}' could not be deleted due to: {BrokerFault.Of(failure)}");
        }

        output.Write(deleted.Length > 0 ? $"\nThese consumer groups were deleted successfully: {deleted}\n" : "");
    }

    private static GroupAction DeleteOffsetsAsync(ToolOptions given)
    {
        given.Check("topic");
        return async (admin, groups, output, cancel) =>
        {
            var (known, unknown) = await TopicScope.FindAsync(admin, given.Values("topic"), cancel).ConfigureAwait(false);
            IReadOnlyList<AdminFailure> failures = [];
            BrokerFault? whole = null;
            try
            {
                await admin.Groups.DeleteOffsetsAsync(groups[0], known, cancel).ConfigureAwait(false);
            }
            catch (AdminException fault) when (fault.Failures is [var one] && one.Item == groups[0])
            {
                whole = BrokerFault.Of(fault);
            }
            catch (AdminException fault)
            {
                failures = fault.Failures;
            }

            output.WriteLine(whole is { } all ? $"\nError: {all.Sentence}"
                : failures.Count > 0 ? "\nError: Encountered some partition-level error, see the follow-up details."
                : $"Request succeeded for deleting offsets from group {groups[0]}.");
            var table = new ToolTable(("TOPIC", 15), ("PARTITION", 10), ("STATUS", 15));
            foreach (var at in known)
            {
                var failure = whole ?? (failures.FirstOrDefault(each => each.Item == $"{at}") is { } own ? BrokerFault.Of(own) : null);
                table.Add(at.Topic, at.Partition, failure is null ? "Successful" : $"Error: {failure}");
            }

            foreach (var topic in unknown)
            {
                table.Add(topic, null, $"Error: {new BrokerFault(ErrorCode.UnknownTopicOrPartition)}");
            }

            output.WriteLine();
            table.Write(output);
        };
    }

    // Omits groups of other protocols, such as Kafka Connect.
    private static async Task<IEnumerable<GroupSummary>> FindAsync(Admin admin, CancellationToken cancel) =>
        (await admin.Groups.ListAsync(cancel).ConfigureAwait(false))
            .Where(group => group.Kind == GroupKind.Consumer || (group.Kind == GroupKind.Classic && group.ProtocolType is "" or "consumer"));

    private static List<T> Named<T>(ToolOptions given, string option, params T[] others)
        where T : struct, Enum
    {
        var known = Enum.GetValues<T>().Skip(1).Except(others).ToList();
        return [.. (given.Value(option) ?? "").Split(',', StringSplitOptions.RemoveEmptyEntries | StringSplitOptions.TrimEntries).Select(name =>
            Enum.TryParse<T>(name, ignoreCase: true, out var value) && known.Contains(value) ? value
                : throw new ArgumentException($"--{option} {name}: expected one of {string.Join(", ", known)}"))];
    }
}
