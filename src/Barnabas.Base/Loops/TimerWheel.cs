namespace Barnabas.Base.Loops;

/// <summary>
/// A timer, embedded in the object that waits so that setting it allocates nothing. It is in at most one wheel at a time. Owned by that
/// wheel's loop.
/// </summary>
public abstract class TimerEntry
{
    internal TimerEntry? Previous;
    internal TimerEntry? Next;
    internal int Slot = -1;
    internal long SetInAdvance;

    /// <summary>The monotonic time at which the timer fires.</summary>
    public long DueUs { get; internal set; }

    public bool IsSet => Slot >= 0;

    /// <summary>Called in a turn of the wheel's loop, after the entry has been removed from the wheel.</summary>
    public abstract void Fire();
}

/// <summary>A timer that wraps a delegate, for timers that live as long as their owner.</summary>
public sealed class ActionTimer(Action action) : TimerEntry
{
    /// <inheritdoc/>
    public override void Fire() => action();
}

/// <summary>
/// A hashed timing wheel with one-millisecond slots and an exact due time per entry. Setting and canceling are O(1); advancing visits the
/// elapsed slots, at most one full rotation. Owned by the holder of the loop's token.
/// </summary>
public sealed class TimerWheel
{
    private const int Slots = 256;
    private const long TickUs = 1000;
    private readonly TimerEntry?[] _slots = new TimerEntry?[Slots];
    private long _tick;
    private long _advances = 1;
    private bool _advancing;

    /// <summary>Creates an empty wheel at the given monotonic time.</summary>
    public TimerWheel(long nowUs) => _tick = nowUs / TickUs;

    /// <summary>A lower bound for the earliest due time, or <see cref="long.MaxValue"/> if no timer is set.</summary>
    public long NextDueUs { get; private set; } = long.MaxValue;

    /// <summary>The number of timers that are set.</summary>
    public int Count { get; private set; }

    /// <summary>Starts or reschedules a timer. A due time in the past fires at the next advance, never during the current one.</summary>
    public void Set(TimerEntry entry, long dueUs)
    {
        Cancel(entry);
        entry.DueUs = dueUs;
        entry.SetInAdvance = _advancing ? _advances : 0;
        var slot = (int)(Math.Max(dueUs / TickUs, _tick) % Slots);
        entry.Slot = slot;
        entry.Next = _slots[slot];
        if (entry.Next is not null)
        {
            entry.Next.Previous = entry;
        }

        _slots[slot] = entry;
        Count++;
        NextDueUs = Math.Min(NextDueUs, dueUs);
    }

    /// <summary>Removes a timer if it is set.</summary>
    public void Cancel(TimerEntry entry)
    {
        if (!entry.IsSet)
        {
            return;
        }

        if (entry.Previous is null)
        {
            _slots[entry.Slot] = entry.Next;
        }
        else
        {
            entry.Previous.Next = entry.Next;
        }

        if (entry.Next is not null)
        {
            entry.Next.Previous = entry.Previous;
        }

        entry.Previous = null;
        entry.Next = null;
        entry.Slot = -1;
        if (--Count == 0 && !_advancing)
        {
            NextDueUs = long.MaxValue;
        }
    }

    /// <summary>Fires all timers that are due at <paramref name="nowUs"/>.</summary>
    public void Advance(long nowUs)
    {
        if (nowUs < NextDueUs)
        {
            return;
        }

        var nowTick = nowUs / TickUs;
        var last = Math.Min(nowTick, _tick + Slots - 1);
        _advances++;
        _advancing = true;
        var tick = _tick;
        _tick = nowTick;
        for (; tick <= last; tick++)
        {
            FireSlot((int)(tick % Slots), nowUs);
        }

        _advancing = false;
        NextDueUs = Earliest();
    }

    private void FireSlot(int slot, long nowUs)
    {
        var entry = _slots[slot];
        while (entry is not null)
        {
            if (entry.DueUs > nowUs || entry.SetInAdvance == _advances)
            {
                entry = entry.Next;
                continue;
            }

            Cancel(entry);
            entry.Fire();

            // The callback may have set or canceled other timers in this slot, so restart from its head.
            entry = _slots[slot];
        }
    }

    /// <summary>
    /// Returns the earliest due time. The search visits slots in tick order, and stops at the first slot with a timer that is due in the
    /// current rotation. It examines all timers only if there is no such slot.
    /// </summary>
    private long Earliest()
    {
        var far = long.MaxValue;
        if (Count == 0)
        {
            return far;
        }

        for (var tick = _tick; tick < _tick + Slots; tick++)
        {
            var near = long.MaxValue;
            for (var entry = _slots[(int)(tick % Slots)]; entry is not null; entry = entry.Next)
            {
                if (entry.DueUs / TickUs <= tick)
                {
                    near = Math.Min(near, entry.DueUs);
                }
                else
                {
                    far = Math.Min(far, entry.DueUs);
                }
            }

            if (near != long.MaxValue)
            {
                return near;
            }
        }

        return far;
    }
}
