using System.Numerics;
using Barnabas.Messages;

namespace Barnabas.Broker.Network;

/// <summary>
/// The request counters of one loop. Owned by the loop, which only increments them; any thread may read slightly stale values.
/// </summary>
/// <remarks>Counting a request takes a few additions to memory that no other core writes, and does not allocate.</remarks>
public sealed class RequestCounters
{
    /// <summary>
    /// The number of latency buckets. The first ends at 1 µs, each further bucket doubles that upper bound, and the last is unbounded.
    /// </summary>
    public const int LatencyBuckets = 28;

    /// <summary>The keys after the API keys, under which a fetch is counted a second time, by the kind of its sender.</summary>
    internal const int ConsumerFetchKey = ApiTable.KeyCount,
        FollowerFetchKey = ConsumerFetchKey + 1;

    /// <summary>The number of keys: the API keys and the two keys for fetches.</summary>
    internal const int KeyCount = FollowerFetchKey + 1;

    /// <summary>The key of a histogram of consumer fetches without their wait for records. Metrics do not export it.</summary>
    internal const int FetchWithoutWaitKey = KeyCount;

    private readonly long[] _requests = new long[KeyCount];
    private readonly long[] _latencyUs = new long[KeyCount];
    private readonly long[] _byLatency = new long[(FetchWithoutWaitKey + 1) * LatencyBuckets];
    private long _bytesIn;
    private long _bytesOut;

    /// <summary>The request bytes received, including length prefixes.</summary>
    public long BytesIn => Volatile.Read(ref _bytesIn);

    /// <summary>The response bytes sent, including length prefixes.</summary>
    public long BytesOut => Volatile.Read(ref _bytesOut);

    /// <summary>Returns the number of requests for an API.</summary>
    public long Requests(int apiKey) => Volatile.Read(ref _requests[apiKey]);

    /// <summary>Returns the total latency of an API's requests, in microseconds.</summary>
    public long LatencyUs(int apiKey) => Volatile.Read(ref _latencyUs[apiKey]);

    /// <summary>Adds an API's latency histogram to <paramref name="sums"/>, which has <see cref="LatencyBuckets"/> elements.</summary>
    public void AddLatencies(int apiKey, Span<long> sums)
    {
        for (var i = 0; i < LatencyBuckets; i++)
        {
            sums[i] += Volatile.Read(ref _byLatency[(apiKey * LatencyBuckets) + i]);
        }
    }

    /// <summary>Returns the upper bound of a latency bucket, in microseconds.</summary>
    public static long GetBucketUpperBoundUs(int bucket) => 1L << bucket;

    /// <summary>Counts a request whose response has been sent or dropped. Only the owning loop may call it.</summary>
    internal void Count(ApiKey key, int bytesIn, int bytesOut, long latencyUs, bool isFollowerFetch = false, long waitUs = 0)
    {
        CountLatency(ApiTable.GetIndex(key), latencyUs);
        if (key == ApiKey.Fetch)
        {
            CountLatency(isFollowerFetch ? FollowerFetchKey : ConsumerFetchKey, latencyUs);
            if (!isFollowerFetch)
            {
                CountInBucket(FetchWithoutWaitKey, latencyUs - waitUs);
            }
        }

        Volatile.Write(ref _bytesIn, _bytesIn + bytesIn);
        Volatile.Write(ref _bytesOut, _bytesOut + bytesOut);
    }

    private void CountLatency(int api, long latencyUs)
    {
        Volatile.Write(ref _requests[api], _requests[api] + 1);
        Volatile.Write(ref _latencyUs[api], _latencyUs[api] + latencyUs);
        CountInBucket(api, latencyUs);
    }

    private void CountInBucket(int api, long latencyUs)
    {
        var bucket = Math.Min(64 - BitOperations.LeadingZeroCount((ulong)Math.Max(latencyUs, 0)), LatencyBuckets - 1);
        Volatile.Write(ref _byLatency[(api * LatencyBuckets) + bucket], _byLatency[(api * LatencyBuckets) + bucket] + 1);
    }
}
