using Barnabas.Base;
using Barnabas.Cluster.Partitions;
using Barnabas.Log;

namespace Barnabas.Broker.Coordinators;

/// <summary>
/// Appends transaction markers to local partitions. Owned by the creating loop until <see cref="Post"/>, and then by the shard that
/// acknowledges last.
/// </summary>
/// <typeparam name="TKey">The caller's key for a partition.</typeparam>
/// <param name="onResult">Receives each partition's result, just before <paramref name="done"/>.</param>
/// <param name="done">Runs once, on any thread; within <see cref="Post"/> if there are no markers.</param>
/// <param name="appended">Runs when all markers are appended, unless they are already acknowledged by then.</param>
internal sealed class MarkerAppend<TKey>(Action<TKey, ErrorCode> onResult, Action done, Action? appended = null) : AppendGroup
{
    /// <summary>Kafka's default <c>request.timeout.ms</c>.</summary>
    private const int TimeoutMs = 30_000;

    private readonly Dictionary<PartitionShard, AppendTask> _tasks = [];
    private readonly List<(TKey Key, PartitionAppend Part)> _parts = [];

    /// <summary>Adds a marker, copying <paramref name="batch"/>.</summary>
    public void Add(TKey key, Replica replica, ReadOnlySpan<byte> batch, bool isCommit, int transactionVersion)
    {
        var part = new PartitionAppend
        {
            Replica = replica,
            Origin = transactionVersion >= 2 ? AppendOrigin.TransactionEndV2 : AppendOrigin.TransactionEnd,
            IsCommit = isCommit,
        };
        part.ReplaceBatch(batch);
        if (!_tasks.TryGetValue(replica.Shard, out var task))
        {
            _tasks[replica.Shard] = task = new AppendTask();
            task.Begin(replica.Shard, this, committed: true, TimeoutMs);
        }

        task.Add(part);
        _parts.Add((key, part));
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
    protected override void OnAppended() => appended?.Invoke();

    /// <inheritdoc/>
    protected override void OnAcknowledged()
    {
        foreach (var (key, part) in _parts)
        {
            onResult(key, part.Error);
            part.Reset();
        }

        done();
    }
}
