using System.Threading.Tasks.Sources;
using Barnabas.Client.Connections;
using Barnabas.Client.Telemetry;

namespace Barnabas.Client.Producing;

/// <summary>
/// The results of the records in one batch. Each record is awaited by its index, so that it needs no allocation. All records share one
/// result unless the batch is split. Safe on any thread.
/// </summary>
internal sealed class BatchResults(UnseenFaults unseen) : IValueTaskSource<RecordPlace>
{
    private readonly List<Part> _parts = new(1);
    private Waiter[] _waiters = [];
    private List<(int Index, SendSpan Span)>? _spans;
    private bool _isAwaited;

    /// <summary>The destination partition, or null while it is unknown.</summary>
    public PartitionQueue? Partition { get; set; }

    /// <summary>Returns the task of one record. Its span ends with the record, whether or not the task is awaited.</summary>
    public ValueTask<RecordPlace> Of(int index, SendSpan? span)
    {
        if (span is not null)
        {
            Part? part;
            lock (_parts)
            {
                part = Find(index);
                if (part is null)
                {
                    (_spans ??= []).Add((index, span));
                }
            }

            part?.End(index, span, Partition);
        }

        return new ValueTask<RecordPlace>(this, (short)index);
    }

    /// <summary>
    /// Prepares for completion in several ranges. It reserves a slot for every possible waiter, so that the array is not resized while a
    /// range completes.
    /// </summary>
    public void Split(int count)
    {
        lock (_parts)
        {
            Array.Resize(ref _waiters, Math.Max(count, _waiters.Length));
        }
    }

    /// <summary>Completes a range of records. Continuations run on the thread pool.</summary>
    /// <param name="first">The index of the first record.</param>
    /// <param name="count">The number of records.</param>
    /// <param name="baseOffset">The offset of the first record, or -1 if it is unknown.</param>
    /// <param name="fault">The failure, or null if the records were written.</param>
    public void Complete(int first, int count, long baseOffset, CallFault? fault)
    {
        Waiter[] waiters;
        var part = new Part(first, count, baseOffset, fault);
        List<(int Index, SendSpan Span)>? spans;
        lock (_parts)
        {
            _parts.Add(part);
            waiters = _waiters;
            spans = _spans?.FindAll(span => part.Has(span.Index));
            Monitor.PulseAll(_parts);
        }

        spans?.ForEach(span => part.End(span.Index, span.Span, Partition));

        // No lock is needed: a later awaiter finds the result instead of registering.
        var waiting = 0;
        for (var i = first; i < Math.Min(first + count, waiters.Length); i++)
        {
            if (waiters[i].IsWaiting)
            {
                waiting++;
                waiters[i].Source.SetResult(default);
            }
        }

        if (fault is not null)
        {
            unseen.Add(count - waiting, fault);
        }
    }

    /// <inheritdoc/>
    public ValueTaskSourceStatus GetStatus(short token)
    {
        lock (_parts)
        {
            return Find((ushort)token) is not { } part ? ValueTaskSourceStatus.Pending
                : part.Fault is null ? ValueTaskSourceStatus.Succeeded : ValueTaskSourceStatus.Faulted;
        }
    }

    /// <inheritdoc/>
    public void OnCompleted(Action<object?> continuation, object? state, short token, ValueTaskSourceOnCompletedFlags flags) =>
        Await(continuation, state, (ushort)token, flags, isInline: false);

    /// <summary>Forwards the result of a record to the placeholder that its sender received.</summary>
    public void PassOn(int index, BatchResults to) => Await(
        _ =>
        {
            Part part;
            lock (_parts)
            {
                part = Find(index)!.Value;
            }

            to.Complete(0, 1, part.OffsetOf(index), part.Fault);
        },
        null, index, ValueTaskSourceOnCompletedFlags.None, isInline: true);

    /// <summary>
    /// Returns the result, and blocks if it is pending. That cannot deadlock, because the client needs no application thread.
    /// </summary>
    public RecordPlace GetResult(short token)
    {
        int index = (ushort)token;
        if (GetStatus(token) == ValueTaskSourceStatus.Pending)
        {
            TellOfAwait();
        }

        Part part;
        lock (_parts)
        {
            Part? found;
            while ((found = Find(index)) is null)
            {
                Monitor.Wait(_parts);
            }

            part = found.Value;
            if (part.Fault is not null && !(index < _waiters.Length && _waiters[index].IsWaiting))
            {
                unseen.Add(-1, part.Fault);
            }
        }

        return part.Fault is null
            ? new RecordPlace(Partition!.Topic, Partition.Index, part.OffsetOf(index))
            : throw new BarnabasException(part.Fault);
    }

    private void Await(Action<object?> then, object? state, int index, ValueTaskSourceOnCompletedFlags flags, bool isInline)
    {
        lock (_parts)
        {
            if (Find(index) is null)
            {
                if (index >= _waiters.Length)
                {
                    Array.Resize(ref _waiters, Math.Max(4, index + (index / 2) + 1));
                }

                ref var waiter = ref _waiters[index];
                waiter.IsWaiting = true;
                waiter.Source.RunContinuationsAsynchronously = !isInline;
                waiter.Source.OnCompleted(then, state, waiter.Source.Version, flags);
                then = null!;
            }
        }

        if (then is null)
        {
            TellOfAwait();
            return;
        }

        var done = new ManualResetValueTaskSourceCore<RecordPlace> { RunContinuationsAsynchronously = true };
        done.SetResult(default);
        done.OnCompleted(then, state, done.Version, flags);
    }

    /// <summary>Notifies the queue of the first await, which shortens the linger time.</summary>
    private void TellOfAwait()
    {
        if (!_isAwaited && Partition is { } partition)
        {
            _isAwaited = true;
            partition.Awaited(this);
        }
    }

    private Part? Find(int index)
    {
        foreach (var part in _parts)
        {
            if (part.Has(index))
            {
                return part;
            }
        }

        return null;
    }

    private readonly record struct Part(int First, int Count, long BaseOffset, CallFault? Fault)
    {
        public bool Has(int index) => index >= First && index < First + Count;

        public long OffsetOf(int index) => BaseOffset < 0 ? -1 : BaseOffset + index - First;

        public void End(int index, SendSpan span, PartitionQueue? partition) => span.End(partition?.Index, OffsetOf(index), Fault);
    }

    private struct Waiter
    {
        public bool IsWaiting;
        public ManualResetValueTaskSourceCore<RecordPlace> Source;
    }
}
