using Barnabas.Client.Connections;
using Barnabas.Client.Consuming.Fetching;

namespace Barnabas.Client.Consuming;

/// <summary>
/// The errors that end a read loop. A fatal error ends every loop. Any other error ends one loop, and the next loop retries the operation.
/// Owned by the client's loop.
/// </summary>
/// <param name="parts">Records that were fetched before an error are delivered before it.</param>
internal sealed class ReadErrors(PartQueue parts)
{
    private readonly List<AssignedPartition> _failed = [], _reported = [];
    private CallFault? _fatal, _next;

    /// <summary>Whether the consumer can never read again.</summary>
    public bool IsFatal => _fatal is not null;

    /// <summary>Whether <see cref="Take"/> would return an error.</summary>
    public bool HasDue => _fatal is not null || _next is not null || (_failed.Count > 0 && _failed.Exists(IsDue));

    public void AddFatal(CallFault fault) => _fatal ??= fault;

    /// <summary>Adds an error that does not belong to one partition.</summary>
    public void Add(CallFault fault) => _next ??= fault;

    /// <summary>Stops a partition. A seek or a revocation clears its error.</summary>
    public void Add(AssignedPartition partition, CallFault fault)
    {
        _failed.RemoveAll(other => other.Failure is null);
        if (partition.Failure is null)
        {
            partition.Failure = fault;
            _failed.Add(partition);
        }
    }

    /// <summary>Removes the next error. One exception covers all partitions with the same error code.</summary>
    public BarnabasException Take()
    {
        var fault = _fatal ?? _next ?? _failed.Find(IsDue)!.Failure!;
        _next = null;
        _reported.AddRange(_failed.Where(partition => IsDue(partition) && partition.Failure!.Error == fault.Error));
        _failed.RemoveAll(_reported.Contains);
        return new BarnabasException(fault);
    }

    /// <summary>Clears the errors that were thrown, and returns their partitions for another attempt.</summary>
    public TopicPartition[] ClearReported()
    {
        var retried = _reported.FindAll(partition => partition.Failure is not null && !_failed.Contains(partition));
        retried.ForEach(partition => partition.Failure = null);
        _reported.Clear();
        return [.. retried.Select(partition => partition.At)];
    }

    private bool IsDue(AssignedPartition partition) =>
        partition is { Failure: not null, IsPaused: false, IsLeaving: false } && (partition.Run is null || !parts.Has(partition.Run));
}
