using Barnabas.Base;
using Barnabas.Base.Loops;
using Barnabas.Cluster.Partitions;
using Barnabas.Log.Epochs;

namespace Barnabas.Cluster.Replication;

/// <summary>
/// The leader's side of a partition with several replicas: how far the followers have come in this leader epoch, and which of them are
/// about to join those in sync. Owned by the partition's shard.
/// </summary>
internal sealed class FollowerProgress(Replica replica)
{
    // Who asks is answered within half a second, and asks again.
    private const long SilentUsMax = 1_000_000;

    // Replaced as a whole, so that any thread may look into it.
    private Follower[] _followers = [];
    private readonly HashSet<int> _joining = [];
    private ActionTimer? _waiting;

    /// <summary>Another leader epoch has begun: nothing is known of anybody.</summary>
    public void StartEpoch()
    {
        Volatile.Write(ref _followers, []);
        _joining.Clear();
    }

    /// <summary>The metadata has answered what was proposed to it, with a yes or a no.</summary>
    public void EndJoining() => _joining.Clear();

    /// <summary>
    /// A follower asks for what lies from <paramref name="fetchOffset"/> on, which says that it has all below. Counts that, unless the
    /// follower's log parts from this one, or lies outside of it. In a turn of the shard.
    /// </summary>
    /// <param name="followerId">Node id of a replica of this partition.</param>
    /// <param name="leaderEpoch">The epoch in which the follower follows.</param>
    /// <param name="fetchOffset">Its log end.</param>
    /// <param name="lastEpoch">The epoch of its last record, or -1 for an empty log.</param>
    /// <param name="followersStart">Its log start.</param>
    /// <param name="followerEpoch">The epoch of the follower's start, by which the controller knows it; -1 for any.</param>
    public FollowerAnswer Fetches(
        int followerId, int leaderEpoch, long fetchOffset, int lastEpoch, long followersStart, long followerEpoch = -1)
    {
        replica.Shard.Loop.CheckOwned();
        var error = replica.CheckLeader(leaderEpoch);
        if (error != ErrorCode.None)
        {
            return new FollowerAnswer(error, null);
        }

        // A leader that has become one in this very turn does not show its epoch yet.
        replica.PublishStaged();
        var view = replica.View;
        if (lastEpoch >= 0)
        {
            var end = view.Epochs.EndOffsetFor(lastEpoch, view.LogEndOffset);
            if (end.Epoch < 0)
            {
                return new FollowerAnswer(ErrorCode.OffsetOutOfRange, null);
            }

            if (end.Epoch < lastEpoch || end.StartOffset < fetchOffset)
            {
                return new FollowerAnswer(ErrorCode.None, end);
            }
        }

        if (fetchOffset < view.LogStartOffset || fetchOffset > view.LogEndOffset)
        {
            return new FollowerAnswer(ErrorCode.OffsetOutOfRange, null);
        }

        var isAllDeletedHere = fetchOffset == view.LogStartOffset && followersStart < fetchOffset;
        if (isAllDeletedHere && lastEpoch >= 0 && lastEpoch < view.Epochs.Entries[0].Epoch)
        {
            // The word of its epochs was deleted too: nobody can tell whether it is the same, and what the follower remembers of producers
            // may never have been committed.
            return new FollowerAnswer(ErrorCode.None, new EpochEntry(lastEpoch, followersStart));
        }

        Of(followerId).Asks(followerEpoch, fetchOffset, followersStart, view.LogEndOffset, replica.Shard.Loop.NowUs);
        replica.Touch();
        return new FollowerAnswer(ErrorCode.None, null);
    }

    /// <summary>
    /// True when a follower has all that is committed and all from before this leader's epoch, so that it may be proposed for the replicas
    /// in sync. From then on the high watermark waits for it too, until the metadata answers with another partition epoch, which a refusal
    /// has to bring as well. In a turn of the shard.
    /// </summary>
    public bool TryPropose(int followerId)
    {
        replica.Shard.Loop.CheckOwned();
        replica.PublishStaged();
        var end = EndOf(followerId);
        var view = replica.View;
        var epochs = view.Epochs;
        var epochStart = epochs.Latest == replica.State.LeaderEpoch ? epochs.Entries[^1].StartOffset : view.LogEndOffset;
        if (replica.CheckLeader(-1) != ErrorCode.None || end < view.HighWatermark || end < epochStart)
        {
            return false;
        }

        _joining.Add(followerId);
        return true;
    }

    /// <summary>Where a follower's log begins, or -1 while nothing is known.</summary>
    public long StartOf(int followerId) => Find(followerId)?.Start ?? -1;

    /// <summary>Where a follower's log ends, if it has an offset or ends there; else -1. Any thread.</summary>
    public long EndOfOneWith(int followerId, long offset) =>
        Find(followerId) is { } follower && follower.End is var end && offset >= follower.Start && offset <= end ? end : -1;

    /// <summary>The offset below which every replica in sync, and every one that is about to be, has everything.</summary>
    /// <param name="leaderId">This node.</param>
    /// <param name="leaderEnd">What this node has.</param>
    /// <param name="inSyncReplicas">What the metadata says.</param>
    public long CommittedEnd(int leaderId, long leaderEnd, int[] inSyncReplicas)
    {
        var end = leaderEnd;
        foreach (var id in inSyncReplicas)
        {
            end = id == leaderId ? end : Math.Min(end, EndOf(id));
        }

        foreach (var id in _joining)
        {
            end = Math.Min(end, EndOf(id));
        }

        return Math.Min(end, EndOfOthers(end, inSyncReplicas));
    }

    /// <summary>
    /// What the metadata should say of the replicas in sync, with who has caught up and without who lags; null where it says so. Who is about to
    /// join counts from now on, as in <see cref="TryPropose"/>. In a turn of the shard.
    /// </summary>
    public InSyncProposal? Propose(int leaderId, Func<int, long, bool> mayJoin)
    {
        var state = replica.State;
        if (!state.IsLeader || replica.Failure is not null)
        {
            return null;
        }

        var lagging = Lagging(leaderId, replica.Shard.LagMsMax);
        var joining = _followers
            .Where(follower => Array.IndexOf(state.InSyncReplicas, follower.Id) < 0 && mayJoin(follower.Id, follower.Epoch) && TryPropose(follower.Id))
            .Select(follower => follower.Id).ToList();
        return lagging.Count + joining.Count == 0 ? null : new InSyncProposal(
            state.LeaderEpoch,
            state.PartitionEpoch,
            [.. state.InSyncReplicas.Except(lagging).Concat(joining).Select(id => (id, EpochOf(id)))]);
    }

    /// <summary>
    /// Those in sync that were not seen to have everything for longer than <paramref name="lagMsMax"/>. To be asked at least twice in that
    /// time: who has everything tells nothing, and may be behind since a moment ago. In a turn of the shard.
    /// </summary>
    public IReadOnlyList<int> Lagging(int leaderId, long lagMsMax)
    {
        List<int>? lagging = null;
        var (nowUs, end) = (replica.Shard.Loop.NowUs, replica.View.LogEndOffset);
        foreach (var id in replica.State.InSyncReplicas)
        {
            if (id != leaderId && Of(id).IsLagging(end, nowUs, lagMsMax * 1000))
            {
                (lagging ??= []).Add(id);
            }
        }

        return lagging ?? [];
    }

    // Who is nearly in sync would never be, if more were committed before each of its steps.
    private long EndOfOthers(long end, int[] inSyncReplicas)
    {
        var least = end;
        var nowUs = replica.Shard.Loop.NowUs;
        foreach (var follower in _followers)
        {
            if (follower.End < least && Array.IndexOf(inSyncReplicas, follower.Id) < 0 && nowUs - follower.AskedUs < SilentUsMax
                && nowUs - follower.CaughtUpUs < replica.Shard.LagMsMax * 1000)
            {
                least = follower.End;
            }
        }

        if (least < end)
        {
            // It may have gone, and nobody else touch the partition.
            _waiting ??= new ActionTimer(replica.Touch);
            replica.Shard.Loop.Timers.Set(_waiting, nowUs + SilentUsMax);
        }

        return least;
    }

    private Follower Of(int followerId)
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

    private long EpochOf(int followerId) => Find(followerId)?.Epoch ?? -1;

    // What a follower has, or -1 while nothing is known.
    private long EndOf(int followerId) => Find(followerId)?.End ?? -1;

    /// <summary>How far one follower has come. Owned by the partition's shard; any thread may read where its log begins and ends.</summary>
    private sealed class Follower(int id)
    {
        private long _end = -1, _start = -1;
        private long _leadersEnd = long.MaxValue;
        private long _behindUs;

        public int Id => id;

        public long End => Volatile.Read(ref _end);

        public long Start => Volatile.Read(ref _start);

        /// <summary>When it told something new last.</summary>
        public long AskedUs { get; private set; }

        /// <summary>When it had everything last: the time of the question before, where it has what was there by then.</summary>
        public long CaughtUpUs { get; private set; } = long.MinValue / 2;

        /// <summary>The epoch of its start, or -1.</summary>
        public long Epoch { get; private set; } = -1;

        public void Asks(long epoch, long fetchOffset, long start, long leadersEnd, long nowUs)
        {
            Epoch = epoch;
            CaughtUpUs = fetchOffset >= leadersEnd ? nowUs : fetchOffset >= _leadersEnd ? Math.Max(CaughtUpUs, AskedUs) : CaughtUpUs;
            (AskedUs, _leadersEnd) = (nowUs, leadersEnd);
            Volatile.Write(ref _end, fetchOffset);
            Volatile.Write(ref _start, start);
        }

        public bool IsLagging(long leadersEnd, long nowUs, long lagUsMax)
        {
            if (End >= leadersEnd)
            {
                _behindUs = 0;
                return false;
            }

            _behindUs = _behindUs == 0 ? nowUs : _behindUs;
            return nowUs - Math.Max(_behindUs, CaughtUpUs) > lagUsMax;
        }
    }
}

/// <summary>What a leader wants the metadata to say of the replicas in sync. Immutable.</summary>
/// <param name="LeaderEpoch">Its epoch.</param>
/// <param name="PartitionEpoch">The state that it knows.</param>
/// <param name="InSync">The replicas that should be in sync, with the epochs of their starts; -1 where the leader has not heard of one.</param>
public sealed record InSyncProposal(int LeaderEpoch, int PartitionEpoch, IReadOnlyList<(int Id, long Epoch)> InSync);

/// <summary>What a leader answers to a follower that tells how far it has come.</summary>
/// <param name="Error">None, OFFSET_OUT_OF_RANGE, or those of <see cref="Replica.CheckLeader"/>.</param>
/// <param name="Diverging">Where the leader's log ends for the follower's last epoch, when the follower has to truncate first.</param>
internal readonly record struct FollowerAnswer(ErrorCode Error, EpochEntry? Diverging);
