using System.Runtime.CompilerServices;
using Barnabas.Base;
using Barnabas.Base.Loops;
using Barnabas.Broker.Node;
using Barnabas.Broker.Replication;
using Barnabas.Broker.Replication.Fetchers;
using Barnabas.Broker.Shares;
using Barnabas.Cluster.Partitions.Watching;
using Barnabas.Cluster.Shares;
using Barnabas.Simulation.Faults;

namespace Barnabas.Simulation.Liveness;

/// <summary>Finds a broker's readers and their pending notifications in private fields. Stateless.</summary>
internal static class ReaderState
{
    public static IEnumerable<LocalShareGroup> GetShareGroups(BrokerStage broker) =>
        PrivateField<BrokerShares, ShareShard[]>
            .Get(broker.Shares)
            .SelectMany(shard => PrivateField<ShareShard, Dictionary<string, LocalShareGroup>>.Get(shard).Values);

    public static IEnumerable<ReplicaFetcher> GetFetchers(BrokerStage broker)
    {
        var fetchers = PrivateField<BrokerReplication, ReplicaFetchers>.Get(PrivateField<BrokerStage, BrokerReplication>.Get(broker));
        return PrivateField<ReplicaFetchers, Dictionary<int, ReplicaFetcher>>.Get(fetchers).Values;
    }

    public static IEnumerable<FollowedPartition> GetPartitions(ReplicaFetcher fetcher) =>
        PrivateField<ReplicaFetcher, Dictionary<(Uuid, int), FollowedPartition>>.Get(fetcher).Values;

    /// <summary>Returns the partitions that the fetcher's next request will consider.</summary>
    [UnsafeAccessor(UnsafeAccessorKind.Field, Name = "_updated")]
    public static extern ref List<FollowedPartition> GetQueue(ReplicaFetcher fetcher);

    /// <summary>Returns whether the owner of a watch has a report that it has not taken yet.</summary>
    public static bool HasReport<TOwner>(TOwner owner) =>
        PrivateField<TOwner, ReplicaWatch?>.Get(owner) is { } watch && IsReported(watch) == 1;

    public static bool IsParked(FetchWait wait) => PrivateField<FetchWait, ActionTimer>.Get(wait).IsSet;

    /// <summary>Returns whether a task that wakes the wait is queued. A timer does not count.</summary>
    public static bool HasWakeUp(FetchWait wait) =>
        IsWoken(wait)
        || PrivateField<FetchWait, List<FetchInterest>>.Get(wait).Exists(each => each.List is { } list && IsPosted(list) == 1);

    [UnsafeAccessor(UnsafeAccessorKind.Field, Name = "_isReported")]
    private static extern ref int IsReported(ReplicaWatch watch);

    [UnsafeAccessor(UnsafeAccessorKind.Field, Name = "_isPosted")]
    private static extern ref int IsPosted(LoopWaiters waiters);

    [UnsafeAccessor(UnsafeAccessorKind.Method, Name = "get_IsWoken")]
    private static extern bool IsWoken(FetchWait wait);
}
