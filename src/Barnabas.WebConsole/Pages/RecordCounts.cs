using Barnabas.Base;
using Barnabas.Client;
using Barnabas.Client.Administering;
using Barnabas.Client.Consuming.Offsets;
using Barnabas.Operations.Statistics;
using Barnabas.WebConsole.Visitors;

namespace Barnabas.WebConsole.Pages;

/// <summary>Counts the retained offsets of topics with two requests for each broker. Stateless.</summary>
internal static class RecordCounts
{
    /// <summary>Returns the count of each topic, which is null unless the leaders of all its partitions have responded.</summary>
    public static async Task<Dictionary<string, long?>> ReadAsync(Visit visit, IReadOnlyList<TopicInfo> topics)
    {
        var led = topics
            .SelectMany(
                topic => topic.Partitions,
                (topic, each) => (each.Leader, Partition: new TopicPartition(topic.Name, each.Partition))
            )
            .ToLookup(each => each.Leader, each => each.Partition);
        var found = await visit.ReadFromBrokersAsync("the record counts", maxAgeSeconds: 0, (id, token) =>
            CountAsync(visit.Admin.Calls, id, [.. led[id]], token)
        );
        var counts = found.DistinctBy(each => each.Partition).ToLookup(each => each.Partition.Topic, each => each.Count);
        return topics.ToDictionary(
            topic => topic.Name,
            topic => counts[topic.Name].Count() == topic.Partitions.Count ? counts[topic.Name].Sum() : (long?)null
        );
    }

    private static async Task<IReadOnlyList<(TopicPartition Partition, long Count)>> CountAsync(
        AdminCalls calls,
        int leader,
        TopicPartition[] partitions,
        CancellationToken token
    )
    {
        var deadline = calls.Begin(token);
        var starts = await LeaderOffsets.ListAsync(calls, leader, partitions, OffsetLookup.Earliest, readsCommitted: false, deadline);
        var ends = await LeaderOffsets.ListAsync(calls, leader, partitions, OffsetLookup.Latest, readsCommitted: false, deadline);
        return
        [
            .. from start in starts
            join end in ends on start.Key equals end.Key
            where start.Value.Error == ErrorCode.None && end.Value.Error == ErrorCode.None
            select (start.Key, Math.Max(end.Value.Offset - start.Value.Offset, 0)),
        ];
    }
}
