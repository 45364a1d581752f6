using System.Diagnostics;
using Barnabas.Base;
using Barnabas.Base.Loops;

namespace Barnabas.Broker.Platform;

/// <summary>
/// A thread that runs loops. It waits for sockets, posted tasks and timers, and runs each turn to completion. Any thread may post to its
/// queue; all other state is owned by the thread.
/// </summary>
public abstract class IoLoop : IDisposable
{
    /// <summary>Turns that take longer than this are counted and reported.</summary>
    public const int SlowTurnMs = 5;

    private const int MaxTasksPerIteration = 256;
    private const int MaxSleepMs = 60_000;
    private static readonly long SlowTurnTicks = Stopwatch.Frequency * SlowTurnMs / 1000;

    private readonly TaskQueue _queue = new();
    private readonly Thread _thread;
    private LoopHost[] _hosts = [];
    private long _sleepUntilUs = long.MinValue;
    private int _awake = 1;
    private bool _stopping;
    private long _turns;
    private long _slowTurns;
    private long _longestTurnTicks;
    private long _busyTicks;

    /// <summary>Creates the thread without starting it.</summary>
    protected IoLoop(string name)
    {
        Name = name;
        _thread = new Thread(RunThread) { Name = name, IsBackground = true };
    }

    public string Name { get; }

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
    /// Called on this thread with the name and duration in microseconds of each slow turn. Set it before <see cref="Start"/>.
    /// </summary>
    public Action<string, long>? OnSlowTurn { get; set; }

    public void Start() => _thread.Start();

    /// <summary>Queues a task, such as a loop's turn. Thread-safe; never rejects a task.</summary>
    public void Post(LoopTask task)
    {
        _queue.Post(task);
        WakeIfAsleep();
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

    /// <summary>Waits for events until the timeout: -1 waits indefinitely, and 0 only polls.</summary>
    protected abstract void Wait(int timeoutMs);

    /// <summary>Runs the turns for the events that the last wait returned.</summary>
    protected virtual void RunReady() { }

    /// <summary>Interrupts the current or next wait. Thread-safe.</summary>
    protected abstract void Signal();

    /// <summary>Closes the descriptors after the thread has ended.</summary>
    protected abstract void Close();

    /// <summary>Records a turn's duration, and reports it if it was slow. Only this thread calls it.</summary>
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
        while (!Volatile.Read(ref _stopping))
        {
            var timeoutMs = PrepareToSleep();
            Wait(timeoutMs);

            // The thread is marked awake before the first turn, so that tasks posted meanwhile need no signal.
            Volatile.Write(ref _sleepUntilUs, long.MinValue);
            Volatile.Write(ref _awake, 1);
            RunReady();
            RunTasks();
            foreach (var host in Volatile.Read(ref _hosts))
            {
                host.TickDue();
            }

            GcTrigger.CollectIfDue();
            RunQueueDelay.ResetIfDue();
        }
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
        }
    }

    /// <summary>
    /// Marks the thread as sleeping and returns the timeout. It sets the flag first and then checks for work again, so that concurrently
    /// added work is either found here or wakes the thread.
    /// </summary>
    private int PrepareToSleep()
    {
        if (!_queue.IsEmpty)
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
