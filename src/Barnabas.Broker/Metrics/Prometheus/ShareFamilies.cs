using System.Globalization;
using Barnabas.Broker.Coordinators;
using Barnabas.Broker.Metrics.Lag;
using Barnabas.Cluster.Metadata;
using Barnabas.Cluster.Shares.Delivery;

namespace Barnabas.Broker.Metrics.Prometheus;

/// <summary>
/// The metrics of share groups. A partition's leader reports deliveries while the group has a session there. Its share coordinator reports
/// the lag, which is therefore also known while no consumer runs. Stateless.
/// </summary>
internal static class ShareFamilies
{
    /// <summary>Limits the wait for other loops, so that a hung disk does not block all other metrics.</summary>
    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(2);

    private static readonly MetricFamily<(MetricLabels Labels, double Lag)> Lag = new(
        "barnabas_share_lag",
        MetricKind.Gauge,
        sample => sample.Lag,
        "Number of records that are neither accepted nor archived"
    );

    // An alert needs a series that exists before the first loss and after the last session.
    private static readonly MetricFamily<long> DroppedLetters = new(
        "barnabas_dead_letters_dropped_total",
        MetricKind.Counter,
        count => count,
        "Number of dead letters that this broker has dropped for all share groups"
    );

    private static readonly MetricFamily<SharePartitionStatus>[] Families =
    [
        new(
            "barnabas_share_in_flight",
            MetricKind.Gauge,
            p => p.InFlight,
            "Number of offsets from the first unfinished record to the last acquired one"
        ),
        new("barnabas_share_acquired", MetricKind.Gauge, p => p.Acquired, "Number of records that consumers hold"),
        Counter("barnabas_share_delivered_total", p => p.Counts.Delivered, "Number of deliveries, including repeated ones"),
        Counter("barnabas_share_accepted_total", p => p.Counts.Accepted, "Number of records that consumers have accepted"),
        Counter("barnabas_share_released_total", p => p.Counts.Released, "Number of records that consumers have released"),
        Counter("barnabas_share_rejected_total", p => p.Counts.Rejected, "Number of records that consumers have rejected"),
        Counter("barnabas_share_renewed_total", p => p.Counts.Renewed, "Number of record locks that consumers have renewed"),
        Counter("barnabas_share_lock_timeouts_total", p => p.Counts.TimedOut, "Number of record locks that have expired"),
        Counter(
            "barnabas_share_delivery_limit_reached_total",
            p => p.Counts.OverLimit,
            "Number of records archived at the delivery count limit"
        ),
        Counter("barnabas_share_dead_letters_total", p => p.Counts.DeadLetters, "Number of records written to the dead-letter topic"),
        Counter(
            "barnabas_share_dead_letters_dropped_total",
            p => p.Counts.DroppedLetters,
            "Number of records whose dead letter could not be written"
        ),
    ];

    /// <summary>Returns one writer per metric family.</summary>
    public static async Task<List<Action<PrometheusText>>> ReadAsync(BrokerMetricsDependencies broker, TopicsImage topics)
    {
        var writers = new List<Action<PrometheusText>>
        {
            text => DroppedLetters.Write(text, [broker.Shares.DroppedLetters], _ => MetricLabels.None),
        };
        if (await ReadLagAsync(broker, topics).ConfigureAwait(false) is { Count: > 0 } lags)
        {
            writers.Add(text => Lag.Write(text, lags, sample => sample.Labels));
        }

        if (broker.Shares.SessionSlots.Used is > 0 and var sessions)
        {
            var partitions = await CollectAsync<SharePartitionStatus>(broker.Shares.ListPartitions).ConfigureAwait(false);
            var family = new MetricFamily<int>(
                "barnabas_share_sessions",
                MetricKind.Gauge,
                count => count,
                "Number of open share sessions"
            );
            writers.Add(text => family.Write(text, [sessions], _ => MetricLabels.None));
            writers.AddRange(
                Families.Select(each => new Action<PrometheusText>(text =>
                    each.Write(text, partitions, p => CreateLabels(p.GroupId, p.Partition.Topic, p.Partition.Partition))
                ))
            );
        }

        return writers;
    }

    private static async Task<List<(MetricLabels Labels, double Lag)>> ReadLagAsync(BrokerMetricsDependencies broker, TopicsImage topics)
    {
        var positions = (await CollectAsync<SharePosition>(broker.ShareCoordinators.ListPositions).ConfigureAwait(false)).FindAll(
            position => topics.Find(position.Key.TopicId)?.Find(position.Key.Partition) is not null
        );
        long? GetLocalEnd(SharePosition position) =>
            broker.Replicas.Find(position.Key.TopicId, position.Key.Partition) is { State.IsLeader: true } replica
                ? replica.View.HighWatermark
                : null;
        var remoteEnds = await broker
            .Leaders.GetBoundsAsync(
                positions
                    .Where(position => GetLocalEnd(position) is null)
                    .Select(position => (position.Key.TopicId, position.Key.Partition))
                    .Distinct()
                    .Select(key => new ConsumedPartition(topics.Find(key.TopicId)!, key.Partition))
            )
            .ConfigureAwait(false);
        return positions.ConvertAll(position =>
        {
            var topic = topics.Find(position.Key.TopicId)!.Name;
            var partition = position.Key.Partition;
            var end = GetLocalEnd(position)
                ?? (remoteEnds.TryGetValue((topic, partition), out var remote) ? remote.HighWatermark : double.NaN);
            return (CreateLabels(position.Key.GroupId, topic, partition), Math.Max(0, end - position.FinishedCount));
        });
    }

    private static async Task<List<T>> CollectAsync<T>(Action<Action<List<T>>> list)
    {
        var result = new TaskCompletionSource<List<T>>(TaskCreationOptions.RunContinuationsAsynchronously);
        list(result.SetResult);
        await ((Task)result.Task).WaitAsync(Timeout).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        return result.Task.IsCompleted ? await result.Task.ConfigureAwait(false) : [];
    }

    private static MetricLabels CreateLabels(string group, string topic, int partition) =>
        MetricLabels.Create(("group", group), ("topic", topic), ("partition", partition.ToString(CultureInfo.InvariantCulture)));

    private static MetricFamily<SharePartitionStatus> Counter(string name, Func<SharePartitionStatus, double> value, string help) =>
        new(name, MetricKind.Counter, value, help);
}
