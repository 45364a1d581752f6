using System.Globalization;
using Barnabas.App.Commands.Administration;
using Barnabas.App.Parsing;
using Barnabas.Client;
using Barnabas.Client.Administering;

namespace Barnabas.App.KafkaScripts;

/// <summary><c>kafka-topics</c>. Stateless.</summary>
internal static class TopicsTool
{
    private const string MinInSync = "min.insync.replicas";

    private static readonly string[] PartitionFilters =
        ["under-replicated-partitions", "unavailable-partitions", "under-min-isr-partitions", "at-min-isr-partitions"];

    public static KafkaTool New() => new(
        "kafka-topics",
        $"""
        bootstrap-server= command-config= create list describe alter delete topic= topic-id= partitions= replication-factor= replica-assignment= config=
        if-exists if-not-exists exclude-internal topics-with-overrides partition-size-limit-per-response= {string.Join(' ', PartitionFilters)}
        """,
        new Dictionary<string, string> { ["delete-config"] = "use 'barnabas config unset topic NAME KEY'" },
        RunAsync);

    private static async Task<int> RunAsync(ToolOptions given, TextWriter output, CancellationToken cancel)
    {
        var action = given.Action("create", "list", "describe", "alter", "delete");
        if (action == "alter" && given.Has("config"))
        {
            throw new ArgumentException("--config applies only to --create; use 'kafka-configs --alter --topic NAME --add-config KEY=VALUE'");
        }

        given.Allow(action, action switch
        {
            "create" => "topic partitions replication-factor replica-assignment config if-not-exists",
            "list" => "topic exclude-internal",
            "describe" => $"topic topic-id if-exists exclude-internal topics-with-overrides partition-size-limit-per-response {string.Join(' ', PartitionFilters)}",
            "alter" => "topic partitions if-exists",
            _ => "topic if-exists",
        });
        if (action is "create" or "alter" or "delete")
        {
            given.Check("topic");
        }

        if (action == "alter")
        {
            given.Check("partitions");
        }

        var admin = given.NewAdmin();
        await using var _ = admin.ConfigureAwait(false);
        try
        {
            await (action switch
            {
                "create" => CreateAsync(admin, given, output, cancel),
                "list" => ListAsync(admin, given, output, cancel),
                "describe" => DescribeAsync(admin, given, output, cancel),
                "alter" => AlterAsync(admin, given, cancel),
                _ => DeleteAsync(admin, given, cancel),
            }).ConfigureAwait(false);
            return 0;
        }
        catch (Exception fault) when (fault is BarnabasException or ArgumentException)
        {
            output.WriteLine($"Error while executing topic command : {(fault is BarnabasException refused ? BrokerFault.Of(refused).Sentence : fault.Message)}");
            return 1;
        }
    }

    private static async Task CreateAsync(Admin admin, ToolOptions given, TextWriter output, CancellationToken cancel)
    {
        var name = given.Needed("topic");
        var topic = new NewTopic(name, given.Number("partitions"), given.Number("replication-factor"))
        {
            Configs = given.Values("config").Select(config => config.Contains('=', StringComparison.Ordinal) ? AdminCommand.Setting(config)
                : throw new ArgumentException("requirement failed: Invalid topic config: all configs to be added must be in the format \"key=val\".")).ToDictionary(),
            ReplicaAssignment = given.Value("replica-assignment") is { } placement ? ReadPlacement(placement) : null,
        };
        if (name.AsSpan().ContainsAny('.', '_'))
        {
            output.WriteLine("WARNING: Due to limitations in metric names, topics with a period ('.') or underscore ('_') could collide. "
                + "To avoid issues it is best to use either, but not both.");
        }

        if (topic.Partitions < 1 || topic.ReplicationFactor is < 1 or > short.MaxValue)
        {
            throw new ArgumentException(topic.Partitions < 1 ? "The partitions must be greater than 0"
                : $"The replication factor must be between 1 and {short.MaxValue} inclusive");
        }

        try
        {
            await admin.Topics.CreateAsync(topic, cancel).ConfigureAwait(false);
            output.WriteLine($"Created topic {name}.");
        }
        catch (BarnabasException fault) when (fault.Error == Base.ErrorCode.TopicAlreadyExists && given.Has("if-not-exists"))
        {
            // --if-not-exists makes this a success.
        }
    }

    private static async Task ListAsync(Admin admin, ToolOptions given, TextWriter output, CancellationToken cancel) =>
        output.WriteLine(string.Join('\n', (await FindAsync(admin, given, cancel).ConfigureAwait(false)).Select(topic => topic.Name)));

    private static async Task AlterAsync(Admin admin, ToolOptions given, CancellationToken cancel)
    {
        var partitions = given.Number("partitions")!.Value;
        foreach (var topic in await FindNeededAsync(admin, given, cancel).ConfigureAwait(false))
        {
            await admin.Topics.SetPartitionCountAsync(topic.Name, partitions, cancel).ConfigureAwait(false);
        }
    }

    private static async Task DeleteAsync(Admin admin, ToolOptions given, CancellationToken cancel)
    {
        if (await FindNeededAsync(admin, given, cancel).ConfigureAwait(false) is { Count: > 0 } topics)
        {
            await admin.Topics.DeleteAsync([.. topics.Select(topic => topic.Name)], cancel).ConfigureAwait(false);
        }
    }

    private static async Task DescribeAsync(Admin admin, ToolOptions given, TextWriter output, CancellationToken cancel)
    {
        var topics = await FindNeededAsync(admin, given, cancel).ConfigureAwait(false);
        var moving = (await admin.Replicas.ListReassignmentsAsync(cancel).ConfigureAwait(false)).ToDictionary(move => move.Partition);
        var settings = topics.Select(topic => admin.Configs.DescribeAsync(ConfigResource.Topic(topic.Name), cancel)).ToList();
        await Task.WhenAll(settings).ConfigureAwait(false);
        var filter = PartitionFilters.FirstOrDefault(given.Has);
        foreach (var (topic, configs) in topics.Zip(settings.Select(each => each.Result)))
        {
            var changed = configs.Where(config => config.Source != ConfigSource.Default).ToList();
            if (filter is null && (changed.Count > 0 || !given.Has("topics-with-overrides")))
            {
                var first = topic.Partitions.FirstOrDefault();
                var replicas = first is null ? 0
                    : first.Replicas.Count - (moving.TryGetValue(new TopicPartition(topic.Name, first.Partition), out var move) ? move.Adding.Count : 0);
                output.WriteLine($"Topic: {topic.Name}\tTopicId: {topic.Id}\tPartitionCount: {topic.Partitions.Count}\tReplicationFactor: {replicas}\t"
                    + $"Configs: {string.Join(',', changed.Select(config => $"{config.Name}={config.Value}"))}");
            }

            var minInSync = int.Parse(configs.FirstOrDefault(config => config.Name == MinInSync)?.Value ?? "1", CultureInfo.InvariantCulture);
            var shown = topic.Partitions.Where(partition => !given.Has("topics-with-overrides") && IsMeant(filter, partition, minInSync)).ToList();

            // Only a partition below its minimum ISR has eligible leader replicas (ELR).
            var successors = !shown.Exists(partition => partition.Isr.Count < Math.Min(minInSync, partition.Replicas.Count)) ? null
                : await AdminCalls.IfSupportedAsync(admin.Replicas.GetEligibleLeadersAsync(topic.Name, cancel)).ConfigureAwait(false);
            foreach (var partition in shown)
            {
                output.WriteLine(Line(
                    topic, partition, moving.GetValueOrDefault(new TopicPartition(topic.Name, partition.Partition)), successors?.GetValueOrDefault(partition.Partition)));
            }
        }
    }

    private static bool IsMeant(string? filter, PartitionInfo partition, int minInSync) => filter switch
    {
        "under-replicated-partitions" => partition.Isr.Count < partition.Replicas.Count,
        "unavailable-partitions" => partition.Leader is null,
        "under-min-isr-partitions" => partition.Isr.Count < minInSync,
        "at-min-isr-partitions" => partition.Isr.Count == minInSync,
        _ => true,
    };

    private static string Line(TopicInfo topic, PartitionInfo partition, Reassignment? moving, Successors? successors)
    {
        var moves = moving is null ? "" : $"\tAdding Replicas: {string.Join(',', moving.Adding)}\tRemoving Replicas: {string.Join(',', moving.Removing)}";
        return $"\tTopic: {topic.Name}\tPartition: {partition.Partition}\tLeader: {partition.Leader?.ToString(CultureInfo.InvariantCulture) ?? "none"}"
            + $"\tReplicas: {string.Join(',', partition.Replicas)}\tIsr: {string.Join(',', partition.Isr)}{moves}"
            + $"\tElr: {string.Join(',', successors?.Eligible ?? [])}\tLastKnownElr: {string.Join(',', successors?.LastKnown ?? [])}";
    }

    private static async Task<IReadOnlyList<TopicInfo>> FindNeededAsync(Admin admin, ToolOptions given, CancellationToken cancel)
    {
        var found = await FindAsync(admin, given, cancel).ConfigureAwait(false);
        return found.Count > 0 || given.Has("if-exists") ? found
            : given.Value("topic-id") is { } id ? throw new ArgumentException($"TopicId '{id}' does not exist as expected")
            : given.Value("topic") is { } topic ? throw new ArgumentException($"Topic '{topic}' does not exist as expected")
            : found;
    }

    private static async Task<IReadOnlyList<TopicInfo>> FindAsync(Admin admin, ToolOptions given, CancellationToken cancel)
    {
        var filter = given.Value("topic") is { } text ? new TopicFilter(text) : null;
        var id = given.Value("topic-id");
        return [.. (await admin.Topics.ListAsync(cancel).ConfigureAwait(false)).Where(topic =>
            (id is null ? filter?.Matches(topic.Name) != false : $"{topic.Id}" == id) && !(topic.IsInternal && given.Has("exclude-internal")))];
    }

    private static IReadOnlyList<IReadOnlyList<int>> ReadPlacement(string text) =>
        [.. text.Split(',').Select(partition => partition.Split(':').Select(broker => int.TryParse(broker, NumberStyles.None, CultureInfo.InvariantCulture, out var id)
            ? id : throw new ArgumentException($"--replica-assignment {text}: '{broker}' is not a broker ID")).ToArray())];
}
