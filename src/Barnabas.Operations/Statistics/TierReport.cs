using Barnabas.Client;
using Barnabas.Messages;

namespace Barnabas.Operations.Statistics;

/// <summary>The state of tiered storage in a cluster. Immutable.</summary>
/// <param name="Topics">For each tiered topic, the status of each partition, or null if no leader has reported it.</param>
/// <param name="Coverage">The brokers that have responded.</param>
internal sealed record TierReport(SortedDictionary<string, DescribeStatisticsResponse.Tiered?[]> Topics, Coverage Coverage)
{
    /// <summary>How long a command waits for the brokers.</summary>
    public static readonly TimeSpan DefaultTimeout = TimeSpan.FromSeconds(5);

    /// <summary>The brokers that cannot get a replica of a tiered topic.</summary>
    public IReadOnlyList<int> BrokersWithoutStore { get; init; } = [];

    public IEnumerable<(TopicPartition Name, DescribeStatisticsResponse.Tiered? Status)> Partitions =>
        Topics.SelectMany(topic => topic.Value.Select((status, index) => (new TopicPartition(topic.Key, index), status)));

    /// <summary>Requests the status of one topic, or of all, from every broker.</summary>
    public static async Task<TierReport> ReadAsync(Admin admin, string? topic, TimeSpan timeout, CancellationToken cancellationToken)
    {
        var request = new DescribeStatisticsRequest { Kind = (sbyte)StatisticsKind.Tiers, Name = topic ?? "" };
        var (responses, coverage) = await admin.Statistics.SendToAllAsync(request, timeout, cancellationToken).ConfigureAwait(false);
        return Create(responses, coverage);
    }

    /// <summary>Combines the responses of the brokers.</summary>
    public static TierReport Create(IReadOnlyDictionary<int, DescribeStatisticsResponse> responses, Coverage coverage)
    {
        var report = new TierReport(new(StringComparer.Ordinal), coverage)
        {
            BrokersWithoutStore = [.. responses.Values.SelectMany(response => response.BrokersWithoutStore).Distinct().Order()],
        };
        foreach (var reports in responses.Values.SelectMany(response => response.TieredTopics).GroupBy(each => each.Name))
        {
            var leaders = reports.SelectMany(each => each.Partitions).ToLookup(status => status.Partition);
            report.Topics[reports.Key] =
            [
                .. Enumerable
                    .Range(0, reports.Max(each => each.PartitionCount))
                    .Select(index => leaders[index].MaxBy(status => status.LeaderEpoch)),
            ];
        }

        return report;
    }

    /// <summary>Returns the size of a topic's remote segments, or null if it is not tiered or a partition is unknown.</summary>
    public long? FindRemoteBytes(string topic) =>
        Topics.TryGetValue(topic, out var partitions) && !partitions.Contains(null) ? partitions.Sum(status => status!.RemoteBytes) : null;
}
