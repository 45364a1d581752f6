namespace Barnabas.Compare.Load;

/// <summary>Runs producers and consumers on dedicated threads, and measures the broker meanwhile. Stateless.</summary>
internal static class Loads
{
    /// <summary>Produces about this many bytes of values, or stops earlier at the time limit.</summary>
    public static Usage Produce(BenchBroker broker, TopicSet topics, ProduceShape shape, long bytes, double maxSeconds = 86_400)
    {
        var requests = Math.Max(1, bytes / shape.ValueBytes / shape.RecordsPerRequest / shape.Producers);
        return WithClients(
            shape.Producers,
            number => new BulkProducer(broker.Port, topics, shape, number),
            producers =>
            {
                var deadlineNs = Linux.NowNs + (long)(maxSeconds * 1e9);
                return Measure(broker, shape.ValueBytes, [.. producers.Select(p => new Func<long>(() => p.Run(requests, deadlineNs)))]);
            }
        );
    }

    /// <summary>Reads all records of the topics with each of several consumers.</summary>
    public static Usage Consume(BenchBroker broker, TopicSet topics, int valueBytes, long records, int consumers) =>
        WithClients(
            consumers,
            _ => new Consumer(broker.Port, topics),
            readers =>
                Measure(
                    broker,
                    valueBytes,
                    [
                        .. readers.Select(reader => new Func<long>(() =>
                        {
                            reader.ReadUntil(records);
                            return reader.Records;
                        })),
                    ]
                )
        );

    /// <summary>Produces to a topic at a fixed rate while one consumer reads its tail. Returns the sorted end-to-end latencies.</summary>
    public static (Usage Usage, List<double> LatenciesMs) Stream(
        BenchBroker broker,
        TopicSet topic,
        int valueBytes,
        int recordsPerSecond,
        long records
    )
    {
        using var consumer = new Consumer(broker.Port, topic) { LatenciesMs = new List<double>((int)records) };
        consumer.SeekToEnd();
        using var producer = new PacedProducer(broker.Port, topic, valueBytes, recordsPerSecond);
        long Write()
        {
            producer.Run(records);
            return 0;
        }

        long Read()
        {
            consumer.ReadUntil(records);
            return consumer.Records;
        }

        var usage = Measure(broker, valueBytes, [Write, Read]);
        consumer.LatenciesMs.Sort();
        return (usage, consumer.LatenciesMs);
    }

    /// <summary>Returns a quantile, from 0 to 1, of sorted values.</summary>
    public static double GetQuantile(List<double> sorted, double quantile) => sorted[(int)((sorted.Count - 1) * quantile)];

    /// <summary>Returns the median and the 99th percentile of latencies in milliseconds.</summary>
    public static (Metric, double)[] GetLatencies(IEnumerable<double> latenciesMs)
    {
        var sorted = latenciesMs.Order().ToList();
        return [(Metric.P50, GetQuantile(sorted, 0.5)), (Metric.P99, GetQuantile(sorted, 0.99))];
    }

    /// <summary>Repeats a step on several threads for a round. It receives the thread's number, and returns its operations.</summary>
    public static Usage Repeat(Contender contender, int threads, Func<int, int> step)
    {
        var endNs = Linux.NowNs + (long)(contender.Seconds * 1e9);
        long Run(int thread)
        {
            var operations = 0L;
            do
            {
                operations += step(thread);
            } while (Linux.NowNs < endNs);
            return operations;
        }

        return Usage.Measure(contender.CpuSeconds, valueBytes: 0, () => RunAll(threads, Run));
    }

    /// <summary>Starts a function on a dedicated thread.</summary>
    public static Task<T> Start<T>(Func<T> work) =>
        Task.Factory.StartNew(work, CancellationToken.None, TaskCreationOptions.LongRunning, TaskScheduler.Default);

    /// <summary>
    /// Runs clients concurrently, and adds up their results. It throws the first failure without waiting for the other clients, which end
    /// when the caller closes their connections.
    /// </summary>
    public static long RunAll(int clients, Func<int, long> run)
    {
        var records = 0L;
        for (var running = Enumerable.Range(0, clients).Select(number => Start(() => run(number))).ToList(); running.Count > 0; )
        {
            var done = running[Task.WaitAny([.. running])];
            running.Remove(done);
            records += done.GetAwaiter().GetResult();
        }

        return records;
    }

    private static Usage Measure(BenchBroker broker, int valueBytes, Func<long>[] clients) =>
        Usage.Measure(broker.Process.CpuSeconds, valueBytes, () => RunAll(clients.Length, number => clients[number]()));

    /// <summary>Creates clients, passes them to a function, and disposes them.</summary>
    public static TResult WithClients<T, TResult>(int count, Func<int, T> create, Func<List<T>, TResult> use)
        where T : IDisposable
    {
        var clients = new List<T>();
        try
        {
            while (clients.Count < count)
            {
                clients.Add(create(clients.Count));
            }

            return use(clients);
        }
        finally
        {
            clients.ForEach(client => client.Dispose());
        }
    }
}
