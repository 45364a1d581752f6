using System.IO.Hashing;
using Barnabas.Base;
using Barnabas.Base.Bytes;
using Barnabas.Protocol.Records;
using Barnabas.Protocol.Records.Compression;

namespace Barnabas.Protocol.Schedules;

/// <summary>
/// The scheduled records of one partition, as a function of its log and its settings. The leader and the admin client both replay the log
/// into it. It reads no clock. Owned by one thread at a time, which must dispose it.
/// </summary>
public sealed class ScheduleState : IDisposable
{
    /// <summary>
    /// The limit for a compressed batch. Only a batch that was stored before the topic became a schedule topic is compressed.
    /// </summary>
    public const int MaxDecompressedBytes = 256 << 20;

    /// <summary>The number of records that a leader parks in a partition even if its memory is short.</summary>
    public const int GuaranteedParkedCount = 256;

    private readonly long _nameSeed;
    private readonly List<long> _matches = [];
    private readonly ScheduleFloor _floor;
    private ScheduleFloor _progressFloor;

    /// <summary>Creates an empty state.</summary>
    /// <param name="settings">The topic's settings. If they change, a new state must replay the log.</param>
    /// <param name="logStartOffset">The offset of the first record to apply. Earlier records of its batch are ignored.</param>
    /// <param name="nameSeed">A random seed for the hashes of names.</param>
    public ScheduleState(ScheduleSettings settings, long logStartOffset, long nameSeed)
        : this(settings, logStartOffset, nameSeed, default, default) { }

    private ScheduleState(ScheduleSettings settings, long logStartOffset, long nameSeed, ScheduleFloor floor, ScheduleFloor progressFloor)
    {
        Settings = settings;
        NextOffset = logStartOffset;
        _nameSeed = nameSeed;
        _floor = floor;
        _progressFloor = progressFloor;
        Waiting = new WaitingRecords(floor, progressFloor);
    }

    public ScheduleSettings Settings { get; }

    /// <summary>The name of the only records to keep, so that a search by name needs one replay. Null keeps all records.</summary>
    public byte[]? OnlyName { get; init; }

    /// <summary>Returns how much to subtract from the append time at an offset, because the clock had jumped. Null means 0.</summary>
    public Func<long, long>? GetClockLeadMs { get; init; }

    /// <summary>The offset after the last applied batch.</summary>
    public long NextOffset { get; private set; }

    /// <summary>The records that wait only for their due time. The records of <see cref="OpenRelease"/> are not among them.</summary>
    public WaitingRecords Waiting { get; }

    /// <summary>All held and parked records, in the order of their next checks.</summary>
    public ScheduleEntryIndex Held { get; } = new();

    /// <summary>The number of parked records in <see cref="Held"/>.</summary>
    public int ParkedCount { get; private set; }

    public OpenScheduleTransactions Transactions { get; } = new();

    /// <summary>The release that has no outcome yet, or null.</summary>
    public ScheduleRelease? OpenRelease { get; private set; }

    /// <summary>The offset after the latest copied record, or 0.</summary>
    public long CarriedEndOffset { get; private set; }

    /// <summary>The number of cancels and replacements so far. They may have dropped records that are not in memory.</summary>
    public long CancelCount { get; private set; }

    /// <summary>
    /// An estimate of the number of live records, including those that are not in memory. It assumes that each cancel, replacement and
    /// rollback drops one record.
    /// </summary>
    public long EstimatedLiveCount { get; private set; }

    /// <summary>
    /// Creates an empty state for another replay, which skips the records that this state shows to be gone and so reaches a later horizon.
    /// Records that the caller has removed from <see cref="WaitingRecords.Next"/> in key order also count as gone.
    /// </summary>
    public ScheduleState Continue(long logStartOffset) => CreateEmpty(logStartOffset, new ScheduleFloor(Waiting.FirstKey, NextOffset));

    /// <summary>Creates an empty state to repeat an unfinished replay from a later start. It skips the same records.</summary>
    public ScheduleState Restart(long logStartOffset) => CreateEmpty(logStartOffset, _floor);

    /// <summary>Returns the value of <see cref="ScheduleEntry.Name"/> for a name.</summary>
    public UInt128 HashName(OptionalBytes name) => name.HasValue ? XxHash128.HashToUInt128(name.Span, _nameSeed) | 1 : 0;

    /// <summary>Finds a waiting, held or parked record that is in memory.</summary>
    public bool TryFind(long originalOffset, out ScheduleEntry entry) =>
        Waiting.Next.TryFind(originalOffset, out entry)
        || Held.TryFind(originalOffset, out entry)
        || Waiting.Distant.TryFind(originalOffset, out entry);

    /// <summary>Applies exactly one batch, whose checksum the caller has verified.</summary>
    /// <exception cref="MalformedException">The batch cannot be parsed. The state is unusable afterwards.</exception>
    public void Apply(ReadOnlySpan<byte> batch)
    {
        if (
            !RecordBatchHeader.TryRead(batch, out var header)
            || header.SizeBytes != batch.Length
            || header.RecordCount > header.LastOffsetDelta + 1L
            || header.NextOffset < header.BaseOffset
        )
        {
            throw new MalformedException($"the batch at offset {NextOffset} has an invalid header");
        }

        var body = batch[RecordBatchHeader.HeaderBytes..];
        if (header.Compression == CompressionType.None)
        {
            ApplyRecords(body, header);
        }
        else
        {
            using var decompressed = new ByteWriter(body.Length);
            var error = StoredRecords.Decompress(header, body, decompressed, MaxDecompressedBytes);
            if (error != ErrorCode.None)
            {
                throw new MalformedException($"the batch at offset {header.BaseOffset} cannot be decompressed: {error}");
            }

            ApplyRecords(decompressed.Written, header);
        }

        NextOffset = Math.Max(NextOffset, header.NextOffset);
        Check.That(ParkedCount >= 0 && ParkedCount <= Held.Count && Transactions.Entries.Count <= Transactions.Count);
    }

    public void Dispose()
    {
        Waiting.Dispose();
        Held.Dispose();
        Transactions.Dispose();
    }

    private ScheduleState CreateEmpty(long logStartOffset, ScheduleFloor floor) =>
        new(Settings, logStartOffset, _nameSeed, floor, _progressFloor) { OnlyName = OnlyName, GetClockLeadMs = GetClockLeadMs };

    private void ApplyRecords(ReadOnlySpan<byte> records, in RecordBatchHeader header)
    {
        var appendMs = header.MaxTimestamp - (GetClockLeadMs?.Invoke(header.BaseOffset) ?? 0);
        var reader = new RecordReader(records, header.RecordCount);
        for (var position = 0; reader.TryRead(out var record); position = reader.Position)
        {
            // A leader does not validate the offset deltas of an uncompressed batch, so records are numbered by their index.
            var offset = header.BaseOffset + reader.Index - 1;
            if (offset < NextOffset)
            {
                continue;
            }

            if (!header.IsControl)
            {
                ApplyRecord(new StoredRecord(record, records[position..reader.Position], offset, position), header, appendMs);
            }
            else if (ControlRecords.TryReadType(record.Key, out var type) && type is ControlRecordType.Commit or ControlRecordType.Abort)
            {
                EndTransaction(header.ProducerId, type == ControlRecordType.Commit, new Moment(offset, appendMs));
            }
        }
    }

    private void ApplyRecord(in StoredRecord record, in RecordBatchHeader header, long appendMs)
    {
        var now = new Moment(record.Offset, appendMs);
        ref readonly var parsed = ref record.Parsed;
        if (parsed.Progress.HasValue && !header.HasProducerId && TryApplyProgress(record, now))
        {
            return;
        }

        // Only a Kafka leader stores invalid records. They are parked immediately, and their actions have no effect.
        var isValid = parsed.Error is null && !parsed.Progress.HasValue;
        var action = isValid ? parsed.Action : ScheduleAction.None;
        var name = action is ScheduleAction.None or ScheduleAction.Hold ? 0 : HashName(parsed.Name);
        if (header.IsTransactional)
        {
            Transactions.Add(header.ProducerId, new UncommittedRecord(record.Offset, action, name));
        }
        else if (name != 0)
        {
            ApplyAction(action, name, record.Offset, now);
        }

        if ((isValid && !parsed.IsDeliverable) || !HasWantedName(parsed))
        {
            return;
        }

        EstimatedLiveCount++;
        var dueMs = isValid ? parsed.GetDueMs(now.TimeMs, Settings.DelayMs) : now.TimeMs;
        var traits =
            !isValid ? ScheduleTraits.Undeliverable
            : action == ScheduleAction.Hold ? ScheduleTraits.Held
            : ScheduleTraits.None;
        if (header.IsTransactional)
        {
            Transactions.Entries.Add(CreateEntry(record, record.Offset, dueMs, traits));
        }
        else if (traits == ScheduleTraits.Held || Waiting.Keeps(new ScheduleKey(dueMs, record.Offset), record.Offset, record.Offset))
        {
            AddNew(CreateEntry(record, record.Offset, dueMs, traits), now);
        }
    }

    private bool HasWantedName(in ScheduleRecord record) => OnlyName is null || record.Name.Span.SequenceEqual(OnlyName);

    private ScheduleEntry CreateEntry(in StoredRecord record, long originalOffset, long dueMs, ScheduleTraits traits) =>
        new()
        {
            Name = HashName(record.Parsed.Name),
            OriginalOffset = originalOffset,
            DueMs = dueMs,
            Location = new RecordLocation(record.Offset, record.Position, Crc32C.Compute(record.Bytes)),
            PayloadBytes = record.Parsed.PayloadBytes,
            Traits = record.HasKey ? traits | ScheduleTraits.HasKey : traits & ~ScheduleTraits.HasKey,
        };

    /// <summary>Adds a record that takes effect now, by its append or by a commit.</summary>
    private void AddNew(in ScheduleEntry entry, Moment now) =>
        Add(entry with { DueMs = Math.Max(entry.DueMs, now.TimeMs) }, now.TimeMs + Settings.CheckAfterMs, now.Offset);

    private void Add(in ScheduleEntry entry, long nextCheckMs, long sinceOffset)
    {
        if (entry.AwaitsOutcome)
        {
            Held.Add(entry with { TimeMs = entry.IsParked ? long.MaxValue : nextCheckMs });
            ParkedCount += entry.IsParked ? 1 : 0;
        }
        else
        {
            Waiting.Add(entry with { TimeMs = entry.DueMs }, sinceOffset);
        }
    }

    private bool TryRemove(long originalOffset, out ScheduleEntry entry)
    {
        if (Held.TryRemove(originalOffset, out entry))
        {
            ParkedCount -= entry.IsParked ? 1 : 0;
            return true;
        }

        return Waiting.Next.TryRemove(originalOffset, out entry)
            || Waiting.Distant.TryRemove(originalOffset, out entry)
            || Transactions.Entries.TryRemove(originalOffset, out entry);
    }

    private void ApplyAction(ScheduleAction action, UInt128 name, long actionOffset, Moment now)
    {
        var cancels = action is ScheduleAction.Cancel or ScheduleAction.Replace;
        CancelCount += cancels ? 1 : 0;
        EstimatedLiveCount -= action == ScheduleAction.Commit ? 0 : 1;
        ReadOnlySpan<ScheduleEntryIndex> indexes = [Transactions.Entries, Held, Waiting.Next, Waiting.Distant];
        foreach (var index in cancels ? indexes : indexes[..2])
        {
            index.FindByName(name, actionOffset, _matches);
            foreach (var offset in _matches)
            {
                if (!index.TryFind(offset, out var entry) || !(cancels || entry.AwaitsOutcome))
                {
                    continue;
                }

                TryRemove(offset, out _);
                var committed = entry with { Traits = entry.Traits & ScheduleTraits.HasKey, Attempts = 0 };
                if (action == ScheduleAction.Commit && index == Held)
                {
                    AddNew(committed, now);
                }
                else if (action == ScheduleAction.Commit)
                {
                    index.Add(committed);
                }
            }
        }
    }

    private void EndTransaction(long producerId, bool isCommit, Moment now)
    {
        foreach (var record in Transactions.End(producerId))
        {
            if (isCommit && record.Name != 0)
            {
                ApplyAction(record.Action, record.Name, record.Offset, now);
            }

            var hasEntry = Transactions.Entries.TryRemove(record.Offset, out var entry);
            EstimatedLiveCount -= hasEntry && !isCommit ? 1 : 0;
            if (hasEntry && isCommit)
            {
                AddNew(entry, now);
            }
        }
    }

    private bool TryApplyProgress(in StoredRecord record, Moment now)
    {
        var progress = record.Parsed.Progress.Span;
        if (ProgressRecords.TryReadCarry(progress, out var carried) && carried.OriginalOffset < record.Offset)
        {
            // The due time is derived again, so that a change of the default delay also affects copies.
            var dueMs = record.Parsed.Error is null ? record.Parsed.GetDueMs(carried.AppendMs, Settings.DelayMs) : carried.AppendMs;
            var entry = CreateEntry(record, carried.OriginalOffset, Math.Max(dueMs, carried.NotBeforeMs), carried.Traits);
            EstimatedLiveCount += TryRemove(carried.OriginalOffset, out _) ? 0 : 1;
            if (HasWantedName(record.Parsed))
            {
                Add(entry with { Attempts = carried.Attempts }, carried.NextCheckMs, now.Offset);
            }

            CarriedEndOffset = now.Offset + 1;
        }
        else if (ScheduleRelease.TryRead(progress, now.Offset) is { } release)
        {
            BeginRelease(release);
        }
        else if (ProgressRecords.TryReadDone(progress, out var outcome))
        {
            EndRelease(outcome, now);
        }
        else
        {
            return false;
        }

        return true;
    }

    private void BeginRelease(ScheduleRelease release)
    {
        OpenRelease = release;
        if (release.DefaultDelayMs == Settings.DelayMs && release.Offset >= _progressFloor.EndOffset)
        {
            _progressFloor = new ScheduleFloor(release.FirstWaitingKey, release.Offset);
        }

        if (!release.Identity.IsCheck)
        {
            EstimatedLiveCount -= release.Count;
            foreach (var entry in release)
            {
                TryRemove(entry.OriginalOffset, out _);
            }
        }
    }

    private void EndRelease(ReleaseOutcome outcome, Moment now)
    {
        if (OpenRelease is { Identity.IsCheck: true } check && outcome != ReleaseOutcome.Abandoned)
        {
            foreach (var sent in check)
            {
                if (Held.TryFind(sent.OriginalOffset, out var entry) && !entry.IsParked && TryRemove(sent.OriginalOffset, out _))
                {
                    Held.Add(
                        outcome == ReleaseOutcome.Sent
                            ? entry with
                            {
                                TimeMs = now.TimeMs + Settings.CheckIntervalMs,
                                Attempts = (short)(entry.Attempts + 1),
                            }
                            : entry with
                            {
                                Traits = entry.Traits | ScheduleTraits.Undeliverable,
                            }
                    );
                }
            }
        }

        OpenRelease = null;
    }

    /// <summary>The offset and append time of the record or marker that is being applied.</summary>
    private readonly record struct Moment(long Offset, long TimeMs);

    /// <summary>A parsed record, its encoded bytes and its place in the log. Immutable.</summary>
    private readonly ref struct StoredRecord(Record record, ReadOnlySpan<byte> bytes, long offset, int position)
    {
        public readonly ScheduleRecord Parsed = ScheduleRecord.Parse(record);
        public readonly ReadOnlySpan<byte> Bytes = bytes;
        public readonly bool HasKey = record.Key.HasValue;
        public readonly long Offset = offset;
        public readonly int Position = position;
    }
}
