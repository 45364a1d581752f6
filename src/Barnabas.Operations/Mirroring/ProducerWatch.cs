using System.Diagnostics;
using Barnabas.Client;
using Barnabas.Client.Administering;
using Barnabas.Client.Reading;
using Barnabas.Protocol.Schedules;

namespace Barnabas.Operations.Mirroring;

/// <summary>Detects producers that still write to the topics that a failback would truncate. Stateless.</summary>
internal static class ProducerWatch
{
    private const int PollMs = 250,
        FetchBytes = 1 << 20;

    /// <summary>Returns a topic that receives a record within a time, or null. The records that brokers write do not count.</summary>
    public static async Task<string?> FindWrittenAsync(
        Admin admin,
        IReadOnlyList<FailbackTopic> topics,
        TimeSpan idleTime,
        CancellationToken cancellationToken
    )
    {
        var byName = topics.ToDictionary(topic => topic.Name, topic => topic.Local);
        var positions = topics
            .SelectMany(topic => topic.Ends.Select((end, partition) => (new TopicPartition(topic.Name, partition), end)))
            .ToDictionary();
        for (var start = Stopwatch.GetTimestamp(); positions.Count > 0 && Stopwatch.GetElapsedTime(start) < idleTime; )
        {
            await Task.Delay(PollMs, cancellationToken).ConfigureAwait(false);
            var ends = await admin.Topics.GetEndOffsetsAsync([.. positions.Keys], cancellationToken).ConfigureAwait(false);
            foreach (var (partition, end) in ends)
            {
                var range = new OffsetRange(partition.Partition, positions[partition], end);
                if (await HasProducedRecordAsync(admin, byName[partition.Topic], range, cancellationToken).ConfigureAwait(false))
                {
                    return partition.Topic;
                }

                positions[partition] = end;
            }
        }

        return null;
    }

    private static async Task<bool> HasProducedRecordAsync(Admin admin, TopicInfo topic, OffsetRange range, CancellationToken token)
    {
        var reader = FailbackTopic.CreateReader(admin, topic);
        var isFound = false;
        using var decoder = new BatchDecoder((_, _, _) => isFound = true);
        while (range.Start < range.End && !isFound)
        {
            using var fetched = await reader.FetchAsync(range.Partition, range.Start, FetchBytes, token).ConfigureAwait(false);
            var next = decoder.Read(fetched, range, (in record) =>
            {
                isFound = !record
                    .Copy(topic.Name, int.MaxValue)
                    .Record.Headers.Any(header => header.Key is ScheduleHeaders.Journal or ScheduleHeaders.ScheduledOffset);
                return !isFound;
            });

            // Records that cannot be read may have come from a producer.
            isFound |= next == range.Start;
            range = range with { Start = next };
        }

        return isFound;
    }
}
