using Barnabas.Cluster.Budgets;

namespace Barnabas.Cluster.Groups.Classic;

/// <summary>The unused member IDs that a group returned with MEMBER_ID_REQUIRED. Owned by the coordinator's loop.</summary>
internal sealed class ReservedIds
{
    private const int ReservationBytes = 384;

    private readonly Dictionary<string, Deadline> _deadlines = [];

    public bool IsEmpty => _deadlines.Count == 0;

    /// <summary>Estimates the memory of the reservations.</summary>
    public long Measure() => IsEmpty ? 0 : _deadlines.Keys.Sum(id => ReservationBytes + StateSize.Measure(id));

    public void Add(string memberId, int lifetimeMs, ClassicGroup group, GroupCoordinator coordinator)
    {
        var deadline = new Deadline(coordinator, (in GroupContext turn) =>
        {
            Release(memberId);
            (group.Round as JoinRound)?.EndIfComplete(turn);
        });
        _deadlines.Add(memberId, deadline);
        deadline.Set(lifetimeMs);
    }

    /// <summary>Ends a reservation. Returns false if the ID was not reserved.</summary>
    public bool Release(string memberId)
    {
        var wasReserved = _deadlines.Remove(memberId, out var deadline);
        deadline?.Cancel();
        return wasReserved;
    }

    public void Clear()
    {
        foreach (var deadline in _deadlines.Values)
        {
            deadline.Cancel();
        }

        _deadlines.Clear();
    }
}
