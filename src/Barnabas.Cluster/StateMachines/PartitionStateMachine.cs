using Barnabas.Base;
using Barnabas.Base.Failures;
using Barnabas.Base.Loops;
using Barnabas.Base.Seams;
using Barnabas.Cluster.Budgets;
using Barnabas.Cluster.Partitions;
using Barnabas.Cluster.Partitions.DiskHealth;
using Barnabas.Cluster.Partitions.Extensions;

namespace Barnabas.Cluster.StateMachines;

/// <summary>
/// Hosts a state machine on a partition: loads it when this node becomes leader, unloads it when leadership is lost, and releases replies
/// as the high watermark advances. Owned by the partition's shard.
/// </summary>
public sealed class PartitionStateMachine<TStateMachine, TRecord> : ReplicaExtension
    where TStateMachine : class, IStateMachine<TRecord>
    where TRecord : class
{
    private const int ChunkBytes = 512 * 1024;
    private const long ProgressIntervalUs = 5_000_000,
        RetryUs = 500_000;

    private readonly Replica _replica;
    private readonly PartitionStateLog<TRecord> _stateLog;
    private readonly PartitionReplay<TRecord> _replay;
    private readonly RecordCodec<TRecord> _codec;
    private readonly Loop _background;
    private readonly Action<string> _report;
    private int _leaderEpoch = -1;
    private int _load;
    private long _loadBeganUs,
        _progressDueUs;

    /// <summary>
    /// Creates an unloaded state machine; <see cref="OnStateChanged"/> starts the load. <paramref name="background"/> is a loop that may
    /// block on the disk. <paramref name="report"/> is called on the shard if the log cannot be replayed.
    /// </summary>
    public PartitionStateMachine(
        Replica replica,
        TStateMachine stateMachine,
        RecordCodec<TRecord> codec,
        StateMachineErrors errors,
        Loop background,
        Action<string> report
    )
    {
        _replica = replica;
        _background = background;
        _report = report;
        _codec = codec;
        _stateLog = new PartitionStateLog<TRecord>(replica, codec);
        _replay = new PartitionReplay<TRecord>(replica, codec, ChunkBytes);
        Host = new StateMachineHost<TStateMachine, TRecord>(stateMachine, _stateLog, errors)
        {
            Torn = () => Unload(ErrorCode.KafkaStorageError),
            Failed = Reload,
        };
    }

    /// <summary>Reports the progress of a long load on the shard, every five seconds and at the end.</summary>
    public Action<string> Progress { get; init; } = static _ => { };

    /// <summary>Charges the state to the broker's budgets, or null if it is unlimited.</summary>
    public CoordinatorMeter? Meter { get; init; }

    public StateMachineHost<TStateMachine, TRecord> Host { get; }

    /// <summary>The owning loop.</summary>
    public Loop Loop => _replica.Shard.Loop;

    /// <summary>Submits an operation to the host, unless it would exceed a budget.</summary>
    public void Submit(Operation<TStateMachine, TRecord> operation)
    {
        if (Host.State == StateMachineStatus.Active && Meter?.Admit(operation.GetDemand(Host.StateMachine), operation.Client) == false)
        {
            operation.Finish(operation.OverBudgetError);
            return;
        }

        Host.Submit(operation, Loop.NowWallMs);
        Meter?.OnActivity();
    }

    /// <inheritdoc/>
    public override void OnStateChanged(ReplicaState state)
    {
        if (state.IsLeader && state.LeaderEpoch != _leaderEpoch && _replica.Failure is null)
        {
            // Reload even if this node was already the leader, because another broker may have led in an intervening epoch.
            Unload(ErrorCode.NotLeaderOrFollower);
            _leaderEpoch = state.LeaderEpoch;
            var start = _replica.View.LogStartOffset;
            Host.BeginLoad(start);
            if (start >= _stateLog.EndOffset)
            {
                // An empty partition loads synchronously, before any client can be directed to it.
                EndLoad();
                return;
            }

            _loadBeganUs = Loop.NowUs;
            _progressDueUs = _loadBeganUs + ProgressIntervalUs;
            ReadChunk(_load, start);
        }
        else if (!state.IsLeader)
        {
            Unload(ErrorCode.NotLeaderOrFollower);
            if (_replica.IsInIsr && _stateLog.EndOffset == 0)
            {
                // Whatever a failover finds in this partition was added later, so it is not inherited.
                Meter?.OnFound(default);
            }
        }
    }

    /// <inheritdoc/>
    public override void OnHighWatermarkAdvanced()
    {
        _stateLog.ReleaseWritten();
        Host.Release();
        Meter?.OnActivity();
    }

    /// <inheritdoc/>
    public override void OnTransactionEnded(long producerId, bool isCommit, long offset)
    {
        if (_codec.ReadTransactionEnd(producerId, isCommit) is { } record)
        {
            Host.ReplayExternal(record, offset);
        }
    }

    /// <inheritdoc/>
    public override void OnFailed(ErrorCode error)
    {
        Unload(error);
        if (_replica.HasEnded)
        {
            Meter?.OnRemoved();
        }
    }

    /// <summary>Called when the partition is removed from this node.</summary>
    public void OnRemoved()
    {
        Unload(ErrorCode.NotLeaderOrFollower);
        Meter?.OnRemoved();
        _stateLog.Dispose();
    }

    /// <summary>Fails all waiting operations and abandons any load, at shutdown. Call on the owning loop.</summary>
    public void Stop(ErrorCode error) => Unload(error);

    private void Unload(ErrorCode error)
    {
        _leaderEpoch = -1;
        _load++;
        DropState(error);
    }

    private void EndLoad()
    {
        Meter?.OnLoaded();
        Host.EndLoad(Loop.NowWallMs);
    }

    // A former leader must free its state, because the budgets reserve that memory for the next failover.
    private void DropState(ErrorCode error)
    {
        Host.Unload(error);
        Host.StateMachine.Reset();
        Meter?.OnUnloaded();
    }

    // The operation may have changed a part of the state, and the log is the only state that can be trusted. The delay limits the cost of
    // an operation that fails again after every load.
    private void Reload(Exception cause)
    {
        ReportFailure(cause);
        Unload(ErrorCode.NotLeaderOrFollower);
        var load = _load;
        Loop.Timers.Set(new ActionTimer(LoadUnlessStopped), Loop.NowUs + RetryUs);

        void LoadUnlessStopped()
        {
            if (load == _load)
            {
                OnStateChanged(_replica.State);
            }
        }
    }

    private void ReportFailure(Exception cause) =>
        _replica.Shard.Health.Failures.Report(FailureKind.Coordinator, $"{_replica.Partition}", cause);

    private void ReadChunk(int load, long offset) =>
        _background.Post(
            new ActionTask(() =>
            {
                try
                {
                    var chunk = _replay.Read(offset);
                    Loop.Post(new ActionTask(() => ReplayChunk(load, chunk)));
                }
                catch (ResourceExhaustedException e)
                {
                    _replica.ReadFailed(e);
                    _background.Post(
                        new ActionTask(() =>
                            _background.Timers.Set(new ActionTimer(() => ReadChunk(load, offset)), _background.NowUs + RetryUs)
                        )
                    );
                }
                catch (Exception e) when (ContainedFailures.CanContain(e))
                {
                    if (DirectoryHealth.IsDiskFailure(e))
                    {
                        _replica.ReadFailed(e);
                    }
                    else
                    {
                        _replica.Suspect(offset);
                    }

                    Loop.Post(new ActionTask(() => FailLoad(load, e)));
                }
            })
        );

    private void ReplayChunk(int load, ReplayedChunk<TRecord> chunk)
    {
        // During shutdown, the state machine is unloaded while chunks may still be in flight.
        if (load != _load)
        {
            return;
        }

        try
        {
            foreach (var (record, offset) in chunk.Records)
            {
                Host.Load(record, offset);
            }
        }
        catch (Exception e) when (ContainedFailures.CanContain(e))
        {
            FailLoad(load, e);
            return;
        }

        if (chunk.IsLast && chunk.NextOffset >= _stateLog.EndOffset)
        {
            EndLoad();
            if (_progressDueUs > _loadBeganUs + ProgressIntervalUs)
            {
                Progress($"loaded {_replica.Partition} in {(Loop.NowUs - _loadBeganUs) / 1000} ms");
            }
        }
        else
        {
            ReportProgress(chunk.NextOffset);
            ReadChunk(load, chunk.NextOffset);
        }
    }

    private void ReportProgress(long offset)
    {
        if (Loop.NowUs >= _progressDueUs)
        {
            _progressDueUs = Loop.NowUs + ProgressIntervalUs;
            Progress($"loading {_replica.Partition}: at offset {offset} of {_stateLog.EndOffset}");
        }
    }

    // If the load was abandoned, as at shutdown, the log was closed under the reader and the error is expected.
    private void FailLoad(int load, Exception cause)
    {
        if (load == _load)
        {
            _report($"cannot load {_replica.Partition}: {cause.Message}");
            ReportFailure(cause);
            DropState(ErrorCode.NotLeaderOrFollower);
        }
    }
}
