namespace Barnabas.Cluster.Groups.Streams.Placement;

/// <summary>
/// Limits the active tasks of each member and each process to its exact share, rounded up or down. The first to ask are rounded up, so the
/// rounding follows the claims. A member that is full stays full. Owned by one call of the assignor.
/// </summary>
internal sealed class ActiveQuota
{
    // The tasks beyond the minimum that are reserved for each process, and whether the process may also take an unreserved task.
    private readonly Dictionary<int, (int Reserved, bool MayRoundUp)> _extras = [];
    private int _unreserved;

    public ActiveQuota(List<Worker> workers, int tasks)
    {
        var extras = tasks % workers.Count;
        Minimum = tasks / workers.Count;
        _unreserved = extras;
        foreach (var (process, size) in workers.CountBy(worker => worker.ProcessIndex))
        {
            var (reserved, remainder) = Math.DivRem((long)extras * size, workers.Count);
            _extras[process] = ((int)reserved, remainder > 0);
            _unreserved -= (int)reserved;
        }
    }

    /// <summary>The number of tasks that every member gets.</summary>
    public int Minimum { get; }

    /// <summary>Makes the task active on the worker, unless the worker is full.</summary>
    public bool TryPlace(PlacedTask task, Worker worker)
    {
        if (worker.Load > Minimum || (worker.Load == Minimum && !TryTakeExtra(worker.ProcessIndex)))
        {
            return false;
        }

        task.Active = worker;
        worker.Load++;
        return true;
    }

    private bool TryTakeExtra(int process)
    {
        switch (_extras[process])
        {
            case (var reserved and > 0, var mayRoundUp):
                _extras[process] = (reserved - 1, mayRoundUp);
                return true;
            case (_, true) when _unreserved > 0:
                _extras[process] = (0, false);
                _unreserved--;
                return true;
            default:
                return false;
        }
    }
}
