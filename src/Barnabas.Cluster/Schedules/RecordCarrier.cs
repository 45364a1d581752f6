using Barnabas.Base.Bytes;
using Barnabas.Protocol.Records;
using Barnabas.Protocol.Schedules;

namespace Barnabas.Cluster.Schedules;

/// <summary>
/// Copies records to the end of their schedule partition, to free the start of the log or to park them. A copy includes the record's state,
/// so a replay needs nothing that came before it. Owned by the replica's shard.
/// </summary>
internal sealed class RecordCarrier(ScheduleLeader leader)
{
    private const long BackoffMs = 200;

    private long _retryAtUs = long.MinValue;

    /// <summary>Whether records are being read.</summary>
    public bool IsBusy { get; private set; }

    /// <summary>Starts to copy records of the state, unless the previous copy failed just now. Returns whether it started.</summary>
    public bool TryCopy(ScheduleEntry[] entries, bool parks) => TryRead(entries, (state, records) => leader.Progress.TryAppend(writer =>
            {
                foreach (var record in records)
                {
                    // The record may have been cancelled or committed while it was read, and the clock may have jumped.
                    if (
                        state.TryFind(record.Entry.OriginalOffset, out var entry)
                        && entry.Location == record.Entry.Location
                        && CanCopy(state, record)
                        && (parks ? entry.Traits == record.Entry.Traits : !leader.Clock.IsInDoubt)
                    )
                    {
                        Write(writer, state, record, parks ? Park(entry) : entry);
                    }
                }
            }));

    /// <summary>Starts to park the records of a release that the target has rejected. One batch parks them and ends the release.</summary>
    public void ParkRejected(ScheduleRelease release)
    {
        ScheduleEntry[] entries = [.. release];
        TryRead(entries, (state, records) => records.TrueForAll(record => CanCopy(state, record))
            && leader.Progress.TryAppend(writer =>
            {
                records.ForEach(record => Write(writer, state, record, Park(record.Entry)));
                writer.AppendDone(ReleaseOutcome.Rejected);
            }));
    }

    private static ScheduleEntry Park(in ScheduleEntry entry) =>
        entry with
        {
            // The action of a record with invalid headers has had no effect, so that record may be a half message without being held.
            Traits =
                (entry.Traits & (ScheduleTraits.Held | ScheduleTraits.Undeliverable)) == 0
                    ? ScheduleTraits.Parked | ScheduleTraits.Decided
                    : ScheduleTraits.Parked,
        };

    /// <summary>
    /// Returns false if an uncommitted action names the record. Its copy would follow that action in the log, and a replay that starts
    /// between the two would revive the record.
    /// </summary>
    private static bool CanCopy(ScheduleState state, in StoredRecord record) =>
        !state.Transactions.HasAction(state.HashName(ScheduleRecord.Parse(record.Parse()).Name));

    private void Write(ScheduledRecordWriter writer, ScheduleState state, in StoredRecord record, in ScheduleEntry entry)
    {
        var parsed = ScheduleRecord.Parse(record.Parse());
        var isCopy = entry.Location.Offset != entry.OriginalOffset;
        var leadMs = leader.Clock.IsInDoubt ? 0 : leader.Clock.GetLeadMs(entry.OriginalOffset);
        var appendMs =
            isCopy && ProgressRecords.TryReadCarry(parsed.Progress.Span, out var earlier) ? earlier.AppendMs : record.AppendMs - leadMs;
        var isDueByHeaders = parsed.Error is null && parsed.GetDueMs(appendMs, state.Settings.DelayMs) >= entry.DueMs;
        writer.AppendCarried(
            record.Parse(),
            new CarriedRecord(
                entry.OriginalOffset,
                appendMs,
                isDueByHeaders ? appendMs : entry.DueMs,
                entry is { AwaitsOutcome: true, IsParked: false } ? entry.TimeMs : 0,
                entry.Attempts,
                entry.Traits
            )
        );
    }

    /// <summary>Reads the records in the background, and passes them to <paramref name="tryAppend"/> on the shard.</summary>
    private bool TryRead(ScheduleEntry[] entries, Func<ScheduleState, List<StoredRecord>, bool> tryAppend)
    {
        if (leader.Loop.NowUs < _retryAtUs)
        {
            leader.WakeIn(BackoffMs);
            return false;
        }

        IsBusy = true;
        var bytes = new ByteWriter();
        var records = new List<StoredRecord>(entries.Length);
        var state = leader.State;
        ScheduledRecordReader.Run(
            leader,
            reader =>
            {
                foreach (var entry in entries)
                {
                    if (reader.Read(entry.Location) is { IsEmpty: false } record)
                    {
                        records.Add(new StoredRecord(entry, reader.AppendMs, bytes, bytes.Length, record.Length));
                        bytes.WriteSpan(record);
                    }
                }
            },
            isRead =>
            {
                IsBusy = false;

                // A copy would revive a record that DeleteRecords has removed since it was read.
                records.RemoveAll(record => record.Entry.Location.Offset < leader.Replica.View.LogStartOffset);

                // If the state has been replaced, the reason for the copy may be gone, so the next decision starts over.
                if (!isRead || (leader.State == state && !tryAppend(state!, records)))
                {
                    _retryAtUs = leader.Loop.DueIn(BackoffMs);
                }

                bytes.Dispose();
            }
        );
        return true;
    }

    /// <summary>A record that has been read into a shared buffer, and its entry at that time.</summary>
    private readonly record struct StoredRecord(ScheduleEntry Entry, long AppendMs, ByteWriter Buffer, int Position, int Length)
    {
        public Record Parse() => ScheduledRecordReader.Parse(Buffer.Written.Slice(Position, Length));
    }
}
