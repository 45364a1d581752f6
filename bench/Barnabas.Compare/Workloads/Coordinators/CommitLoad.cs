using Barnabas.Messages;

namespace Barnabas.Compare.Workloads.Coordinators;

/// <summary>Sends single-partition offset commits as fast as the broker accepts them.</summary>
internal static class CommitLoad
{
    /// <summary>Small segments and a short cleaner backoff, so that compaction finishes during the benchmark.</summary>
    public const string CompactionSettings = "offsets.topic.segment.bytes=1048576 log.cleaner.backoff.ms=1000";

    private const short Version = 9;
    private const int Groups = 1000,
        Connections = 16,
        InFlightRequests = 16,
        CompactedCommits = 1_000_000;
    private const double MiB = 1 << 20;

    public static void Prepare(Contender contender) => CoordinatorLoad.Prepare(contender, CoordinatorLoad.Group, 1, "t");

    public static (Metric, double)[] Run(Contender contender)
    {
        var usage = CoordinatorLoad.Measure(contender, Connections, (i, client) =>
        {
            var window = 0L;
            return () =>
            {
                CommitWindow(client, i, window++);
                return InFlightRequests;
            };
        });
        return [.. usage.Operations, .. contender.MeasureMemory()];
    }

    /// <summary>Sends a million commits, and measures their size on disk before and after compaction.</summary>
    public static (Metric, double)[] Compact(Contender contender)
    {
        Prepare(contender);
        var windows = contender.Scaled(CompactedCommits) / Connections / InFlightRequests;
        CoordinatorLoad.RunOnConnections(contender, Connections, (i, client) =>
        {
            for (var window = 0L; window < windows; window++)
            {
                CommitWindow(client, i, window);
            }
        });
        var before = GetOffsetsTopicBytes(contender.Broker.Data);
        var (after, unchangedChecks) = (before, 0);
        while (unchangedChecks < 10)
        {
            Wait.For(0.5);
            var size = GetOffsetsTopicBytes(contender.Broker.Data);
            (unchangedChecks, after) = (size == after ? unchangedChecks + 1 : 0, size);
        }

        return [(Metric.SizeBefore, before / MiB), (Metric.SizeAfter, after / MiB)];
    }

    private static void CommitWindow(LoadClient client, int connection, long window)
    {
        for (var k = 0; k < InFlightRequests; k++)
        {
            var group = ((((window * InFlightRequests) + k) * Connections) + connection) % Groups;
            var topic = new OffsetCommitRequest.OffsetCommitRequestTopic
            {
                Name = "t",
                Partitions =
                [
                    new()
                    {
                        PartitionIndex = 0,
                        CommittedOffset = window,
                        CommittedMetadata = "",
                    },
                ],
            };
            var request = new OffsetCommitRequest
            {
                GroupId = $"g-{group}",
                GenerationIdOrMemberEpoch = -1,
                Topics = [topic],
            };
            client.Send(request, Version);
        }

        client.Flush();
        for (var k = 0; k < InFlightRequests; k++)
        {
            LoadClient.EnsureSuccess(client.Receive<OffsetCommitResponse>(Version).Topics[0].Partitions[0].ErrorCode);
        }
    }

    // A segment may be deleted during the enumeration.
    private static long GetOffsetsTopicBytes(string data) =>
        Directory
            .GetDirectories(data, "__consumer_offsets-*")
            .SelectMany(folder => new DirectoryInfo(folder).EnumerateFiles("*.log"))
            .Sum(file => file.Exists ? file.Length : 0);
}
