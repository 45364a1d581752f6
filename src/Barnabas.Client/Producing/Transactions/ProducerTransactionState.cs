namespace Barnabas.Client.Producing.Transactions;

/// <summary>The client-side state of a transactional producer.</summary>
internal enum ProducerTransactionState
{
    /// <summary>No transaction is open.</summary>
    None,

    /// <summary>Records and offsets are accepted.</summary>
    Open,

    /// <summary>A record or an offset failed, so the transaction can only be aborted.</summary>
    Failed,

    /// <summary>A commit is in progress.</summary>
    Committing,

    /// <summary>The outcome of a commit is unknown, so it can only be retried.</summary>
    InDoubt,

    /// <summary>An abort is in progress.</summary>
    Aborting,
}
