namespace Barnabas.Client;

/// <summary>The result of <see cref="SchedulingExtensions.SendWithLocalTransactionAsync"/>. Immutable.</summary>
/// <param name="Id">The ID of the held record.</param>
/// <param name="Place">The position of the held record in the schedule topic.</param>
/// <param name="Outcome">The outcome that the local transaction returned.</param>
/// <param name="OutcomeSendError">
/// Why the broker did not acknowledge the outcome, or null if it did or if the outcome is unknown. The outcome of the local transaction
/// stands, so do not repeat the transaction: a checker sends the outcome later.
/// </param>
public sealed record LocalTransactionResult(
    string Id,
    RecordPlace Place,
    LocalTransactionOutcome Outcome,
    Exception? OutcomeSendError = null
);
