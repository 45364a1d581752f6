namespace Barnabas.Compare.Workloads.Mirrors;

/// <summary>Measures exact mode through a <see cref="DelayProxy"/>. Stateless.</summary>
internal static class DistanceScenario
{
    private const long Bytes = 2_000_000_000;

    public static (Metric, double)[] Run(Contender contender)
    {
        using var source = MirrorWorkload.CreateSource(contender, "FAR:PLAINTEXT");
        using var proxy = new DelayProxy(source.GetPort("FAR"), delayNs: 50_000_000);

        // A client of this listener learns the proxy's address from the metadata, and so never bypasses the proxy.
        source.Configure($"advertised.listeners=PLAINTEXT://{source.Address},FAR://{proxy.Address}");
        source.Start();
        var topic = Mirror.Orders with { PartitionsPerTopic = 16 };
        topic.Create(source.Port);
        var mirror = new ExactMode(contender, proxy.Address);
        var written = Loads.Produce(source, topic, new(ValueBytes: 1000, RecordsPerBatch: 16, topic.Partitions), contender.Scaled(Bytes));
        Linux.SyncFileSystem(source.Folder);
        var seconds = Wait.Time(() =>
        {
            mirror.Resume();
            Wait.Until("the mirror has caught up", () => topic.WaitUntilServed(contender.Port).Sum() >= written.Records);
        });
        return [(Metric.Bandwidth, written.Records * written.ValueBytes / 1e6 / seconds)];
    }
}
