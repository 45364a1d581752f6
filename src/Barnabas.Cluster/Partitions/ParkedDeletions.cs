using Barnabas.Base;
using Barnabas.Base.Loops;

namespace Barnabas.Cluster.Partitions;

/// <summary>
/// DeleteRecords requests that wait for the followers to advance their log start offsets, so that the next leader does not expose the
/// records again. Owned by the partition's shard.
/// </summary>
internal sealed class ParkedDeletions(Replica replica)
{
    private readonly List<ParkedDeletion> _parked = [];

    public bool IsEmpty => _parked.Count == 0;

    // Below min.insync.replicas, a replica that is offline now may be the next leader.
    private bool IsDurable => replica.Flushes.IsLogStartStored && (replica.State.HasMinIsr || !replica.State.Config.NeedsDurableLogStart);

    /// <summary>Responds when all live followers have reached the offset, or after the timeout.</summary>
    public void Add(ParkedDeletion deletion, int timeoutMs)
    {
        replica.Shard.Loop.CheckOwned();
        if (GetLowWatermark(deletion) is var start && start >= deletion.Offset && IsDurable)
        {
            deletion.Respond(ErrorCode.None, start);
            return;
        }

        _parked.Add(deletion);
        deletion.Timeout = new ActionTimer(() =>
        {
            _parked.Remove(deletion);
            deletion.Respond(ErrorCode.RequestTimedOut, GetLowWatermark(deletion));
        });
        replica.Shard.Loop.Timers.Set(deletion.Timeout, replica.Shard.Loop.DueIn(timeoutMs));
    }

    /// <summary>Completes any deletions that are done, after a follower has advanced or gone offline.</summary>
    public void CompleteReady()
    {
        for (var i = _parked.Count - 1; i >= 0; i--)
        {
            if (GetLowWatermark(_parked[i]) is var start && start >= _parked[i].Offset && IsDurable)
            {
                Complete(i, ErrorCode.None, start);
            }
        }
    }

    /// <summary>Fails all deletions, because the leader changed or the log is offline.</summary>
    public void Fail(ErrorCode error)
    {
        for (var i = _parked.Count - 1; i >= 0; i--)
        {
            Complete(i, error, -1);
        }
    }

    private void Complete(int index, ErrorCode error, long start)
    {
        var deletion = _parked[index];
        _parked.RemoveAt(index);
        replica.Shard.Loop.Timers.Cancel(deletion.Timeout!);
        deletion.Respond(error, start);
    }

    private long GetLowWatermark(ParkedDeletion deletion)
    {
        var start = replica.View.LogStartOffset;
        foreach (var id in deletion.GetLiveFollowers())
        {
            start = Math.Min(start, replica.Followers.GetStartOffset(id));
        }

        return start;
    }
}

/// <summary>A DeleteRecords request for one partition. Owned by the partition's shard until it completes.</summary>
/// <param name="offset">The new log start offset.</param>
/// <param name="getLiveFollowers">Returns the other live brokers that have a replica.</param>
/// <param name="respond">Receives the result and the low watermark, on the shard.</param>
internal sealed class ParkedDeletion(long offset, Func<IEnumerable<int>> getLiveFollowers, Action<ErrorCode, long> respond)
{
    public long Offset => offset;

    public Func<IEnumerable<int>> GetLiveFollowers => getLiveFollowers;

    public Action<ErrorCode, long> Respond => respond;

    /// <summary>The timeout timer, while the request is parked.</summary>
    public ActionTimer? Timeout { get; set; }
}
