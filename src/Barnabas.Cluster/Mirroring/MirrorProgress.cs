using Barnabas.Log;

namespace Barnabas.Cluster.Mirroring;

/// <summary>
/// What a leader knows about the source of its partition. Times are monotonic microseconds, and -1 means unknown. Written by the mirror's
/// fetcher; any thread may read it.
/// </summary>
public sealed class MirrorProgress
{
    /// <summary>A healthy source responds at least twice a second.</summary>
    private const long MaxCurrentAgeUs = 1_500_000;

    private long _sourceEnd = -1,
        _responseUs = -1,
        _confirmedUs = -1,
        _changedUs = -1,
        _caughtUpUs = -1,
        _lastTimestampMs = -1,
        _bytes;
    private long _completeUs = -1;
    private volatile string? _error,
        _failure;
    private volatile bool _isFetching;

    /// <summary>The source's high watermark in its last response. Only a complete response lowers it.</summary>
    public long SourceEndOffset => Volatile.Read(ref _sourceEnd);

    /// <summary>The time of the last response.</summary>
    public long ResponseUs => Volatile.Read(ref _responseUs);

    /// <summary>The time until which <see cref="SourceEndOffset"/> is known to be that of the source's current leader.</summary>
    public long CurrentUs => Math.Min(Volatile.Read(ref _completeUs), Volatile.Read(ref _confirmedUs));

    /// <summary>The time of the first response with <see cref="SourceEndOffset"/>.</summary>
    public long ChangedUs => Volatile.Read(ref _changedUs);

    /// <summary>The last time at which the log had all of the source's records.</summary>
    public long CaughtUpUs => Volatile.Read(ref _caughtUpUs);

    /// <summary>The size of the appended batches.</summary>
    public long Bytes => Volatile.Read(ref _bytes);

    /// <summary>Whether the fetcher has compared the log with the source's, and has not been interrupted since.</summary>
    public bool IsFetching
    {
        get => _isFetching;
        set => _isFetching = value;
    }

    /// <summary>Why the fetcher retries, or null.</summary>
    public string? Error
    {
        get => _error;
        set => _error = value;
    }

    /// <summary>Why the partition cannot be mirrored any further, or null. The shard also sets it.</summary>
    public string? Failure
    {
        get => _failure;
        set => _failure = value;
    }

    /// <summary>Records a response that was applied to a log that now ends at <paramref name="logEnd"/>, and replaces the error.</summary>
    /// <remarks>A response is complete if its high watermark includes all that the source's earlier leaders committed.</remarks>
    public void OnResponse(long sourceEnd, bool isComplete, long logEnd, long nowUs, string? error = null)
    {
        // A forced promotion reports the lag as its loss, so a stale high watermark must not hide records that the source had before.
        sourceEnd = isComplete ? sourceEnd : Math.Max(sourceEnd, _sourceEnd);
        if (sourceEnd != _sourceEnd)
        {
            Volatile.Write(ref _changedUs, nowUs);
            Volatile.Write(ref _sourceEnd, sourceEnd);
        }

        Volatile.Write(ref _responseUs, nowUs);
        Volatile.Write(ref _caughtUpUs, isComplete && logEnd >= sourceEnd ? nowUs : _caughtUpUs);
        Volatile.Write(ref _completeUs, isComplete ? nowUs : _completeUs);
        _error = error;
    }

    /// <summary>Records that another broker of the source has confirmed the leader, in response to a request at that time.</summary>
    public void OnLeaderConfirmed(long timeUs) => Volatile.Write(ref _confirmedUs, Math.Max(_confirmedUs, timeUs));

    /// <summary>Records appended batches, and the timestamp of the last in wall-clock milliseconds.</summary>
    public void OnAppended(int bytes, long timestampMs)
    {
        Volatile.Write(ref _bytes, _bytes + bytes);
        Volatile.Write(ref _lastTimestampMs, timestampMs);
    }

    /// <summary>Returns the lag in records, or -1. A new source leader may briefly report a lower high watermark.</summary>
    public long GetLag(LogView view) => SourceEndOffset is >= 0 and var end ? Math.Max(0, end - view.HighWatermark) : -1;

    /// <summary>
    /// Returns the milliseconds since the log last had all of the source's records, or -1. If it never had, returns the age of its last
    /// record.
    /// </summary>
    public long GetBehindMs(LogView view, long nowUs, long nowMs)
    {
        if (CaughtUpUs is >= 0 and var caughtUpUs)
        {
            return view.LogEndOffset >= SourceEndOffset && nowUs - caughtUpUs < MaxCurrentAgeUs
                ? 0
                : Math.Max(0, nowUs - caughtUpUs) / 1000;
        }

        return Volatile.Read(ref _lastTimestampMs) is >= 0 and var timestampMs ? Math.Max(0, nowMs - timestampMs) : -1;
    }
}
