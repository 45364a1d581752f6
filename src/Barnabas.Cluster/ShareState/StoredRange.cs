namespace Barnabas.Cluster.ShareState;

/// <summary>The state of a record in a share partition. The numbers are those on the wire and on disk.</summary>
public enum DeliveryState : sbyte
{
    /// <summary>The record can be acquired.</summary>
    Available = 0,

    /// <summary>A member holds the record's lock. This state is never stored.</summary>
    Acquired = 1,

    /// <summary>A member has accepted the record.</summary>
    Acknowledged = 2,

    /// <summary>The record is being written to the dead-letter topic.</summary>
    Archiving = 3,

    /// <summary>The record was not accepted and is never delivered again.</summary>
    Archived = 4,
}

/// <summary>Consecutive offsets with the same stored state, which Kafka calls a state batch. Both ends are inclusive. Immutable.</summary>
public readonly record struct StoredRange(long FirstOffset, long LastOffset, DeliveryState State, short DeliveryCount)
{
    /// <summary>Whether the range says nothing about its offsets, because they have never been delivered.</summary>
    internal bool IsPlaceholder => State == DeliveryState.Available && DeliveryCount == 0;
}
