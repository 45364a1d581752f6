using System.Text;
using Barnabas.Base.Loops;
using Barnabas.Cluster.Partitions;
using Barnabas.Protocol.Records;
using Barnabas.Protocol.Schedules;
using Barnabas.Simulation.Checkers;
using Barnabas.Simulation.Faults;

namespace Barnabas.Simulation.Schedules;

/// <summary>What the simulator knows about the leader at the time of an append.</summary>
/// <param name="MaxNowMs">The latest time that the leader may believe.</param>
/// <param name="PeakNowMs">The latest time that the leader may have believed so far.</param>
/// <param name="DefaultDelayMs">The default delay in the leader's configuration.</param>
/// <param name="MinNowMs">The earliest time that the leader may believe.</param>
/// <param name="WallMs">The time of the host's wall clock.</param>
/// <param name="Replica">Identifies the leader's process.</param>
internal sealed record LeaderContext(long MaxNowMs, long PeakNowMs, long DefaultDelayMs, long MinNowMs, long WallMs, Replica Replica)
{
    /// <summary>The largest jump that the leader may distrust.</summary>
    public long DoubtMs => WallMs - MinNowMs > AgeClock.MaxStepMs ? WallMs - MinNowMs + 1 : 0;
}

/// <summary>
/// Replays the whole committed log of one schedule partition without any limit, and checks each decision of the leaders against the
/// result. Shares only the decoding of progress records with the production code. Owned by the simulator's thread.
/// </summary>
/// <param name="partition">The partition's index.</param>
/// <param name="events">Counts the events that a campaign must cover.</param>
internal sealed class ScheduleModel(int partition, FaultCounts events)
{
    // The simulator reads a host's clock at the end of the step in which its leader read it.
    private const long StepMs = 1_000;

    private readonly string _name = $"{ScheduleWorld.Schedule}-{partition}";
    private readonly Dictionary<long, ModelRecord> _all = [];
    private readonly List<ModelRecord> _live = [];
    private readonly List<(long ProducerId, long Offset, TextRecord Record)> _uncommitted = [];
    private int _releasedCount,
        _releaseEpoch;
    private LeaderContext? _context;

    /// <summary>Raised when a record is parked.</summary>
    public event Action<ModelRecord>? Parked;

    /// <summary>All records that are to be delivered or ever were, by original offset.</summary>
    public IReadOnlyDictionary<long, ModelRecord> All => _all;

    /// <summary>The records that are not yet released or dropped, by original offset.</summary>
    public IReadOnlyList<ModelRecord> Live => _live;

    /// <summary>The release that has no outcome yet, or null.</summary>
    public ScheduleRelease? OpenRelease { get; private set; }

    /// <summary>The first offset of the oldest open transaction, or <see cref="long.MaxValue"/>.</summary>
    public long FirstUncommittedOffset => _uncommitted.Count > 0 ? _uncommitted[0].Offset : long.MaxValue;

    /// <summary>Whether each transactional record was committed, by its serial number.</summary>
    public Dictionary<string, bool> Outcomes { get; } = [];

    /// <summary>Returns the waiting records in the order in which they must be released.</summary>
    public List<ModelRecord> GetWaiting(long defaultDelayMs) =>
        [
            .. _live
                .Where(record => record is { Stage: RecordStage.Waiting, IsUncommitted: false })
                .OrderBy(record => record.GetDueMs(defaultDelayMs)),
        ];

    /// <summary>Applies the next batch. The context is null if the leader crashed during the append.</summary>
    public void Apply(in RecordBatchHeader header, List<TextRecord> records, LeaderContext? context)
    {
        var (offset, nowMs) = (header.BaseOffset, header.MaxTimestamp);
        _context = context;
        Invariant.NeverEarly.Require(
            context is null || nowMs <= context.WallMs + 1,
            $"{_name}: batch {offset} has the time {nowMs}, but its leader's clock shows {context?.WallMs}"
        );
        foreach (var record in records)
        {
            if (header.IsControl)
            {
                // The second half of a marker's key is its type.
                EndTransaction(header.ProducerId, isCommit: record.Key![3] == 1, nowMs);
            }
            else if (record[ScheduleHeaders.Journal] is { } journal)
            {
                ApplyJournal(Encoding.Latin1.GetBytes(journal), record, offset, header, context);
            }
            else
            {
                ApplyProduced(record, offset, header);
            }

            _live.RemoveAll(each => each.Stage >= RecordStage.Released);
            offset++;
        }
    }

    private void ApplyProduced(TextRecord content, long offset, in RecordBatchHeader header)
    {
        var (action, nowMs) = (content[ScheduleHeaders.Action], header.MaxTimestamp);
        if (header.IsTransactional)
        {
            _uncommitted.Add((header.ProducerId, offset, content));
        }
        else
        {
            ApplyAction(content, offset, nowMs);
        }

        if (action is null or ScheduleHeaders.Replace or ScheduleHeaders.Hold)
        {
            _live.Add(
                _all[offset] = new ModelRecord(offset, content, nowMs)
                {
                    Stage = action == ScheduleHeaders.Hold ? RecordStage.Held : RecordStage.Waiting,
                    IsUncommitted = header.IsTransactional,
                    Appender = _context,
                    DoubtMs = _context?.DoubtMs ?? 0,
                    NextCheckMs = nowMs + ScheduleWorld.Settings.CheckAfterMs,
                }
            );
        }
    }

    private void ApplyAction(TextRecord action, long offset, long nowMs)
    {
        var named = action[ScheduleHeaders.Id] ?? action.Key;
        foreach (var record in _live.Where(record => record.Offset < offset && record.Name == named))
        {
            switch (action[ScheduleHeaders.Action], record.Stage)
            {
                case (ScheduleHeaders.Cancel or ScheduleHeaders.Replace, RecordStage.Waiting or RecordStage.Held or RecordStage.Parked):
                case (ScheduleHeaders.Rollback, RecordStage.Held or RecordStage.Parked):
                    events.Add(ScheduleEvents.Cancelled);
                    record.Stage = RecordStage.Dropped;
                    break;
                case (ScheduleHeaders.Commit, RecordStage.Held or RecordStage.Parked):
                    events.Add(record.Stage == RecordStage.Held ? ScheduleEvents.Committed : ScheduleEvents.Unparked);
                    (record.Stage, record.Attempts) = (RecordStage.Waiting, 0);
                    AddDoubt(record);
                    record.NotBeforeMs = record.IsUncommitted ? record.NotBeforeMs : Math.Max(record.NotBeforeMs, nowMs);
                    break;
            }
        }
    }

    private void EndTransaction(long producerId, bool isCommit, long nowMs)
    {
        foreach (var (_, offset, content) in _uncommitted.Where(each => each.ProducerId == producerId))
        {
            Outcomes[content[ScheduleWorkload.Serial]!] = isCommit;
            if (isCommit)
            {
                ApplyAction(content, offset, nowMs);
            }

            if (_all.TryGetValue(offset, out var record))
            {
                record.IsUncommitted = false;
                AddDoubt(record);
                record.NotBeforeMs = Math.Max(record.NotBeforeMs, nowMs);
                record.NextCheckMs = nowMs + ScheduleWorld.Settings.CheckAfterMs;
                if (!isCommit)
                {
                    events.Add(ScheduleEvents.Aborted);
                    record.Stage = RecordStage.Aborted;
                }
            }
        }

        _uncommitted.RemoveAll(each => each.ProducerId == producerId);
    }

    private void ApplyJournal(byte[] journal, TextRecord record, long offset, in RecordBatchHeader header, LeaderContext? context)
    {
        if (ProgressRecords.TryReadCarry(journal, out var carried))
        {
            ApplyCarry(carried, record.Without(ScheduleHeaders.Journal), offset, context);
        }
        else if (ProgressRecords.TryReadDone(journal, out var outcome))
        {
            EndRelease(outcome, offset, header);
        }
        else
        {
            Invariant.ReleasedOnce.Require(
                OpenRelease is null,
                $"{_name}: release {offset} begins before release {OpenRelease?.Offset} ends"
            );
            (OpenRelease, _releaseEpoch) = (ScheduleRelease.TryRead(journal, offset)!, header.PartitionLeaderEpoch);
            if (OpenRelease.Identity.IsCheck)
            {
                BeginChecks(OpenRelease, context);
            }
            else
            {
                BeginRelease(OpenRelease, context);
            }
        }
    }

    private void BeginRelease(ScheduleRelease release, LeaderContext? context)
    {
        var delayMs = context?.DefaultDelayMs ?? release.DefaultDelayMs;
        var waiting = GetWaiting(delayMs);
        foreach (var entry in release)
        {
            var record = Find(entry.OriginalOffset, release.Offset, RecordStage.Waiting);
            var (dueMs, storedMs) = (entry.DueMs, record.GetDueMs(delayMs));
            Invariant.NeverEarly.Require(
                record.Matches(dueMs, storedMs) && !(context?.MaxNowMs < dueMs),
                $"{_name}: release {release.Offset} at {context?.MaxNowMs} lists {record} as due at {dueMs}; it is due at {storedMs}"
            );
            RequireFullDelay(record, release, context);
            RequireDecided(record, release);

            // A record that the target rejects may still be waiting to be parked.
            var skipped = waiting
                .TakeWhile(other => new ScheduleKey(other.GetDueMs(delayMs), other.Offset).IsBefore(new ScheduleKey(dueMs, record.Offset)))
                .FirstOrDefault(other => other is { Stage: RecordStage.Waiting, IsLarge: false } && !GetUndecidedActions(other).Any());
            Invariant.ReleaseOrder.Require(
                skipped is null,
                $"{_name}: release {release.Offset} lists {record}, due at {dueMs}, before {skipped}, due at {skipped?.GetDueMs(delayMs)}"
            );
            (record.Stage, record.ReleaseNumber, record.ReleasedDueMs) = (RecordStage.Releasing, _releasedCount++, dueMs);
        }
    }

    private void BeginChecks(ScheduleRelease release, LeaderContext? context)
    {
        foreach (var entry in release)
        {
            var record = Find(entry.OriginalOffset, release.Offset, RecordStage.Held);
            RequireDecided(record, release);
            Invariant.ChecksCounted.Require(
                entry.Attempts == record.Attempts
                    && record.Attempts < ScheduleWorld.Settings.CheckAttempts
                    && !(context?.MaxNowMs < record.NextCheckMs - record.DoubtMs),
                $"{_name}: release {release.Offset} at {context?.MaxNowMs} has check {entry.Attempts + 1} of {record}, "
                    + $"but check {record.Attempts + 1} is due at {record.NextCheckMs}"
            );
            record.LastCheck = (record.Attempts + 1, record.LastCheck.Stored);
        }
    }

    // A clock correction never shortens a delay, whichever time the leaders stored. The delay has passed on the wall clock, or on the clock
    // that one process believed from the append to the release.
    private void RequireFullDelay(ModelRecord record, ScheduleRelease release, LeaderContext? context)
    {
        if (context is not null && record.Appender is { } appender)
        {
            var appendMs = appender.Replica == context.Replica ? appender.MinNowMs : appender.WallMs;
            Invariant.NeverEarly.Require(
                context.MaxNowMs + StepMs >= record.GetRequestedMs(appendMs, context.DefaultDelayMs),
                $"{_name}: release {release.Offset} at {context.MaxNowMs} lists {record}, but the clock showed {appendMs} at its append"
            );
        }
    }

    private void AddDoubt(ModelRecord record) => record.DoubtMs = Math.Max(record.DoubtMs, _context?.DoubtMs ?? 0);

    // A cancel whose commit succeeded before the due time wins. The producer learns of the commit before the marker is written, so a
    // leader that acts on a record while the marker is missing breaks that promise whenever the marker is late.
    private void RequireDecided(ModelRecord record, ScheduleRelease release)
    {
        var action = GetUndecidedActions(record).FirstOrDefault(each => each.Offset > record.Offset);
        Invariant.LogOrderDecides.Require(
            action.Record is null,
            $"{_name}: release {release.Offset} lists {record}, but the commit of {action.Record} at {action.Offset} may have succeeded"
        );
    }

    private IEnumerable<(long Offset, TextRecord Record)> GetUndecidedActions(ModelRecord record) =>
        _uncommitted
            .Where(each =>
                each.Record[ScheduleHeaders.Action] is not (null or ScheduleHeaders.Hold)
                && (each.Record[ScheduleHeaders.Id] ?? each.Record.Key) == record.Name
            )
            .Select(each => (each.Offset, each.Record));

    private void EndRelease(ReleaseOutcome outcome, long offset, in RecordBatchHeader header)
    {
        Invariant.ReleasedOnce.Require(OpenRelease is not null, $"{_name}: record {offset} ends a release, but none is open");
        if (header.PartitionLeaderEpoch != _releaseEpoch)
        {
            events.Add(ScheduleEvents.Resent);
        }

        foreach (var entry in OpenRelease!)
        {
            var record = _all[entry.OriginalOffset];
            if (!OpenRelease.Identity.IsCheck)
            {
                Invariant.ReleasedOnce.Require(
                    outcome == ReleaseOutcome.Sent
                        ? record is { IsDelivered: true, Stage: RecordStage.Releasing }
                        : record.Stage != RecordStage.Releasing,
                    $"{_name}: release {OpenRelease.Offset} ends as {outcome}, but {record} is neither delivered nor parked"
                );
                if (record.Stage == RecordStage.Releasing)
                {
                    events.Add(ScheduleEvents.Released);
                    record.Stage = RecordStage.Released;
                }
            }
            else if (outcome == ReleaseOutcome.Abandoned)
            {
                record.AbandonedChecks++;
            }
            else if (record.Stage == RecordStage.Held)
            {
                // The check topic accepts every record of the workload.
                Invariant.ChecksCounted.Require(
                    outcome == ReleaseOutcome.Sent && record.LastCheck.Stored == record.Attempts + 1,
                    $"{_name}: check {record.Attempts + 1} of {record} ends as {outcome}; the topic has check {record.LastCheck.Stored}"
                );
                events.Add(ScheduleEvents.Checked);
                AddDoubt(record);
                (record.Attempts, record.NextCheckMs) = (record.Attempts + 1, header.MaxTimestamp + ScheduleWorld.Settings.CheckIntervalMs);
            }
        }

        OpenRelease = null;
    }

    private void ApplyCarry(in CarriedRecord carried, TextRecord copy, long offset, LeaderContext? context)
    {
        var stage =
            (carried.Traits & ScheduleTraits.Parked) != 0 ? RecordStage.Parked
            : (carried.Traits & ScheduleTraits.Held) != 0 ? RecordStage.Held
            : RecordStage.Waiting;
        var record = Find(carried.OriginalOffset, offset, stage == RecordStage.Parked ? null : stage);
        var isParking = stage != record.Stage;
        if (isParking && record.Name is null)
        {
            record.Content = record.Content.With(ScheduleHeaders.Id, $"parked-{partition}-{record.Offset}");
        }

        var dueMs = record.GetDueMs(context?.DefaultDelayMs ?? 0);
        ApplyCorrection(record, carried.AppendMs, offset, context);
        record.NotBeforeMs = carried.NotBeforeMs;
        Invariant.ReleasedOnce.Require(
            copy.IsSame(record.Content)
                && (context is null || record.Matches(record.GetDueMs(context.DefaultDelayMs), dueMs))
                && (
                    stage != RecordStage.Held
                    || (carried.Attempts == record.Attempts && record.Matches(carried.NextCheckMs, record.NextCheckMs))
                ),
            $"{_name}: copy {offset} is {copy} with {carried}, but the original is {record}, due at {dueMs}, check {record.Attempts}"
        );
        record.NextCheckMs = stage == RecordStage.Held ? carried.NextCheckMs : record.NextCheckMs;
        if (isParking)
        {
            // The clock may jump back between the decision to park a record and the append of its copy.
            VerifyParking(record, offset, context?.PeakNowMs ?? long.MaxValue);
        }
        else
        {
            events.Add(ScheduleEvents.Carried);
        }

        (record.Stage, record.PreviousLocation, record.Location, record.Attempts) = (stage, record.Location, offset, carried.Attempts);
        if (isParking)
        {
            Parked?.Invoke(record);
        }
    }

    // Only the leader that distrusted a jump may remove it from a stored time, and only after its clock has gone back.
    private void ApplyCorrection(ModelRecord record, long appendMs, long offset, LeaderContext? context)
    {
        if (appendMs == record.AppendMs)
        {
            return;
        }

        Invariant.NeverEarly.Require(
            record.Matches(appendMs, record.AppendMs)
                && (context is null || (context.Replica == record.Appender?.Replica && context.WallMs <= context.MaxNowMs + 1)),
            $"{_name}: copy {offset} at {context?.WallMs} changes the append time of {record} to {appendMs}"
        );
        record.AppendMs = appendMs;
        record.Appender = null;
    }

    private void VerifyParking(ModelRecord record, long offset, long nowMs)
    {
        if (record.Stage == RecordStage.Held)
        {
            events.Add(ScheduleEvents.ParkedUnresolved);
            Invariant.ChecksCounted.Require(
                record.Attempts == ScheduleWorld.Settings.CheckAttempts && nowMs >= record.NextCheckMs - record.DoubtMs,
                $"{_name}: copy {offset} at {nowMs} parks {record}, with {record.Attempts} checks and time until {record.NextCheckMs}"
            );
        }
        else
        {
            events.Add(ScheduleEvents.ParkedRefused);
            Invariant.ReleasedOnce.Require(!record.IsDelivered, $"{_name}: copy {offset} parks {record}, which the target has stored");
            Invariant.ReleasedOnce.Require(
                record.IsLarge || record.Stage == RecordStage.Releasing,
                $"{_name}: copy {offset} parks {record}, which the target accepts"
            );
        }
    }

    // A null stage stands for any live record.
    private ModelRecord Find(long originalOffset, long journalOffset, RecordStage? stage)
    {
        var record = _all.GetValueOrDefault(originalOffset);
        (record?.Stage == RecordStage.Released ? Invariant.ReleasedOnce : Invariant.LogOrderDecides).Require(
            record is { IsUncommitted: false, Stage: < RecordStage.Released } && (stage is null || record.Stage == stage),
            $"{_name}: progress record {journalOffset} treats offset {originalOffset} as {stage?.ToString() ?? "live"}, but it is {record}"
        );
        return record!;
    }
}
