using Barnabas.Base.Loops;
using Barnabas.Cluster.Partitions;

namespace Barnabas.Cluster.Schedules;

/// <summary>
/// The time of one term of leadership. The leader releases by the trusted time, which ignores a large forward jump for an hour. The log
/// stores the wall clock's time, because any later leader may believe the jump. While the two differ, this class remembers the wall clock's
/// lead for each batch, so that the leader can count that batch's delays in the trusted time. A leader that lacks this knowledge releases
/// late, but never early. Owned by the replica's shard; any thread may call <see cref="GetLeadMs"/>.
/// </summary>
internal sealed class ScheduleClock(Replica replica, Func<Loop, long> getTrustedMs)
{
    // The wall clock and the monotonic clock are not read at the same instant, so the lead varies slightly.
    private const long JitterMs = 50;

    // The offsets from which the lead changed, in ascending order. Copy-on-write.
    private (long Offset, long LeadMs)[] _leads = [];
    private long _trustedShiftMs;

    /// <summary>The trusted time of the current decision.</summary>
    public long NowMs { get; private set; }

    /// <summary>Whether the wall clock is ahead of the trusted time, and it is still open which of them is correct.</summary>
    public bool IsInDoubt { get; private set; }

    /// <summary>Whether a jump has been undone, so that the log has times that are known to be too late. The caller resets it.</summary>
    public bool WasCorrected { get; set; }

    private Loop Loop => replica.Shard.Loop;

    /// <summary>
    /// Reads the time for a decision. Returns true if the trusted time has followed a jump, so that the stored times apply as they are, and
    /// the log must be replayed.
    /// </summary>
    public bool Advance()
    {
        NowMs = getTrustedMs(Loop);
        var shiftMs = NowMs - (Loop.NowUs / 1000);
        var hasFollowedJump = _leads.Length > 0 && shiftMs - _trustedShiftMs > AgeClock.MaxStepMs - JitterMs;
        _trustedShiftMs = shiftMs;
        if (hasFollowedJump)
        {
            Volatile.Write(ref _leads, []);
        }

        var isInDoubt = Loop.NowWallMs > NowMs;
        WasCorrected = _leads.Length > 0 && !isInDoubt && (WasCorrected || IsInDoubt);
        IsInDoubt = isInDoubt;
        return hasFollowedJump;
    }

    /// <summary>Notes that the next batch of the log gets the wall clock's time.</summary>
    public void OnStamped()
    {
        var leadMs = Loop.NowWallMs - getTrustedMs(Loop);
        var knownMs = _leads is [.., var last] ? last.LeadMs : 0;
        IsInDoubt |= leadMs > 0;
        if (leadMs < knownMs || leadMs > knownMs + JitterMs)
        {
            Volatile.Write(ref _leads, [.. _leads, (replica.Log.LogEndOffset, leadMs)]);
        }
    }

    /// <summary>Returns by how much the stored time at an offset is ahead of the trusted time of its append.</summary>
    public long GetLeadMs(long offset)
    {
        var leads = Volatile.Read(ref _leads);
        var index = leads.Length - 1;
        while (index >= 0 && leads[index].Offset > offset)
        {
            index--;
        }

        return index < 0 ? 0 : leads[index].LeadMs;
    }
}
