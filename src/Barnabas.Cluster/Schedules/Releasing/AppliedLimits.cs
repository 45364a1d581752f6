using Barnabas.Log;
using Barnabas.Protocol.Schedules;

namespace Barnabas.Cluster.Schedules.Releasing;

/// <summary>
/// Tracks the limits that a destination's leader applies, which lag behind the metadata. A release that relied on a relaxed limit too early
/// would be rejected, and its records would be parked. Owned by the schedule replica's shard.
/// </summary>
internal sealed class AppliedLimits(bool isCheck)
{
    /// <summary>The time that another broker gets to apply a change. No response reports when it has done so.</summary>
    internal const long RemoteLagUs = 5_000_000;

    private DestinationLimits? _latest;
    private DestinationLimits _earlier;
    private long _earlierUntilUs = long.MinValue;

    /// <summary>Notes the current metadata. Call it also while nothing is due, so that a release knows the earlier limits.</summary>
    public void Observe(ScheduleDestination? destination, long nowUs)
    {
        var current = destination?.GetLimits(isCheck);
        if (_latest is { } latest && current is not null && current != latest)
        {
            _earlier = RestrictToEarlier(latest, nowUs);
            _earlierUntilUs = nowUs + RemoteLagUs;
        }

        _latest = current;
    }

    /// <summary>Returns the limits that a release may rely on.</summary>
    /// <param name="destination">The destination that was last observed.</param>
    /// <param name="localConfig">The configuration of the partition's leader if that is on this broker, or null.</param>
    /// <param name="nowUs">The monotonic time.</param>
    public DestinationLimits Get(ScheduleDestination destination, LogConfig? localConfig, long nowUs) =>
        localConfig is null
            ? RestrictToEarlier(destination.GetLimits(isCheck), nowUs)
            : Restrict(destination.GetLimits(isCheck), (destination with { Config = localConfig }).GetLimits(isCheck));

    private DestinationLimits RestrictToEarlier(DestinationLimits limits, long nowUs) =>
        nowUs < _earlierUntilUs && _earlier.Topic == limits.Topic ? Restrict(limits, _earlier) : limits;

    private static DestinationLimits Restrict(DestinationLimits limits, DestinationLimits other)
    {
        // A codec can enlarge a record beyond the stricter limit. Equal limits get no margin, or a record within it would wait forever.
        var safeBytes = other.WithCodecMargin().MaxBatchBytes;
        return limits with
        {
            MaxBatchBytes =
                safeBytes < limits.WithCodecMargin().MaxBatchBytes ? safeBytes : Math.Min(limits.MaxBatchBytes, other.MaxBatchBytes),
            KeysRequired = limits.KeysRequired || other.KeysRequired,
        };
    }
}
