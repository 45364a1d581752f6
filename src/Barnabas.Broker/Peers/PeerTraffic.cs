namespace Barnabas.Broker.Peers;

/// <summary>Counts the frames of peer connections, including their length prefixes. Thread-safe.</summary>
internal sealed class PeerTraffic
{
    private long _requests,
        _requestBytes,
        _responses,
        _responseBytes;

    public long Requests => Volatile.Read(ref _requests);

    public long RequestBytes => Volatile.Read(ref _requestBytes);

    public long Responses => Volatile.Read(ref _responses);

    public long ResponseBytes => Volatile.Read(ref _responseBytes);

    public void OnRequest(int bytes)
    {
        Interlocked.Increment(ref _requests);
        Interlocked.Add(ref _requestBytes, bytes);
    }

    public void OnResponse(int bytes)
    {
        Interlocked.Increment(ref _responses);
        Interlocked.Add(ref _responseBytes, bytes);
    }
}
