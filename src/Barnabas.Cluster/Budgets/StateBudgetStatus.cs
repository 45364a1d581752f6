namespace Barnabas.Cluster.Budgets;

/// <summary>The kinds of state that clients create on a broker. Each has its own budget.</summary>
public enum ClientStateKind
{
    /// <summary>Groups of all types, and their committed offsets.</summary>
    Groups,

    /// <summary>Members with their subscriptions and assignments, and the offsets of open transactions.</summary>
    Members,

    /// <summary>Transactional IDs, and the partitions of their transactions.</summary>
    TransactionalIds,

    /// <summary>The share partitions that the share coordinators store.</summary>
    ShareState,

    /// <summary>The producer state of all replicas, including followers.</summary>
    ProducerIds,

    /// <summary>The fetch sessions of consumers.</summary>
    FetchSessions,

    /// <summary>Share sessions.</summary>
    ShareSessions,
}

/// <summary>A snapshot of one budget. Immutable.</summary>
/// <param name="Kind">The kind of state.</param>
/// <param name="UsedBytes">The estimated memory of that state.</param>
/// <param name="BudgetBytes">
/// The usage above which new state is throttled. For a coordinator's stored state, it is 0 while the broker coordinates nothing.
/// </param>
/// <param name="Rejections">The number of rejections since startup.</param>
/// <param name="LastRejected">The client of the latest rejection, or null.</param>
/// <param name="MostRejected">The client with the most rejections since startup, or null.</param>
/// <param name="LastRejectionUs">The monotonic time of the latest rejection in microseconds, or null.</param>
public sealed record StateBudgetStatus(
    ClientStateKind Kind,
    long UsedBytes,
    long BudgetBytes,
    long Rejections,
    ClientIdentity? LastRejected,
    ClientIdentity? MostRejected,
    long? LastRejectionUs
);
