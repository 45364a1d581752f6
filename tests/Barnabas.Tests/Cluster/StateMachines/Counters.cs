using Barnabas.Base;
using Barnabas.Cluster.StateMachines;

namespace Barnabas.Tests.Cluster.StateMachines;

/// <summary>A record of the test state machine, which adds to a named counter.</summary>
internal readonly record struct Add(string Name, int Amount);

/// <summary>A state machine of named sums that counts its loads and unloads.</summary>
internal sealed class Counters : IStateMachine<Add>
{
    public Dictionary<string, (int Sum, long Offset)> Sums { get; } = [];

    public List<Operation<Counters, Add>> Deferred { get; } = [];

    public int Loads { get; private set; }

    public int Unloads { get; private set; }

    public void Replay(in Add record, long offset) => Sums[record.Name] = (Sums.GetValueOrDefault(record.Name).Sum + record.Amount, offset);

    public void Reset() => Sums.Clear();

    public void OnLoaded(long nowMs) => Loads++;

    public void OnUnloaded(ErrorCode error)
    {
        Unloads++;
        foreach (var operation in Deferred)
        {
            operation.Finish(error);
        }

        Deferred.Clear();
    }
}

/// <summary>An in-memory state log whose high watermark and failures the test controls.</summary>
internal sealed class MemoryStateLog : IStateLog<Add>
{
    public List<Add> Records { get; } = [];

    public StateLogAppend? Fails { get; set; }

    public long EndOffset => Records.Count;

    public long HighWatermark { get; set; }

    public StateLogAppend Append(ReadOnlySpan<Add> records, long nowMs)
    {
        if (Fails is { } failure)
        {
            if (failure.IsTorn)
            {
                Records.Add(records[0]);
            }

            return failure;
        }

        Records.AddRange(records);
        return new StateLogAppend(ErrorCode.None, EndOffset - 1);
    }
}

/// <summary>An operation that runs a test delegate and records how it completed.</summary>
internal sealed class TestOperation(Action<Counters, Decision<Add>, TestOperation> decide, bool isInternal = false)
    : Operation<Counters, Add>
{
    public List<ErrorCode> Results { get; } = [];

    public int Seen { get; set; } = -1;

    public Action? WhenDone { get; set; }

    public override bool IsInternal => isInternal;

    public override void Decide(Counters stateMachine, Decision<Add> decision, long nowMs) => decide(stateMachine, decision, this);

    protected override void OnCompleted(ErrorCode error)
    {
        Results.Add(error);
        WhenDone?.Invoke();
    }
}
