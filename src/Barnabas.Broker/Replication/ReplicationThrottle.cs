using System.Globalization;
using Barnabas.Cluster.Metadata;
using Barnabas.Cluster.Partitions;

namespace Barnabas.Broker.Replication;

/// <summary>
/// Throttles the replication of the replicas that an operator lists, so that a reassignment leaves capacity for clients. A broker has one
/// throttle as leader and one as follower. Replicas in the ISR are never throttled. Thread-safe.
/// </summary>
/// <param name="side"><c>leader</c> or <c>follower</c>, the prefix of the configuration keys.</param>
/// <param name="nodeId">This broker's ID.</param>
/// <param name="rate">Returns the current limit in bytes per second, or null for no limit.</param>
/// <param name="image">Returns the latest metadata, which has each topic's throttled replicas.</param>
internal sealed class ReplicationThrottle(string side, int nodeId, Func<string, long?> rate, Func<MetadataImage> image)
{
    // The allowed burst, as a duration at the configured rate. A burst is needed because a single response carries many bytes.
    private const long BurstUs = 1_000_000;
    private readonly string _rateKey = $"{side}.replication.throttled.rate",
        _replicasKey = $"{side}.replication.throttled.replicas";
    private readonly string _node = nodeId.ToString(CultureInfo.InvariantCulture);

    // The loop time at which the bytes replicated so far are within the configured rate.
    private long _paidUs;
    private long _rate;

    /// <summary>Returns how long replication of the replica to the follower must pause, or 0.</summary>
    public long GetPauseUs(Replica replica, int followerId, long nowUs)
    {
        // The debt is checked first, because looking up the rate is slow. That lookup may reset the debt.
        long GetDebtUs() => Math.Max(0, Volatile.Read(ref _paidUs) - nowUs - BurstUs);
        return GetDebtUs() > 0 && !IsInSync(replica, followerId) && GetRate() is not null && IsListed(replica) ? GetDebtUs() : 0;
    }

    /// <summary>Records replicated bytes.</summary>
    public void RecordBytes(Replica replica, int followerId, int bytes, long nowUs)
    {
        if (bytes == 0 || IsInSync(replica, followerId) || GetRate() is not { } perSecond || !IsListed(replica))
        {
            return;
        }

        var costUs = (long)(bytes * 1e6 / Math.Max(1, perSecond));
        for (var paidUs = Volatile.Read(ref _paidUs); ; )
        {
            var before = Interlocked.CompareExchange(ref _paidUs, Math.Max(paidUs, nowUs) + costUs, paidUs);
            if (before == paidUs)
            {
                return;
            }

            paidUs = before;
        }
    }

    // A rate change resets the accounting.
    private long? GetRate()
    {
        var current = rate(_rateKey);
        if (current is { } perSecond && Interlocked.Exchange(ref _rate, perSecond) != perSecond)
        {
            Volatile.Write(ref _paidUs, 0);
        }

        return current;
    }

    private static bool IsInSync(Replica replica, int followerId) => replica.State.Isr.AsSpan().Contains(followerId);

    private bool IsListed(Replica replica)
    {
        var topic = replica.Partition.Topic;
        var partition = replica.Partition.Partition;
        foreach (
            var item in (image().Configs.Find(new ConfigResource(ConfigKind.Topic, topic), _replicasKey) ?? "").Split(
                ',',
                StringSplitOptions.TrimEntries
            )
        )
        {
            if (
                item == "*"
                || (
                    item.EndsWith($":{_node}", StringComparison.Ordinal)
                    && item.StartsWith($"{partition.ToString(CultureInfo.InvariantCulture)}:", StringComparison.Ordinal)
                )
            )
            {
                return true;
            }
        }

        return false;
    }
}
