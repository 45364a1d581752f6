using System.Threading.Tasks.Sources;
using Barnabas.Client.Connections;
using Barnabas.Client.Telemetry;

namespace Barnabas.Client.Producing;

/// <summary>
/// The results of the records in one batch. Each record is awaited by its index, so that it needs no allocation. All records share one
/// result unless the batch is split. Safe on any thread.
/// </summary>
internal sealed class BatchResults(UnobservedFailures unobserved) : IValueTaskSource<RecordPlace>
{
    private readonly List<ResultRange> _ranges = new(1);
    private Waiter[] _waiters = [];
    private List<(int Index, SendSpan Span)>? _spans;
    private bool _isAwaited;

    /// <summary>The destination partition, or null while it is unknown.</summary>
    public PartitionQueue? Partition { get; set; }

    /// <summary>Returns the task of one record. Its span ends with the record, whether or not the task is awaited.</summary>
    public ValueTask<RecordPlace> GetTask(int index, SendSpan? span)
    {
        if (span is not null)
        {
            ResultRange? range;
            lock (_ranges)
            {
                range = Find(index);
                if (range is null)
                {
                    (_spans ??= []).Add((index, span));
                }
            }

            range?.End(index, span, Partition);
        }

        return new ValueTask<RecordPlace>(this, (short)index);
    }

    /// <summary>
    /// Prepares for completion in several ranges. It reserves a slot for every possible waiter, so that the array is not resized while a
    /// range completes.
    /// </summary>
    public void Split(int count)
    {
        lock (_ranges)
        {
            Array.Resize(ref _waiters, Math.Max(count, _waiters.Length));
        }
    }

    /// <summary>Completes a range of records. Continuations run on the thread pool.</summary>
    /// <param name="first">The index of the first record.</param>
    /// <param name="count">The number of records.</param>
    /// <param name="baseOffset">The offset of the first record, or -1 if it is unknown.</param>
    /// <param name="failure">The failure, or null if the records were written.</param>
    public void Complete(int first, int count, long baseOffset, CallFailure? failure)
    {
        Waiter[] waiters;
        var range = new ResultRange(first, count, baseOffset, failure);
        List<(int Index, SendSpan Span)>? spans;
        lock (_ranges)
        {
            _ranges.Add(range);
            waiters = _waiters;
            spans = _spans?.FindAll(span => range.Has(span.Index));
            Monitor.PulseAll(_ranges);
        }

        spans?.ForEach(span => range.End(span.Index, span.Span, Partition));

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

        if (failure is not null)
        {
            unobserved.Add(count - waiting, failure);
        }
    }

    /// <inheritdoc/>
    public ValueTaskSourceStatus GetStatus(short token)
    {
        lock (_ranges)
        {
            return Find((ushort)token) is not { } range ? ValueTaskSourceStatus.Pending
                : range.Failure is null ? ValueTaskSourceStatus.Succeeded
                : ValueTaskSourceStatus.Faulted;
        }
    }

    /// <inheritdoc/>
    public void OnCompleted(Action<object?> continuation, object? state, short token, ValueTaskSourceOnCompletedFlags flags) =>
        Await(continuation, state, (ushort)token, flags, isInline: false);

    /// <summary>
    /// Forwards the result of a record to the placeholder result that the application received before the record was in a batch.
    /// </summary>
    public void ForwardTo(int index, BatchResults to) =>
        Await(
            _ =>
            {
                ResultRange range;
                lock (_ranges)
                {
                    range = Find(index)!.Value;
                }

                to.Complete(0, 1, range.GetOffset(index), range.Failure);
            },
            null,
            index,
            ValueTaskSourceOnCompletedFlags.None,
            isInline: true
        );

    /// <summary>
    /// Returns the result, and blocks if it is pending. Blocking cannot deadlock, because the client does not depend on application or
    /// thread-pool threads.
    /// </summary>
    public RecordPlace GetResult(short token)
    {
        int index = (ushort)token;
        if (GetStatus(token) == ValueTaskSourceStatus.Pending)
        {
            NotifyAwaited();
        }

        ResultRange range;
        lock (_ranges)
        {
            ResultRange? found;
            while ((found = Find(index)) is null)
            {
                Monitor.Wait(_ranges);
            }

            range = found.Value;
            if (range.Failure is not null && !(index < _waiters.Length && _waiters[index].IsWaiting))
            {
                unobserved.Add(-1, range.Failure);
            }
        }

        return range.Failure is null
            ? new RecordPlace(Partition!.Topic, Partition.Index, range.GetOffset(index))
            : throw new BarnabasException(range.Failure);
    }

    private void Await(Action<object?> continuation, object? state, int index, ValueTaskSourceOnCompletedFlags flags, bool isInline)
    {
        lock (_ranges)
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
                waiter.Source.OnCompleted(continuation, state, waiter.Source.Version, flags);
                continuation = null!;
            }
        }

        if (continuation is null)
        {
            NotifyAwaited();
            return;
        }

        var done = new ManualResetValueTaskSourceCore<RecordPlace> { RunContinuationsAsynchronously = true };
        done.SetResult(default);
        done.OnCompleted(continuation, state, done.Version, flags);
    }

    /// <summary>Notifies the queue of the first await, which shortens the linger time.</summary>
    private void NotifyAwaited()
    {
        if (!_isAwaited && Partition is { } partition)
        {
            _isAwaited = true;
            partition.OnAwaited(this);
        }
    }

    private ResultRange? Find(int index)
    {
        foreach (var range in _ranges)
        {
            if (range.Has(index))
            {
                return range;
            }
        }

        return null;
    }

    private readonly record struct ResultRange(int First, int Count, long BaseOffset, CallFailure? Failure)
    {
        public bool Has(int index) => index >= First && index < First + Count;

        public long GetOffset(int index) => BaseOffset < 0 ? -1 : BaseOffset + index - First;

        public void End(int index, SendSpan span, PartitionQueue? partition) => span.End(partition?.Index, GetOffset(index), Failure);
    }

    private struct Waiter
    {
        public bool IsWaiting;
        public ManualResetValueTaskSourceCore<RecordPlace> Source;
    }
}
