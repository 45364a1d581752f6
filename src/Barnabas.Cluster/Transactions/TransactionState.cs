namespace Barnabas.Cluster.Transactions;

/// <summary>The state of a transactional ID. The numbers are stored in the log, and the names are shown by tools.</summary>
public enum TransactionState : byte
{
    /// <summary>No transaction has started since the producer was initialized.</summary>
    Empty = 0,

    /// <summary>A transaction is in progress.</summary>
    Ongoing = 1,

    /// <summary>The transaction will commit, and markers are being written.</summary>
    PrepareCommit = 2,

    /// <summary>The transaction will abort, and markers are being written.</summary>
    PrepareAbort = 3,

    /// <summary>Every partition has its commit marker.</summary>
    CompleteCommit = 4,

    /// <summary>Every partition has its abort marker.</summary>
    CompleteAbort = 5,

    /// <summary>The ID is about to be deleted. Barnabas never writes this state.</summary>
    Dead = 6,

    /// <summary>The producer is about to be fenced. Barnabas never writes this state.</summary>
    PrepareEpochFence = 7,
}

/// <summary>Extension methods for <see cref="TransactionState"/>. Stateless.</summary>
public static class TransactionStates
{
    /// <summary>Whether markers are being written, during which no other change is allowed.</summary>
    public static bool IsPreparing(this TransactionState state) => state is TransactionState.PrepareCommit or TransactionState.PrepareAbort;

    /// <summary>Whether the ID may expire.</summary>
    public static bool IsIdle(this TransactionState state) =>
        state is TransactionState.Empty or TransactionState.CompleteCommit or TransactionState.CompleteAbort;

    /// <summary>Finds a state by its case-sensitive name.</summary>
    public static bool TryFind(string name, out TransactionState state) => Enum.TryParse(name, out state) && state.ToString() == name;
}
