using System.Diagnostics;

namespace Barnabas.Bench.Coordinators;

/// <summary>The warm-up time, the measured time and the scale factor of a workload.</summary>
internal sealed record LoadTimes(TimeSpan WarmUp, TimeSpan Measured, double Scale)
{
    /// <summary>Applies the scale factor to a count.</summary>
    public int Scaled(int count) => Math.Max(1, (int)(count * Scale));
}

/// <summary>The result of a workload: the operations in the measured time, and the broker's CPU time.</summary>
internal sealed record WorkloadResult(long Operations, double Seconds, double CpuSeconds, string Note);

/// <summary>Runs a workload over several connections, with one thread for each. Owned by the benchmark.</summary>
internal sealed class CoordinatorLoad(BenchBroker broker, LoadTimes times, string data)
{
    private readonly Stopwatch _watch = Stopwatch.StartNew();
    private volatile bool _isStopping;
    private Exception? _failure;

    public BenchBroker Broker => broker;

    public LoadTimes Times => times;

    /// <summary>The broker's data directory.</summary>
    public string Data => data;

    /// <summary>Whether the workload should keep running.</summary>
    public bool IsRunning => !_isStopping;

    /// <summary>The milliseconds since the workload started.</summary>
    public double NowMs => _watch.Elapsed.TotalMilliseconds;

    /// <summary>
    /// Creates topics, and waits for the group (0) or transaction (1) coordinators. Kafka's coordinators need some time to load after their
    /// topic exists.
    /// </summary>
    public void Prepare(sbyte coordinators, int partitions, params string[] topics)
    {
        using var admin = new LoadClient(broker.Port);
        Array.ForEach(topics, topic => admin.CreateTopic(topic, partitions));
        admin.WaitForCoordinator(coordinators, "g-0");
        Thread.Sleep(3000);
    }

    /// <summary>Runs one thread per connection, and rethrows the first failure.</summary>
    public void RunOnConnections(int count, Action<int, LoadClient> run)
    {
        var threads = StartThreads(count, run);
        Join(threads);
    }

    /// <summary>
    /// Runs one thread per connection for the warm-up and the measured time. Each thread has its own counter. The note is evaluated at the
    /// end.
    /// </summary>
    public WorkloadResult Measure(int connections, Action<int, LoadClient, LoadCounter> run, Func<string>? note = null)
    {
        var counters = Enumerable.Range(0, connections).Select(_ => new LoadCounter()).ToArray();
        var threads = StartThreads(connections, (i, client) => run(i, client, counters[i]));
        Wait(times.WarmUp);
        var (cpu, from, count) = (broker.CpuSeconds(), NowMs, counters.Sum(c => c.Count));
        Wait(times.Measured);
        var result = new WorkloadResult(
            counters.Sum(c => c.Count) - count,
            (NowMs - from) / 1000,
            broker.CpuSeconds() - cpu,
            note?.Invoke() ?? ""
        );
        _isStopping = true;
        Join(threads);
        return result;
    }

    /// <summary>Measures an action that runs once.</summary>
    public WorkloadResult Measure(Func<long> run, Func<string> note)
    {
        var (cpu, from) = (broker.CpuSeconds(), NowMs);
        var count = run();
        return new WorkloadResult(count, (NowMs - from) / 1000, broker.CpuSeconds() - cpu, note());
    }

    private Thread[] StartThreads(int count, Action<int, LoadClient> run)
    {
        var threads = Enumerable
            .Range(0, count)
            .Select(i => new Thread(() =>
            {
                try
                {
                    using var client = new LoadClient(broker.Port);
                    run(i, client);
                }
                catch (Exception e)
                {
                    _failure ??= e;
                    _isStopping = true;
                }
            }))
            .ToArray();
        Array.ForEach(threads, thread => thread.Start());
        return threads;
    }

    private void Join(Thread[] threads)
    {
        Array.ForEach(threads, thread => thread.Join());
        if (_failure is not null)
        {
            throw new InvalidOperationException("the workload failed", _failure);
        }
    }

    // Returns early if a thread fails.
    private void Wait(TimeSpan time)
    {
        for (var end = NowMs + time.TotalMilliseconds; NowMs < end && !_isStopping; )
        {
            Thread.Sleep(20);
        }
    }
}

/// <summary>Counts the operations of one connection. Written by its thread, and read by the benchmark.</summary>
internal sealed class LoadCounter
{
    private long _count;

    public long Count => Volatile.Read(ref _count);

    public void Add(long count) => Volatile.Write(ref _count, _count + count);
}
