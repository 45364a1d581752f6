using System.Runtime.CompilerServices;
using Barnabas.Base.Failures;
using Barnabas.Base.Seams;

namespace Barnabas.Base.Loops;

/// <summary>Provides the thread for a loop: an I/O thread, a background thread, or the simulator's scheduler.</summary>
public interface ILoopHost
{
    /// <summary>
    /// Requests a call to <see cref="Loop.RunTurn"/> on the host's thread. Called from any thread, once each time an idle loop gets work.
    /// </summary>
    void Schedule(Loop loop);

    /// <summary>
    /// Notifies the host that it must call <see cref="Loop.Tick"/> by the new <see cref="Loop.NextDueUs"/>. Called from any thread.
    /// </summary>
    void DueChanged(Loop loop);

    /// <summary>Whether other threads may currently run this host's loops inline. Read from any thread.</summary>
    bool RunsInline => true;

    /// <summary>Has the host check its sockets before it runs further turns. Called from any thread.</summary>
    void PollSoon() { }
}

/// <summary>
/// An event loop: a task queue, and an execution token that is idle, scheduled or running. The loop and all its state are owned by the
/// thread that holds the token. The token's memory barrier passes the state from one holder to the next, so the state needs no lock.
/// </summary>
public sealed class Loop
{
    private const int Idle = 0;
    private const int Scheduled = 1;
    private const int Running = 2;

    private readonly TaskQueue _queue = new();
    private readonly IClock _clock;
    private readonly TickTask _tick;
    private readonly int _maxTasksPerTurn;
    private long _publishedDueUs = long.MaxValue;
    private int _token;
    private int _holderThread;

    /// <summary>Creates an idle loop.</summary>
    /// <param name="name">The name in logs and failed checks.</param>
    /// <param name="host">Runs the loop when its work is not run inline.</param>
    /// <param name="clock">The clock, which is read before each task.</param>
    /// <param name="maxTasksPerTurn">The maximum number of tasks per turn, so that a busy loop cannot starve others.</param>
    public Loop(string name, ILoopHost host, IClock clock, int maxTasksPerTurn = 256)
    {
        Name = name;
        Host = host;
        _clock = clock;
        _maxTasksPerTurn = maxTasksPerTurn;
        _tick = new TickTask(this);
        TurnTask = new LoopTurn(this);
        Timers = new TimerWheel(clock.MonotonicUs);
    }

    public string Name { get; }

    public ILoopHost Host { get; }

    /// <summary>State reserved for the host.</summary>
    public object? HostData { get; set; }

    /// <summary>
    /// A task that runs one turn, for the host's queue. A loop is scheduled only once at a time, so this task is never queued twice.
    /// </summary>
    public LoopTask TurnTask { get; }

    /// <summary>
    /// Runs at the end of every turn, for batched writes, acknowledgments and wake-ups. Set it once, before the first task is posted.
    /// </summary>
    public Action? TurnEnd { get; set; }

    /// <summary>
    /// Receives the exceptions of tasks, after which the loop continues. Set it only for a loop that owns nothing but requests. Without it,
    /// an exception ends the process.
    /// </summary>
    public ContainedFailures? Failures { get; init; }

    /// <summary>The loop's timers. Only the token holder may use them.</summary>
    public TimerWheel Timers { get; }

    /// <summary>The wall-clock time, read before the current task.</summary>
    public long NowWallMs { get; private set; }

    /// <summary>The monotonic time, read before the current task.</summary>
    public long NowUs { get; private set; }

    /// <summary>Returns the monotonic time in microseconds after a delay, or <see cref="long.MaxValue"/> on overflow.</summary>
    public long DueIn(long delayMs) => delayMs > (long.MaxValue - NowUs) / 1000 ? long.MaxValue : NowUs + (delayMs * 1000);

    /// <summary>
    /// The monotonic time at which <see cref="Tick"/> is next needed, or <see cref="long.MaxValue"/> for never. Thread-safe.
    /// </summary>
    public long NextDueUs => Volatile.Read(ref _publishedDueUs);

    /// <summary>Whether the calling thread holds the token.</summary>
    public bool IsOwned => Volatile.Read(ref _holderThread) == Environment.CurrentManagedThreadId;

    /// <summary>Asserts that the calling thread holds this loop's token, if <see cref="DebugChecks"/> are enabled.</summary>
    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    public void CheckOwned([CallerMemberName] string caller = "")
    {
        if (DebugChecks.AreEnabled && !IsOwned)
        {
            FailUnowned(caller);
        }
    }

    /// <summary>Queues a task for the host to run. Thread-safe; never rejects a task.</summary>
    public void Post(LoopTask task)
    {
        _queue.Post(task);
        ScheduleIfIdle();
    }

    /// <summary>
    /// Runs the task immediately on the calling thread if the loop is idle, its queue is empty and the host allows it. Otherwise queues the
    /// task. Only for threads that hold no token except that of their own I/O loop; all other loops must use <see cref="Post"/>.
    /// </summary>
    public void PostOrRun(LoopTask task)
    {
        if (!_queue.IsEmpty || !TryTakeInline())
        {
            Post(task);
            return;
        }

        if (_queue.IsEmpty)
        {
            TurnInline(task);
            return;
        }

        // Another thread posted after the first check, and its task must run first.
        _queue.Post(task);
        TurnInline(null);
    }

    /// <summary>
    /// Queues a task without scheduling the loop, so that more tasks can join the same turn. The caller must call <see cref="RunQueued"/>
    /// before its own turn ends. The task may run earlier, on any thread.
    /// </summary>
    public void Queue(LoopTask task) => _queue.Post(task);

    /// <summary>Runs or schedules the queued tasks, under the same rules as <see cref="PostOrRun"/>.</summary>
    public void RunQueued()
    {
        if (_queue.IsEmpty)
        {
            return;
        }

        if (TryTakeInline())
        {
            TurnInline(null);
        }
        else
        {
            ScheduleIfIdle();
        }
    }

    /// <summary>Runs one bounded turn. The host calls this once after each <see cref="ILoopHost.Schedule"/>.</summary>
    public void RunTurn()
    {
        var before = Interlocked.Exchange(ref _token, Running);
        Check.That(before == Scheduled);
        Turn(null);
    }

    /// <summary>
    /// Triggers a turn that fires the due timers. Only the host calls this. <see cref="NextDueUs"/> is unset until that turn ends and
    /// reports the next due time through <see cref="ILoopHost.DueChanged"/>.
    /// </summary>
    public void Tick()
    {
        Interlocked.Exchange(ref _publishedDueUs, long.MaxValue);
        _tick.PostOnce();
    }

    /// <summary>Reads the monotonic clock now. Use it only to measure durations, never for decisions.</summary>
    public long MeasureUs() => _clock.MonotonicUs;

    /// <inheritdoc cref="IClock.TakeCoreWaitUs"/>
    public long TakeCoreWaitUs() => _clock.TakeCoreWaitUs();

    private void FailUnowned(string caller) => Check.That(false, $"{caller} was called without holding the token of loop {Name}");

    private bool TryTakeInline() => Host.RunsInline && Interlocked.CompareExchange(ref _token, Running, Idle) == Idle;

    // A failed turn keeps the token. If the caller took the exception for its own and contained it, this loop would never run again.
    private void TurnInline(LoopTask? first)
    {
        try
        {
            Turn(first);
        }
        catch (Exception e) when (ContainedFailures.CanContain(e))
        {
            throw new FatalException($"the loop {Name} has failed: {e.Message}", e);
        }
    }

    private void Run(LoopTask task)
    {
        try
        {
            task.Run();
        }
        catch (Exception e) when (Failures is not null && ContainedFailures.CanContain(e))
        {
            Failures.Report(FailureKind.Request, Name, e);
        }
    }

    private void Turn(LoopTask? first)
    {
        _holderThread = Environment.CurrentManagedThreadId;

        // The first task is taken before the clock is read, so that one reading serves it and the timers.
        var tasks = first is null ? 1 : 0;
        first ??= _queue.Take();
        ReadClock();
        Timers.Advance(NowUs);
        if (first is not null)
        {
            Run(first);
        }

        for (; tasks < _maxTasksPerTurn && _queue.Take() is { } task; tasks++)
        {
            // The task may have been posted long after the turn started. With a stale time, its timers would fire early.
            ReadClock();
            Run(task);
        }

        TurnEnd?.Invoke();
        var earlier = PublishDue();
        _holderThread = 0;
        Interlocked.Exchange(ref _token, Idle);
        if (earlier)
        {
            Host.DueChanged(this);
        }

        // Check again after releasing the token, because a task posted while it was held did not schedule the loop.
        if (!_queue.IsEmpty)
        {
            ScheduleIfIdle();
        }
    }

    // The wall clock is read last. If time passes between the readings, an AgeClock then ignores this pair. In the other order, it would
    // trust the pair and take the next one for a jump.
    private void ReadClock()
    {
        NowUs = _clock.MonotonicUs;
        NowWallMs = _clock.WallMs;
    }

    /// <summary>
    /// Returns whether the host must be notified of an earlier due time. The exchange is atomic because the host may tick concurrently.
    /// </summary>
    private bool PublishDue()
    {
        var due = Timers.NextDueUs;
        return due != Volatile.Read(ref _publishedDueUs) && due < Interlocked.Exchange(ref _publishedDueUs, due);
    }

    private void ScheduleIfIdle()
    {
        if (Interlocked.CompareExchange(ref _token, Scheduled, Idle) == Idle)
        {
            Host.Schedule(this);
        }
    }

    /// <summary>Runs one turn. It is in the host's queue while the loop is scheduled.</summary>
    private sealed class LoopTurn(Loop loop) : LoopTask
    {
        public override string Name => loop.Name;

        public override void Run() => loop.RunTurn();
    }

    /// <summary>Triggers a turn. Owned by the loop, and posted by its host.</summary>
    private sealed class TickTask(Loop loop) : LoopTask
    {
        private int _queued;

        public void PostOnce()
        {
            if (Interlocked.Exchange(ref _queued, 1) == 0)
            {
                loop.Post(this);
            }
        }

        // The task only triggers a turn. That turn has already fired the due timers.
        public override void Run() => Volatile.Write(ref _queued, 0);
    }
}
