using System.Collections.Immutable;

namespace Barnabas.Cluster.Groups.Streams.Placement;

/// <summary>A member as input to the task assignor. Immutable.</summary>
/// <param name="ProcessId">The member's process.</param>
/// <param name="Previous">Its previous target.</param>
/// <param name="Offsets">Its reported offsets, which may repeat tasks or name unknown tasks.</param>
internal sealed record TaskCandidate(string ProcessId, ImmutableArray<StreamsTask> Previous, IEnumerable<(TaskId Id, long Offset)> Offsets);

/// <summary>The tasks of one subtopology, which are stateful if it has changelogs. Immutable.</summary>
internal sealed record SubtopologyTasks(string Id, int Count, bool IsStateful);

/// <summary>Assigns tasks evenly and, as far as that allows, to the members that have their state. Stateless and deterministic.</summary>
internal static class TaskAssignor
{
    /// <summary>Returns each member's sorted tasks, in member order. There must be at least one member.</summary>
    public static ImmutableArray<StreamsTask>[] Assign(
        IReadOnlyList<TaskCandidate> members,
        IReadOnlyList<SubtopologyTasks> subtopologies,
        int standbyReplicas
    )
    {
        var processes = members.Index().GroupBy(each => each.Item.ProcessId, each => each.Index).Select(each => each.ToList()).ToList();

        // Each process is spread evenly over the positions, so that ties favor no process.
        var workers = processes
            .SelectMany((indexes, process) => indexes.Select((member, i) => (member, process, fraction: (i + 0.5) / indexes.Count)))
            .OrderBy(each => each.fraction)
            .Select((each, position) => new Worker(each.member, each.process, position))
            .ToList();
        var tasks = subtopologies
            .SelectMany((each, index) => Enumerable.Range(0, each.Count).Select(partition => new PlacedTask(each, index, partition)))
            .ToList();
        AddClaims(members, workers, tasks);

        new ActivePlacement(workers, tasks).Run();
        var stateful = tasks.FindAll(task => task.Subtopology.IsStateful);
        new StandbyPlacement(workers, stateful, Math.Min(standbyReplicas, processes.Count - 1)).Run();

        var targets = members.Select(_ => new List<StreamsTask>()).ToArray();
        foreach (var task in tasks)
        {
            targets[task.Active!.Member].Add(new StreamsTask(task.Id, TaskRole.Active));
            task.Standbys.ForEach(worker => targets[worker.Member].Add(new StreamsTask(task.Id, TaskRole.Standby)));
        }

        return [.. targets.Select(target => target.Order().ToImmutableArray())];
    }

    private static void AddClaims(IReadOnlyList<TaskCandidate> members, List<Worker> workers, List<PlacedTask> tasks)
    {
        var byId = tasks.ToDictionary(task => task.Id);
        foreach (var worker in workers)
        {
            var member = members[worker.Member];
            var evidence = member
                .Offsets.Select(each => (each.Id, Kind: ClaimKind.Offsets, each.Offset))
                .Concat(
                    member.Previous.Select(each =>
                        (each.Id, Kind: each.Role == TaskRole.Active ? ClaimKind.Active : ClaimKind.Standby, Offset: long.MinValue)
                    )
                );
            foreach (var task in evidence.Where(each => byId.ContainsKey(each.Id)).GroupBy(each => each.Id))
            {
                byId[task.Key].Claims.Add(new Claim(worker, task.Min(each => each.Kind), task.Max(each => each.Offset)));
            }
        }

        tasks.ForEach(task => task.Claims.Sort(Claim.BestFirst));
    }
}
