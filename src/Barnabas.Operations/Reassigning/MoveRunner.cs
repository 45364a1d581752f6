using Barnabas.Base;
using Barnabas.Client;
using Barnabas.Client.Connections;

namespace Barnabas.Operations.Reassigning;

/// <summary>The limits of a running plan. Immutable.</summary>
/// <param name="BatchSize">The maximum number of partitions that move concurrently.</param>
/// <param name="BytesPerSecond">The rate at which each broker sends and receives moving replicas, or null for no limit.</param>
internal sealed record MoveLimits(int BatchSize, long? BytesPerSecond);

/// <summary>The state of a running plan. Immutable.</summary>
/// <param name="Completed">The number of partitions that have moved.</param>
/// <param name="Total">The number of partitions in the plan.</param>
/// <param name="CopiedBytes">The bytes that have arrived.</param>
/// <param name="TotalBytes">The bytes to copy, as of the time of the plan.</param>
/// <param name="DownBrokers">The brokers that are down, and that a move waits for.</param>
internal sealed record MoveProgress(int Completed, int Total, long CopiedBytes, long TotalBytes, IReadOnlyList<int> DownBrokers);

/// <summary>
/// Runs a plan in batches, elects the new preferred leaders, and removes its throttles. If it is interrupted, the cluster continues the
/// moves that have started, under their throttles. Used by one caller, for one plan.
/// </summary>
internal sealed class MoveRunner(Admin admin, MoveLimits limits, Action<MoveProgress> report)
{
    private const int MinPollMs = 25,
        MaxPollMs = 1000;

    /// <summary>The number of polls for which a broker's metadata may lag behind the controller.</summary>
    private const int MaxStalePolls = 30;

    private static readonly TimeSpan SizeTimeout = TimeSpan.FromSeconds(5);

    private readonly MoveThrottle _throttle = new(admin);
    private readonly List<ActiveMove> _active = [];
    private readonly Queue<PartitionMove> _pending = [];
    private int _completed;
    private long _completedBytes;

    /// <summary>Cancels running moves, which returns their partitions to the previous replicas, and removes their throttles.</summary>
    /// <exception cref="BarnabasException">The cluster rejects a cancellation.</exception>
    public static async Task CancelAsync(Admin admin, MovePlan running, CancellationToken cancellationToken)
    {
        var throttle = new MoveThrottle(admin);
        await throttle.AdoptAsync(running, cancellationToken).ConfigureAwait(false);
        try
        {
            var partitions = running.Moves.Select(move => move.Partition).Where(running.Cluster.Reassignments.ContainsKey);
            await admin
                .Replicas.ReassignAsync(partitions.ToDictionary(each => each, IReadOnlyList<int>? (_) => null), cancellationToken)
                .ConfigureAwait(false);
        }
        catch (AdminException error) when (error.Failures.All(failure => failure.Error == ErrorCode.NoReassignmentInProgress))
        {
            // These moves have completed meanwhile.
        }

        await admin
            .Replicas.MoveToLogDirsAsync(
                from move in running.Moves
                from broker in move.LogDirs.Keys.Except(move.Adding)
                let current = running.Cluster.Replicas.FindPath(move.Partition, broker)
                where current is not null
                select (move.Partition, broker, current),
                cancellationToken
            )
            .ConfigureAwait(false);
        await throttle.ClearAsync(cancellationToken).ConfigureAwait(false);
    }

    /// <summary>Returns a message for each broker that is down, and so keeps the rates that moves have set on it.</summary>
    public static IEnumerable<string> DescribeKeptRates(MovePlan running) =>
        running
            .Moves.SelectMany(move => move.From.Union(move.To))
            .Intersect(running.Cluster.DownBrokers)
            .Order()
            .Select(id => $"broker {id} is down, and keeps its throttle rates: once it runs, 'barnabas doctor' shows how to remove them");

    /// <summary>Completes when all moves of the plan have completed.</summary>
    /// <exception cref="BarnabasException">The plan has problems, the cluster rejects a move, or another client changed a partition of the
    /// plan.</exception>
    public async Task RunAsync(MovePlan plan, CancellationToken cancellationToken)
    {
        if (plan.Problems.Count > 0)
        {
            throw new BarnabasException(ErrorCode.InvalidReplicaAssignment, string.Join("; ", plan.Problems));
        }

        try
        {
            await MoveAsync(plan, cancellationToken).ConfigureAwait(false);
        }
        catch (BarnabasException error) when (!error.IsRetriable)
        {
            // The cluster responds, so the throttles of the moves that were rejected or cancelled can be removed.
            await _throttle.ClearAsync(cancellationToken).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            throw;
        }

        await _throttle.ClearAsync(cancellationToken).ConfigureAwait(false);
    }

    private static PartitionView? Find(ClusterView view, TopicPartition name) =>
        view.Topics[name.Topic].Partitions.ElementAtOrDefault(name.Partition);

    private static BarnabasException CreateChangedError(PartitionMove move) =>
        new(
            ErrorCode.InvalidReplicaAssignment,
            $"the move of {move.Partition} was cancelled, or another client changed its replicas; no further moves were started"
        );

    private async Task MoveAsync(MovePlan plan, CancellationToken cancellationToken)
    {
        _active.AddRange(plan.Moves.Where(move => move.IsRunning).Select(move => new ActiveMove(move, int.MaxValue)));
        plan.Moves.Where(move => !move.IsRunning).ToList().ForEach(_pending.Enqueue);
        await ThrottleAsync(_active.ConvertAll(each => each.Move), plan.Cluster.LiveBrokers, cancellationToken).ConfigureAwait(false);
        var totalBytes = plan.Moves.Sum(move => move.BytesToCopy);
        for (var pollMs = MinPollMs; ; pollMs = Math.Min(pollMs * 2, MaxPollMs))
        {
            var running = (await admin.Replicas.ListReassignmentsAsync(cancellationToken).ConfigureAwait(false))
                .Select(each => each.Partition)
                .ToHashSet();
            var next = _active.Select(each => each.Move).Concat(_pending.Take(limits.BatchSize)).ToList();
            var view = await admin
                .Calls.GetMetadataAsync([.. next.Select(move => move.Partition.Topic).Distinct()], admin.Calls.Begin(cancellationToken))
                .ConfigureAwait(false);
            var replicas = await ReadReplicasAsync(view, cancellationToken).ConfigureAwait(false);
            var finished = await FinishAsync(running, view, replicas, cancellationToken).ConfigureAwait(false);

            // A move that the controller no longer lists may have been cancelled, and then no other move must start.
            var started = _active.Exists(each => each.StalePolls > 0)
                ? 0
                : await StartAsync(running, view, cancellationToken).ConfigureAwait(false);
            report(
                new MoveProgress(
                    _completed,
                    plan.Moves.Count,
                    _completedBytes + _active.Sum(each => replicas.GetCopiedBytes(each.Move)),
                    totalBytes,
                    [.. next.SelectMany(move => move.To).Where(id => !view.Brokers.ContainsKey(id)).Distinct().Order()]
                )
            );
            if (_active.Count == 0 && _pending.Count == 0)
            {
                return;
            }

            pollMs = finished + started > 0 ? MinPollMs : pollMs;
            await Task.Delay(pollMs, cancellationToken).ConfigureAwait(false);
        }
    }

    // A broker that does not respond only makes the progress inexact.
    private async Task<ReplicaLocations> ReadReplicasAsync(ClusterView view, CancellationToken cancellationToken)
    {
        using var timeout = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken);
        timeout.CancelAfter(SizeTimeout);
        var partitions = _active.ConvertAll(each => each.Move.Partition);
        var requests = _active
            .SelectMany(each => each.Move.Copying)
            .Distinct()
            .Where(view.Brokers.ContainsKey)
            .Select(broker => admin.Replicas.ListLogDirsAsync([broker], partitions, timeout.Token))
            .ToList();
        await ((Task)Task.WhenAll(requests)).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        return new ReplicaLocations(requests.Where(request => request.IsCompletedSuccessfully).SelectMany(request => request.Result));
    }

    private async Task<int> FinishAsync(
        HashSet<TopicPartition> running,
        ClusterView view,
        ReplicaLocations replicas,
        CancellationToken cancellationToken
    )
    {
        var finished = _active.FindAll(each =>
            !running.Contains(each.Move.Partition) && each.IsComplete(Find(view, each.Move.Partition), replicas)
        );
        _active.RemoveAll(finished.Contains);
        var moves = finished.ConvertAll(each => each.Move);
        _completed = _completed + moves.Count;
        _completedBytes = _completedBytes + moves.Sum(move => move.BytesToCopy);

        // An election can fail because the replica has left the ISR again. The controller then elects the replica later.
        if (moves.Where(move => Find(view, move.Partition)?.Leader != move.To[0]).Select(move => move.Partition).ToList() is [_, ..] led)
        {
            await admin.Replicas.TryElectAsync(isUnclean: false, led, cancellationToken).ConfigureAwait(false);
        }

        await _throttle.ReleaseAsync(moves, cancellationToken).ConfigureAwait(false);
        return moves.Count;
    }

    private async Task<int> StartAsync(HashSet<TopicPartition> running, ClusterView view, CancellationToken cancellationToken)
    {
        var batch = new List<ActiveMove>();
        while (_active.Count + batch.Count < limits.BatchSize && _pending.TryPeek(out var move) && move.To.All(view.Brokers.ContainsKey))
        {
            var partition = Find(view, move.Partition);
            if (running.Contains(move.Partition) || (partition is not null && !partition.Replicas.ToHashSet().SetEquals(move.From)))
            {
                throw CreateChangedError(move);
            }

            batch.Add(new ActiveMove(_pending.Dequeue(), partition?.LeaderEpoch ?? 0));
        }

        // The moves of a deleted topic count as complete at the next poll.
        var moves = batch.ConvertAll(each => each.Move).FindAll(move => Find(view, move.Partition) is not null);
        await ThrottleAsync(moves, view.Brokers.Keys.ToHashSet(), cancellationToken).ConfigureAwait(false);
        if (moves.FindAll(move => !move.From.SequenceEqual(move.To)) is [_, ..] changed)
        {
            await admin
                .Replicas.ReassignAsync(
                    changed.ToDictionary(move => move.Partition, IReadOnlyList<int>? (move) => move.To),
                    cancellationToken
                )
                .ConfigureAwait(false);
        }

        await admin
            .Replicas.MoveToLogDirsAsync(
                moves.SelectMany(move => move.LogDirs, (move, dir) => (move.Partition, dir.Key, dir.Value)),
                cancellationToken
            )
            .ConfigureAwait(false);
        _active.AddRange(batch);
        return batch.Count;
    }

    private Task ThrottleAsync(List<PartitionMove> moves, IReadOnlySet<int> liveBrokers, CancellationToken cancellationToken) =>
        limits.BytesPerSecond is { } rate && moves.Count > 0
            ? _throttle.ApplyAsync(moves, rate, liveBrokers, cancellationToken)
            : Task.CompletedTask;

    /// <summary>A move that has started, with the leader epoch from before the start.</summary>
    private sealed class ActiveMove(PartitionMove move, int leaderEpoch)
    {
        public PartitionMove Move => move;

        /// <summary>The number of consecutive polls at which the move was neither running nor complete.</summary>
        public int StalePolls { get; private set; }

        /// <summary>Returns whether a move that the controller does not list is complete.</summary>
        /// <exception cref="BarnabasException">The move was cancelled.</exception>
        public bool IsComplete(PartitionView? partition, ReplicaLocations replicas)
        {
            if (partition is null)
            {
                return true;
            }

            var misplaced = move.LogDirs.Where(dir => replicas.FindPath(move.Partition, dir.Key) != dir.Value).ToList();
            var isStale =
                !partition.Replicas.ToHashSet().SetEquals(move.To)
                || misplaced.Exists(dir =>
                    replicas.FindPath(move.Partition, dir.Key) is not null
                    && replicas.FindPath(move.Partition, dir.Key, isFuture: true) is null
                );
            StalePolls = isStale ? StalePolls + 1 : 0;

            // A cancellation raises the leader epoch, so metadata with a higher epoch is not merely late.
            return StalePolls > MaxStalePolls || (partition.LeaderEpoch > leaderEpoch && !move.To.All(partition.Replicas.Contains))
                ? throw CreateChangedError(move)
                : !isStale && misplaced.Count == 0;
        }
    }
}
