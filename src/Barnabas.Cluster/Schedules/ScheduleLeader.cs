using Barnabas.Base.Loops;
using Barnabas.Cluster.Partitions;
using Barnabas.Cluster.Schedules.Loading;
using Barnabas.Cluster.Schedules.Releasing;
using Barnabas.Cluster.Schedules.Trimming;
using Barnabas.Protocol.Schedules;

namespace Barnabas.Cluster.Schedules;

/// <summary>
/// Drives a schedule partition for one term of leadership. Every event wakes it, and it then decides the next step from the state alone, so
/// a new leader continues exactly where the log ends. One release or copy runs at a time. Owned by the replica's shard; any thread may
/// call <see cref="Post"/>, <see cref="Wake"/> and <see cref="RetryNow"/>.
/// </summary>
internal sealed class ScheduleLeader
{
    private const long MaxSleepMs = 1_000,
        ReportIntervalUs = 60_000_000;

    private readonly LoopTimer _timer;
    private readonly ActionTask _run;
    private readonly ScheduleLoader _loader;
    private readonly ReleaseSender _sender;
    private readonly RecordCarrier _carrier;
    private readonly ScheduleTrimmer _trimmer;
    private readonly Func<ScheduleState, bool>[] _starters;
    private int _isWakeQueued,
        _nextStarter;
    private long _nextReportUs = long.MinValue;
    private bool _isStopped;

    public ScheduleLeader(Scheduler scheduler, ScheduleSettings settings)
    {
        Scheduler = scheduler;
        Settings = settings;
        Term = Dependencies.BatchPositions.NewTerm();
        Clock = new ScheduleClock(Replica, loop => Dependencies.GetTrustedMs(loop));
        _timer = new LoopTimer(Loop, Wake);
        _run = new ActionTask(Run);
        Progress = new ProgressWriter(this);
        _loader = new ScheduleLoader(this);
        _carrier = new RecordCarrier(this);
        var releases = new ReleaseOpener(this, _carrier, isCheck: false);
        var checks = new ReleaseOpener(this, _carrier, isCheck: true);
        _sender = new ReleaseSender(this, _carrier, releases, checks);
        _trimmer = new ScheduleTrimmer(this, _loader, _carrier);
        _starters = [releases.TryStart, checks.TryStart, _trimmer.TryStart];
    }

    public Scheduler Scheduler { get; }

    /// <summary>A number that no other term has on this broker.</summary>
    public long Term { get; }

    public ScheduleSettings Settings { get; private set; }

    public ScheduleClock Clock { get; }

    public ProgressWriter Progress { get; }

    public Replica Replica => Scheduler.Replica;

    public SchedulerDependencies Dependencies => Scheduler.Dependencies;

    public Loop Loop => Replica.Shard.Loop;

    /// <summary>The state at the end of the log, or null until the log has been replayed.</summary>
    public ScheduleState? State => _loader.State;

    /// <summary>Whether the term has ended. Thread-safe.</summary>
    public bool IsStopped => Volatile.Read(ref _isStopped);

    public void Configure(ScheduleSettings settings)
    {
        var changesTimes =
            (settings.DelayMs, settings.CheckAfterMs, settings.CheckIntervalMs)
            != (Settings.DelayMs, Settings.CheckAfterMs, Settings.CheckIntervalMs);
        Settings = settings;
        if (changesTimes)
        {
            _loader.Reset();
        }

        Wake();
    }

    public void OnAppended(ReadOnlySpan<byte> batch)
    {
        _loader.OnAppended(batch);
        Wake();
    }

    /// <summary>Schedules a decision. It runs as a separate task, because events occur in the middle of appends and turns.</summary>
    public void Wake()
    {
        if (Interlocked.Exchange(ref _isWakeQueued, 1) == 0)
        {
            Loop.Post(_run);
        }
    }

    /// <summary>Schedules a decision after a delay, unless one happens earlier. Call it only during a decision.</summary>
    public void WakeIn(long delayMs) => SleepMs = Math.Clamp(delayMs, 1, SleepMs);

    public void RetryNow() => Post(_sender.EndBackoff);

    /// <summary>Runs an action on the shard and then wakes the leader, unless the term has ended by then.</summary>
    public void Post(Action action) =>
        Loop.Post(
            new ActionTask(() =>
            {
                if (!_isStopped)
                {
                    action();
                    Wake();
                }
            })
        );

    /// <summary>Reports a lasting problem, at most once a minute.</summary>
    public void ReportStalled(string problem)
    {
        if (Loop.NowUs >= _nextReportUs)
        {
            _nextReportUs = Loop.NowUs + ReportIntervalUs;
            Dependencies.Report($"scheduled records of {Replica.Partition} are waiting: {problem}");
        }
    }

    public void Stop()
    {
        Volatile.Write(ref _isStopped, true);
        _timer.Cancel();

        // A failed write of a progress record stops the leader during a decision, which still uses the state.
        Loop.Post(new ActionTask(_loader.Reset));
    }

    private long SleepMs { get; set; }

    private void Run()
    {
        Volatile.Write(ref _isWakeQueued, 0);
        if (_isStopped)
        {
            return;
        }

        SleepMs = MaxSleepMs;
        if (Clock.Advance())
        {
            _loader.Reset();
        }

        _loader.Advance();
        if (State is { } state)
        {
            _trimmer.DeleteIfSafe();
            Decide(state);
        }

        if (!_isStopped)
        {
            Scheduler.Status = GetStatus();
            _timer.Set(SleepMs);
        }
    }

    private void Decide(ScheduleState state)
    {
        _sender.AbandonSlowCheck(state);
        if (_sender.IsBusy || _carrier.IsBusy)
        {
            return;
        }

        if (state.OpenRelease is { } release)
        {
            _sender.Advance(release);
            return;
        }

        // The kinds of work take turns, so that a burst of one kind does not starve the others. Nothing can be committed while the ISR is
        // too small.
        for (var i = 0; i < _starters.Length && Replica.State.HasMinIsr; i++)
        {
            _nextStarter = (_nextStarter + 1) % _starters.Length;
            if (_starters[_nextStarter](state))
            {
                return;
            }
        }
    }

    private ScheduleStatus GetStatus()
    {
        if (State is not { } state)
        {
            return new ScheduleStatus(0, 0, 0, _loader.ElapsedMs, Scheduler.ReleasedCount);
        }

        var releasing = state.OpenRelease is { Identity.IsCheck: false } release ? release : null;
        var firstMs = Math.Min(
            Math.Min(state.Waiting.FirstKey.TimeMs, releasing?.FirstDueMs ?? long.MaxValue),
            state.Held.Count > 0 ? state.Held.First.TimeMs : long.MaxValue
        );
        var nowMs = Clock.NowMs;
        return new ScheduleStatus(
            state.Waiting.Count + (releasing?.Count ?? 0),
            state.Held.Count - state.ParkedCount,
            state.ParkedCount,
            nowMs - Math.Min(nowMs, firstMs),
            Scheduler.ReleasedCount
        );
    }
}
