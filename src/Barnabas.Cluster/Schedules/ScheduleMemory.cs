using Barnabas.Protocol.Schedules;

namespace Barnabas.Cluster.Schedules;

/// <summary>
/// Divides <c>barnabas.schedule.memory.bytes</c> among the schedule states of a broker, counted in entries. A state may use all free
/// memory. When none is left, the states that exceed an equal share drop their later records. Held, parked and uncommitted records are
/// pinned: they are never dropped. Thread-safe.
/// </summary>
/// <param name="getBudgetBytes">Returns the current budget.</param>
public sealed class ScheduleMemory(Func<long> getBudgetBytes)
{
    private long _entries, _pinned;
    private int _accounts;

    /// <summary>Whether new held and transactional records are rejected.</summary>
    internal bool IsHalfPinned => Volatile.Read(ref _pinned) >= Budget / 2;

    /// <summary>Whether transactional actions are rejected too. They are allowed for longer, because they can free pinned memory.</summary>
    internal bool IsFullyPinned => Volatile.Read(ref _pinned) >= Budget;

    private long Budget => Math.Max(WaitingRecords.MinLimit, getBudgetBytes() / ScheduleEntryIndex.BytesPerEntry);

    /// <summary>One state and its share of the budget. Owned by the state's owner, which must dispose it.</summary>
    internal sealed class Account : IDisposable
    {
        private readonly ScheduleMemory _memory;
        private long _entries, _pinned;

        public Account(ScheduleMemory memory, ScheduleState state)
        {
            (_memory, State) = (memory, state);
            Interlocked.Increment(ref memory._accounts);
            Update();
        }

        public ScheduleState State { get; }

        /// <summary>
        /// Whether the state has finished its replay. Until then, its pinned records are not counted as such, because the state that it
        /// will replace has them too.
        /// </summary>
        public bool IsLoaded { get; set; }

        /// <summary>Reports the state's size and applies its new limit. Call it after each batch, and periodically.</summary>
        public void Update()
        {
            Report();
            var (budget, pinned) = (_memory.Budget, Volatile.Read(ref _memory._pinned));
            var free = budget - Volatile.Read(ref _memory._entries);
            var share = (budget - pinned) / Volatile.Read(ref _memory._accounts);
            State.Waiting.Limit = (int)Math.Clamp(Math.Max(share, State.Waiting.Count + free), 0, int.MaxValue / 2);
            Report();
        }

        public void Dispose()
        {
            State.Dispose();
            Report(0, 0);
            Interlocked.Decrement(ref _memory._accounts);
        }

        private void Report()
        {
            var pinned = State.Held.Count + State.Transactions.Count;
            Report(State.Waiting.Count + pinned, IsLoaded ? pinned : 0);
        }

        private void Report(long entries, long pinned)
        {
            if (entries != _entries || pinned != _pinned)
            {
                Interlocked.Add(ref _memory._entries, entries - _entries);
                Interlocked.Add(ref _memory._pinned, pinned - _pinned);
                (_entries, _pinned) = (entries, pinned);
            }
        }
    }
}
