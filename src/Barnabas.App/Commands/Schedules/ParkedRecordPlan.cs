using Barnabas.App.Output;
using Barnabas.Client;
using Barnabas.Client.Administering;

namespace Barnabas.App.Commands.Schedules;

/// <summary>The actions that resolve the parked records of a schedule topic. Immutable.</summary>
/// <param name="Table">The first of the records.</param>
/// <param name="Names">The partition and the name for each action.</param>
/// <param name="Count">The number of records that the actions resolve.</param>
/// <param name="UndecidedCount">The number of parked half messages without an outcome, whether or not they are included.</param>
/// <param name="SkippedCount">The number of other parked records that share their name with a held or an omitted record.</param>
internal sealed record ParkedRecordPlan(
    Table Table,
    IReadOnlyList<(int Partition, byte[] Name)> Names,
    long Count,
    long UndecidedCount,
    long SkippedCount
)
{
    /// <summary>Lists the parked and the held records.</summary>
    public static async Task<ParkedRecordPlan> CreateAsync(
        Admin admin,
        string topic,
        bool includesUndecided,
        int maxRows,
        CancellationToken cancellationToken
    )
    {
        // An action reaches every held and parked record of its name.
        var kept = includesUndecided
            ? List(ScheduledRecordState.Held)
            : List(ScheduledRecordState.Held).Concat(List(ScheduledRecordState.Parked).Where(record => record.IsUndecided));
        var keptNames = await kept.Select(GetKey).ToHashSetAsync(null, cancellationToken).ConfigureAwait(false);
        var table = ScheduledRecordPrinter.CreateTable();
        var names = new Dictionary<(int, string), (int, byte[])>();
        long count = 0,
            undecided = 0,
            skipped = 0;
        await foreach (var record in List(ScheduledRecordState.Parked).ConfigureAwait(false))
        {
            undecided += record.IsUndecided ? 1 : 0;
            if (record.IsUndecided && !includesUndecided)
            {
                continue;
            }

            if (record.Name is null || keptNames.Contains(GetKey(record)))
            {
                skipped++;
                continue;
            }

            names.TryAdd(GetKey(record), (record.Partition.Partition, record.Name));
            if (++count <= maxRows)
            {
                ScheduledRecordPrinter.AddRow(table, record);
            }
        }

        return new ParkedRecordPlan(table, [.. names.Values], count, undecided, skipped);

        IAsyncEnumerable<ScheduledRecord> List(ScheduledRecordState state) =>
            admin.Schedules.ListRecordsAsync(topic, new() { State = state }, cancellationToken);
    }

    private static (int, string) GetKey(ScheduledRecord record) => (record.Partition.Partition, Convert.ToBase64String(record.Name ?? []));
}
