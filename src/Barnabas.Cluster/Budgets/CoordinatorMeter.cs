using Barnabas.Base.Loops;

namespace Barnabas.Cluster.Budgets;

/// <summary>
/// Charges one coordinator partition to the broker's budgets. The charge is the last measurement of the state plus what was admitted since.
/// Each measurement replaces the charge, so no failed write, expiration or wrong estimate can leave a lasting error. Owned by the
/// partition's shard.
/// </summary>
public sealed class CoordinatorMeter
{
    // A measurement walks the whole state, so both its triggers scale with that state. Its amortized cost is then constant.
    private const int GrowthDivisor = 16;
    private const long MinDelayMs = 1_000,
        BytesPerDelayMs = 1024;

    private readonly Loop _loop;
    private readonly int _partition;
    private readonly StateBudget _stored;
    private readonly StateBudget? _members;
    private readonly Func<StateSize> _measure;
    private readonly LoopTimer _timer;
    private StateSize _charged;
    private long _measuredBytes;
    private bool _isLoaded,
        _isScheduled,
        _isRemoved;

    /// <summary>Registers an unloaded partition with the budgets.</summary>
    /// <param name="loop">The owning loop.</param>
    /// <param name="partition">The index of the partition.</param>
    /// <param name="stored">The budget for <see cref="StateSize.StoredBytes"/>.</param>
    /// <param name="members">The budget for <see cref="StateSize.MemberBytes"/>, or null if the coordinator has no members.</param>
    /// <param name="measure">Estimates the coordinator's current state.</param>
    public CoordinatorMeter(Loop loop, int partition, StateBudget stored, StateBudget? members, Func<StateSize> measure)
    {
        (_loop, _partition, _stored, _members, _measure) = (loop, partition, stored, members, measure);
        _timer = new LoopTimer(loop, Measure);
        _stored.CountPartitions(1);
    }

    /// <summary>Returns whether a request may add to the state, and charges it if so.</summary>
    internal bool Admit(in StateDemand demand, ClientIdentity client)
    {
        var (storedBytes, memberBytes) = demand.Size;
        if (
            (storedBytes > 0 && !_stored.Admit(storedBytes, demand.IsNew, client, _loop.NowUs))
            || (memberBytes > 0 && _members?.Admit(memberBytes, demand.IsNew, client, _loop.NowUs) == false)
        )
        {
            return false;
        }

        Charge(_charged.Plus(demand.Size));
        return true;
    }

    /// <summary>Measures the state now or soon, because it may have changed. Call between decisions.</summary>
    internal void OnActivity()
    {
        if (!_isLoaded)
        {
            return;
        }

        if (_charged.TotalBytes - _measuredBytes > _measuredBytes / GrowthDivisor)
        {
            Measure();
        }
        else if (!_isScheduled)
        {
            _isScheduled = true;
            _timer.Set(Math.Max(MinDelayMs, _measuredBytes / BytesPerDelayMs));
        }
    }

    /// <summary>Charges the loaded state, however large it is.</summary>
    internal void OnLoaded()
    {
        var size = _measure();
        OnFound(size);
        SetLoaded(true);
        Charge(size);
        _measuredBytes = size.TotalBytes;
    }

    /// <summary>Reports the first known size of the partition as inherited, and ignores later sizes.</summary>
    internal void OnFound(StateSize size)
    {
        _stored.InheritPartition(_partition, size.StoredBytes);
        _members?.InheritPartition(_partition, size.MemberBytes);
    }

    /// <summary>Releases the charge. Does nothing if the partition is not loaded.</summary>
    internal void OnUnloaded()
    {
        if (_isLoaded)
        {
            _isScheduled = false;
            _timer.Cancel();
            Charge(default);
            SetLoaded(false);
        }
    }

    /// <summary>Releases the capacity that was reserved for a failover of this partition. Idempotent.</summary>
    internal void OnRemoved()
    {
        if (!_isRemoved)
        {
            _isRemoved = true;
            _stored.CountPartitions(-1);
        }
    }

    private void SetLoaded(bool isLoaded)
    {
        _isLoaded = isLoaded;
        _stored.SetLoaded(_partition, isLoaded);
        _members?.SetLoaded(_partition, isLoaded);
    }

    private void Measure()
    {
        _isScheduled = false;
        _timer.Cancel();
        Charge(_measure());
        _measuredBytes = _charged.TotalBytes;
    }

    private void Charge(StateSize size)
    {
        if (size != _charged)
        {
            _stored.Add(size.StoredBytes - _charged.StoredBytes);
            _members?.Add(size.MemberBytes - _charged.MemberBytes);
            _charged = size;
        }
    }
}
