using Barnabas.Cluster.Partitions;
using Barnabas.Cluster.Shares.Delivery;
using Barnabas.Simulation.Checkers;
using Barnabas.Simulation.Clusters;

namespace Barnabas.Simulation.Shares;

/// <summary>When a fetch was sent, and what its broker believed at that moment. Immutable.</summary>
/// <param name="TimeUs">The world's time.</param>
/// <param name="Replica">The broker's replica, or null if it has none.</param>
/// <param name="LeaderEpoch">The epoch in which the broker believed to lead, or null if it did not.</param>
internal readonly record struct FetchOrigin(long TimeUs, Replica? Replica, int? LeaderEpoch);

/// <summary>
/// What the members of a share group have seen of one partition. A deposed leader that has not learned of its successor may still deliver
/// records, so its deliveries are exempt; only its acknowledgements are fenced. Owned by the simulator's thread.
/// </summary>
internal sealed class ShareLedger(WholeClusterWorld world, int partition)
{
    // A broker's clock may run 10% fast.
    private const long SureLockUs = ShareWorld.LockMs * 850L;

    private readonly Dictionary<long, Entry> _entries = [];

    public int ConfirmedCount { get; private set; }

    public FetchOrigin Observe(int node)
    {
        var replica = world.Hosts[node - 1].Node?.Find(world.TopicId, partition);
        return new FetchOrigin(world.Clock.MonotonicUs, replica, replica?.State is { IsLeader: true } state ? state.LeaderEpoch : null);
    }

    public void OnDelivered(ShareMember member, FetchOrigin origin, long offset, short deliveryCount)
    {
        var entry = _entries.TryGetValue(offset, out var known) ? known : _entries[offset] = new Entry();
        Invariant.NoDeliveryAfterAcknowledgement.Require(
            entry.Confirmed is not { } confirmed || origin.TimeUs <= confirmed.TimeUs || origin.LeaderEpoch < confirmed.LeaderEpoch,
            $"{member} receives offset {offset} of partition {partition}, whose acknowledgement was confirmed");
        Invariant.SingleHolder.Require(
            deliveryCount <= ShareWorld.DeliveryLimit, $"offset {offset} of partition {partition} is delivered {deliveryCount} times");

        // The overlap is a violation only if the holder's session was still open, which the holder's next response shows.
        if (entry.Holder is var (holder, held, receivedUs) && holder != member && origin.TimeUs > receivedUs
            && world.Clock.MonotonicUs < held.TimeUs + SureLockUs && held is { LeaderEpoch: not null, Replica: { } replica }
            && origin.Replica == replica && replica.State.LeaderEpoch == held.LeaderEpoch)
        {
            holder.Overlap = $"{member} received offset {offset} of partition {partition} while {holder} held it";
        }

        entry.Holder = (member, origin, world.Clock.MonotonicUs);
        entry.HighestCount = Math.Max(entry.HighestCount, deliveryCount);
        if (deliveryCount > 1)
        {
            world.Faults.Add(ShareWorld.Redelivery);
        }
    }

    /// <summary>Called when a member sends an acknowledgement, or abandons a record if the type is null.</summary>
    public void OnGivenUp(ShareMember member, long offset, AcknowledgeType? type)
    {
        var entry = _entries[offset];
        entry.Holder = entry.Holder?.Member == member ? null : entry.Holder;
        entry.MayBeAccepted |= type is AcknowledgeType.Accept or AcknowledgeType.Gap;
        entry.MayBeRejected |= type is AcknowledgeType.Reject;
    }

    /// <summary>Called when a broker has confirmed an acknowledgement that finishes a record.</summary>
    public void OnConfirmed(long offset)
    {
        ConfirmedCount++;
        _entries[offset].Confirmed ??= (world.Clock.MonotonicUs, world.GetReplicas(partition).Max(replica => replica.State.LeaderEpoch));
    }

    /// <summary>Verifies that each record of the log was finished for a reason, after the stored state says that all are.</summary>
    /// <param name="log">The partition's batches.</param>
    /// <param name="isReadCommitted">Whether aborted records must be withheld.</param>
    /// <param name="letters">The values in the dead-letter topic, or null if the group has none.</param>
    public void VerifyOutcomes(List<LoggedBatch> log, bool isReadCommitted, HashSet<string>? letters)
    {
        var transactions = new TransactionModel();
        log.ForEach(transactions.Add);
        foreach (var batch in log.Where(batch => !batch.IsControl))
        {
            foreach (var (offset, value) in batch.Offsets.Zip(batch.Values))
            {
                var entry = _entries.GetValueOrDefault(offset);
                if (isReadCommitted && transactions.IsAborted(batch))
                {
                    Invariant.TransactionAtomic.Require(
                        entry is null, $"the aborted offset {offset} of partition {partition} was delivered");
                    continue;
                }

                // The responses of the last deliveries before the limit may have been lost.
                Invariant.EveryRecordFinished.Require(
                    entry is { MayBeAccepted: true } or { MayBeRejected: true } or { HighestCount: >= ShareWorld.DeliveryLimit - 2 },
                    $"offset {offset} of partition {partition} is finished after {entry?.HighestCount ?? 0} deliveries and no "
                        + $"acknowledgement");
                Invariant.DeadLetterWritten.Require(
                    letters is null || entry!.MayBeAccepted || letters.Contains(value),
                    $"offset {offset} of partition {partition} has no dead letter");
            }
        }
    }

    /// <summary>The history of one offset. Owned by the ledger.</summary>
    private sealed class Entry
    {
        public (ShareMember Member, FetchOrigin Origin, long ReceivedUs)? Holder { get; set; }

        /// <summary>The time of the first confirmation, and the latest leader epoch then.</summary>
        public (long TimeUs, int LeaderEpoch)? Confirmed { get; set; }

        public short HighestCount { get; set; }

        public bool MayBeAccepted { get; set; }

        public bool MayBeRejected { get; set; }
    }
}
