using Barnabas.Broker.Network;

namespace Barnabas.Broker.Metrics;

/// <summary>A histogram of one API's latencies since the previous reading. Owned by one consumer of metrics.</summary>
internal sealed class LatencyWindow
{
    private readonly long[] _previous = new long[RequestCounters.LatencyBuckets];
    private readonly long[] _window = new long[RequestCounters.LatencyBuckets];

    /// <summary>The number of requests in the window.</summary>
    public long Count { get; private set; }

    /// <summary>Moves the window so that it covers the requests since the previous call, given the cumulative bucket counts.</summary>
    public void Advance(ReadOnlySpan<long> sums)
    {
        Count = 0;
        for (var i = 0; i < sums.Length; i++)
        {
            _window[i] = sums[i] - _previous[i];
            _previous[i] = sums[i];
            Count += _window[i];
        }
    }

    /// <summary>Returns a latency quantile in microseconds, as the upper bound of its bucket; 0 for an empty window.</summary>
    public long QuantileUs(double quantile)
    {
        var rank = (long)Math.Ceiling(Count * quantile);
        for (var i = 0; i < _window.Length; i++)
        {
            rank -= _window[i];
            if (rank <= 0 && Count > 0)
            {
                return RequestCounters.GetBucketUpperBoundUs(i);
            }
        }

        return 0;
    }

    /// <summary>Returns a latency quantile in microseconds, interpolated within its bucket; NaN for an empty window.</summary>
    public double EstimateQuantileUs(double quantile)
    {
        var rank = Count * quantile;
        for (var i = 0; i < _window.Length; i++)
        {
            if (_window[i] > 0 && rank <= _window[i])
            {
                return RequestCounters.GetBucketUpperBoundUs(i) / 2.0 * (1 + (rank / _window[i]));
            }

            rank -= _window[i];
        }

        return double.NaN;
    }
}
