using System.Diagnostics;
using Barnabas.Base;
using Barnabas.Base.Loops;

namespace Barnabas.Broker.Platform;

/// <summary>
/// A thread that runs loops. It waits for sockets, posted tasks and timers, and runs each turn to completion. Any thread may post to its
/// queue. All other state is owned by the holder of its lock, which is this thread unless it sleeps: another I/O thread that has time
/// then runs the tasks that it has posted here, because waking a thread costs more than most tasks.
/// </summary>
public abstract class IoLoop : IDisposable
{
    /// <summary>Turns that take longer than this are counted and reported.</summary>
    public const int SlowTurnMs = 5;

    private const int MaxTasksPerIteration = 256;
    private const int MaxSleepMs = 60_000;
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
        if (!SharesTasks || Volatile.Read(ref _awake) == 1 || _current is not { SharesTasks: true, _spareTicks: > 0 } poster)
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

    /// <summary>Runs the turns for the events that the last wait returned.</summary>
    protected virtual void RunReady() { }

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
        var wokenAt = Stopwatch.GetTimestamp();
        while (!Volatile.Read(ref _stopping))
        {
            var timeoutMs = PrepareToSleep();
            var sleptAt = Stopwatch.GetTimestamp();
            var busyTicks = sleptAt - wokenAt;
            Wait(timeoutMs);
            wokenAt = Stopwatch.GetTimestamp();
            _spareTicks = Math.Clamp(_spareTicks + (wokenAt - sleptAt) - busyTicks, -MaxSpareTicks, MaxSpareTicks);

            // The thread is marked awake before the first turn, so that tasks posted meanwhile need no signal.
            Volatile.Write(ref _sleepUntilUs, long.MinValue);
            Volatile.Write(ref _awake, 1);
            lock (_running)
            {
                RunReady();
                RunTasks();
            }

            foreach (var host in Volatile.Read(ref _hosts))
            {
                host.TickDue();
            }

            RunUnwoken();
            GcTrigger.CollectIfDue();
            RunQueueDelay.ResetIfDue();
        }
    }

    // The list can grow meanwhile, but has each thread only once.
    private void RunUnwoken()
    {
        for (var i = 0; i < _unwoken.Count; i++)
        {
            var other = _unwoken[i];
            if (Volatile.Read(ref other._awake) == 0 && other._running.TryEnter())
            {
                other.RunTasks();
                other._running.Exit();
            }
        }

        foreach (var other in _unwoken)
        {
            if (!other._queue.IsEmpty)
            {
                other.WakeIfAsleep();
            }
        }

        _unwoken.Clear();
    }

    private void RunTasks()
    {
        if (_queue.IsEmpty)
        {
            return;
        }

        var since = Stopwatch.GetTimestamp();
        for (var i = 0; i < MaxTasksPerIteration && _queue.Take() is { } task; i++)
        {
            task.Run();
            RecordTurn(task.Name, ref since);
            if (_shouldPoll)
            {
                _shouldPoll = false;
                return;
            }
        }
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
