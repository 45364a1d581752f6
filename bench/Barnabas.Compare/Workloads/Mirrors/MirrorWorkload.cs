using System.Buffers.Binary;

namespace Barnabas.Compare.Workloads.Mirrors;

/// <summary>A mirror catches up on a backlog, and then follows a steady load. Owned by the main thread.</summary>
internal sealed class MirrorWorkload(string name, string title, Func<Contender, BenchBroker, Mirror> create)
    : Workload(name, title, new BrokerSetup(name) { Peer = "MirrorMaker 2", RunsAlone = true })
{
    private const int Records = 2_000_000,
        RecordsPerSecond = 10_000;

    private static readonly ProduceShape Shape = new(ValueBytes: 100, RecordsPerBatch: 140, Mirror.Orders.Partitions);

    /// <summary>Configures the source broker of a contender.</summary>
    public static BenchBroker CreateSource(Contender target, string listeners = "") =>
        BenchBroker.CreateCluster(
            BrokerProgram.Barnabas(target.Program),
            new("source") { Listeners = listeners },
            $"{target.Broker.Data}-source"
        )[0];

    /// <inheritdoc/>
    public override bool SetsPeerHeap => true;

    /// <inheritdoc/>
    public override string DescribeRound(double seconds) => $"one pass, then {seconds} s for latency";

    /// <inheritdoc/>
    public override long GetDiskBytes(double scale, long memoryLimitBytes) => (long)(scale * 10e9);

    /// <inheritdoc/>
    public override void RequirePeer() => BrokerProgram.RequireJar("connect-mirror");

    /// <inheritdoc/>
    public override void Prepare(Contender contender)
    {
        var source = contender.Keep(CreateSource(contender));
        source.Start();
        Mirror.Orders.Create(source.Port);
        contender.Keep(contender.IsPeer ? new MirrorMaker(contender, source.Address) : create(contender, source));
    }

    /// <inheritdoc/>
    public override (Metric, double)[] Run(Contender contender)
    {
        var (source, mirror) = (contender.Get<BenchBroker>(), contender.Get<Mirror>());
        double GetTotalCpuSeconds() =>
            new[] { source.Process, contender.Broker.Process, mirror.Process }.Distinct().Sum(process => process?.CpuSeconds() ?? 0);
        void CatchUp()
        {
            var total = Mirror.Orders.WaitUntilServed(source.Port).Sum();
            Wait.Until("the mirror has caught up", () => mirror.Count() >= total, intervalSeconds: 0.01);
        }

        var records = Loads.Produce(source, Mirror.Orders, Shape, (long)contender.Scaled(Records) * Shape.ValueBytes).Records;
        Linux.SyncFileSystem(source.Folder);
        var beforeSeconds = GetTotalCpuSeconds();
        var usage = Usage.Measure(
            () => mirror.Process?.CpuSeconds() ?? 0,
            Shape.ValueBytes,
            () =>
            {
                mirror.Resume();
                CatchUp();
                return records;
            }
        );
        var withBrokers = usage with { CpuSeconds = GetTotalCpuSeconds() - beforeSeconds };

        using var producer = new PacedProducer(source.Port, Mirror.Orders, Shape.ValueBytes, RecordsPerSecond);
        var lag = CommittedTail.Measure(
            contender,
            mirror.Copy,
            RecordsPerSecond,
            count => producer.Run(count),
            value => BinaryPrimitives.ReadInt64LittleEndian(value)
        );
        CatchUp();
        var peakMiB = mirror.Process!.PeakResidentMiB();
        mirror.Pause();
        return [.. usage.Throughput, (Metric.TotalCpu, withBrokers.CpuSecondsPerGb), .. lag, (Metric.PeakMemory, peakMiB)];
    }

    /// <summary>Fails unless each partition of the copy has as many records as its source.</summary>
    public override void CleanUp(Contender contender)
    {
        var expected = Mirror.Orders.WaitUntilServed(contender.Get<BenchBroker>().Port);
        var found = new long[expected.Length];
        contender.RunCommand(
            $"consume {contender.Get<Mirror>().Copy.GetName(0)} -X isolation.level=read_committed --from start --exit -o %p",
            onLine: partition => found[int.Parse(partition, provider: null)]++
        );
        if (!found.SequenceEqual(expected))
        {
            throw new InvalidOperationException(
                $"the copy has {string.Join(", ", found)} records instead of {string.Join(", ", expected)}"
            );
        }
    }
}
