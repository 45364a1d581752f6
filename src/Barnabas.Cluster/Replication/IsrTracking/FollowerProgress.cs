using Barnabas.Base;
using Barnabas.Base.Loops;
using Barnabas.Cluster.Partitions;
using Barnabas.Cluster.Reading;
using Barnabas.Log.Epochs;

namespace Barnabas.Cluster.Replication.IsrTracking;

/// <summary>
/// The leader's side of replication for one partition: each follower's progress in this leader epoch, and the followers that are about to
/// join the ISR. Owned by the partition's shard.
/// </summary>
internal sealed class FollowerProgress(Replica replica)
{
    // The time after which a follower that has not fetched counts as gone. A live follower gets a response within half a second and fetches
    // again.
    private const long MaxSilenceUs = 1_000_000;

    // Producers must not wait for a whole backlog, so a follower that has fallen behind counts as nearly in sync only for this long.
    private const long MaxNearlyInSyncUs = 2 * MaxSilenceUs;

    // No event reaches a partition when a broker outside its ISR is fenced, so a wait for that broker is reconsidered this often.
    private const long RecheckUs = 100_000;

    // Copy-on-write, so that any thread may read it.
    private Follower[] _followers = [];
    private ActionTimer? _waiting;

    private JoiningFollower[] Joining => replica.Leader.Joining;

    /// <summary>Clears all progress at the start of a leader epoch.</summary>
    public void StartEpoch() => Volatile.Write(ref _followers, []);

    /// <summary>Gives each follower the full time to catch up, because a suspended leader has rejected its fetches.</summary>
    public void ResetLags() => Array.ForEach(_followers, follower => follower.ResetLag());

    /// <summary>
    /// Records a fetch, which confirms that the follower has everything below <paramref name="fetchOffset"/>, unless its log diverges or is
    /// out of range. Call on the shard.
    /// </summary>
    /// <param name="followerId">The follower's node ID.</param>
    /// <param name="leaderEpoch">The current leader epoch that the follower knows.</param>
    /// <param name="fetchOffset">The follower's log end offset.</param>
    /// <param name="lastEpoch">The epoch of the follower's last record, or -1 for an empty log.</param>
    /// <param name="followerStartOffset">The follower's log start offset.</param>
    /// <param name="followerEpoch">The follower's broker epoch, or -1 if unknown.</param>
    public FollowerFetchResult OnFetch(
        int followerId,
        int leaderEpoch,
        long fetchOffset,
        int lastEpoch,
        long followerStartOffset,
        long followerEpoch = -1
    )
    {
        replica.Shard.Loop.CheckOwned();
        var error = replica.CheckLeader(leaderEpoch);
        if (error != ErrorCode.None)
        {
            return new FollowerFetchResult(error, null);
        }

        if (replica.Extensions.MustTruncate)
        {
            // A position in the part that is about to be truncated would later count as progress.
            return new FollowerFetchResult(ErrorCode.NotLeaderOrFollower, null);
        }

        // A leader that was elected in this turn has not published its epoch yet.
        replica.PublishStaged();
        var view = replica.View;
        if (lastEpoch >= 0)
        {
            var end = view.Epochs.GetEndOffset(lastEpoch, view.LogEndOffset);
            if (end.Epoch < 0)
            {
                return new FollowerFetchResult(ErrorCode.OffsetOutOfRange, null);
            }

            if (end.Epoch < lastEpoch || end.StartOffset < fetchOffset)
            {
                return new FollowerFetchResult(ErrorCode.None, end);
            }
        }

        if (PartitionReader.CheckRange(view, fetchOffset) is not ErrorCode.None and var rangeError)
        {
            // The follower may be about to discard its log, so its earlier position must not admit it to the ISR.
            Find(followerId)?.ForgetEnd();
            return new FollowerFetchResult(rangeError, null);
        }

        var isAllDeletedHere = fetchOffset == view.LogStartOffset && followerStartOffset < fetchOffset;
        if (isAllDeletedHere && lastEpoch >= 0 && lastEpoch < view.Epochs.Entries[0].Epoch)
        {
            // The leader has deleted all records of the follower's last epoch, so the logs cannot be compared. Make the follower discard
            // its log, because its producer state may come from uncommitted records.
            return new FollowerFetchResult(ErrorCode.None, new EpochEntry(lastEpoch, followerStartOffset));
        }

        var follower = GetOrAdd(followerId);
        var isEarlier = fetchOffset < follower.End || followerStartOffset < follower.Start || followerEpoch < follower.Epoch;
        follower.OnFetch(followerEpoch, fetchOffset, followerStartOffset, view.LogEndOffset, replica.Shard.Loop.NowUs);
        if (isEarlier)
        {
            // This may be a late request of an abandoned connection. The follower's current session must then apply its position again.
            replica.Watches.Notify(concernsConsumers: false, wakesFollowers: false);
        }

        replica.OnFollowerFetched();
        return new FollowerFetchResult(ErrorCode.None, null);
    }

    /// <summary>
    /// Returns true if the follower has reached both the high watermark and the start of this leader epoch, and may join the ISR. The high
    /// watermark then waits for the follower until the proposal is rejected or the partition epoch changes. Call on the shard.
    /// </summary>
    public bool TryPropose(int followerId)
    {
        replica.Shard.Loop.CheckOwned();
        replica.PublishStaged();
        var end = GetEndOffset(followerId);
        var view = replica.View;
        var epochs = view.Epochs;
        var epochStart = epochs.Latest == replica.State.LeaderEpoch ? epochs.Entries[^1].StartOffset : view.LogEndOffset;
        if (replica.CheckLeader(-1) != ErrorCode.None || end < view.HighWatermark || end < epochStart)
        {
            return false;
        }

        // An incomplete follower sends the end of its gap as its log start offset.
        if (GetStartOffset(followerId) > end)
        {
            return false;
        }

        // As the next leader, a follower that has missed a deletion would act on the deleted records.
        if (replica.State.Config.NeedsDurableLogStart && GetStartOffset(followerId) < view.LogStartOffset)
        {
            return false;
        }

        replica.Leader.Joining = [.. Joining.Where(other => other.Id != followerId), new(followerId, GetBrokerEpoch(followerId))];
        return true;
    }

    /// <summary>
    /// Returns whether a follower's latest recorded fetch had this broker epoch and these offsets, or came from a later process, which may
    /// have lost records. Thread-safe.
    /// </summary>
    public bool HasRecorded((int Id, long Epoch) follower, long startOffset, long endOffset) =>
        Find(follower.Id) is { } found
        && (
            found.Epoch == follower.Epoch
                ? found.Start == startOffset && found.End == endOffset && !found.IsUnconfirmed
                : follower.Epoch >= 0 && follower.Epoch < found.Epoch
        );

    /// <summary>Returns a follower's log end offset, or -1 if unknown.</summary>
    public long GetEndOffset(int followerId) => Find(followerId)?.End ?? -1;

    /// <summary>Returns a follower's log start offset, or -1 if unknown.</summary>
    public long GetStartOffset(int followerId) => Find(followerId)?.Start ?? -1;

    /// <summary>
    /// Returns a follower's log end offset if <paramref name="offset"/> is within its log or at its end; otherwise -1. Thread-safe.
    /// </summary>
    public long GetEndOffsetIfContains(int followerId, long offset) =>
        Find(followerId) is { } follower && follower.End is var end && offset >= follower.Start && offset <= end ? end : -1;

    /// <summary>
    /// Returns the lowest log end offset among the leader, the ISR, and the followers that are joining it or nearly in sync.
    /// </summary>
    public long GetCommittedEnd(int leaderId, long leaderEnd, int[] isr)
    {
        var end = leaderEnd;
        foreach (var id in isr)
        {
            end = id == leaderId ? end : Math.Min(end, GetEndOffset(id));
        }

        foreach (var follower in Joining)
        {
            end = Math.Min(end, GetEndOffset(follower.Id));
        }

        return Math.Min(end, GetNearlyInSyncEnd(end, isr));
    }

    /// <summary>
    /// Returns the ISR with caught-up followers added and lagging followers removed, or null if it is unchanged. From then on, the high
    /// watermark waits for the added followers, as in <see cref="TryPropose"/>. Call on the shard.
    /// </summary>
    public IsrProposal? Propose(int leaderId, int[]? silentFollowers = null)
    {
        var state = replica.State;
        if (!state.IsLeader)
        {
            return null;
        }

        var lagging = GetLagging(leaderId, replica.Shard.MaxLagMs);
        if (silentFollowers is [_, ..] && state.Isr.Except(lagging).Except(silentFollowers).Count() >= state.SafeIsrSize)
        {
            lagging = [.. lagging.Union(state.Isr.Intersect(silentFollowers))];
        }

        foreach (var follower in _followers.Where(each => Array.IndexOf(state.Isr, each.Id) < 0))
        {
            if (CheckEligible(follower) && CheckFetching(follower))
            {
                TryPropose(follower.Id);
            }
        }

        // A follower of an undecided proposal stays even if it has stopped, because only a decision releases the high watermark.
        var staying = state.Isr.Except(lagging).Select(id => (id, GetBrokerEpoch(id)));
        return lagging.Count + Joining.Length == 0
            ? null
            : new IsrProposal(
                state.LeaderEpoch,
                state.PartitionEpoch,
                [.. staying, .. Joining.Select(follower => (follower.Id, GetEpochToPropose(follower)))]
            );
    }

    /// <summary>
    /// Returns the ISR members that have not caught up for longer than <paramref name="maxLagMs"/>. Call on the shard at least twice per
    /// that interval: a follower is recorded only when its position changes, so its lag is measured from the first call that finds it
    /// behind.
    /// </summary>
    public IReadOnlyList<int> GetLagging(int leaderId, long maxLagMs)
    {
        List<int>? lagging = null;
        var nowUs = replica.Shard.Loop.NowUs;
        var end = replica.View.LogEndOffset;
        foreach (var id in replica.State.Isr)
        {
            if (id != leaderId && GetOrAdd(id).IsLagging(end, nowUs, maxLagMs * 1000))
            {
                (lagging ??= []).Add(id);
            }
        }

        return lagging ?? [];
    }

    // Holds the high watermark back for nearly in-sync followers, which would never join the ISR if it advanced before each of their
    // fetches.
    private long GetNearlyInSyncEnd(long end, int[] isr)
    {
        var (least, recheckUs) = (end, 0L);
        var nowUs = replica.Shard.Loop.NowUs;
        foreach (var follower in _followers)
        {
            if (follower.End >= least || Array.IndexOf(isr, follower.Id) >= 0 || !CheckEligible(follower))
            {
                continue;
            }

            var untilUs = follower.GetNearlyInSyncUntilUs(replica.Shard.MaxLagMs * 1000);
            if (nowUs < untilUs)
            {
                (least, recheckUs) = (follower.End, untilUs);
            }
        }

        if (least < end)
        {
            // Recheck later, in case the follower has died and nothing else touches the partition.
            _waiting ??= new ActionTimer(replica.Touch);
            replica.Shard.Loop.Timers.Set(_waiting, Math.Min(recheckUs, nowUs + RecheckUs));
        }

        return least;
    }

    // The fetches of a broker before it was fenced say nothing about the backlog with which it returns, so this discards them.
    private bool CheckEligible(Follower follower)
    {
        var isEligible = replica.Shard.IsEligibleForIsr(follower.Id, follower.Epoch);
        if (!isEligible)
        {
            follower.ResetLag();
        }

        return isEligible;
    }

    // A position does not prove that its follower still fetches, and that of an idle partition is recorded only once. The follower's
    // session therefore applies an old position again with its next fetch, which requests another check.
    private bool CheckFetching(Follower follower)
    {
        if (replica.Shard.Loop.NowUs - follower.LastFetchUs <= Math.Min(MaxNearlyInSyncUs, replica.Shard.MaxLagMs * 1000))
        {
            return true;
        }

        follower.IsUnconfirmed = true;
        replica.Watches.Notify(concernsConsumers: false, wakesFollowers: false);
        return false;
    }

    private Follower GetOrAdd(int followerId)
    {
        if (Find(followerId) is not { } follower)
        {
            follower = new Follower(followerId);
            Volatile.Write(ref _followers, [.. _followers, follower]);
        }

        return follower;
    }

    private Follower? Find(int followerId)
    {
        foreach (var follower in Volatile.Read(ref _followers))
        {
            if (follower.Id == followerId)
            {
                return follower;
            }
        }

        return null;
    }

    // Without a broker epoch, the controller cannot detect that a follower has restarted and lost records since the first attempt. An epoch
    // that no broker has makes it reject the proposal, which releases the high watermark.
    private long GetEpochToPropose(JoiningFollower follower) =>
        follower.BrokerEpoch < 0 && GetEndOffset(follower.Id) < replica.View.HighWatermark ? long.MaxValue : follower.BrokerEpoch;

    private long GetBrokerEpoch(int followerId) => Find(followerId)?.Epoch ?? -1;

    /// <summary>One follower's progress. Owned by the partition's shard; any thread may read its offsets and its epoch.</summary>
    private sealed class Follower(int id)
    {
        private const long NeverUs = long.MinValue / 2;

        private long _end = -1,
            _start = -1,
            _epoch = -1;
        private long _leaderEndOffset = long.MaxValue;
        private long _behindUs;

        // Whether the last fetch reached the end offset that the leader had at the previous fetch of the same process.
        private bool _keepsUp;

        public int Id => id;

        public long End => Volatile.Read(ref _end);

        public long Start => Volatile.Read(ref _start);

        /// <summary>Whether the next fetch must be recorded even if its position is unchanged. Any thread may read it.</summary>
        public bool IsUnconfirmed
        {
            get => Volatile.Read(ref field);
            set => Volatile.Write(ref field, value);
        }

        /// <summary>The time of the last recorded fetch.</summary>
        public long LastFetchUs { get; private set; }

        /// <summary>
        /// When the follower was last caught up. If a fetch reaches the end offset that the leader had at the previous fetch, this is the
        /// time of the previous fetch.
        /// </summary>
        public long CaughtUpUs { get; private set; } = NeverUs;

        /// <summary>The follower's broker epoch, or -1.</summary>
        public long Epoch => Volatile.Read(ref _epoch);

        public void OnFetch(long epoch, long fetchOffset, long start, long leaderEndOffset, long nowUs)
        {
            _keepsUp = epoch == _epoch && fetchOffset >= _leaderEndOffset;
            Volatile.Write(ref _epoch, epoch);
            CaughtUpUs =
                fetchOffset >= leaderEndOffset ? nowUs
                : fetchOffset >= _leaderEndOffset ? Math.Max(CaughtUpUs, LastFetchUs)
                : CaughtUpUs;
            LastFetchUs = nowUs;
            IsUnconfirmed = false;
            _leaderEndOffset = leaderEndOffset;
            Volatile.Write(ref _end, fetchOffset);
            Volatile.Write(ref _start, start);
        }

        public void ForgetEnd() => Volatile.Write(ref _end, -1);

        /// <summary>Discards the earlier fetches as evidence that the follower keeps up or lags.</summary>
        public void ResetLag() => (CaughtUpUs, _leaderEndOffset, _behindUs) = (NeverUs, long.MaxValue, 0);

        public long GetNearlyInSyncUntilUs(long maxLagUs) =>
            Math.Min(LastFetchUs + MaxSilenceUs, CaughtUpUs + (_keepsUp ? maxLagUs : Math.Min(maxLagUs, MaxNearlyInSyncUs)));

        public bool IsLagging(long leaderEndOffset, long nowUs, long maxLagUs)
        {
            if (End >= leaderEndOffset)
            {
                _behindUs = 0;
                return false;
            }

            _behindUs = _behindUs == 0 ? nowUs : _behindUs;
            return nowUs - Math.Max(_behindUs, CaughtUpUs) > maxLagUs;
        }
    }
}

/// <summary>A follower that the leader has proposed for the ISR, with the broker epoch of that proposal. Immutable.</summary>
internal readonly record struct JoiningFollower(int Id, long BrokerEpoch);

/// <summary>An ISR change that a leader proposes. Immutable.</summary>
/// <param name="LeaderEpoch">The leader epoch.</param>
/// <param name="PartitionEpoch">The partition epoch that the proposal is based on.</param>
/// <param name="Isr">The new ISR with broker epochs; -1 for a broker that has not fetched yet.</param>
public sealed record IsrProposal(int LeaderEpoch, int PartitionEpoch, IReadOnlyList<(int Id, long Epoch)> Isr);

/// <summary>The leader's validation of a follower's fetch position.</summary>
/// <param name="Error">None, OFFSET_OUT_OF_RANGE, or an error from <see cref="Replica.CheckLeader"/>.</param>
/// <param name="Diverging">The leader's end offset for the follower's last epoch, if the follower must truncate first.</param>
internal readonly record struct FollowerFetchResult(ErrorCode Error, EpochEntry? Diverging);
