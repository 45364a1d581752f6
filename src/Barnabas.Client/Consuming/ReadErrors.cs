using Barnabas.Client.Connections;
using Barnabas.Client.Consuming.Fetching;

namespace Barnabas.Client.Consuming;

/// <summary>
/// The errors that end a read loop. A fatal error ends every loop. Any other error ends one loop, and the next loop retries the operation.
/// Owned by the client's loop.
/// </summary>
/// <param name="buffer">The fetched records, which are delivered before a later error of their partition.</param>
internal sealed class ReadErrors(FetchBuffer buffer)
{
    private readonly List<AssignedPartition> _failed = [],
        _reported = [];
    private CallFailure? _fatal,
        _next;

    /// <summary>Whether the consumer can never read again.</summary>
    public bool IsFatal => _fatal is not null;

    /// <summary>Whether <see cref="Take"/> would return an error.</summary>
    public bool HasPending => _fatal is not null || _next is not null || (_failed.Count > 0 && _failed.Exists(IsPending));

    public void AddFatal(CallFailure failure) => _fatal ??= failure;

    /// <summary>Adds an error that does not belong to one partition.</summary>
    public void Add(CallFailure failure) => _next ??= failure;

    /// <summary>Records an error that stops fetching one partition. A seek or a revocation clears the error.</summary>
    public void Add(AssignedPartition partition, CallFailure failure)
    {
        _failed.RemoveAll(other => other.Failure is null);
        if (partition.Failure is null)
        {
            partition.Failure = failure;
            _failed.Add(partition);
        }
    }

    /// <summary>Removes the next error. One exception covers all partitions with the same error code.</summary>
    public BarnabasException Take()
    {
        var failure = _fatal ?? _next ?? _failed.Find(IsPending)!.Failure!;
        _next = null;
        _reported.AddRange(_failed.Where(partition => IsPending(partition) && partition.Failure!.Error == failure.Error));
        _failed.RemoveAll(_reported.Contains);
        return new BarnabasException(failure);
    }

    /// <summary>Clears the errors that were thrown, and returns their partitions for another attempt.</summary>
    public AssignedPartition[] ClearReported()
    {
        var retried = _reported.FindAll(partition => partition.Failure is not null && !_failed.Contains(partition));
        retried.ForEach(partition => partition.Failure = null);
        _reported.Clear();
        return [.. retried];
    }

    private bool IsPending(AssignedPartition partition) =>
        partition is { Failure: not null, IsPaused: false, IsRevoking: false } && (partition.Run is null || !buffer.Has(partition.Run));
}
