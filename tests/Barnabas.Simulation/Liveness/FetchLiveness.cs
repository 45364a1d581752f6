using System.Collections;
using System.Reflection;
using System.Runtime.CompilerServices;
using Barnabas.Base;
using Barnabas.Broker.Handlers;
using Barnabas.Broker.Handlers.Fetching;
using Barnabas.Broker.Node;
using Barnabas.Broker.Replication;
using Barnabas.Cluster.Partitions;
using Barnabas.Cluster.Reading;
using Barnabas.Log;
using Barnabas.Simulation.Checkers;
using Barnabas.Simulation.Faults;

namespace Barnabas.Simulation.Liveness;

/// <summary>Checks the fetch sessions and the parked fetches of one broker. Owned by the simulator's thread.</summary>
internal sealed class FetchLiveness
{
    public const string IdleConsumer = "consumer waits for an idle partition",
        IdleFollower = "follower waits for an idle partition";

    private static readonly FieldInfo Index = typeof(FetchSession).GetField("_index", BindingFlags.Instance | BindingFlags.NonPublic)!;

    private readonly List<FetchOperation> _operations = [];
    private readonly FetchPartitionReads _candidates = new();
    private readonly FaultCounts _coverage;

    public FetchLiveness(BrokerStage broker, FetchHandler handler, FaultCounts coverage)
    {
        _coverage = coverage;
        var cache = PrivateField<BrokerStage, FetchSessionCache>.Get(broker);
        Sessions = PrivateField<FetchSessionCache, Dictionary<int, FetchSession>>.Get(cache).Values;

        // Only the pool knows a fetch that has failed to register with its partitions.
        var pool = PrivateField<FetchHandler, WorkPool<FetchOperation>>.Get(handler);
        var create = PrivateField<WorkPool<FetchOperation>, Func<WorkPool<FetchOperation>, FetchOperation>>.Get(pool);
        PrivateField<WorkPool<FetchOperation>, Func<WorkPool<FetchOperation>, FetchOperation>>.Set(pool, owner =>
        {
            _operations.Add(create(owner));
            return _operations[^1];
        });
    }

    public IEnumerable<FetchSession> Sessions { get; }

    public void Verify(int node)
    {
        foreach (var session in Sessions)
        {
            foreach (var partition in GetPartitions(session))
            {
                if (!partition.IsActive && !ReaderState.HasReport(partition) && FindChange(partition, GetContext(session)) is { } change)
                {
                    throw new ViolationException(
                        Invariant.IdlePartitionReported,
                        $"node {node}: {partition.Replica?.Partition} is idle at offset {partition.FetchOffset} in a fetch session "
                            + $"that reads to {GetContext(session).Limit}, but has {change}"
                    );
                }
            }
        }

        foreach (var operation in _operations)
        {
            if (ReaderState.IsParked(operation))
            {
                Invariant.FetchWakeUp.Require(
                    ReaderState.HasWakeUp(operation) || !CanComplete(operation),
                    $"node {node}: a parked fetch could complete, but has no wake-up"
                );
            }
        }
    }

    private static IEnumerable<FetchPartition> GetPartitions(FetchSession session) =>
        (IEnumerable<FetchPartition>)((IDictionary)Index.GetValue(session)!).Values;

    // This does not use the broker's own test for idleness, which could be wrong.
    private static string? FindChange(FetchPartition partition, in FetchContext context) =>
        partition.Replica?.View switch
        {
            null => "no replica",
            _ when !IsServed(partition.Replica, partition.CurrentLeaderEpoch, context) => "an error",
            { } view when partition.WaitOffset < view.GetOffset(context.Limit) => "records",
            { } view when partition.FetchOffset > view.LogEndOffset => "a truncated log",
            { } view when partition.SentHighWatermark != view.HighWatermark && !partition.HasPendingHighWatermark => "a new high watermark",
            { } view when partition.SentLogStartOffset != view.LogStartOffset => "a new log start offset",
            _ => null,
        };

    private static bool IsServed(Replica replica, int leaderEpoch, in FetchContext context) =>
        replica.CheckLeader(leaderEpoch) is var error
        && (error == ErrorCode.None || (context.ReadsFollowers && error == ErrorCode.NotLeaderOrFollower && replica.Failure is null));

    // Testing such a partition would start its download, which the broker must do itself.
    private static bool IsRemote(FetchPartition partition) =>
        partition.Replica?.View is { } view && PartitionReader.IsRemote(view, partition.WaitOffset);

    // Once a segment rolls, its records count as enough for any minimum size. That gives the consumer nothing new, and wakes no fetch.
    private static bool HasUnknownSize(FetchPartition partition, FetchPartitionReads reads) =>
        partition.Replica?.View is { } view
        && view.GetAvailableBytes(partition.WaitOffset, reads.Context.Limit) == int.MaxValue
        && (GetMinBytes(reads) > 1 || IsGap(view, partition.WaitOffset, reads.Context.Limit));

    // A mirror keeps the offsets of its source, so all readable offsets can be unused.
    private static bool IsGap(LogView view, long offset, ReadLimit limit)
    {
        var slice = view.Slice(offset, 1, limit, minOneBatch: true);
        var isEmpty = slice.ErrorCode == ErrorCode.None && slice.Bytes.IsEmpty;
        slice.Bytes.Release();
        return isEmpty;
    }

    [UnsafeAccessor(UnsafeAccessorKind.Field, Name = "_context")]
    private static extern ref FetchContext GetContext(FetchSession session);

    [UnsafeAccessor(UnsafeAccessorKind.Field, Name = "_minBytes")]
    private static extern ref int GetMinBytes(FetchPartitionReads reads);

    // It is zero until the throttle has applied a rate to a lagging replica.
    [UnsafeAccessor(UnsafeAccessorKind.Field, Name = "_rate")]
    private static extern ref long GetRate(ReplicationThrottle throttle);

    private bool CanComplete(FetchOperation operation)
    {
        // No event marks the end of a throttle, so such a fetch relies on its timeout.
        var reads = PrivateField<FetchOperation, FetchPartitionReads>.Get(operation);
        if (PrivateField<FetchPartitionReads, ReplicationThrottle?>.Get(reads) is { } throttle && GetRate(throttle) > 0)
        {
            return false;
        }

        if (PrivateField<FetchOperation, FetchSession?>.Get(operation) is not { } session)
        {
            return !Enumerable.Range(0, reads.Count).Any(i => IsRemote(reads.GetPartition(i))) && reads.CanComplete();
        }

        if (reads.Count < session.Count && !reads.IncludesAllPartitions)
        {
            _coverage.AddOnce(reads.Context.Limit == ReadLimit.LogEnd ? IdleFollower : IdleConsumer);
        }

        // The other partitions have just been found to have nothing to return.
        _candidates.Clear();
        _candidates.Begin(GetMinBytes(reads), int.MaxValue, reads.Context);
        foreach (var partition in GetPartitions(session))
        {
            if ((partition.IsActive || ReaderState.HasReport(partition)) && !HasUnknownSize(partition, reads) && !IsRemote(partition))
            {
                _candidates.Add(partition);
            }
        }

        return _candidates.CanComplete();
    }
}
