using Barnabas.Base;
using Barnabas.Cluster.Partitions;
using Barnabas.Log;

namespace Barnabas.Broker.Coordinators;

/// <summary>
/// Appends transaction markers to local partitions. Owned by the creating loop until <see cref="Post"/>, and then by the shard that
/// acknowledges last.
/// </summary>
/// <typeparam name="TPlace">The caller's key for a partition.</typeparam>
/// <param name="outcome">Receives each partition's result, just before <paramref name="done"/>.</param>
/// <param name="done">Runs once, on any thread; within <see cref="Post"/> if there are no markers.</param>
/// <param name="appended">Runs when all markers are appended, unless they are already acknowledged by then.</param>
internal sealed class MarkerAppend<TPlace>(Action<TPlace, ErrorCode> outcome, Action done, Action? appended = null) : AppendGroup
{
    /// <summary>Kafka's default <c>request.timeout.ms</c>.</summary>
    private const int TimeoutMs = 30_000;

    private readonly Dictionary<PartitionShard, AppendTask> _tasks = [];
    private readonly List<(TPlace Place, PartitionAppend Part)> _parts = [];

    /// <summary>Adds a marker, copying <paramref name="batch"/>.</summary>
    public void Add(TPlace place, Replica replica, ReadOnlySpan<byte> batch, bool isCommit, int transactionVersion)
    {
        var part = new PartitionAppend
        {
            Replica = replica,
            Origin = transactionVersion >= 2 ? AppendOrigin.TransactionEndV2 : AppendOrigin.TransactionEnd,
            IsCommit = isCommit,
        };
        part.OwnBatch(batch);
        if (!_tasks.TryGetValue(replica.Shard, out var task))
        {
            _tasks[replica.Shard] = task = new AppendTask();
            task.Begin(replica.Shard, this, committed: true, TimeoutMs);
        }

        task.Add(part);
        _parts.Add((place, part));
    }

    /// <summary>Posts the markers to their shards.</summary>
    public void Post()
    {
        if (_tasks.Count == 0)
        {
            done();
            return;
        }

        Arm(_tasks.Count);
        foreach (var task in _tasks.Values)
        {
            task.Shard.Loop.Post(task);
        }
    }

    /// <inheritdoc/>
    protected override void Appended() => appended?.Invoke();

    /// <inheritdoc/>
    protected override void Acknowledged()
    {
        foreach (var (place, part) in _parts)
        {
            outcome(place, part.Error);
            part.Reset();
        }

        done();
    }
}
