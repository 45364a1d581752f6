using System.Globalization;
using Barnabas.App.Commands.Administration;
using Barnabas.App.Output;
using Barnabas.Client;
using Barnabas.Client.Administering;
using Barnabas.Operations.Topics;

namespace Barnabas.App.KafkaScripts;

/// <summary><c>kafka-topics</c>. Stateless.</summary>
internal static class TopicsTool
{
    private const string MinIsrKey = "min.insync.replicas";

    private static readonly string[] PartitionFilters =
    [
        "under-replicated-partitions",
        "unavailable-partitions",
        "under-min-isr-partitions",
        "at-min-isr-partitions",
    ];

    public static KafkaTool Create() =>
        new(
            "kafka-topics",
            $"""
            bootstrap-server= command-config= create list describe alter delete topic= topic-id= partitions= replication-factor= replica-assignment= config=
            if-exists if-not-exists exclude-internal topics-with-overrides partition-size-limit-per-response= {string.Join(
                ' ',
                PartitionFilters
            )}
            """,
            new Dictionary<string, string> { ["delete-config"] = "use 'barnabas config unset topic NAME KEY'" },
            RunAsync
        );

    private static async Task<int> RunAsync(ToolOptions arguments, TextWriter output, CancellationToken cancellationToken)
    {
        var action = arguments.GetAction("create", "list", "describe", "alter", "delete");
        if (action == "alter" && arguments.Has("config"))
        {
            throw new ArgumentException(
                "--config applies only to --create; use 'kafka-configs --alter --topic NAME --add-config KEY=VALUE'"
            );
        }

        arguments.AllowOnly(
            action,
            action switch
            {
                "create" => "topic partitions replication-factor replica-assignment config if-not-exists",
                "list" => "topic exclude-internal",
                "describe" => $"topic topic-id if-exists exclude-internal topics-with-overrides partition-size-limit-per-response "
                    + $"{string.Join(' ', PartitionFilters)}",
                "alter" => "topic partitions if-exists",
                _ => "topic if-exists",
            }
        );
        if (action is "create" or "alter" or "delete")
        {
            arguments.Require("topic");
        }

        if (action == "alter")
        {
            arguments.Require("partitions");
        }

        var admin = arguments.CreateAdmin();
        await using var _ = admin.ConfigureAwait(false);
        try
        {
            await (
                action switch
                {
                    "create" => CreateAsync(admin, arguments, output, cancellationToken),
                    "list" => ListAsync(admin, arguments, output, cancellationToken),
                    "describe" => DescribeAsync(admin, arguments, output, cancellationToken),
                    "alter" => AlterAsync(admin, arguments, cancellationToken),
                    _ => DeleteAsync(admin, arguments, cancellationToken),
                }
            ).ConfigureAwait(false);
            return 0;
        }
        catch (Exception exception) when (exception is BarnabasException or ArgumentException)
        {
            output.WriteLine(
                $"Error while executing topic command : "
                    + $"{(exception is BarnabasException brokerError ? JavaStyleError.From(brokerError).Message : exception.Message)}"
            );
            return 1;
        }
    }

    private static async Task CreateAsync(Admin admin, ToolOptions arguments, TextWriter output, CancellationToken cancellationToken)
    {
        var name = arguments.GetRequired("topic");
        var topic = new NewTopic(name, arguments.GetNumber("partitions"), arguments.GetNumber("replication-factor"))
        {
            Configs = arguments
                .GetValues("config")
                .Select(config =>
                    config.Contains('=', StringComparison.Ordinal)
                        ? AdminCommand.ParseSetting(config)
                        : throw new ArgumentException("--config: expected KEY=VALUE")
                )
                .ToDictionary(),
            ReplicaAssignment = arguments.GetValue("replica-assignment") is { } placement ? ParseReplicaAssignment(placement) : null,
        };
        if (name.AsSpan().ContainsAny('.', '_'))
        {
            output.WriteLine(
                "WARNING: Due to limitations in metric names, topics with a period ('.') or underscore ('_') could collide. "
                    + "To avoid issues it is best to use either, but not both."
            );
        }

        if (topic.Partitions < 1 || topic.ReplicationFactor is < 1 or > short.MaxValue)
        {
            throw new ArgumentException(
                topic.Partitions < 1
                    ? $"--partitions {topic.Partitions}: expected 1 or more"
                    : $"--replication-factor: expected 1 to {short.MaxValue}"
            );
        }

        var plan = await TopicCreationPlan.CreateAsync(admin, [topic], cancellationToken).ConfigureAwait(false);
        try
        {
            await plan.ExecuteAsync(admin, cancellationToken).ConfigureAwait(false);
            output.WriteLine($"Created topic {name}.");
        }
        catch (BarnabasException exception) when (exception.Error == Base.ErrorCode.TopicAlreadyExists && arguments.Has("if-not-exists"))
        {
            // --if-not-exists makes this a success.
        }
    }

    private static async Task ListAsync(Admin admin, ToolOptions arguments, TextWriter output, CancellationToken cancellationToken) =>
        output.WriteLine(
            string.Join('\n', (await FindAsync(admin, arguments, cancellationToken).ConfigureAwait(false)).Select(topic => topic.Name))
        );

    private static async Task AlterAsync(Admin admin, ToolOptions arguments, CancellationToken cancellationToken)
    {
        var partitions = arguments.GetNumber("partitions")!.Value;
        var topics = await FindRequiredAsync(admin, arguments, cancellationToken).ConfigureAwait(false);
        foreach (var plan in ExcludeInternal(topics, arguments).ConvertAll(topic => new TopicGrowthPlan(topic, partitions)))
        {
            PlanOutput.Warn(plan.Warnings);
            await plan.ExecuteAsync(admin, cancellationToken).ConfigureAwait(false);
        }
    }

    private static async Task DeleteAsync(Admin admin, ToolOptions arguments, CancellationToken cancellationToken)
    {
        var topics = await FindRequiredAsync(admin, arguments, cancellationToken).ConfigureAwait(false);
        var plan = new TopicDeletionPlan(ExcludeInternal(topics, arguments));
        PlanOutput.Warn(plan.Warnings);
        await plan.ExecuteAsync(admin, cancellationToken).ConfigureAwait(false);
    }

    // A pattern such as .* is meant for the topics of applications. An internal topic's own name reaches the plan, which rejects it.
    private static List<TopicInfo> ExcludeInternal(IReadOnlyList<TopicInfo> topics, ToolOptions arguments)
    {
        var isSkipped = topics.ToLookup(topic => topic.IsInternal && topic.Name != arguments.GetRequired("topic"));
        foreach (var topic in isSkipped[true])
        {
            ErrorOutput.Report($"skipped the internal topic {topic.Name}");
        }

        return [.. isSkipped[false]];
    }

    private static async Task DescribeAsync(Admin admin, ToolOptions arguments, TextWriter output, CancellationToken cancellationToken)
    {
        var topics = await FindRequiredAsync(admin, arguments, cancellationToken).ConfigureAwait(false);
        var reassignments = (await admin.Replicas.ListReassignmentsAsync(cancellationToken).ConfigureAwait(false)).ToDictionary(move =>
            move.Partition
        );
        topics = [.. topics.Select(topic => topic.WithReassignments(reassignments))];
        var settings = (
            await admin
                .Configs.TryDescribeAsync(ConfigKind.Topic, topics.Select(topic => topic.Name), cancellationToken)
                .ConfigureAwait(false)
        ).GetValues();
        var filters = PartitionFilters.Where(arguments.Has).ToList();
        foreach (var (topic, configs) in topics.Select(topic => (topic, settings[topic.Name])))
        {
            var changed = configs.Where(config => config.Source != ConfigSource.Default).ToList();
            if (filters.Count == 0 && (changed.Count > 0 || !arguments.Has("topics-with-overrides")))
            {
                var replicas = topic.Partitions is [var first, ..] ? first.ReplicationFactor : 0;
                output.WriteLine(
                    $"Topic: {topic.Name}\tTopicId: {topic.Id}\tPartitionCount: {topic.Partitions.Count}\tReplicationFactor: {replicas}\t"
                        + $"Configs: {string.Join(',', changed.Select(config => $"{config.Name}={config.Value}"))}"
                );
            }

            var minIsr = int.Parse(configs.FirstOrDefault(config => config.Name == MinIsrKey)?.Value ?? "1", CultureInfo.InvariantCulture);
            var shown = topic
                .Partitions.Where(partition =>
                    !arguments.Has("topics-with-overrides")
                    && (filters.Count == 0 || filters.Exists(filter => MatchesFilter(filter, partition, minIsr)))
                )
                .ToList();

            // Only a partition below its minimum ISR has eligible leader replicas (ELR).
            var eligibleLeaders = !shown.Exists(partition => partition.Isr.Count < Math.Min(minIsr, partition.Replicas.Count))
                ? null
                : await AdminCalls
                    .IfSupportedAsync(admin.Replicas.GetEligibleLeadersAsync(topic.Name, cancellationToken))
                    .ConfigureAwait(false);
            foreach (var partition in shown)
            {
                output.WriteLine(
                    FormatPartition(
                        topic,
                        partition,
                        reassignments.GetValueOrDefault(new TopicPartition(topic.Name, partition.Partition)),
                        eligibleLeaders?.GetValueOrDefault(partition.Partition)
                    )
                );
            }
        }
    }

    private static bool MatchesFilter(string filter, PartitionInfo partition, int minIsr) =>
        filter switch
        {
            "under-replicated-partitions" => partition.IsUnderReplicated,
            "unavailable-partitions" => partition.Leader is null,
            "under-min-isr-partitions" => partition.Isr.Count < minIsr,
            "at-min-isr-partitions" => partition.Isr.Count == minIsr,
            _ => throw new ArgumentOutOfRangeException(nameof(filter)),
        };

    private static string FormatPartition(
        TopicInfo topic,
        PartitionInfo partition,
        Reassignment? reassignments,
        Successors? eligibleLeaders
    )
    {
        var moves = reassignments is null
            ? ""
            : $"\tAdding Replicas: {string.Join(',', reassignments.Adding)}\tRemoving Replicas: {string.Join(',', reassignments.Removing)}";
        return $"\tTopic: {topic.Name}\tPartition: {partition.Partition}\tLeader: "
            + $"{partition.Leader?.ToString(CultureInfo.InvariantCulture) ?? "none"}"
            + $"\tReplicas: {string.Join(',', partition.Replicas)}\tIsr: {string.Join(',', partition.Isr)}{moves}"
            + $"\tElr: {string.Join(',', eligibleLeaders?.Eligible ?? [])}\tLastKnownElr: "
            + $"{string.Join(',', eligibleLeaders?.LastKnown ?? [])}";
    }

    private static async Task<IReadOnlyList<TopicInfo>> FindRequiredAsync(
        Admin admin,
        ToolOptions arguments,
        CancellationToken cancellationToken
    )
    {
        var found = await FindAsync(admin, arguments, cancellationToken).ConfigureAwait(false);
        if (found.Count > 0 || arguments.Has("if-exists"))
        {
            return found;
        }

        if (arguments.GetValue("topic-id") is { } id)
        {
            throw new ArgumentException($"TopicId '{id}' does not exist as expected");
        }

        if (arguments.GetValue("topic") is { } topic)
        {
            throw new ArgumentException($"Topic '{topic}' does not exist as expected");
        }

        return found;
    }

    private static async Task<IReadOnlyList<TopicInfo>> FindAsync(Admin admin, ToolOptions arguments, CancellationToken cancellationToken)
    {
        var filter = arguments.GetValue("topic") is { } text ? new TopicFilter(text) : null;
        var id = arguments.GetValue("topic-id");
        return
        [
            .. (await admin.Topics.ListAsync(cancellationToken).ConfigureAwait(false)).Where(topic =>
                (id is null ? filter?.Matches(topic.Name) != false : $"{topic.Id}" == id)
                && !(topic.IsInternal && arguments.Has("exclude-internal"))
            ),
        ];
    }

    private static IReadOnlyList<IReadOnlyList<int>> ParseReplicaAssignment(string text) =>
        [
            .. text.Split(',')
                .Select(partition =>
                    partition
                        .Split(':')
                        .Select(broker =>
                            int.TryParse(broker, NumberStyles.None, CultureInfo.InvariantCulture, out var id)
                                ? id
                                : throw new ArgumentException($"--replica-assignment {text}: '{broker}' is not a broker ID")
                        )
                        .ToArray()
                ),
        ];
}
