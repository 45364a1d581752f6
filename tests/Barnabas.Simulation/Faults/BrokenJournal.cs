using System.Runtime.InteropServices;
using Barnabas.Cluster.StateMachines;

namespace Barnabas.Simulation.Faults;

/// <summary>Wraps a state machine's journal to plant a bug. Owned by the state machine's loop.</summary>
internal sealed class BrokenJournal<TRecord>(IStateLog<TRecord> journal) : IStateLog<TRecord>
{
    /// <summary>Whether to treat records as committed as soon as they are appended.</summary>
    public bool CommitsImmediately { get; init; }

    /// <summary>Called before the records of each decision are appended.</summary>
    public Action OnDecision { get; init; } = () => { };

    /// <summary>Rewrites a record for both the log and the state machine.</summary>
    public Func<TRecord, TRecord> RewriteDecided { get; init; } = record => record;

    /// <summary>Rewrites a record for the log only.</summary>
    public Func<TRecord, TRecord> RewriteLogged { get; init; } = record => record;

    /// <inheritdoc/>
    public long EndOffset => journal.EndOffset;

    /// <inheritdoc/>
    public long HighWatermark => CommitsImmediately ? journal.EndOffset : journal.HighWatermark;

    /// <summary>Replaces the journal of a state machine host.</summary>
    public static void Plant<TStateMachine>(
        StateMachineHost<TStateMachine, TRecord> host,
        Func<IStateLog<TRecord>, BrokenJournal<TRecord>> wrap
    )
        where TStateMachine : class, IStateMachine<TRecord>
    {
        var original = PrivateField<StateMachineHost<TStateMachine, TRecord>, IStateLog<TRecord>>.Get(host);
        PrivateField<StateMachineHost<TStateMachine, TRecord>, IStateLog<TRecord>>.Set(host, wrap(original));
    }

    /// <inheritdoc/>
    public StateLogAppend Append(ReadOnlySpan<TRecord> records, long nowMs)
    {
        OnDecision();
        var decided = MemoryMarshal.CreateSpan(ref MemoryMarshal.GetReference(records), records.Length);
        var written = new TRecord[records.Length];
        for (var i = 0; i < records.Length; i++)
        {
            decided[i] = RewriteDecided(records[i]);
            written[i] = RewriteLogged(decided[i]);
        }

        return journal.Append(written, nowMs);
    }
}
