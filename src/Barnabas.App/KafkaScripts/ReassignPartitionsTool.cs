using Barnabas.App.Commands.Cluster;
using Barnabas.App.Output;
using Barnabas.App.Records;
using Barnabas.Client;
using Barnabas.Client.Administering;
using Barnabas.Operations.Reassigning;
using Barnabas.Operations.ReplicaBalancing;

namespace Barnabas.App.KafkaScripts;

/// <summary><c>kafka-reassign-partitions</c>: proposes, starts, verifies, cancels and lists reassignments. Used by one caller.</summary>
internal sealed class ReassignPartitionsTool(Admin admin, ToolOptions arguments, TextWriter output, CancellationToken token)
{
    private const string FileOption = "reassignment-json-file",
        DirThrottleOption = "replica-alter-log-dirs-throttle";
    private const int DefaultDirTimeoutMs = 10_000;

    private readonly ReassignmentToolThrottles _throttles = new(admin, output, token);

    public static KafkaTool Create() =>
        new(
            "kafka-reassign-partitions",
            $"""
            bootstrap-server= bootstrap-controller= command-config= generate execute verify cancel list {FileOption}= topics-to-move-json-file=
            broker-list= disable-rack-aware throttle= {DirThrottleOption}= timeout= additional preserve-throttles
            disallow-replication-factor-change
            """,
            new Dictionary<string, string>(),
            RunAsync
        );

    private static async Task<int> RunAsync(ToolOptions arguments, TextWriter output, CancellationToken token)
    {
        var action = arguments.GetAction("generate", "execute", "verify", "cancel", "list");
        arguments.AllowOnly(
            action,
            action switch
            {
                "generate" => "topics-to-move-json-file broker-list disable-rack-aware",
                "execute" => $"{FileOption} additional throttle {DirThrottleOption} timeout disallow-replication-factor-change",
                "verify" => $"{FileOption} preserve-throttles",
                "cancel" => $"{FileOption} preserve-throttles timeout bootstrap-controller",
                _ => "bootstrap-controller",
            }
        );
        var plan = action is "generate" or "list"
            ? []
            : await ReassignmentFile.ReadAsync(arguments.GetRequired(FileOption), token).ConfigureAwait(false);
        plan.Sort((left, right) => left.Partition.CompareTo(right.Partition));
        var admin = await arguments.CreateAdminAsync(token).ConfigureAwait(false);
        await using var _ = admin.ConfigureAwait(false);
        var tool = new ReassignPartitionsTool(admin, arguments, output, token);
        await (
            action switch
            {
                "generate" => tool.GenerateAsync(),
                "execute" => tool.ExecuteAsync(plan),
                "verify" => tool.VerifyAsync(plan),
                "cancel" => tool.CancelAsync(plan),
                _ => tool.ListAsync(),
            }
        ).ConfigureAwait(false);
        return 0;
    }

    private static string Join<T>(IEnumerable<T> items) => string.Join(',', items);

    private static string FormatCurrent(ClusterSnapshot cluster, IEnumerable<TopicPartition> partitions) =>
        ReassignmentFile.Format(
            partitions.Select(name => new Assignment(
                name,
                cluster.Partitions[name].Replicas,
                cluster
                    .Partitions[name]
                    .Replicas.Select(id => (id, Path: cluster.Replicas.FindPath(name, id)))
                    .Where(each => each.Path is not null)
                    .ToDictionary(each => each.id, each => each.Path!)
            ))
        );

    private static IEnumerable<(TopicPartition Partition, int Broker, string Path)> GetDirMoves(List<Assignment> plan) =>
        plan.SelectMany(each => each.LogDirs.OrderBy(dir => dir.Key), (each, dir) => (each.Partition, dir.Key, dir.Value));

    private async Task ListAsync()
    {
        var running = await admin.Replicas.ListReassignmentsAsync(token).ConfigureAwait(false);
        output.WriteLine(running.Count == 0 ? "No partition reassignments found." : "Current partition reassignments:");
        foreach (var (partition, replicas, adding, removing) in running)
        {
            output.WriteLine(
                $"{partition}: replicas: {Join(replicas)}.{(adding.Count > 0 ? $" adding: {Join(adding)}." : "")}"
                    + (removing.Count > 0 ? $" removing: {Join(removing)}." : "")
            );
        }
    }

    private async Task GenerateAsync()
    {
        var ids = NodeIds.ParseList("--broker-list", arguments.GetRequired("broker-list"));
        var entries = await JsonEntry.ReadAsync(arguments.GetRequired("topics-to-move-json-file"), "topics", token).ConfigureAwait(false);
        var cluster = await ClusterSnapshot.ReadAsync(admin, token).ConfigureAwait(false);
        var topics = new HashSet<string>();
        foreach (var (entry, topic) in entries.Select(entry => (entry, entry.GetText("topic"))))
        {
            if (!cluster.Partitions.ContainsKey(new(topic, 0)) || !topics.Add(topic))
            {
                throw entry.Fail(topics.Contains(topic) ? $"{topic} is listed twice" : $"Topic {topic} not found.");
            }
        }

        var brokers = cluster
            .Cluster.Brokers.Where(broker => ids.Contains(broker.Id) && !broker.IsFenced)
            .Select(broker => new PlannedBroker(
                broker.Id,
                arguments.Has("disable-rack-aware") ? null : broker.Rack,
                cluster.GetOpenDirs(broker.Id).Count > 0
            ))
            .ToList();
        var partitions = cluster
            .Partitions.Keys.Where(name => topics.Contains(name.Topic))
            .Order()
            .Select(name => (Name: name, Replicas: cluster.GetTargetReplicas(name)))
            .Select(each => new PlannedPartition(each.Name, each.Replicas, each.Replicas.Count, cluster.Replicas.GetSizeBytes(each.Name)))
            .ToList();
        var planner = new ReplicaPlanner(brokers, BalanceGoal.EvenCounts);
        var problems = MoveChecks.CheckBrokers(cluster, ids).Concat(MoveChecks.CheckPlacement(cluster, planner, brokers, partitions));
        if (problems.FirstOrDefault() is { } problem)
        {
            throw new ArgumentException(problem.Replace("--ignore-racks", "--disable-rack-aware", StringComparison.Ordinal));
        }

        output.WriteLine($"Current partition replica assignment\n{FormatCurrent(cluster, partitions.Select(each => each.Name))}\n");
        output.WriteLine("Proposed partition reassignment configuration");
        output.WriteLine(
            ReassignmentFile.Format(
                partitions.Zip(planner.Plan(partitions), (partition, replicas) =>
                    new Assignment(partition.Name, replicas, new Dictionary<int, string>())
                )
            )
        );
    }

    private async Task ExecuteAsync(List<Assignment> plan)
    {
        var rate = arguments.GetLong("throttle") ?? -1;
        var dirRate = arguments.GetLong(DirThrottleOption) ?? -1;
        var cluster = await ClusterSnapshot.ReadAsync(admin, token).ConfigureAwait(false);
        if (FindPlanProblem(plan, cluster) is { } problem)
        {
            throw new ArgumentException(problem);
        }

        output.WriteLine($"Current partition replica assignment\n\n{FormatCurrent(cluster, plan.Select(each => each.Partition))}\n");
        output.WriteLine($"Save this to use as the --{FileOption} option during rollback");
        var moves = plan.Select(each => new PartitionMove(each.Partition, cluster.GetTargetReplicas(each.Partition), each.Replicas, 0));
        foreach (var change in arguments.Has("disallow-replication-factor-change") ? [] : MoveChecks.DescribeFactorChanges(moves))
        {
            ErrorOutput.Report(change);
        }

        await _throttles.SetAsync(cluster, plan, rate, dirRate).ConfigureAwait(false);

        // The assignment for a rollback is written before anything moves.
        output.Flush();
        await admin
            .Replicas.ReassignAsync(
                plan.ToDictionary(each => each.Partition, IReadOnlyList<int>? (each) => each.Replicas),
                !arguments.Has("disallow-replication-factor-change"),
                token
            )
            .ConfigureAwait(false);
        output.WriteLine(
            $"Successfully started partition reassignment{(plan.Count == 1 ? "" : "s")} for {Join(plan.Select(each => each.Partition))}"
        );
        await MoveDirsAsync(GetDirMoves(plan)).ConfigureAwait(false);
    }

    private string? FindPlanProblem(List<Assignment> plan, ClusterSnapshot cluster)
    {
        if (plan.Count == 0)
        {
            return "the plan lists no partitions; add at least one";
        }

        if (cluster.Reassignments.Count > 0 && !arguments.Has("additional"))
        {
            return "A reassignment is already running. Use --additional to add to it, or to change its throttle.";
        }

        if (plan.SelectMany(each => each.Replicas).Except(cluster.LiveBrokers).ToList() is [var id, ..])
        {
            return $"Unknown broker id {id}";
        }

        if (plan.Find(each => !cluster.Partitions.ContainsKey(each.Partition)) is { } unknown)
        {
            return $"Unable to find partition: {unknown.Partition}";
        }

        return null;
    }

    private async Task MoveDirsAsync(IEnumerable<(TopicPartition Partition, int Broker, string Path)> moves)
    {
        var timeout = TimeSpan.FromMilliseconds(Math.Clamp(arguments.GetLong("timeout") ?? DefaultDirTimeoutMs, 0, int.MaxValue));
        foreach (var target in moves.GroupBy(move => (move.Broker, move.Path), move => move.Partition))
        {
            var (broker, path) = target.Key;
            try
            {
                await admin.Replicas.MoveToLogDirAsync(broker, path, [.. target], token).WaitAsync(timeout, token).ConfigureAwait(false);
            }
            catch (TimeoutException)
            {
                throw new IOException(
                    $"Timed out before log directory move could be started for: {Join(target.Select(each => $"{each}-{broker}"))}"
                );
            }

            foreach (var partition in target)
            {
                output.WriteLine($"Successfully started moving log directory to {path} for replica {partition} with broker {broker} ");
            }
        }
    }

    private async Task VerifyAsync(List<Assignment> plan)
    {
        var cluster = await ClusterSnapshot.ReadAsync(admin, token).ConfigureAwait(false);
        output.WriteLine("Status of partition reassignment:");
        foreach (var (partition, target, _) in plan)
        {
            var current = cluster.Partitions.GetValueOrDefault(partition)?.Replicas ?? [];
            output.WriteLine(
                cluster.Reassignments.ContainsKey(partition) ? $"Reassignment of partition {partition} is still in progress."
                : current.SequenceEqual(target) ? $"Reassignment of partition {partition} is completed."
                : $"There is no active reassignment of partition {partition}, "
                    + $"but replica set is {Join(current)} rather than {Join(target)}."
            );
        }

        var dirs = GetDirMoves(plan)
            .Select(move =>
                (
                    move.Partition,
                    move.Broker,
                    Target: move.Path,
                    Current: cluster.Replicas.FindPath(move.Partition, move.Broker),
                    Future: cluster.Replicas.FindPath(move.Partition, move.Broker, isFuture: true)
                )
            )
            .ToList();
        output.WriteLine(
            string.Join('\n', dirs.Select(move => DescribeDirMove(move.Partition, move.Broker, move.Target, move.Current, move.Future)))
        );
        if (cluster.Reassignments.Count == 0 && dirs.TrueForAll(move => move.Future is null) && !arguments.Has("preserve-throttles"))
        {
            await _throttles.ClearAsync(cluster, plan).ConfigureAwait(false);
        }
    }

    private static string DescribeDirMove(TopicPartition partition, int broker, string target, string? current, string? future)
    {
        if (current is null)
        {
            return $"Partition {partition} cannot be found in any live log directory on broker {broker}.";
        }

        if (future == target)
        {
            return $"Reassignment of replica {partition}-{broker} is still in progress.";
        }

        if (future is not null)
        {
            return $"Partition {partition} on broker {broker} is being moved to log dir {future} instead of {target}.";
        }

        if (current == target)
        {
            return $"Reassignment of replica {partition}-{broker} completed successfully.";
        }

        return $"Partition {partition} on broker {broker} is not being moved from log dir {current} to {target}.";
    }

    private async Task CancelAsync(List<Assignment> plan)
    {
        // A controller knows neither log directories nor the configuration of brokers.
        var cluster = arguments.Has("bootstrap-controller") ? null : await ClusterSnapshot.ReadAsync(admin, token).ConfigureAwait(false);
        var running = (await admin.Replicas.ListReassignmentsAsync(token).ConfigureAwait(false))
            .Select(each => each.Partition)
            .Intersect(plan.Select(each => each.Partition))
            .ToList();
        await admin
            .Replicas.ReassignAsync(running.ToDictionary(each => each, IReadOnlyList<int>? (_) => null), token)
            .ConfigureAwait(false);
        output.WriteLine(
            running.Count == 0
                ? "None of the specified partition reassignments are active."
                : $"Successfully cancelled partition reassignment{(running.Count == 1 ? "" : "s")} for: {Join(running)}"
        );
        var reverts = GetDirMoves(plan)
            .Where(move => cluster?.Replicas.FindPath(move.Partition, move.Broker, isFuture: true) is not null)
            .Select(move => move with { Path = cluster!.Replicas.FindPath(move.Partition, move.Broker) ?? move.Path })
            .ToList();
        output.Write(reverts.Count == 0 ? "None of the specified partition moves are active." : "");
        await MoveDirsAsync(reverts).ConfigureAwait(false);
        if (cluster is not null && !arguments.Has("preserve-throttles"))
        {
            await _throttles.ClearAsync(cluster, plan).ConfigureAwait(false);
        }
        else if (!arguments.Has("preserve-throttles"))
        {
            Console.Error.WriteLine("barnabas: the throttles are unchanged; remove them with --verify and --bootstrap-server");
        }
    }
}
