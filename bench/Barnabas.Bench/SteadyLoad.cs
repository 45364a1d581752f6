using System.Diagnostics;

namespace Barnabas.Bench;

/// <summary>
/// Produces to the topic "load" at a fixed rate, with one partition per thread. Latency is measured from each request's scheduled time,
/// which avoids coordinated omission. Owned by the benchmark; each thread appends only to its own list.
/// </summary>
internal sealed class SteadyLoad
{
    private const int RecordsPerRequest = 5;
    private readonly Stopwatch _watch = Stopwatch.StartNew();
    private readonly List<(double DueMs, double LatencyMs)>[] _requests;
    private readonly Thread[] _threads;
    private volatile bool _isStopping;

    public SteadyLoad(int port, int threads, double requestsPerSecond)
    {
        _requests = [.. Enumerable.Range(0, threads).Select(_ => new List<(double, double)>(1 << 20))];
        _threads = [.. Enumerable.Range(0, threads).Select(i => new Thread(() => Run(port, i, requestsPerSecond)))];
        Array.ForEach(_threads, thread => thread.Start());
    }

    /// <summary>Runs an action, and returns the sorted latencies of the requests that were scheduled meanwhile.</summary>
    public (double[] SortedMs, double Seconds) MeasureDuring(Action action)
    {
        var from = _watch.Elapsed;
        action();
        var to = _watch.Elapsed;
        Thread.Sleep(1000); // Wait for the last responses.
        var times = new List<double>();
        foreach (var requests in _requests)
        {
            lock (requests)
            {
                times.AddRange(
                    requests.Where(r => r.DueMs >= from.TotalMilliseconds && r.DueMs < to.TotalMilliseconds).Select(r => r.LatencyMs)
                );
            }
        }

        return ([.. times.Order()], (to - from).TotalSeconds);
    }

    public void Stop()
    {
        _isStopping = true;
        Array.ForEach(_threads, thread => thread.Join());
    }

    private void Run(int port, int partition, double requestsPerSecond)
    {
        using var client = new LoadClient(port);
        var random = new Random(partition);
        var startMs = _watch.Elapsed.TotalMilliseconds;
        for (var i = 0; !_isStopping; i++)
        {
            var dueMs = startMs + (i * 1000 / requestsPerSecond);
            var batch = LoadClient.CreateBatch(random, RecordsPerRequest, 1000);
            if (dueMs - _watch.Elapsed.TotalMilliseconds is > 0 and var earlyMs)
            {
                Thread.Sleep(TimeSpan.FromMilliseconds(earlyMs));
            }

            var fromMs = Math.Min(dueMs, _watch.Elapsed.TotalMilliseconds); // The sleep may end early.
            client.Produce("load", partition, batch);
            lock (_requests[partition])
            {
                _requests[partition].Add((dueMs, _watch.Elapsed.TotalMilliseconds - fromMs));
            }
        }
    }
}
