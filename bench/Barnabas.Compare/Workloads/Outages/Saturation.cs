using System.Net.Sockets;
using Barnabas.Compare.Workloads.Outages.Calculations;
using Barnabas.Compare.Workloads.Outages.Lab;
using Barnabas.Messages;

namespace Barnabas.Compare.Workloads.Outages;

/// <summary>Saturates the cores and disks of a healthy cluster, and stalls its nodes briefly. Nothing should move. Thread-safe.</summary>
internal sealed class Saturation(LabCluster cluster, double seconds)
{
    public const string Name = "saturation";

    private const string Topic = "bulk";
    private const int Partitions = 12,
        WritersPerDisk = 16,
        StallSeconds = 2,
        MaxIntervalSeconds = 20;

    private readonly double _end = ProbeLedger.Now + seconds;
    private readonly Lock _events = new();
    private readonly List<double> _stalls = [];
    private (Metric, double)[] _load = [];
    private int _failures;

    /// <summary>Returns the outage, which lasts for an hour at scale 1.</summary>
    public static Outage Create(double scale)
    {
        var seconds = 3600 * scale;
        var outage = new Outage(Name, "Saturated cores and disks, with stalls of 2 s", cluster => new Saturation(cluster, seconds).Begin())
        {
            IsFault = false,
            MaxSeconds = (int)seconds + 180,
        };

        // In the default interval of five minutes, the bulk load would fill the disks.
        return outage with
        {
            Setup = outage.Setup with { Peer = null, Settings = "log.retention.check.interval.ms=1000" },
        };
    }

    private bool Continues => ProbeLedger.Now < _end;

    private ActiveFault Begin()
    {
        var offset = cluster.Admin.Quorum.DescribeAsync().GetAwaiter().GetResult().HighWatermark;
        var activity = Task.Run(RunAsync);
        return new(Activity: activity) { Measure = () => Measure(activity, offset) };
    }

    private async Task RunAsync()
    {
        var leaders = Enumerable.Range(0, Partitions).Select(partition => cluster.Nodes[partition % cluster.Nodes.Length]);
        await cluster.CreateTopicAsync(Topic, leaders, new() { ["segment.bytes"] = $"{16 << 20}", ["retention.bytes"] = $"{16 << 20}" });

        // A request that precedes a leader's metadata would count as a failure.
        Wait.For(3);

        // A process that waits for a frozen disk cannot be killed, so this one must not write there. Large blocks would cost the
        // writers so much CPU time that a fast disk is idle while they wait for a core.
        const string Overwrite =
            "while dd if=/dev/zero of=\"$0\" bs=128K count=192 conv=notrunc oflag=direct,dsync status=none; do :; done";
        List<ChildProcess> hogs =
        [
            .. from disk in cluster.Disks
            from number in Enumerable.Range(0, WritersPerDisk)
            select new ChildProcess(["sh", "-c", Overwrite, $"load-{number}"], disk.Folder),
            .. from number in Enumerable.Range(0, 2 * Environment.ProcessorCount)
            select new ChildProcess(["sh", "-c", "while :; do :; done"], cluster.Victim.Folder),
        ];
        var (start, cores, disks) = (ProbeLedger.Now, Linux.GetCoreTicks(), Array.ConvertAll(cluster.Disks, disk => disk.GetBusySeconds()));
        var bytes = await Loads.Start(() => Loads.RunAll(Partitions + 1, number => number < Partitions ? Transfer(number) : StallNodes()));
        var (elapsed, (idle, total)) = (ProbeLedger.Now - start, Linux.GetCoreTicks());
        _load =
        [
            (Metric.CoreUse, 100 - (100.0 * (idle - cores.Idle) / (total - cores.Total))),
            (Metric.DiskUse, 100 * cluster.Disks.Zip(disks, (disk, before) => disk.GetBusySeconds() - before).Min() / elapsed),
            (Metric.Bandwidth, bytes / 1e6 / elapsed),
        ];
        ChildProcess.RequireServers();
        hogs.ForEach(hog => hog.Dispose());
    }

    // Writes batches of 500 kB and reads each back. Unlike a client library, it hides no retriable error. Returns the bytes.
    private long Transfer(int partition)
    {
        var (batch, bytes) = (LoadClient.CreateBatch(new Random(partition), records: 500, keys: 1000), 0L);
        for (var attempt = 0; Continues; attempt++)
        {
            try
            {
                var leader = cluster.Nodes[(attempt == 0 ? partition : FindLeader(partition, attempt) - 1) % cluster.Nodes.Length];
                using var client = new LoadClient(leader.Port, leader.Host);
                for (; Continues; bytes += batch.Length)
                {
                    var position = new FetchRequest.FetchPartition { Partition = partition, PartitionMaxBytes = batch.Length };
                    position.FetchOffset = client.Produce(Topic, partition, batch);
                    var fetch = new FetchRequest { Topics = [new() { Topic = Topic, Partitions = [position] }] };
                    LoadClient.EnsureSuccess(client.Call<FetchResponse>(fetch, 12).Responses[0].Partitions[0].ErrorCode);
                }
            }
            catch (Exception error) when (error is SocketException or EndOfStreamException or InvalidOperationException)
            {
                Interlocked.Increment(ref _failures);
                Record($"a request for {Topic}-{partition} failed: {error.Message}");
                Thread.Sleep(1000);
            }
        }

        return bytes;
    }

    private int FindLeader(int partition, int attempt)
    {
        var node = cluster.Nodes[attempt % cluster.Nodes.Length];
        using var client = new LoadClient(node.Port, node.Host);
        var topic = client.Call<MetadataResponse>(new MetadataRequest { Topics = [new() { Name = Topic }] }, 12).Topics[0];
        return topic.Partitions.Find(each => each.PartitionIndex == partition) is { LeaderId: > 0 and var leader }
            ? leader
            : throw new InvalidOperationException("the partition has no leader");
    }

    private long StallNodes()
    {
        var random = new Random(1);
        while (true)
        {
            Wait.For(Math.Min(1 + (random.NextDouble() * (MaxIntervalSeconds - 1)), _end - ProbeLedger.Now));
            if (!Continues)
            {
                return 0;
            }

            var (isDisk, index) = (random.Next(2) == 0, random.Next(cluster.Nodes.Length + 1));
            var nodes = index < cluster.Nodes.Length ? [cluster.Nodes[index]] : cluster.Nodes;
            _stalls.Add(Wait.Time(() => Loads.RunAll(nodes.Length, number => Stall(nodes[number], isDisk))));
            var ids = string.Join(", ", nodes.Select(node => node.Id));
            Record($"the {(isDisk ? "disk" : "process")} of node {ids} resumes after {_stalls[^1]:F1} s");
        }
    }

    private long Stall(BenchBroker node, bool isDisk)
    {
        var disk = cluster.Disks[node.Id - 1];
        var (begin, end) = isDisk ? ((Action)disk.Freeze, (Action)disk.Thaw) : (node.Process.Suspend, node.Process.Resume);

        // A freeze blocks writes immediately, but returns only when it has flushed the file system.
        Wait.For(StallSeconds - Wait.Time(begin));
        end();
        return 0;
    }

    private void Record(string message)
    {
        lock (_events)
        {
            File.AppendAllText(Path.Combine(cluster.LogFolder!, "events.log"), $"{DateTime.UtcNow:O} {message}\n");
        }
    }

    private (Metric, double)[] Measure(Task activity, long offset)
    {
        activity.GetAwaiter().GetResult();
        var segments = cluster.Nodes.Select(node => FileDamage.ListSegments(node.Data, OutageCatalog.MetadataLog).Single());
        var log = segments.Select(File.ReadAllBytes).MaxBy(bytes => bytes.Length)!;
        File.WriteAllBytes(Path.Combine(cluster.LogFolder!, "metadata.segment"), log);
        var changes = HealingEvents.CountChanges(log, offset);
        return
        [
            .. _load,
            (Metric.Stalls, _stalls.Count),
            (Metric.LongestStall, _stalls.DefaultIfEmpty().Max()),
            (Metric.FailedRequests, _failures),
            (Metric.Demotions, cluster.Nodes.Sum(node => HealingEvents.CountDemotions(File.ReadLines(node.LogFile!)))),
            (Metric.LeaderChanges, changes.LeaderChanges),
            (Metric.IsrShrinks, changes.IsrShrinks),
            (Metric.Elections, changes.Elections),
        ];
    }
}
