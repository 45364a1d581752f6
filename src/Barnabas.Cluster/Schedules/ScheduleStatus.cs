namespace Barnabas.Cluster.Schedules;

/// <summary>The state of a schedule partition on its leader, for metrics. Immutable.</summary>
/// <param name="Waiting">The number of waiting records, including those being released. A lower bound if memory is short.</param>
/// <param name="Held">The number of held records.</param>
/// <param name="Parked">The number of parked records.</param>
/// <param name="OverdueMs">
/// How long the earliest release or check is past its time, or 0. Until the log has been replayed, it is the duration of the replay.
/// </param>
/// <param name="Released">The number of records that this replica has released to the target since it was opened.</param>
public sealed record ScheduleStatus(long Waiting, long Held, long Parked, long OverdueMs, long Released);
