using Barnabas.Base;
using Barnabas.Base.Loops;
using Barnabas.Protocol.Records.Compression;
using Barnabas.Protocol.Schedules;

namespace Barnabas.Cluster.Schedules.Loading;

/// <summary>
/// Keeps a leader's state at the end of its log. A replay builds a new state in the background, catches up on the shard, and replaces the
/// current state. From then on, each append is applied as it happens. Owned by the replica's shard.
/// </summary>
internal sealed class ScheduleLoader(ScheduleLeader leader)
{
    private const int MaxCatchUpChunks = 2;
    private const long RetryUs = 5_000_000;

    private ScheduleMemory.Account? _current;
    private Replay? _replay;
    private long _logStartOffset = -1,
        _retryAtUs = long.MinValue,
        _unloadedSinceUs = leader.Loop.NowUs;
    private int _refillCount;

    public ScheduleState? State => _current?.State;

    public bool IsReplaying => _replay is not null;

    /// <summary>The value of <see cref="ScheduleState.CancelCount"/> when the state was loaded.</summary>
    public long CancelCountAtLoad { get; private set; }

    /// <summary>How long there has been no state.</summary>
    public long ElapsedMs => (leader.Loop.NowUs - _unloadedSinceUs) / 1000;

    public void OnAppended(ReadOnlySpan<byte> batch)
    {
        _current?.State.Apply(batch);
        _current?.Update();
    }

    /// <summary>Notes that the leader itself has advanced the log start offset, which does not change the state.</summary>
    public void OnTrimmed(long logStartOffset) => _logStartOffset = logStartOffset;

    /// <summary>Applies the memory budget, and starts a replay if there is no state or its waiting records are running low.</summary>
    public void Advance()
    {
        if (leader.Replica.View.LogStartOffset != _logStartOffset)
        {
            // A DeleteRecords request may have removed records that are in the state.
            Reset();
            _logStartOffset = leader.Replica.View.LogStartOffset;
        }

        _current?.Update();
        if (
            State?.Waiting is not { } waiting
            || (!waiting.IsComplete && waiting.Next.Count <= Math.Min(_refillCount, waiting.CountAtHorizon / 4))
        )
        {
            StartReplay();
        }
    }

    /// <summary>Starts a replay, unless one is running. The current state stays in use meanwhile.</summary>
    public void StartReplay()
    {
        if (_replay is not null || leader.Loop.NowUs < _retryAtUs)
        {
            return;
        }

        var state = State?.Continue(_logStartOffset)
            ?? new ScheduleState(leader.Settings, _logStartOffset, leader.Dependencies.NameSeed)
            {
                GetClockLeadMs = leader.Clock.GetLeadMs,
            };
        _replay = new Replay(new ScheduleMemory.Account(leader.Dependencies.Memory, state));
        if (State is null && _logStartOffset == leader.Replica.Log.LogEndOffset)
        {
            CatchUp(_replay);
        }
        else
        {
            ReadInBackground(_replay);
        }
    }

    /// <summary>Drops the state and abandons any replay.</summary>
    public void Reset()
    {
        _unloadedSinceUs = _current is null ? _unloadedSinceUs : leader.Loop.NowUs;
        _current?.Dispose();
        _replay?.Abandon();
        _current = null;
        _replay = null;
        _retryAtUs = long.MinValue;
    }

    // Each chunk is a separate task, so that the replays of different partitions take turns.
    private void ReadInBackground(Replay replay) =>
        leader.Dependencies.Replays.Post(
            new ActionTask(() =>
            {
                if (!replay.IsAbandoned && TryApplyChunk(replay, mayBlock: true))
                {
                    ReadInBackground(replay);
                }
                else
                {
                    leader.Loop.Post(new ActionTask(() => CatchUp(replay)));
                }
            })
        );

    private bool TryApplyChunk(Replay replay, bool mayBlock)
    {
        try
        {
            return replay.Failure is null && ScheduleReplay.TryApplyChunk(leader.Replica, replay.Account, mayBlock);
        }
        catch (Exception e) when (e is IOException or MalformedException or DecompressionLimitException)
        {
            replay.Failure = e;
            return false;
        }
    }

    private void CatchUp(Replay replay)
    {
        var replica = leader.Replica;
        replica.PublishStaged();
        if (replay.IsAbandoned || leader.IsStopped)
        {
            replay.Account.Dispose();
            return;
        }

        var chunks = 0;
        while (chunks < MaxCatchUpChunks && TryApplyChunk(replay, mayBlock: false))
        {
            chunks++;
        }

        if (replay.Failure is { } failure)
        {
            replay.Account.Dispose();
            _replay = null;
            _retryAtUs = leader.Loop.NowUs + RetryUs;
            OnFailed(failure);
        }
        else if (replay.Account.State.NextOffset < replica.Log.LogEndOffset)
        {
            ReadInBackground(replay);
            return;
        }
        else
        {
            // A first replay fills its memory with records that were released long ago, so a second one may follow at once. After that,
            // another replay helps only when most of the loaded records are gone.
            _refillCount = _current is null ? int.MaxValue : replay.Account.State.Waiting.Next.Count / 4;
            _current?.Dispose();
            Check.That(replay == _replay);
            _current = replay.Account;
            _replay = null;
            CancelCountAtLoad = replay.Account.State.CancelCount;
            _current.IsLoaded = true;
        }

        leader.Wake();
    }

    private void OnFailed(Exception failure)
    {
        if (failure is IOException diskError)
        {
            leader.Replica.ReadFailed(diskError);
        }
        else
        {
            leader.Replica.Suspect(-1);
        }

        if (leader.Replica.View.LogStartOffset == _logStartOffset)
        {
            leader.ReportStalled($"the log cannot be replayed: {failure.Message}. Move the leadership to another replica");
        }
    }

    /// <summary>A state that is being built. Owned by the loop that has its next task; the shard may abandon it at any time.</summary>
    private sealed class Replay(ScheduleMemory.Account account)
    {
        private bool _isAbandoned;

        public ScheduleMemory.Account Account => account;

        public Exception? Failure { get; set; }

        public bool IsAbandoned => Volatile.Read(ref _isAbandoned);

        public void Abandon() => Volatile.Write(ref _isAbandoned, true);
    }
}
