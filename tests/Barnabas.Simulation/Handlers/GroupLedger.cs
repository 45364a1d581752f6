using Barnabas.Simulation.Checkers;

namespace Barnabas.Simulation.Handlers;

/// <summary>What all members of one group have done with each record. Owned by the simulator's thread.</summary>
/// <param name="name">The group ID.</param>
/// <param name="world">The world.</param>
/// <param name="log">The records of each partition, by offset.</param>
internal sealed class GroupLedger(string name, HandlerWorld world, List<PlannedRecord>[] log)
{
    /// <summary>The default of <c>group.share.delivery.count.limit</c>.</summary>
    private const int DeliveryLimit = 5;

    private readonly HashSet<(int Partition, int Offset)> _finished = [];
    private readonly Dictionary<(int Partition, int Offset), int> _failures = [];
    private readonly int[] _finishedTo = new int[log.Length];
    private long _lastFinishedUs;

    public string Name => name;

    public List<PlannedRecord>[] Log => log;

    /// <summary>Whether every record was handled, or has used up its deliveries in a share group.</summary>
    public bool IsComplete => _finished.Count == log.Sum(records => records.Count);

    /// <summary>The time since any member last finished a record.</summary>
    public long IdleMs => (world.NowUs - _lastFinishedUs) / 1000;

    public bool IsFinished(int partition, int offset) => _finished.Contains((partition, offset));

    /// <summary>Whether the next attempt of a record fails.</summary>
    public bool WillFail(int partition, int offset) =>
        !world.IsHealed && _failures.GetValueOrDefault((partition, offset)) < log[partition][offset].Failures;

    public void OnStarted(int partition, int offset) =>
        Invariant.NoRepetition.Require(
            !world.Plan.IsCalm || !IsFinished(partition, offset),
            $"{name} handles {partition}@{offset} again, although nothing failed"
        );

    public void OnFailed(int partition, int offset, int deliveryCount)
    {
        _failures[(partition, offset)] = _failures.GetValueOrDefault((partition, offset)) + (WillFail(partition, offset) ? 1 : 0);
        if (deliveryCount >= DeliveryLimit)
        {
            OnHandled(partition, offset);
        }
    }

    public void OnHandled(int partition, int offset)
    {
        _finished.Add((partition, offset));
        _lastFinishedUs = world.NowUs;
        while (IsFinished(partition, _finishedTo[partition]))
        {
            _finishedTo[partition]++;
        }
    }

    public void VerifyCommitted(long[] committed)
    {
        for (var partition = 0; partition < log.Length; partition++)
        {
            Invariant.CommitsOnlyHandled.Require(
                committed[partition] <= _finishedTo[partition],
                $"{name} has committed {partition}@{committed[partition]}, but no handler has finished offset {_finishedTo[partition]}"
            );
        }
    }
}
