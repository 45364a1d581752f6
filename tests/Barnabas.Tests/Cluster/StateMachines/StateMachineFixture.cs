using Barnabas.Base;
using Barnabas.Base.Bytes;
using Barnabas.Base.Loops;
using Barnabas.Base.Seams;
using Barnabas.Cluster.StateMachines;
using Barnabas.Protocol.Records;

namespace Barnabas.Tests.Cluster.StateMachines;

/// <summary>A reply that may not have arrived yet.</summary>
internal sealed class Awaited<T>
    where T : class
{
    public T? Value { get; private set; }

    public bool HasValue => Value is not null;

    public T Result => Value ?? throw new Xunit.Sdk.XunitException($"no {typeof(T).Name} yet");

    public void Set(T value)
    {
        Xunit.Assert.Null(Value);
        Value = value;
    }
}

/// <summary>
/// Runs a coordinator with a loop, clock and state log that the test controls. Time advances only when the test advances it.
/// </summary>
internal abstract class StateMachineFixture<TStateMachine, TRecord> : IClock, ILoopHost
    where TStateMachine : class, IStateMachine<TRecord>
    where TRecord : class
{
    private readonly Queue<Loop> _scheduled = new();

    protected StateMachineFixture(
        MemoryLog<TRecord> log,
        long wallMs,
        Func<StateMachineFixture<TStateMachine, TRecord>, TStateMachine> create
    )
    {
        WallMs = wallMs;
        MonotonicUs = wallMs * 1000;
        Log = log;
        Loop = new Loop("test", this, this);
        Coordinator = create(this);
        Host = new StateMachineHost<TStateMachine, TRecord>(
            Coordinator,
            Log,
            new StateMachineErrors(ErrorCode.NotCoordinator, ErrorCode.CoordinatorLoadInProgress, ErrorCode.CoordinatorNotAvailable)
        );
        Loop.TurnEnd = () =>
        {
            if (AutoCommit)
            {
                Log.HighWatermark = Log.EndOffset;
                Host.Release();
                Log.HighWatermark = Log.EndOffset;
            }
        };
    }

    public MemoryLog<TRecord> Log { get; }

    public Loop Loop { get; }

    public TStateMachine Coordinator { get; }

    public StateMachineHost<TStateMachine, TRecord> Host { get; }

    /// <summary>Whether everything is committed at the end of its turn, as with a single replica.</summary>
    public bool AutoCommit { get; set; } = true;

    public long WallMs { get; set; }

    public long MonotonicUs { get; private set; }

    public void Schedule(Loop loop) => _scheduled.Enqueue(loop);

    public void DueChanged(Loop loop) { }

    /// <summary>Replays the log from its start, as a new leader does.</summary>
    public void Load() =>
        Run(() =>
        {
            Host.BeginLoad(0);
            for (var i = 0; i < Log.Records.Count; i++)
            {
                Host.Load(Log.Records[i], i);
            }

            Host.EndLoad(WallMs);
        });

    public void Unload(ErrorCode error) => Run(() => Host.Unload(error));

    /// <summary>Commits all records.</summary>
    public void Commit() =>
        Run(() =>
        {
            Log.HighWatermark = Log.EndOffset;
            Host.Release();
        });

    /// <summary>Advances time in whole milliseconds, so that timers fire in order.</summary>
    public void Advance(long ms)
    {
        var end = MonotonicUs + (ms * 1000);
        while (MonotonicUs < end)
        {
            var due = Loop.NextDueUs > end ? end : (Loop.NextDueUs + 999) / 1000 * 1000;
            var next = Math.Min(end, Math.Max(MonotonicUs + 1000, due));
            WallMs += (next - MonotonicUs) / 1000;
            MonotonicUs = next;
            Loop.Tick();
            Drain();
        }
    }

    public void Run(Action action)
    {
        Loop.PostOrRun(new ActionTask(action));
        Drain();
    }

    /// <summary>Submits an operation in a separate turn.</summary>
    public void Submit(Operation<TStateMachine, TRecord> operation) => Run(() => Host.Submit(operation, Loop.NowWallMs));

    /// <summary>Called when the loop is idle, to let simulated peers act.</summary>
    protected virtual void OnIdle() { }

    private void Drain()
    {
        do
        {
            while (_scheduled.TryDequeue(out var loop))
            {
                loop.RunTurn();
            }

            OnIdle();
        } while (_scheduled.Count > 0);
    }
}

/// <summary>A state log that encodes and decodes every record, so that a load reads what a real log would contain.</summary>
internal sealed class MemoryLog<TRecord>(RecordCodec<TRecord> codec) : IStateLog<TRecord>
    where TRecord : class
{
    public List<TRecord> Records { get; } = [];

    public StateLogAppend? Fails { get; set; }

    /// <summary>The largest number of records in one append so far.</summary>
    public int MaxAppendCount { get; private set; }

    public long EndOffset => Records.Count;

    public long HighWatermark { get; set; }

    public StateLogAppend Append(ReadOnlySpan<TRecord> records, long nowMs)
    {
        if (Fails is { } failure)
        {
            return failure;
        }

        MaxAppendCount = Math.Max(MaxAppendCount, records.Length);
        Records.AddRange(RoundTrip(records, nowMs));
        return new StateLogAppend(ErrorCode.None, EndOffset - 1);
    }

    /// <summary>Encodes the records and decodes them again.</summary>
    public List<TRecord> RoundTrip(ReadOnlySpan<TRecord> records, long nowMs)
    {
        using var bytes = new ByteWriter();
        using var batch = new RecordBatchBuilder(bytes);
        batch.Begin(codec.GetBatchOptions(records) with { BaseOffset = EndOffset });
        foreach (var record in records)
        {
            codec.Write(record, nowMs, batch);
        }

        batch.End();
        Xunit.Assert.True(RecordBatchHeader.TryRead(bytes.Written, out var header));
        var reader = new RecordReader(bytes.Written, header);
        var read = new List<TRecord>();
        while (reader.TryRead(out var record))
        {
            read.Add(codec.Read(record, header)!);
        }

        return read;
    }
}
