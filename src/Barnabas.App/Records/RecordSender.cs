using Barnabas.Client;

namespace Barnabas.App.Records;

/// <summary>Reads the next record of a file; null at its end.</summary>
internal delegate ValueTask<ProduceRecord<byte[]?, byte[]?>?> ReadRecord(InputFile file, CancellationToken cancellationToken);

/// <summary>
/// Sends the records of files, and stops at the first failure. The error names the file, the line, the cause and the number of records
/// written. Used by one caller.
/// </summary>
internal sealed class RecordSender(Producer<byte[]?, byte[]?> producer, ReadRecord read)
{
    private const int MaxPending = 100_000;

    private static readonly TimeSpan IdleTime = TimeSpan.FromMilliseconds(200);

    private readonly Queue<(ValueTask<RecordPlace> Result, string File, long Line)> _pending = new();
    private (Exception Cause, string Message)? _failure;
    private long _failed,
        _writtenAfterFailure,
        _largestBytes = -1;
    private int _highestPartition = -1;

    /// <summary>True to wait for each record before the next is sent.</summary>
    public bool IsSynchronous { get; init; }

    /// <summary>True to write all records in one transaction. The producer needs a transactional ID.</summary>
    public bool IsTransactional { get; init; }

    /// <summary>Called after the first record is written.</summary>
    public Action? OnFirstWritten { get; init; }

    /// <summary>The number of records that the cluster has acknowledged.</summary>
    public long Written { get; private set; }

    /// <summary>Formats a number of records.</summary>
    public static string FormatCount(long records) => $"{records} record{(records == 1 ? "" : "s")}";

    /// <summary>Sends all records, and disposes the files.</summary>
    /// <exception cref="BarnabasException">The cluster rejected a record.</exception>
    /// <exception cref="InvalidDataException">A file has an invalid line, or cannot be read.</exception>
    public async Task SendAsync(IEnumerable<InputFile> files, CancellationToken cancellationToken)
    {
        if (!IsTransactional)
        {
            await SendAllAsync(files, cancellationToken).ConfigureAwait(false);
            return;
        }

        var transaction = await producer.BeginTransactionAsync(cancellationToken).ConfigureAwait(false);
        await using var _ = transaction.ConfigureAwait(false);
        await SendAllAsync(files, cancellationToken).ConfigureAwait(false);
        await transaction.CommitAsync(cancellationToken).ConfigureAwait(false);
    }

    private async Task SendAllAsync(IEnumerable<InputFile> files, CancellationToken cancellationToken)
    {
        Exception? unreadable = null;
        try
        {
            foreach (var file in files)
            {
                using (file)
                {
                    await SendFileAsync(file, cancellationToken).ConfigureAwait(false);
                }

                if (_failure is not null)
                {
                    break;
                }
            }
        }
        catch (Exception exception) when (exception is InvalidDataException or IOException or UnauthorizedAccessException)
        {
            unreadable = exception;
        }

        await CollectAsync(0, cancellationToken).ConfigureAwait(false);
        if ((_failure ?? (unreadable is null ? null : (unreadable, unreadable.Message))) is var (cause, message))
        {
            var text = $"{message.TrimEnd('.')}. {DescribeOutcome()}";
            throw cause is BarnabasException rejected
                ? new BarnabasException(rejected.Error, text, cause)
                : new InvalidDataException(text, cause);
        }
    }

    private string DescribeOutcome() =>
        IsTransactional ? "The transaction is aborted: 0 records written"
        : _writtenAfterFailure > 0 ? $"{FormatCount(Written)} written, {_writtenAfterFailure} of them after this line; {_failed} failed"
        : $"{FormatCount(Written)} written before this line";

    private async Task SendFileAsync(InputFile file, CancellationToken cancellationToken)
    {
        while (_failure is null)
        {
            var reading = read(file, cancellationToken);
            var next = reading.IsCompleted
                ? await reading.ConfigureAwait(false)
                : await WaitForInputAsync(reading.AsTask(), cancellationToken).ConfigureAwait(false);
            if (next is not { } record)
            {
                return;
            }

            // Records in flight cannot be recalled. A record with the largest size or the highest partition so far may be rejected, so it
            // is awaited before later records are sent. That costs only a few round trips.
            var bytes = MeasureBytes(record);
            var isNewMaximum = bytes > _largestBytes || record.Partition > _highestPartition;
            _largestBytes = Math.Max(bytes, _largestBytes);
            _highestPartition = Math.Max(record.Partition ?? -1, _highestPartition);
            _pending.Enqueue((Send(record, cancellationToken), file.Name, file.Line));
            await CollectAsync(IsSynchronous || isNewMaximum ? 0 : MaxPending, cancellationToken).ConfigureAwait(false);
        }
    }

    private static long MeasureBytes(in ProduceRecord<byte[]?, byte[]?> record)
    {
        long bytes = (record.Key?.Length ?? 0) + (record.Value?.Length ?? 0);
        for (var i = 0; i < record.Headers?.Count; i++)
        {
            bytes += record.Headers[i].Key.Length + (record.Headers[i].Value?.Length ?? 0);
        }

        return bytes;
    }

    private ValueTask<RecordPlace> Send(in ProduceRecord<byte[]?, byte[]?> record, CancellationToken cancellationToken)
    {
        cancellationToken.ThrowIfCancellationRequested();
        try
        {
            return producer.SendAsync(record, CancellationToken.None);
        }
        catch (BarnabasException exception)
        {
            return ValueTask.FromException<RecordPlace>(exception);
        }
    }

    // While the input is idle, pending results are collected, so that a failure is reported without waiting for another line.
    private async Task<ProduceRecord<byte[]?, byte[]?>?> WaitForInputAsync(
        Task<ProduceRecord<byte[]?, byte[]?>?> reading,
        CancellationToken cancellationToken
    )
    {
        await ((Task)reading).WaitAsync(IdleTime, cancellationToken).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        await CollectAsync(reading.IsCompleted ? MaxPending : 0, cancellationToken).ConfigureAwait(false);
        return _failure is null ? await reading.ConfigureAwait(false) : null;
    }

    /// <summary>Processes the completed sends, and waits until at most <paramref name="maxPending"/> sends are pending.</summary>
    private async ValueTask CollectAsync(int maxPending, CancellationToken cancellationToken)
    {
        Task? flushing = null;
        while (_pending.TryPeek(out var head) && (head.Result.IsCompleted || _pending.Count > maxPending))
        {
            _pending.Dequeue();
            try
            {
                if (head.Result.IsCompleted)
                {
                    await head.Result.ConfigureAwait(false);
                }
                else
                {
                    // Flushing avoids waiting for linger.ms. The flush's error is ignored, because each record reports its own.
                    var result = head.Result.AsTask();
                    flushing ??= producer.FlushAsync(CancellationToken.None);
                    await result.WaitAsync(cancellationToken).ConfigureAwait(false);
                }

                _writtenAfterFailure += _failure is null ? 0 : 1;
                if (++Written == 1)
                {
                    OnFirstWritten?.Invoke();
                }
            }
            catch (BarnabasException exception)
            {
                _failed++;
                _failure ??= (exception, $"{head.File}, line {head.Line}: {exception.Message}");
            }
        }
    }
}
