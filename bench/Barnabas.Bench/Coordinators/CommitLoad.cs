using Barnabas.Messages;

namespace Barnabas.Bench.Coordinators;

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
    private const long MiB = 1 << 20;

    public static WorkloadResult Run(CoordinatorLoad load)
    {
        load.Prepare(0, 1, "t");
        return load.Measure(
            Connections,
            (i, client, counter) =>
            {
                for (var n = 0L; load.IsRunning; n++)
                {
                    CommitWindow(client, i, n);
                    counter.Add(InFlightRequests);
                }
            },
            () => $"{Groups} groups, {Connections} connections with {InFlightRequests} requests in flight"
        );
    }

    /// <summary>Sends a million commits, and measures their size on disk before and after compaction.</summary>
    public static WorkloadResult Compaction(CoordinatorLoad load)
    {
        load.Prepare(0, 1, "t");
        var (before, after) = (0L, 0L);
        return load.Measure(
            () =>
            {
                var windows = load.Times.Scaled(CompactedCommits) / Connections / InFlightRequests;
                load.RunOnConnections(Connections, (i, client) =>
                {
                    for (var n = 0L; n < windows; n++)
                    {
                        CommitWindow(client, i, n);
                    }
                });
                before = GetOffsetsTopicBytes(load.Data);
                (after, var unchangedChecks) = (before, 0);
                while (unchangedChecks < 10)
                {
                    Thread.Sleep(500);
                    var size = GetOffsetsTopicBytes(load.Data);
                    (unchangedChecks, after) = (size == after ? unchangedChecks + 1 : 0, size);
                }

                return (long)windows * Connections * InFlightRequests;
            },
            () => $"__consumer_offsets: {before / MiB} MiB before compaction, {after / MiB} MiB after"
        );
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
