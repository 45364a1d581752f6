using Barnabas.Client.Administering;
using Barnabas.Client.Administering.Schedules;

namespace Barnabas.Operations.Diagnosis;

/// <summary>The work that the leader of a schedule partition has not done yet. Times are in Unix milliseconds. Immutable.</summary>
/// <param name="FirstDueMs">The earliest due time of a waiting record, or null if none waits.</param>
/// <param name="FirstCheckMs">The earliest time at which a held record is to be checked or parked, or null if none is held.</param>
/// <param name="Parked">The number of parked records.</param>
internal sealed record ScheduleBacklog(long? FirstDueMs, long? FirstCheckMs, int Parked)
{
    /// <summary>Whether the first waiting record has the name of an action in an open transaction.</summary>
    public bool AwaitsMarker { get; init; }

    /// <summary>Replays a partition.</summary>
    public static async Task<ScheduleBacklog> ReadAsync(ScheduleListing listing, int partition, CancellationToken cancellationToken)
    {
        using var cursor = listing.CreateCursor(partition, new() { State = ScheduledRecordState.Waiting }, cancellationToken);
        var isWaiting = await cursor.MoveNextAsync().ConfigureAwait(false);
        var state = cursor.State;
        return new(
            isWaiting ? cursor.Current.DueMs : null,
            state.Held.Count > state.ParkedCount ? state.Held.First.TimeMs : null,
            state.ParkedCount
        )
        {
            AwaitsMarker = isWaiting && state.Transactions.HasAction(cursor.Current.Name),
        };
    }
}
