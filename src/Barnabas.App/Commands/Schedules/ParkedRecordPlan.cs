using Barnabas.App.Output;
using Barnabas.Client;
using Barnabas.Client.Administering;

namespace Barnabas.App.Commands.Schedules;

/// <summary>The actions that resolve all parked records of a schedule topic. Immutable.</summary>
/// <param name="Table">The first of the records.</param>
/// <param name="Names">The partition and the name for each action.</param>
/// <param name="Count">The number of records that the actions resolve.</param>
/// <param name="UnansweredCount">The number of those records that are half messages whose checks got no outcome.</param>
/// <param name="SkippedCount">The number of parked records that an action cannot reach without reaching a held record too.</param>
internal sealed record ParkedRecordPlan(
    Table Table, IReadOnlyList<(int Partition, byte[] Name)> Names, long Count, long UnansweredCount, long SkippedCount)
{
    /// <summary>Lists the parked and the held records.</summary>
    public static async Task<ParkedRecordPlan> CreateAsync(Admin admin, string topic, int maxRows, CancellationToken cancellationToken)
    {
        var held = await List(ScheduledRecordState.Held).Select(GetKey).ToHashSetAsync(null, cancellationToken).ConfigureAwait(false);
        var table = ScheduledRecordPrinter.CreateTable();
        var names = new Dictionary<(int, string), (int, byte[])>();
        long count = 0, unanswered = 0, skipped = 0;
        await foreach (var record in List(ScheduledRecordState.Parked).ConfigureAwait(false))
        {
            if (record.Name is null || held.Contains(GetKey(record)))
            {
                skipped++;
                continue;
            }

            names.TryAdd(GetKey(record), (record.Partition.Partition, record.Name));
            unanswered += record.Checks > 0 ? 1 : 0;
            if (++count <= maxRows)
            {
                ScheduledRecordPrinter.AddRow(table, record);
            }
        }

        return new ParkedRecordPlan(table, [.. names.Values], count, unanswered, skipped);

        IAsyncEnumerable<ScheduledRecord> List(ScheduledRecordState state) =>
            admin.Schedules.ListRecordsAsync(topic, new() { State = state }, cancellationToken);
    }

    private static (int, string) GetKey(ScheduledRecord record) => (record.Partition.Partition, Convert.ToBase64String(record.Name ?? []));
}
