using Barnabas.Client.Consuming.Offsets;
using Barnabas.Simulation.Checkers;

namespace Barnabas.Simulation.Handlers;

/// <summary>What the handlers of one member have done in one uninterrupted read of a partition. Owned by the simulator's thread.</summary>
internal sealed class RunModel(PartitionRun run, List<PlannedRecord> records, ConsumerKind kind)
{
    private readonly HashSet<int> _handled = [];

    public PartitionRun Run => run;

    /// <summary>The offset of the first record that was not handled in this run.</summary>
    public int HandledTo { get; private set; } = (int)run.Start;

    public int HighestHandled { get; private set; } = -1;

    public int HighestStarted { get; private set; } = -1;

    /// <summary>The records whose last attempt has failed.</summary>
    public HashSet<int> Failing { get; } = [];

    public int Running { get; private set; }

    /// <summary>How long the run has had a startable record and no handler.</summary>
    public int WaitingMs { get; set; }

    /// <summary>The part of <see cref="WaitingMs"/> since all handlers of the member were last busy.</summary>
    public int NeglectedMs { get; set; }

    /// <summary>Whether the next record exists, and does not wait for a retry.</summary>
    public bool CanStart => HandledTo < records.Count && Failing.Count == 0;

    /// <summary>The size of the values that the consumer has decoded, and that are not handled yet.</summary>
    public long DecodedBytes =>
        Enumerable
            .Range(HandledTo, Math.Max(0, (int)run.DeliveredTo - HandledTo))
            .Where(offset => !_handled.Contains(offset))
            .Sum(offset => records[offset].Bytes);

    /// <summary>Verifies that a record overtakes no other, apart from those before it in the same batch.</summary>
    public void VerifyOrder(int offset, int batchStart)
    {
        for (var earlier = HandledTo; earlier < batchStart; earlier++)
        {
            var mayOvertake = kind == ConsumerKind.KeyOrder && (records[offset].Key is null || records[offset].Key != records[earlier].Key);
            Invariant.HandlerOrder.Require(
                mayOvertake || _handled.Contains(earlier),
                $"{run.TopicPartition}@{offset} overtakes offset {earlier}"
            );
        }

        Invariant.HandlerOrder.Require(!_handled.Contains(offset), $"{run.TopicPartition}@{offset} is handled twice in one run");
    }

    public void OnStarted(int offset)
    {
        Running++;
        HighestStarted = Math.Max(HighestStarted, offset);
        (WaitingMs, NeglectedMs) = (0, 0);
    }

    public void OnEnded(int offset, bool isHandled)
    {
        Running--;
        if (!isHandled)
        {
            Failing.Add(offset);
            return;
        }

        Failing.Remove(offset);
        _handled.Add(offset);
        HighestHandled = Math.Max(HighestHandled, offset);
        while (_handled.Contains(HandledTo))
        {
            HandledTo++;
        }
    }
}
