using Barnabas.Broker.Network;
using Barnabas.Messages;

namespace Barnabas.Broker.Metrics;

/// <summary>
/// Computes each API's latency quantiles since the previous reading. Each consumer of metrics has its own instance, so that it does not
/// shorten another's window. Any thread may call it; readers are serialized by a lock.
/// </summary>
/// <param name="counters">The counters of all loops.</param>
/// <param name="quantiles">The quantiles to compute, from 0 to 1.</param>
/// <param name="keyCount">The number of keys to read. <see cref="RequestCounters.KeyCount"/> includes the fetches by sender.</param>
internal sealed class RequestLatencies(IReadOnlyList<RequestCounters> counters, double[] quantiles, int keyCount = ApiTable.KeyCount)
{
    private readonly Lock _lock = new();
    private readonly LatencyWindow?[] _windows = new LatencyWindow?[keyCount];

    /// <summary>Returns the quantiles, in microseconds, of each API that had requests since the previous reading.</summary>
    public IReadOnlyList<(int ApiKey, long[] QuantilesUs)> Read()
    {
        var read = new List<(int ApiKey, long[] QuantilesUs)>();
        Span<long> sums = stackalloc long[RequestCounters.LatencyBuckets];
        lock (_lock)
        {
            for (var key = 0; key < keyCount; key++)
            {
                sums.Clear();
                foreach (var loop in counters)
                {
                    loop.AddLatencies(key, sums);
                }

                var window = _windows[key] ??= new LatencyWindow();
                window.Advance(sums);
                if (window.Count > 0)
                {
                    read.Add((key, Array.ConvertAll(quantiles, window.QuantileUs)));
                }
            }
        }

        return read;
    }
}
