namespace Barnabas.Simulation.Schedules;

/// <summary>A bug that <see cref="ScheduleBugPlanter"/> plants in the schedulers of a cluster.</summary>
internal enum ScheduleBug
{
    None,

    /// <summary>A leader sends a batch before its release is committed.</summary>
    SentBeforeReleaseCommitted,

    /// <summary>A new leader resends an open release under another producer ID.</summary>
    NewProducerIdOnResend,

    /// <summary>A release ends although the target did not acknowledge it.</summary>
    FailedReleaseNotRetried,

    /// <summary>A check counts as an attempt although the check topic did not acknowledge it.</summary>
    UnsentCheckCounted,

    /// <summary>A leader trims a prefix before the copies of its records are committed.</summary>
    TrimmedBeforeCopiesCommitted,

    /// <summary>A leader trims a prefix before the copies of its records are flushed.</summary>
    TrimmedBeforeCopiesFlushed,

    /// <summary>A leader carries a record that an uncommitted action names.</summary>
    CarriedDespiteUncommittedAction,

    /// <summary>A leader believes a large forward jump of its clock.</summary>
    ClockJumpTrusted,

    /// <summary>A leader treats an abort marker as a commit marker.</summary>
    AbortedRecordsReleased,

    /// <summary>A leader forgets that it has dropped waiting records from memory.</summary>
    HorizonIgnored,

    /// <summary>A leader releases a record that an action of an open transaction names.</summary>
    ReleasedDespiteUncommittedAction,
}
