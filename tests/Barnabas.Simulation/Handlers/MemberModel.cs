using Barnabas.Client.Connections;
using Barnabas.Client.Consuming;
using Barnabas.Client.Consuming.Offsets;
using Barnabas.Simulation.Checkers;
using Delivery = Barnabas.Client.ConsumeRecord<string?, byte[]>;

namespace Barnabas.Simulation.Handlers;

/// <summary>The handler of one hosted consumer, which checks each call against the model. Owned by the simulator's thread.</summary>
internal sealed class MemberModel(string name, HandlerWorld world, GroupLedger group)
{
    public const string Retry = "failed attempt",
        Gap = "record that started during a shutdown";

    /// <summary>The time for a fetch that waits behind a long poll, with a margin.</summary>
    private const int FetchMs = 1500;

    /// <summary>The time in which a share group replaces a crashed member, and its locks expire.</summary>
    private const int ShareRecoveryMs = 60_000;

    private readonly HandlerPlan _plan = world.Plan;
    private readonly Dictionary<PartitionRun, RunModel> _runs = [];
    private RunModel[] _runsAtStop = [];
    private long _stopUs = long.MaxValue;
    private bool _hasEnoughTime = true;
    private int _running,
        _idleMs;

    public GroupLedger Group => group;

    /// <summary>The consumer's state, or null for a share consumer.</summary>
    public ConsumerCore? Core { get; set; }

    private IEnumerable<RunModel> ActiveRuns =>
        (Core?.Assigned.Values ?? []).Where(assigned => assigned.Run is { State: RunState.Active }).Select(each => GetRun(each.Run!));

    public ValueTask HandleAsync(Delivery record, CancellationToken cancellationToken) => HandleAsync([record], cancellationToken);

    public async ValueTask HandleAsync(IReadOnlyList<Delivery> records, CancellationToken cancellationToken)
    {
        world.Log($"{name} starts {records[0].Partition}@{records[0].Offset}{(records.Count > 1 ? $" and {records.Count - 1} more" : "")}");
        _running++;
        world.Verify(() => OnStarted(records));
        var isHandled = false;
        try
        {
            var durationMs = records.Max(record => group.Log[record.Partition.Partition][(int)record.Offset].DurationMs);
            await ClientPlatform.DelayAsync(durationMs, cancellationToken);
            if (records.Any(record => group.WillFail(record.Partition.Partition, (int)record.Offset)))
            {
                world.Count(Retry);
                throw new InvalidOperationException("The handler has failed.");
            }

            isHandled = true;
        }
        catch (OperationCanceledException)
        {
            world.Verify(() => Invariant.NoRepetition.Require(!_hasEnoughTime, $"{name}: a handler was canceled"));
            throw;
        }
        finally
        {
            _running--;
            OnEnded(records, isHandled);
        }
    }

    public void BeginStop(bool hasEnoughTime) => (_stopUs, _hasEnoughTime, _runsAtStop) = (world.NowUs, hasEnoughTime, [.. ActiveRuns]);

    /// <summary>Verifies that a shutdown with enough time has committed every handled record of the partitions without a failure.</summary>
    public void VerifyShutdown(long[] committed)
    {
        foreach (var run in _runsAtStop.Where(run => run.Failing.Count == 0))
        {
            var offset = committed[run.Run.TopicPartition.Partition];
            Invariant.NoRepetition.Require(
                offset > run.HighestHandled,
                $"{name} has handled {run.Run.TopicPartition}@{run.HighestHandled}, but stopped with the committed offset {offset}"
            );
        }
    }

    /// <summary>Verifies that no partition waits because of another one.</summary>
    public void VerifyProgress(int elapsedMs)
    {
        if (_plan.Kind is ConsumerKind.Batches or ConsumerKind.Share)
        {
            VerifyAnyProgress(elapsedMs);
            return;
        }

        // While all handlers are busy, a partition also waits for its turn in a small buffer.
        var maxWaitMs =
            _plan.BufferBytes < HandlerPlan.DefaultBufferBytes ? int.MaxValue : FetchMs + (_plan.Partitions * _plan.MaxDurationMs);
        foreach (var run in ActiveRuns)
        {
            var waits = run is { CanStart: true, Running: 0 };
            run.WaitingMs = waits ? run.WaitingMs + elapsedMs : 0;
            run.NeglectedMs = waits && _running < _plan.Concurrency ? run.NeglectedMs + elapsedMs : 0;
            Invariant.PartitionsIndependent.Require(
                run.NeglectedMs <= FetchMs && run.WaitingMs <= maxWaitMs,
                $"{name}: {run.Run.TopicPartition}@{run.HandledTo} has waited for {run.WaitingMs} ms, while {_running} handlers are busy"
            );
        }
    }

    /// <summary>Verifies the limits of fetched and decoded data. Each partition may exceed them by one batch.</summary>
    public void VerifyMemory()
    {
        var limit = _plan.BufferBytes + (_plan.Partitions * (4096L + HandlerPlan.MaxRecordBytes));
        var (fetched, decoded) = (Core?.BufferedBytes ?? 0, ActiveRuns.Sum(run => run.DecodedBytes));
        Invariant.ConsumerMemoryBounded.Require(
            fetched <= limit && decoded <= limit,
            $"{name} holds {fetched} fetched and {decoded} decoded bytes"
        );
    }

    /// <summary>Batches and share groups take records in the order of their arrival, but a failing record must not stop them.</summary>
    private void VerifyAnyProgress(int elapsedMs)
    {
        var isShare = _plan.Kind == ConsumerKind.Share;
        var hasWork = isShare
            ? !group.IsComplete
            : ActiveRuns.Any(run =>
                run.Run.TopicPartition.Partition != _plan.PoisonedPartition
                && run.HandledTo < group.Log[run.Run.TopicPartition.Partition].Count
            );
        _idleMs = hasWork ? _idleMs + elapsedMs : 0;
        var retriesMs = 4 * (HandlerPlan.MaxAttempts + _plan.Partitions) * (HandlerPlan.MaxRetryDelayMs + _plan.MaxDurationMs);
        Invariant.PartitionsIndependent.Require(
            isShare ? Math.Min(_idleMs, group.IdleMs) <= (_plan.IsCalm ? ShareRecoveryMs / 4 : ShareRecoveryMs) : _idleMs <= retriesMs,
            $"{name} has handled nothing for {_idleMs} ms"
        );
    }

    private RunModel GetRun(PartitionRun run) =>
        _runs.GetValueOrDefault(run) ?? (_runs[run] = new RunModel(run, group.Log[run.TopicPartition.Partition], _plan.Kind));

    private void OnStarted(IReadOnlyList<Delivery> records)
    {
        Invariant.ConsumerMemoryBounded.Require(_running <= _plan.Concurrency, $"{name} runs {_running} handlers");
        foreach (var part in records.GroupBy(record => record.Run))
        {
            var run = GetRun(part.Key);
            foreach (var (index, record) in part.Index())
            {
                var offset = (int)record.Offset;
                group.OnStarted(record.Partition.Partition, offset);
                if (_plan.Kind != ConsumerKind.Share)
                {
                    run.VerifyOrder(offset, offset - index);
                }

                if (world.NowUs > _stopUs)
                {
                    world.Count(Gap);
                    Invariant.StopsTogether.Require(offset <= run.HighestStarted, $"{name} starts {record} during its shutdown");
                }

                run.OnStarted(offset);
            }
        }
    }

    private void OnEnded(IReadOnlyList<Delivery> records, bool isHandled)
    {
        _idleMs = isHandled ? 0 : _idleMs;
        foreach (var record in records)
        {
            var (partition, offset) = (record.Partition.Partition, (int)record.Offset);
            GetRun(record.Run).OnEnded(offset, isHandled);
            if (isHandled)
            {
                group.OnHandled(partition, offset);
            }
            else
            {
                world.Log($"{name} fails at {record.Partition}@{offset}");
                group.OnFailed(partition, offset, record.DeliveryCount);
            }
        }
    }
}
