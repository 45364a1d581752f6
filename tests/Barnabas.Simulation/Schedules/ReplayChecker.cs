using Barnabas.Protocol.Schedules;
using Barnabas.Simulation.Checkers;

namespace Barnabas.Simulation.Schedules;

/// <summary>Replays a suffix of the committed log with the production code, and compares the result with the model. Stateless.</summary>
internal static class ReplayChecker
{
    /// <summary>Verifies a replay, and as many further passes as its memory limit requires.</summary>
    /// <param name="model">The model, which has applied the whole log.</param>
    /// <param name="batches">The batches from the start offset to the end of the log.</param>
    /// <param name="start">The log start offset.</param>
    /// <param name="settings">The topic's settings.</param>
    /// <param name="limit">The maximum number of waiting records in memory.</param>
    public static void Verify(ScheduleModel model, List<byte[]> batches, long start, ScheduleSettings settings, int limit)
    {
        var source = $"a replay from offset {start} with a limit of {limit} and a default delay of {settings.DelayMs}";
        var waiting = model.GetWaiting(settings.DelayMs);
        var state = new ScheduleState(settings, start, nameSeed: start);
        try
        {
            for (var passes = 1; ; passes++)
            {
                state.Waiting.Limit = limit;
                batches.ForEach(batch => state.Apply(batch));
                VerifyHeld(model, state, source);
                TakeWaiting(waiting, state, source);
                if (state.Waiting.IsComplete)
                {
                    return;
                }

                Invariant.Progress.Require(passes <= model.All.Count, $"{source} is not complete after {passes} passes");
                using var previous = state;
                state = previous.Continue(start);
            }
        }
        finally
        {
            state.Dispose();
        }
    }

    private static void VerifyHeld(ScheduleModel model, ScheduleState state, string source)
    {
        Invariant.ReplayMatchesModel.Require(
            (state.OpenRelease?.Offset, state.Transactions.FirstOffset) == (model.OpenRelease?.Offset, model.FirstUncommittedOffset),
            $"{source} has release {state.OpenRelease?.Offset} and transaction {state.Transactions.FirstOffset} open, "
                + $"but the model has {model.OpenRelease?.Offset} and {model.FirstUncommittedOffset}"
        );
        Compare(
            GetEntries(state.Held)
                .Select(entry =>
                    (entry.OriginalOffset, entry.Location.Offset, entry.DueMs, entry.TimeMs, (int)entry.Attempts, entry.IsParked)
                ),
            model
                .Live.Where(record => record is { Stage: RecordStage.Held or RecordStage.Parked, IsUncommitted: false })
                .Select(record =>
                    (
                        record.Offset,
                        record.Location,
                        record.GetDueMs(state.Settings.DelayMs),
                        record.Stage == RecordStage.Held ? record.NextCheckMs : long.MaxValue,
                        record.Attempts,
                        record.Stage == RecordStage.Parked
                    )
                ),
            "held records",
            source
        );
    }

    // Removes the records before the horizon from the state and from the list, as their releases would.
    private static void TakeWaiting(List<ModelRecord> waiting, ScheduleState state, string source)
    {
        var (index, delayMs) = (state.Waiting, state.Settings.DelayMs);
        var count = waiting.Count(record => new ScheduleKey(record.GetDueMs(delayMs), record.Offset).IsBefore(index.Horizon));
        Compare(GetEntries(index.Next).Select(Describe), waiting.Take(count).Select(Expect), "waiting records", source);
        Compare(
            GetEntries(index.Distant).Select(Describe),
            waiting.Skip(count).Where(record => record.Location < index.CompleteBelowOffset).Select(Expect),
            "distant records",
            source
        );
        foreach (var record in waiting.Take(count))
        {
            var first = index.Next.RemoveFirst().OriginalOffset;
            Invariant.ReleaseOrder.Require(first == record.Offset, $"{source} has record {first} before {record}");
        }

        waiting.RemoveRange(0, count);

        static (long, long, long) Describe(ScheduleEntry entry) => (entry.OriginalOffset, entry.Location.Offset, entry.DueMs);
        (long, long, long) Expect(ModelRecord record) => (record.Offset, record.Location, record.GetDueMs(delayMs));
    }

    private static IEnumerable<ScheduleEntry> GetEntries(ScheduleEntryIndex index) =>
        Enumerable.Range(0, index.Count).Select(i => index[i]);

    private static void Compare<T>(IEnumerable<T> replayed, IEnumerable<T> modeled, string what, string source)
    {
        var (actual, expected) = (replayed.Order().ToList(), modeled.Order().ToList());
        Invariant.ReplayMatchesModel.Require(
            actual.SequenceEqual(expected),
            $"{source} has the extra {what} [{string.Join(' ', actual.Except(expected))}] "
                + $"and lacks [{string.Join(' ', expected.Except(actual))}]"
        );
    }
}
