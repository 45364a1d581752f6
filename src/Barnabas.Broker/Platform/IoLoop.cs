using System.Collections.Immutable;
using System.Diagnostics;
using System.Runtime.InteropServices;
using Barnabas.Base;
using Barnabas.Base.Loops;

namespace Barnabas.Broker.Platform;

/// <summary>
/// A thread that runs loops. It waits for sockets, posted tasks and timers, and runs each turn to completion. Any thread may post to its
/// queue. All other state is owned by the holder of its lock, which is this thread unless it sleeps: another I/O thread that has time
/// then runs the tasks that it has posted here, because waking a thread costs more than most tasks. For the same reason, a thread with
/// many small requests and little load leaves all its work to its <see cref="Partner"/>, and only watches that thread meanwhile.
/// </summary>
public abstract class IoLoop : IDisposable
{
    /// <summary>Turns that take longer than this are counted and reported.</summary>
    public const int SlowTurnMs = 5;

    private const int MaxTasksPerIteration = 256;
    private const int MaxSleepMs = 60_000;
    private const int MaxRoundsPerIteration = 3;
    private static readonly long MaxSpareTicks = Stopwatch.Frequency / 100;
    private static readonly long SlowTurnTicks = Stopwatch.Frequency * SlowTurnMs / 1000;

    [ThreadStatic]
    private static IoLoop? _current;

    private readonly Lock _running = new();

    // The sleeping threads to which this iteration has posted without waking them.
    private readonly List<IoLoop> _unwoken = [];
    private readonly TaskQueue _queue = new();
    private readonly Thread _thread;
    private LoopHost[] _hosts = [];

    // The threads that have left their work to this one. Copy-on-write.
    private IoLoop[] _guests = [];
    private volatile bool _isConsolidated;
    private long _iterationStartTicks = long.MaxValue;
    private long _sleepUntilUs = long.MinValue;
    private int _awake = 1;
    private bool _stopping;
    private volatile bool _shouldPoll;
    private long _turns;
    private long _slowTurns;
    private long _longestTurnTicks;
    private long _busyTicks;

    // Positive while the thread has recently slept longer than it has worked. A busier thread wakes the others to share its load.
    private long _spareTicks;

    /// <summary>Creates the thread without starting it.</summary>
    protected IoLoop(string name)
    {
        Name = name;
        _thread = new Thread(RunThread) { Name = name, IsBackground = true };
    }

    public string Name { get; }

    /// <summary>Whether this thread and others with this flag may run each other's tasks. Set it before <see cref="Start"/>.</summary>
    public bool SharesTasks { get; set; }

    /// <summary>
    /// Whether an I/O thread wakes this one only at the end of its iteration, so that all partitions of a request arrive together and share
    /// a sync. Set it before <see cref="Start"/>.
    /// </summary>
    public bool IsWokenAfterIteration { get; set; }

    /// <summary>
    /// The thread to which this one may leave its work, or null. Set it before <see cref="Start"/>, and dispose that thread after this one.
    /// </summary>
    public IoLoop? Partner { get; set; }

    /// <summary>Whether <see cref="Partner"/> currently does this thread's work. Thread-safe.</summary>
    public bool IsConsolidated => _isConsolidated;

    /// <summary>Whether the caller is running on this thread.</summary>
    public bool IsCurrent => Thread.CurrentThread == _thread;

    /// <summary>The number of tasks and turns that have run. Thread-safe.</summary>
    public long Turns => Volatile.Read(ref _turns);

    /// <summary>The number of turns that exceeded <see cref="SlowTurnMs"/>. Thread-safe.</summary>
    public long SlowTurns => Volatile.Read(ref _slowTurns);

    /// <summary>The duration of the longest turn. Thread-safe.</summary>
    public long LongestTurnUs => Volatile.Read(ref _longestTurnTicks) * 1_000_000 / Stopwatch.Frequency;

    /// <summary>The total duration of all turns. The thread was otherwise idle. Thread-safe.</summary>
    public long BusyUs => (long)(Volatile.Read(ref _busyTicks) * 1e6 / Stopwatch.Frequency);

    /// <summary>
    /// Called with the name and duration in microseconds of each slow turn. Set it before <see cref="Start"/>.
    /// </summary>
    public Action<string, long>? OnSlowTurn { get; set; }

    public void Start() => _thread.Start();

    /// <summary>Queues a task, such as a loop's turn. Thread-safe; never rejects a task.</summary>
    public void Post(LoopTask task)
    {
        _queue.Post(task);
        if (
            Volatile.Read(ref _awake) == 1
            || _current is not { SharesTasks: true } poster
            || !(IsWokenAfterIteration || (SharesTasks && poster._spareTicks > 0))
        )
        {
            WakeIfAsleep();
        }
        else if (!poster._unwoken.Contains(this))
        {
            poster._unwoken.Add(this);
        }
    }

    /// <summary>
    /// Stops the thread after its current iteration, waits for it, and releases its resources. Do not call it from the thread itself.
    /// </summary>
    public void Dispose()
    {
        Check.That(!IsCurrent);
        Volatile.Write(ref _stopping, true);
        WakeIfAsleep();
        if (!_thread.ThreadState.HasFlag(System.Threading.ThreadState.Unstarted))
        {
            _thread.Join();
        }

        Close();
        GC.SuppressFinalize(this);
    }

    internal void Add(LoopHost host)
    {
        lock (_queue)
        {
            Volatile.Write(ref _hosts, [.. _hosts, host]);
        }
    }

    internal void Remove(LoopHost host)
    {
        lock (_queue)
        {
            Volatile.Write(ref _hosts, _hosts.Where(other => other != host).ToArray());
        }
    }

    /// <summary>Wakes the thread if it would sleep past <paramref name="dueUs"/> on the system clock. Thread-safe.</summary>
    internal void OnDueChanged(long dueUs)
    {
        if (dueUs < Volatile.Read(ref _sleepUntilUs))
        {
            WakeIfAsleep();
        }
    }

    /// <summary>Ends the current iteration after the running task. Thread-safe.</summary>
    internal void PollSoon() => _shouldPoll = true;

    /// <summary>Waits for events, without the lock, until the timeout: -1 waits indefinitely, and 0 only polls.</summary>
    protected abstract void Wait(int timeoutMs);

    /// <summary>The CPU time that the started thread has used, in microseconds. Thread-safe.</summary>
    protected virtual long CpuUs => 0;

    /// <summary>Runs the turns for this thread's events among those that the last wait of <paramref name="waiter"/> returned.</summary>
    protected virtual void RunReady(IoLoop waiter) { }

    /// <summary>Called on the thread before its first iteration.</summary>
    protected virtual void OnStarted() { }

    /// <summary>
    /// Makes the waits of a thread return this one's events and signals, or returns false. Moving them back always succeeds.
    /// Call it with the lock.
    /// </summary>
    protected virtual bool TryMoveEventsTo(IoLoop waiter) => false;

    /// <summary>Interrupts the current or next wait. Thread-safe.</summary>
    protected abstract void Signal();

    /// <summary>Closes the descriptors after the thread has ended.</summary>
    protected abstract void Close();

    /// <summary>Records a turn's duration, and reports it if it was slow. Call it with the lock.</summary>
    protected void RecordTurn(string name, ref long since)
    {
        var now = Stopwatch.GetTimestamp();
        var ticks = now - since;
        since = now;
        Volatile.Write(ref _turns, _turns + 1);
        Volatile.Write(ref _busyTicks, _busyTicks + ticks);
        if (ticks > _longestTurnTicks)
        {
            Volatile.Write(ref _longestTurnTicks, ticks);
        }

        if (ticks > SlowTurnTicks)
        {
            Volatile.Write(ref _slowTurns, _slowTurns + 1);
            OnSlowTurn?.Invoke(name, ticks * 1_000_000 / Stopwatch.Frequency);
        }
    }

    private void RunThread()
    {
        _current = this;
        OnStarted();
        var policy = Partner is null ? null : new ConsolidationPolicy(SampleLoad);
        var wokenAt = Stopwatch.GetTimestamp();
        while (!Volatile.Read(ref _stopping))
        {
            var timeoutMs = PrepareToSleepWithGuests();
            var sleptAt = Stopwatch.GetTimestamp();
            var busyTicks = sleptAt - wokenAt;
            Volatile.Write(ref _iterationStartTicks, long.MaxValue);
            Wait(timeoutMs);
            wokenAt = Stopwatch.GetTimestamp();
            Volatile.Write(ref _iterationStartTicks, wokenAt);
            _spareTicks = Math.Clamp(_spareTicks + (wokenAt - sleptAt) - busyTicks, -MaxSpareTicks, MaxSpareTicks);
            RunIteration();
            RunUnwoken();
            GcTrigger.CollectIfDue();
            RunQueueDelay.ResetIfDue();
            if (policy?.ShouldBegin(ToUs(wokenAt)) == true)
            {
                Consolidate(Partner!, policy);
                wokenAt = Stopwatch.GetTimestamp();
            }
        }
    }

    private static long ToUs(long ticks) => (long)(ticks * (1e6 / Stopwatch.Frequency));

    private void RunIteration()
    {
        MarkAwake();

        // The threads post to each other, and further rounds save the system call of another iteration.
        var guests = Volatile.Read(ref _guests);
        for (var (round, mayContinue) = (0, true); mayContinue && round < (guests.Length == 0 ? 1 : MaxRoundsPerIteration); round++)
        {
            foreach (var guest in guests)
            {
                mayContinue &= guest.RunRound(this, isFirst: round == 0);
            }

            mayContinue &= RunRound(this, isFirst: round == 0);
        }
    }

    // Returns false if tasks remain that must wait until the sockets have been polled.
    private bool RunRound(IoLoop waiter, bool isFirst)
    {
        if (!IsRunBy(waiter) || (!isFirst && _queue.IsEmpty))
        {
            return true;
        }

        lock (_running)
        {
            if (!IsRunBy(waiter))
            {
                return true;
            }

            if (!isFirst)
            {
                return RunTasks();
            }

            MarkAwake();
            RunReady(waiter);
            var isDone = RunTasks();
            foreach (var host in Volatile.Read(ref _hosts))
            {
                host.TickDue();
            }

            return isDone;
        }
    }

    private bool IsRunBy(IoLoop waiter) => waiter == this || _isConsolidated;

    // Tasks that are posted from now on need no signal.
    private void MarkAwake()
    {
        Volatile.Write(ref _sleepUntilUs, long.MinValue);
        Volatile.Write(ref _awake, 1);
    }

    private int PrepareToSleepWithGuests()
    {
        // The cast orders the indefinite timeout last.
        var timeoutMs = (uint)PrepareToSleep();
        foreach (var guest in Volatile.Read(ref _guests))
        {
            if (guest._isConsolidated)
            {
                lock (guest._running)
                {
                    timeoutMs = guest._isConsolidated ? Math.Min(timeoutMs, (uint)guest.PrepareToSleep()) : timeoutMs;
                }
            }
        }

        return (int)timeoutMs;
    }

    // Returns when this thread has taken its work back.
    private void Consolidate(IoLoop partner, ConsolidationPolicy policy)
    {
        lock (_running)
        {
            _isConsolidated = TryMoveEventsTo(partner);
        }

        if (!_isConsolidated)
        {
            return;
        }

        ImmutableInterlocked.Update(ref partner._guests, guests => [.. guests, this]);
        partner.Signal();
        do
        {
            Thread.Sleep(ConsolidationPolicy.CheckIntervalMs);
        } while (!Volatile.Read(ref _stopping) && !policy.ShouldEnd(ToUs(Stopwatch.GetTimestamp())));

        lock (_running)
        {
            _isConsolidated = false;
            TryMoveEventsTo(this);
            MarkAwake();
        }

        policy.OnEnded(ToUs(Stopwatch.GetTimestamp()));
        ImmutableInterlocked.Update(ref partner._guests, guests => Array.FindAll(guests, guest => guest != this));
    }

    private ThreadLoad SampleLoad()
    {
        var partner = Partner!;
        var iterationStart = Volatile.Read(ref partner._iterationStartTicks);
        return new ThreadLoad(
            CpuUs + partner.CpuUs,
            BusyUs + partner.BusyUs,
            Turns,
            Turns + partner.Turns,
            ToUs(Math.Max(0, Stopwatch.GetTimestamp() - iterationStart))
        );
    }

    // The list can grow meanwhile, but has each thread only once.
    private void RunUnwoken()
    {
        for (var i = 0; i < _unwoken.Count; i++)
        {
            var other = _unwoken[i];
            if (other.SharesTasks && Volatile.Read(ref other._awake) == 0 && other._running.TryEnter())
            {
                // Its partner takes this lock in every iteration, and must not wait for a third thread.
                if (!other._isConsolidated || other.Partner == this)
                {
                    other.RunTasks();
                }

                other._running.Exit();
            }
        }

        foreach (var other in CollectionsMarshal.AsSpan(_unwoken))
        {
            if (!other._queue.IsEmpty)
            {
                other.WakeIfAsleep();
            }
        }

        _unwoken.Clear();
    }

    // Returns false if it has stopped early, so that the sockets are polled.
    private bool RunTasks()
    {
        if (_queue.IsEmpty)
        {
            return true;
        }

        var since = Stopwatch.GetTimestamp();
        for (var count = 1; _queue.Take() is { } task; count++)
        {
            task.Run();
            RecordTurn(task.Name, ref since);
            if (_shouldPoll || count == MaxTasksPerIteration)
            {
                _shouldPoll = false;
                return false;
            }
        }

        return true;
    }

    /// <summary>
    /// Marks the thread as sleeping and returns the timeout. It sets the flag first and then checks for work again, so that concurrently
    /// added work is either found here or wakes the thread.
    /// </summary>
    private int PrepareToSleep()
    {
        if (!_queue.IsEmpty || _unwoken.Count > 0)
        {
            return 0;
        }

        var dueUs = EarliestDueUs();
        Volatile.Write(ref _sleepUntilUs, dueUs);
        Interlocked.Exchange(ref _awake, 0);
        if (!_queue.IsEmpty || Volatile.Read(ref _stopping) || EarliestDueUs() < dueUs)
        {
            Volatile.Write(ref _awake, 1);
            return 0;
        }

        if (dueUs == long.MaxValue)
        {
            return -1;
        }

        var waitUs = dueUs - SystemClock.Instance.MonotonicUs;
        return waitUs <= 0 ? 0 : (int)Math.Min(MaxSleepMs, (waitUs + 999) / 1000);
    }

    private long EarliestDueUs()
    {
        var earliest = long.MaxValue;
        foreach (var host in Volatile.Read(ref _hosts))
        {
            earliest = Math.Min(earliest, host.SystemDueUs);
        }

        return earliest;
    }

    private void WakeIfAsleep()
    {
        if (Interlocked.Exchange(ref _awake, 1) == 0)
        {
            Signal();
        }
    }
}
