using Barnabas.Client.Connections;
using Barnabas.Client.Consuming.Offsets;

namespace Barnabas.Extensions.Hosting.Consuming;

/// <summary>The health state of one <see cref="HandlingLoop"/>. Safe on any thread.</summary>
/// <param name="name">The consumer's group and topics.</param>
/// <param name="findOutage">Returns why the consumer has been unable to work for a number of milliseconds, or null.</param>
/// <param name="findObstacle">Returns why a share consumer cannot deliver its next record, or null.</param>
internal sealed class ConsumerHealth(string name, Func<long, string?> findOutage, Func<string?>? findObstacle = null)
{
    private readonly Lock _lock = new();
    private readonly Dictionary<PartitionRun, (long Offset, string Reason)> _stuck = [];
    private (string Description, Exception Error, long ExpiresMs)? _failure;

    /// <summary>Records that the loop has stopped permanently.</summary>
    public void ReportEnded(Exception error) => SetFailure($"the consumer {name} has stopped: {error.Message}", error, long.MaxValue);

    /// <summary>
    /// Records an error that the loop retries. The loop counts as recovered if the error does not recur within the given time.
    /// </summary>
    public void ReportReadError(Exception error, long lastsMs) =>
        SetFailure($"the consumer {name} cannot read: {error.Message}", error, ClientPlatform.NowMs + lastsMs);

    /// <summary>Records that a record blocks its partition's commits, until it is processed or the partition is revoked.</summary>
    public void ReportStuck(RawRecord record, string reason)
    {
        lock (_lock)
        {
            RemoveResolved();
            if (!_stuck.TryGetValue(record.Run, out var known) || record.Offset <= known.Offset)
            {
                _stuck[record.Run] = (record.Offset, reason);
            }
        }
    }

    public (string Description, Exception Error)? FindFailure()
    {
        lock (_lock)
        {
            return _failure is var (description, error, expiresMs) && ClientPlatform.NowMs < expiresMs ? (description, error) : null;
        }
    }

    /// <summary>Describes an outage that has lasted for at least this time, or returns null. Call it on the client's loop.</summary>
    /// <param name="minMs">The time.</param>
    /// <param name="ofPartitions">The outage of single partitions, or null. A failed broker often causes both kinds.</param>
    public string? FindOutage(long minMs, string? ofPartitions) =>
        string.Join("; ", new[] { findOutage(minMs), ofPartitions }.OfType<string>()) is { Length: > 0 } outage
            ? $"the consumer {name} is waiting: {outage}"
            : null;

    public string[] FindStuckPartitions()
    {
        if (findObstacle?.Invoke() is { } obstacle)
        {
            return [$"the consumer {name} is stuck: {obstacle}"];
        }

        lock (_lock)
        {
            RemoveResolved();
            return
            [
                .. _stuck.Select(each =>
                    $"the consumer {name} is stuck in {each.Key.TopicPartition} at offset {each.Value.Offset}: {each.Value.Reason}"
                ),
            ];
        }
    }

    private void SetFailure(string description, Exception error, long expiresMs)
    {
        lock (_lock)
        {
            _failure = (description, error, expiresMs);
        }
    }

    private void RemoveResolved()
    {
        foreach (var (run, stuck) in _stuck.Where(each => each.Key.IsInvalid || each.Key.ProcessedTo > each.Value.Offset).ToArray())
        {
            _stuck.Remove(run);
            var current = run;
            while (current.Successor is { } successor)
            {
                current = successor;
            }

            // After a rewind, the same record still blocks the partition.
            if (!current.IsInvalid && current.ProcessedTo <= stuck.Offset)
            {
                _stuck.TryAdd(current, stuck);
            }
        }
    }
}
