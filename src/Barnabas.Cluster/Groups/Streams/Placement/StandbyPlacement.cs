namespace Barnabas.Cluster.Groups.Streams.Placement;

/// <summary>
/// Places each standby where the task's state is, and then moves standbys away from the most loaded members while a move improves the
/// balance. Owned by one call of the assignor.
/// </summary>
internal sealed class StandbyPlacement
{
    // A move can enable another that the same pass has already ruled out. The limit bounds the time on the coordinator's loop.
    private const int MaxPasses = 8;

    private static readonly Comparer<Worker> ByLoad = Comparer<Worker>.Create(
        (a, b) => a.Load != b.Load ? a.Load - b.Load : a.Position - b.Position
    );

    private readonly List<PlacedTask> _tasks;
    private readonly int _replicas;
    private readonly long _averageLoad;
    private readonly Dictionary<int, SortedSet<Worker>> _processes;

    // The least loaded member of each process, so that a search skips a process that has the task in one step.
    private readonly SortedSet<Worker> _lightest;

    /// <summary>Starts from the active tasks. There must be more processes than <paramref name="replicas"/>.</summary>
    public StandbyPlacement(List<Worker> workers, List<PlacedTask> tasks, int replicas)
    {
        _tasks = tasks;
        _replicas = replicas;
        _averageLoad = (workers.Sum(worker => worker.Load) + ((long)tasks.Count * replicas)) / workers.Count;
        _processes = workers.GroupBy(each => each.ProcessIndex).ToDictionary(each => each.Key, each => new SortedSet<Worker>(each, ByLoad));
        _lightest = new SortedSet<Worker>(_processes.Values.Select(process => process.Min!), ByLoad);
    }

    public void Run()
    {
        Fill(task => task.Claims.Find(claim => task.Allows(claim.Worker))?.Worker);
        Fill(task => _lightest.First(worker => task.Allows(worker)));
        var hasMoved = true;
        for (var pass = 0; hasMoved && pass < MaxPasses; pass++)
        {
            hasMoved = Level();
        }
    }

    private static int GetClaimRank(PlacedTask task, Worker worker) =>
        task.Claims.Find(claim => claim.Worker == worker) is { } found ? (int)found.Kind : int.MaxValue;

    private void Fill(Func<PlacedTask, Worker?> choose)
    {
        foreach (var task in _tasks)
        {
            while (task.Standbys.Count < _replicas && choose(task) is { } worker)
            {
                task.Standbys.Add(worker);
                AddLoad(worker, 1);
            }
        }
    }

    // Tries to move each standby once, starting with the weakest claim of the most loaded member. Returns whether any standby moved.
    private bool Level()
    {
        var donors = new PriorityQueue<(Worker Donor, Stack<PlacedTask> Offers), (int, int)>();
        var standbys = _tasks.SelectMany(task => task.Standbys, (task, worker) => (task, worker));
        foreach (var held in standbys.GroupBy(each => each.worker, each => each.task))
        {
            // The second key interleaves the subtopologies, so that a receiver gets a part of each.
            Enqueue(
                held.Key,
                new Stack<PlacedTask>(
                    held.OrderBy(task => (GetClaimRank(task, held.Key), (task.Id.Partition + 0.5) / task.Subtopology.Count))
                )
            );
        }

        var hasMoved = false;
        while (donors.TryDequeue(out var next, out _))
        {
            if (next.Donor.Load > _lightest.Min!.Load + 1 && next.Offers.TryPop(out var task))
            {
                hasMoved |= TryMove(task, next.Donor);
                Enqueue(next.Donor, next.Offers);
            }
        }

        return hasMoved;

        void Enqueue(Worker donor, Stack<PlacedTask> offers) => donors.Enqueue((donor, offers), (-donor.Load, donor.Position));
    }

    private bool TryMove(PlacedTask task, Worker donor)
    {
        var lightest = _lightest.First(worker => task.Allows(worker, donor));
        if (lightest.Load > donor.Load - 2)
        {
            return false;
        }

        // A member with the state is preferred if it is due more tasks anyway.
        var maxLoad = Math.Clamp(_averageLoad - 1, lightest.Load, donor.Load - 2);
        var receiver = task.Claims.Find(claim => claim.Worker.Load <= maxLoad && task.Allows(claim.Worker, donor))?.Worker ?? lightest;
        task.Standbys[task.Standbys.IndexOf(donor)] = receiver;
        AddLoad(donor, -1);
        AddLoad(receiver, 1);
        return true;
    }

    // The load is a sort key, so the worker must be outside the sets while it changes.
    private void AddLoad(Worker worker, int delta)
    {
        var process = _processes[worker.ProcessIndex];
        _lightest.Remove(process.Min!);
        process.Remove(worker);
        worker.Load += delta;
        process.Add(worker);
        _lightest.Add(process.Min!);
    }
}
