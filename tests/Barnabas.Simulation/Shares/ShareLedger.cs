using Barnabas.Cluster.Partitions;
using Barnabas.Cluster.Shares.Delivery;
using Barnabas.Simulation.Checkers;
using Barnabas.Simulation.Clusters;
using Barnabas.Simulation.Features;
using Barnabas.Simulation.Features.Logs;

namespace Barnabas.Simulation.Shares;

/// <summary>When a fetch was sent, and what its broker believed at that moment. Immutable.</summary>
/// <param name="TimeUs">The world's time.</param>
/// <param name="Replica">The broker's replica, or null if it has none.</param>
/// <param name="LeaderEpoch">The epoch in which the broker believed to lead, or null if it did not.</param>
internal readonly record struct FetchOrigin(long TimeUs, Replica? Replica, int? LeaderEpoch)
{
    public int? Suspensions { get; } = Replica?.Suspensions;
}

/// <summary>
/// What the members of a share group have seen of one partition. A deposed leader that has not learned of its successor may still deliver
/// records, so its deliveries are exempt; only its acknowledgements are fenced. Owned by the simulator's thread.
/// </summary>
/// <param name="world">The cluster.</param>
/// <param name="partition">The partition of the main topic.</param>
/// <param name="log">The partition's records.</param>
/// <param name="origin">The same group's ledger in the cluster that this one mirrors, or null.</param>
internal sealed class ShareLedger(WholeClusterWorld world, int partition, PartitionLedger log, ShareLedger? origin)
{
    // A broker's clock may run 10% fast.
    private const long SureLockUs = ShareWorkload.LockMs * 850L;

    private readonly Dictionary<long, Entry> _entries = [];

    public int ConfirmedCount { get; private set; }

    public PartitionLedger Log => log;

    public FetchOrigin Observe(int node)
    {
        var replica = world.Hosts[node - 1].Node?.Find(world.TopicId, partition);
        return new FetchOrigin(world.Clock.MonotonicUs, replica, replica?.State is { IsLeader: true } state ? state.LeaderEpoch : null);
    }

    public void OnDelivered(ShareMember member, FetchOrigin fetch, long offset, short deliveryCount, bool hasRecord)
    {
        var entry = _entries.TryGetValue(offset, out var known) ? known : _entries[offset] = new Entry();
        Invariant.NoDeliveryAfterAcknowledgement.Require(
            entry.Confirmed is not { } confirmed || fetch.TimeUs <= confirmed.TimeUs || fetch.LeaderEpoch < confirmed.LeaderEpoch,
            $"{member} receives offset {offset} of partition {partition}, whose acknowledgement was confirmed"
        );
        Invariant.SingleHolder.Require(
            deliveryCount <= ShareWorkload.DeliveryLimit,
            $"offset {offset} of partition {partition} is delivered {deliveryCount} times"
        );

        // The overlap is a violation only if the holder's session was still open, which the holder's next response shows. A
        // move or a rewind suspends the replica, which ends its locks like a change of the leader.
        if (
            entry.Holder is var (holder, held, receivedUs)
            && holder != member
            && fetch.TimeUs > receivedUs
            && world.Clock.MonotonicUs < held.TimeUs + SureLockUs
            && held is { LeaderEpoch: not null, Replica: { } replica }
            && fetch.Replica == replica
            && replica.Failure is null
            && replica.Suspensions == held.Suspensions
            && replica.State.LeaderEpoch == held.LeaderEpoch
        )
        {
            holder.Overlap = $"{member} received offset {offset} of partition {partition} while {holder} held it";
        }

        entry.Holder = (member, fetch, world.Clock.MonotonicUs);
        entry.WasShown |= hasRecord;
        entry.HighestCount = Math.Max(entry.HighestCount, deliveryCount);
        if (deliveryCount > 1)
        {
            world.Faults.Add(ShareWorkload.Redelivery);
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
        log.Used |= Feature.ShareGroups;

        // A response can arrive while all nodes are down. No deposed leader is left then.
        _entries[offset].Confirmed ??= (
            world.Clock.MonotonicUs,
            world.GetReplicas(partition).Max(replica => (int?)replica.State.LeaderEpoch) ?? 0
        );
    }

    /// <summary>Verifies that each record of the log was finished for a reason, after the stored state says that all are.</summary>
    /// <param name="isReadCommitted">Whether aborted records must be withheld.</param>
    /// <param name="letters">The values in the dead-letter topic, or null if the group has none.</param>
    public void VerifyOutcomes(bool isReadCommitted, HashSet<string?>? letters)
    {
        foreach (var (offset, record, isCommitted) in log.Records)
        {
            var entry = _entries.GetValueOrDefault(offset);
            if (isReadCommitted && isCommitted == false)
            {
                Invariant.TransactionAtomic.Require(entry?.WasShown != true, $"the aborted offset {offset} of {log} was delivered");
                continue;
            }

            Invariant.EveryRecordFinished.Require(
                MayBeFinished(offset) || (offset < log.MirroredEnd && origin!.MayBeFinished(offset)),
                $"offset {offset} of {log} is finished after {entry?.HighestCount ?? 0} deliveries and no acknowledgement"
            );
            Invariant.DeadLetterWritten.Require(
                letters is null || log.MayBeGone(offset) || entry!.MayBeAccepted || letters.Contains(record.Value),
                $"offset {offset} of {log} has no dead letter"
            );
        }
    }

    /// <summary>Verifies that a promoted group has repeated no record below the start offset that it had in the source.</summary>
    public void VerifyContinuedAt(long startOffset)
    {
        var repeated = _entries.Keys.Where(offset => offset < Math.Min(startOffset, log.MirroredEnd));
        Invariant.PromotionComplete.Require(
            !repeated.Any(),
            $"the share group was at {startOffset} in the source, but receives offset {repeated.First()} of {log}"
        );
    }

    // The responses of the last deliveries before the limit may have been lost.
    private bool MayBeFinished(long offset) =>
        log.MayBeGone(offset)
        || _entries.GetValueOrDefault(offset)
            is { MayBeAccepted: true }
                or { MayBeRejected: true }
                or { HighestCount: >= ShareWorkload.DeliveryLimit - 2 };

    /// <summary>The history of one offset. Owned by the ledger.</summary>
    private sealed class Entry
    {
        public (ShareMember Member, FetchOrigin Origin, long ReceivedUs)? Holder { get; set; }

        /// <summary>The time of the first confirmation, and the latest leader epoch then.</summary>
        public (long TimeUs, int LeaderEpoch)? Confirmed { get; set; }

        public short HighestCount { get; set; }

        /// <summary>Whether a response had the record. An acquired range can include offsets that compaction has emptied.</summary>
        public bool WasShown { get; set; }

        public bool MayBeAccepted { get; set; }

        public bool MayBeRejected { get; set; }
    }
}
