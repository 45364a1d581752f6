using Barnabas.Cluster.Shares.Sessions;
using Barnabas.Cluster.ShareState;

namespace Barnabas.Cluster.Shares.Delivery;

/// <summary>How far a state change of in-flight records has come on its way to the share coordinator.</summary>
internal enum ChangePhase : byte
{
    /// <summary>No change is pending.</summary>
    None,

    /// <summary>The change waits for the next write.</summary>
    Queued,

    /// <summary>The change is in the write that is under way.</summary>
    Writing,
}

/// <summary>
/// Consecutive in-flight records with the same state. Both ends are inclusive. Owned by its <see cref="InFlightRecords"/>.
/// </summary>
internal record struct InFlightRange(long FirstOffset, long LastOffset, DeliveryState State, short DeliveryCount)
{
    /// <summary>The holder of the lock, while the records are acquired.</summary>
    public ShareSession? Owner { get; set; }

    /// <summary>The monotonic time at which the lock or the redelivery back-off ends; 0 if there is neither.</summary>
    public long DueUs { get; set; }

    /// <summary>The number of records that were first delivered together, from which narrowing starts.</summary>
    public int FirstDeliverySize { get; set; }

    /// <summary>The progress of the pending change. Until it is stored, the records can be neither acquired nor acknowledged.</summary>
    public ChangePhase Phase { get; set; }

    /// <summary>The state after the pending change.</summary>
    public DeliveryState NextState { get; set; }

    /// <summary>Whether a member requested the pending change. A failed write undoes such a change, and repeats any other.</summary>
    public bool IsAcknowledgement { get; set; }

    /// <summary>The back-off that starts when the pending release is stored.</summary>
    public int BackoffMs { get; set; }

    /// <summary>Whether the records are archived because of a rejection, rather than the delivery limit.</summary>
    public bool IsRejected { get; set; }

    /// <summary>Whether the records are being written to the dead-letter topic.</summary>
    public bool IsInDeadLetterWrite { get; set; }

    public readonly long Count => LastOffset - FirstOffset + 1;

    public readonly bool CanBeAcquired => State == DeliveryState.Available && Phase == ChangePhase.None && DueUs == 0;

    public readonly bool IsLocked => State == DeliveryState.Acquired && Phase == ChangePhase.None;

    public static bool IsFinished(DeliveryState state) => state is DeliveryState.Acknowledged or DeliveryState.Archived;

    /// <summary>Queues a change for the next write.</summary>
    public void BeginChange(DeliveryState next, bool isAcknowledgement)
    {
        Phase = ChangePhase.Queued;
        NextState = next;
        IsAcknowledgement = isAcknowledgement;
    }

    /// <summary>Returns whether the next range differs only in its offsets.</summary>
    public readonly bool CanJoin(in InFlightRange next) => next with { FirstOffset = FirstOffset, LastOffset = LastOffset } == this;
}
