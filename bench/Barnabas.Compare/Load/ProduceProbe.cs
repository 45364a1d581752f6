namespace Barnabas.Compare.Load;

/// <summary>Measures how another activity delays a steady acks=all load, with one connection per partition. Stateless.</summary>
internal static class ProduceProbe
{
    /// <summary>
    /// Sends requests of 1 kB records while an action runs. Returns the 99th percentile of the time from the moment at which a request was
    /// due until its acknowledgement, in milliseconds.
    /// </summary>
    public static double MeasureP99(int port, TopicSet topic, int requestsPerSecond, int recordsPerRequest, Action action)
    {
        var (startNs, endNs) = (Linux.NowNs + 20_000_000, long.MaxValue);
        List<double> Produce(int partition)
        {
            using var client = new LoadClient(port);
            var (batch, latenciesMs) = (LoadClient.CreateBatch(new Random(partition), recordsPerRequest, keys: 1000), new List<double>());
            for (long request = partition, dueNs = 0; dueNs < Volatile.Read(ref endNs); request += topic.Partitions)
            {
                dueNs = startNs + (request * 1_000_000_000 / requestsPerSecond);
                Linux.SleepUntil(dueNs);
                client.Produce(topic.GetName(0), partition, batch);
                latenciesMs.Add((Linux.NowNs - dueNs) / 1e6);
            }

            return latenciesMs;
        }

        var producers = Enumerable.Range(0, topic.Partitions).Select(partition => Loads.Start(() => Produce(partition))).ToArray();
        try
        {
            action();
        }
        finally
        {
            Volatile.Write(ref endNs, Linux.NowNs);
        }

        return Loads.GetQuantile([.. producers.SelectMany(producer => producer.GetAwaiter().GetResult()).Order()], 0.99);
    }
}
