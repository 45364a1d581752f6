namespace Barnabas.Client;

/// <summary>The outcome of the local transaction, usually in a database, for which a record is held.</summary>
public enum LocalTransactionOutcome
{
    /// <summary>The transaction may or may not commit. The record stays held, and the broker publishes a check for it.</summary>
    Unknown,

    /// <summary>The transaction has committed. The record is delivered.</summary>
    Commit,

    /// <summary>The transaction has not committed, and can never commit. The record is dropped.</summary>
    Rollback,
}
