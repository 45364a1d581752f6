namespace Barnabas.Cluster.Groups.Streams.Placement;

/// <summary>Chooses the member on which each task is active. Owned by one call of the assignor.</summary>
internal sealed class ActivePlacement(List<Worker> workers, List<PlacedTask> tasks)
{
    private readonly ActiveQuota _quota = new(workers, tasks.Count);

    public void Run()
    {
        foreach (var (task, worker) in RankClaims())
        {
            if (task.Active is null)
            {
                _quota.TryPlace(task, worker);
            }
        }

        PlaceRemaining();
    }

    // The order decides which tasks a member with too many claims loses: first those whose state a member in need of tasks also has, and
    // then those of the subtopology of which it has the largest part.
    private IEnumerable<(PlacedTask Task, Worker Worker)> RankClaims()
    {
        var owned = tasks
            .SelectMany(task => task.Claims)
            .Where(claim => claim.Kind == ClaimKind.Active)
            .CountBy(claim => claim.Worker)
            .ToDictionary();
        var counts = new Dictionary<(Worker, ClaimKind, int), int>();
        var ranked = new List<(PlacedTask Task, Worker Worker, (ClaimKind, int, bool, double, int) Key)>();
        foreach (var task in tasks)
        {
            var lastInNeed = task.Claims.FindLastIndex(claim => owned.GetValueOrDefault(claim.Worker) < _quota.Minimum);
            foreach (var (rank, (worker, kind, _)) in task.Claims.Index())
            {
                var key = (worker, kind, task.SubtopologyIndex);
                var count = counts[key] = counts.GetValueOrDefault(key) + 1;

                // Without the rotation, all members would give up the same subtopology to a new member.
                var rotation = (task.SubtopologyIndex + worker.Member) % (tasks[^1].SubtopologyIndex + 1);
                ranked.Add((task, worker, (kind, rank, rank < lastInNeed, (count - 0.5) / task.Subtopology.Count, rotation)));
            }
        }

        return ranked.OrderBy(each => each.Key).Select(each => (each.Task, each.Worker));
    }

    // Gives each task to the member with the fewest tasks of its subtopology, and then the fewest tasks overall.
    private void PlaceRemaining()
    {
        var open = new SortedSet<(int OfSubtopology, int Load, int Position)>(workers.Select(worker => (0, worker.Load, worker.Position)));
        foreach (var subtopology in tasks.GroupBy(task => task.SubtopologyIndex))
        {
            foreach (var (worker, count) in CountByOwner(subtopology))
            {
                Reorder(worker, 0, count);
            }

            foreach (var task in subtopology)
            {
                while (task.Active is null)
                {
                    var (count, load, position) = open.Min;
                    open.Remove(open.Min);
                    if (_quota.TryPlace(task, workers[position]))
                    {
                        open.Add((count + 1, load + 1, position));
                    }
                }
            }

            foreach (var (worker, count) in CountByOwner(subtopology))
            {
                Reorder(worker, count, 0);
            }
        }

        static IEnumerable<KeyValuePair<Worker, int>> CountByOwner(IEnumerable<PlacedTask> subtopology) =>
            subtopology.Where(task => task.Active is not null).CountBy(task => task.Active!);

        void Reorder(Worker worker, int oldCount, int newCount)
        {
            if (open.Remove((oldCount, worker.Load, worker.Position)))
            {
                open.Add((newCount, worker.Load, worker.Position));
            }
        }
    }
}
