using System.Text;
using Barnabas.Base;
using Barnabas.Protocol.Records;
using Barnabas.Protocol.Schedules;

namespace Barnabas.Client.Administering.Schedules;

/// <summary>
/// Enumerates the entries of one schedule partition by due time, as they were when the first replay began. If more entries wait than fit in
/// memory, it replays the log again for each further range. Owned by one operation, which must dispose it.
/// </summary>
/// <param name="log">The partition.</param>
/// <param name="config">The topic's configuration. Without settings, the defaults are assumed.</param>
/// <param name="filter">The entries to return. Entries of an open release have no name, so the caller must compare names again.</param>
/// <param name="maxWaiting">The most waiting entries in memory.</param>
internal sealed class ScheduleCursor(ScheduleLog log, ScheduleTopicConfig config, ScheduledRecordFilter filter, int maxWaiting)
    : IDisposable
{
    /// <summary>Held and parked entries, and those of the open release. The state does not order them by due time.</summary>
    private readonly PriorityQueue<ScheduleEntry, (long DueMs, long Offset)> _others = new();

    /// <summary>The returned held and parked entries. A commit moves their due time, so a later replay can find them again.</summary>
    private readonly HashSet<long> _returnedHeld = [];

    private ScheduleState? _state;
    private ScheduleKey _returned = new(long.MinValue, long.MinValue);
    private long _start,
        _end,
        _firstEnd;
    private bool _hasAppendTime,
        _hasCreateTime;

    public ScheduleLog Log => log;

    /// <summary>The result of the latest replay, without the waiting entries that were returned.</summary>
    public ScheduleState State => _state!;

    /// <summary>The entry that <see cref="MoveNextAsync"/> found.</summary>
    public ScheduleEntry Current { get; private set; }

    private bool NeedsWaiting => filter.State is null or ScheduledRecordState.Waiting;

    public static ScheduledRecordState GetState(in ScheduleEntry entry) =>
        entry.IsParked ? ScheduledRecordState.Parked
        : entry.AwaitsOutcome ? ScheduledRecordState.Held
        : ScheduledRecordState.Waiting;

    /// <summary>Advances to the next entry. Returns false after the last.</summary>
    /// <exception cref="BarnabasException">The partition cannot be read, or belongs to an ordinary topic.</exception>
    public async ValueTask<bool> MoveNextAsync()
    {
        while (_state is null || !TryMoveNext())
        {
            if (_state is not null && (_state.Waiting.IsComplete || !NeedsWaiting))
            {
                return false;
            }

            await ReplayAsync().ConfigureAwait(false);
        }

        return true;
    }

    public void Dispose() => _state?.Dispose();

    private static ScheduleKey GetKey(in ScheduleEntry entry) => new(entry.DueMs, entry.OriginalOffset);

    private bool TryMoveNext()
    {
        var waiting = State.Waiting;
        while (true)
        {
            if (_others.TryPeek(out var entry, out _) && (!NeedsWaiting || GetKey(entry).IsBefore(waiting.FirstKey)))
            {
                _others.Dequeue();
            }
            else if (NeedsWaiting && waiting.Next.Count > 0)
            {
                entry = waiting.Next.RemoveFirst();
            }
            else
            {
                return false;
            }

            if (
                _returned.IsBefore(GetKey(entry))
                && entry.OriginalOffset < _firstEnd
                && (filter.State ?? GetState(entry)) == GetState(entry)
                && (entry.AwaitsOutcome ? _returnedHeld.Add(entry.OriginalOffset) : !_returnedHeld.Contains(entry.OriginalOffset))
            )
            {
                Current = entry;
                _returned = GetKey(entry);
                return true;
            }
        }
    }

    private async Task ReplayAsync()
    {
        var isFirst = _state is null;
        if (isFirst)
        {
            (_start, _end) = await log.GetRangeAsync().ConfigureAwait(false);
        }

        var next = _state?.Continue(_start)
            ?? new ScheduleState(config.Settings ?? new(""), _start, Random.Shared.NextInt64())
            {
                OnlyName = filter.Name is null ? null : Encoding.UTF8.GetBytes(filter.Name),
            };
        while (!await TryReplayAsync(next).ConfigureAwait(false))
        {
            // The live records of a trimmed range were copied to the end of the log, so the replay also needs a new end.
            (_start, _end) = await log.GetRangeAsync().ConfigureAwait(false);
            next = next.Restart(_start);
        }

        if (config.Error != ErrorCode.None && _hasCreateTime && !_hasAppendTime)
        {
            // The configuration was not readable, but the leader of a schedule topic stamps every batch.
            throw config.CreateNotScheduleError();
        }

        _firstEnd = isFirst ? _end : _firstEnd;
        CollectOthers();
    }

    private Task<bool> TryReplayAsync(ScheduleState empty)
    {
        _state?.Dispose();
        _state = empty;
        _state.Waiting.Limit = NeedsWaiting ? maxWaiting : WaitingRecords.MinLimit;
        return log.TryScanAsync(_start, _end, Apply);
    }

    private long Apply(ReadOnlySpan<byte> batch, in RecordBatchHeader header)
    {
        State.Apply(batch);
        _hasAppendTime |= header.TimestampType == TimestampType.LogAppendTime;
        _hasCreateTime |= header.TimestampType == TimestampType.CreateTime && !header.IsControl;
        return header.NextOffset;
    }

    private void CollectOthers()
    {
        _others.Clear();
        for (var i = 0; i < State.Held.Count; i++)
        {
            Add(State.Held[i]);
        }

        if (State.OpenRelease is { Identity.IsCheck: false } release)
        {
            foreach (var entry in release)
            {
                // The records of a rejected release are parked before the release ends.
                if (!State.TryFind(entry.OriginalOffset, out _))
                {
                    Add(entry);
                }
            }
        }

        void Add(in ScheduleEntry entry) => _others.Enqueue(entry, (entry.DueMs, entry.OriginalOffset));
    }
}
