using Barnabas.Protocol.Schedules;

namespace Barnabas.Cluster.Schedules;

/// <summary>
/// Divides <c>barnabas.schedule.memory.bytes</c> among the schedule states of a broker, counted in entries. A state may use all free
/// memory. When none is left, the states that exceed an equal share drop their later records. Held, parked and uncommitted records are
/// pinned: they are never dropped. Half of the budget is always available to waiting records. Thread-safe.
/// </summary>
/// <param name="getBudgetBytes">Returns the current budget.</param>
public sealed class ScheduleMemory(Func<long> getBudgetBytes)
{
    private long _waiting,
        _pinned,
        _replayPinned;
    private int _accounts;

    /// <summary>Whether new held and transactional records are rejected.</summary>
    internal bool IsHalfPinned => Volatile.Read(ref _pinned) >= Budget / 2;

    /// <summary>Whether transactional actions are rejected too. They are allowed for longer, because they can free pinned memory.</summary>
    internal bool IsFullyPinned => Volatile.Read(ref _pinned) >= Budget;

    /// <summary>
    /// Returns whether a partition may park another waiting record. Parking stops at a quarter of the budget, which leaves room for the
    /// held records of other topics. Every partition may park a few records.
    /// </summary>
    internal bool CanPark(int parkedInPartition, int aboutToPark) =>
        parkedInPartition + aboutToPark < ScheduleState.GuaranteedParkedCount || Volatile.Read(ref _pinned) + aboutToPark < Budget / 4;

    private long Budget => Math.Max(WaitingRecords.MinLimit, getBudgetBytes() / ScheduleEntryIndex.BytesPerEntry);

    /// <summary>One state and its share of the budget. Owned by the state's owner, which must dispose it.</summary>
    internal sealed class Account : IDisposable
    {
        private readonly ScheduleMemory _memory;
        private long _waiting,
            _pinned,
            _replayPinned;

        public Account(ScheduleMemory memory, ScheduleState state)
        {
            _memory = memory;
            State = state;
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
            var budget = _memory.Budget;
            var pinned = Volatile.Read(ref _memory._pinned) + Volatile.Read(ref _memory._replayPinned);
            var waitingBudget = Math.Max(budget / 2, budget - pinned);
            var free = waitingBudget - Volatile.Read(ref _memory._waiting);
            var share = waitingBudget / Volatile.Read(ref _memory._accounts);
            State.Waiting.Limit = (int)Math.Clamp(Math.Max(share, State.Waiting.Count + free), 0, int.MaxValue / 2);
            Report();
        }

        public void Dispose()
        {
            State.Dispose();
            Report(0, 0, 0);
            Interlocked.Decrement(ref _memory._accounts);
        }

        private void Report()
        {
            var pinned = State.Held.Count + State.Transactions.Count;
            Report(State.Waiting.Count, IsLoaded ? pinned : 0, IsLoaded ? 0 : pinned);
        }

        private void Report(long waiting, long pinned, long replayPinned)
        {
            Report(ref _memory._waiting, ref _waiting, waiting);
            Report(ref _memory._pinned, ref _pinned, pinned);
            Report(ref _memory._replayPinned, ref _replayPinned, replayPinned);
        }

        private static void Report(ref long total, ref long reported, long current)
        {
            if (current != reported)
            {
                Interlocked.Add(ref total, current - reported);
                reported = current;
            }
        }
    }
}
