namespace Barnabas.Broker.Framing;

/// <summary>
/// Limits the request bytes in memory and the number of unapplied requests across all connections of a network. While a limit is reached,
/// sockets are not read. Any thread may use it; each loop owns its list of waiting connections.
/// </summary>
internal sealed class RequestAdmission(long maxBytes, int maxRequests)
{
    private object? _frameOverLimit;
    private long _bytes;
    private int _requests;
    private int _waiting;

    /// <summary>The request bytes held in memory.</summary>
    public long Bytes => Volatile.Read(ref _bytes);

    /// <summary>The number of requests that have started but are not applied.</summary>
    public int Requests => Volatile.Read(ref _requests);

    /// <summary>Whether the byte limit is reached, so that no new frame may be read.</summary>
    public bool IsAtByteLimit => Bytes >= maxBytes;

    /// <summary>Whether a frame has the permission to exceed the byte limit.</summary>
    public bool HasFrameOverLimit => Volatile.Read(ref _frameOverLimit) is not null;

    /// <summary>Whether the request limit is reached, so that no new request may start.</summary>
    public bool IsAtRequestLimit => Requests >= maxRequests;

    /// <summary>Wakes the stalled connections when capacity is released. Set it before the first connection.</summary>
    public Action? Released { get; set; }

    /// <summary>Returns whether half of the byte limit is used, or the frame has the only permission to exceed it.</summary>
    public bool MayStallOthers(object frame) => Bytes >= maxBytes / 2 || Volatile.Read(ref _frameOverLimit) == frame;

    /// <summary>Counts bytes that have already arrived, regardless of the limit.</summary>
    public void AddBytes(long bytes) => Interlocked.Add(ref _bytes, bytes);

    /// <summary>
    /// Reserves memory to grow the buffer of a partial frame. If partial frames held all the capacity, none could ever complete, so one
    /// frame at a time may exceed the limit until its reader calls <see cref="ReleaseBytes"/>.
    /// </summary>
    public bool TryAddBytes(long bytes, object frame)
    {
        if (
            Bytes + bytes <= maxBytes
            || Volatile.Read(ref _frameOverLimit) == frame
            || Interlocked.CompareExchange(ref _frameOverLimit, frame, null) is null
        )
        {
            AddBytes(bytes);
            return true;
        }

        return false;
    }

    /// <summary>Releases bytes. If <paramref name="frame"/> was allowed to exceed the limit, another frame may now do so.</summary>
    public void ReleaseBytes(long bytes, object? frame)
    {
        if (frame is not null)
        {
            Interlocked.CompareExchange(ref _frameOverLimit, null, frame);
        }

        Interlocked.Add(ref _bytes, -bytes);
        WakeWaiting();
    }

    /// <summary>Counts a request that was not applied immediately.</summary>
    public void AddRequest() => Interlocked.Increment(ref _requests);

    /// <summary>Releases a request that has been applied.</summary>
    public void ReleaseRequest()
    {
        Interlocked.Decrement(ref _requests);
        WakeWaiting();
    }

    /// <summary>
    /// Requests a wake-up at the next release. The caller must check the limits again afterwards, because a release may have happened in
    /// between.
    /// </summary>
    public void AnnounceWaiting() => Interlocked.Exchange(ref _waiting, 1);

    private void WakeWaiting()
    {
        if (Volatile.Read(ref _waiting) != 0 && Interlocked.Exchange(ref _waiting, 0) != 0)
        {
            Released?.Invoke();
        }
    }
}
