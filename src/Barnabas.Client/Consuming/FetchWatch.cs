using Barnabas.Base;
using Barnabas.Base.Loops;
using Barnabas.Client.Connections;

namespace Barnabas.Client.Consuming;

/// <summary>Why a partition cannot be fetched at the moment.</summary>
/// <param name="Reason">The cause. It omits the partition, so that one message covers all partitions with that cause.</param>
/// <param name="NotBeforeUs">The earliest time at which the obstacle can have begun, because a fetch succeeded until then.</param>
internal readonly record struct FetchObstacle(string Reason, long NotBeforeUs = long.MinValue);

/// <summary>The latest of consecutive failed fetches, and the times of the first and the latest. Immutable.</summary>
internal sealed record FetchFailure(string Message, long FirstUs, long LastUs)
{
    /// <summary>Returns the failure that follows another one, or that begins a series if <paramref name="previous"/> is null.</summary>
    public static FetchFailure After(FetchFailure? previous, string message, long nowUs) => new(message, previous?.FirstUs ?? nowUs, nowUs);
}

/// <summary>
/// Reports the assigned partitions that have been impossible to fetch for longer than a failover takes. It samples their state, because a
/// hung leader causes no event, and a successful fetch should cause no work. Owned by the client's loop.
/// </summary>
internal sealed class FetchWatch
{
    private const int SamplesPerOutage = 4,
        MaxNamedPartitions = 10;

    private readonly ClientCore _core;
    private readonly long _retryIntervalUs;
    private readonly Func<FetchWatch, IEnumerable<(TopicPartition, FetchObstacle)>> _findObstacles;
    private readonly LoopTimer _timer;
    private Dictionary<TopicPartition, Outage> _outages = [];

    /// <summary>Creates the watch, without starting it.</summary>
    /// <param name="core">The client.</param>
    /// <param name="settings">The consumer's settings.</param>
    /// <param name="findObstacles">Returns the partitions that the consumer wants to fetch, but cannot.</param>
    public FetchWatch(
        ClientCore core,
        ConsumerSettings settings,
        Func<FetchWatch, IEnumerable<(TopicPartition, FetchObstacle)>> findObstacles
    )
    {
        _core = core;
        _findObstacles = findObstacles;
        _retryIntervalUs = ((2L * core.Settings.MaxBackoffMs) + settings.MaxFetchWaitMs + core.Settings.OverdueMs) * 1000;
        _timer = new LoopTimer(core.Loop, () =>
        {
            Start();
            Sample();
        });
    }

    /// <summary>Starts the periodic samples, unless they have started.</summary>
    public void Start()
    {
        if (!_timer.IsSet)
        {
            _timer.Set(Math.Max(1, _core.Settings.MinPartitionOutageMs / SamplesPerOutage));
        }
    }

    public void Close() => _timer.Cancel();

    /// <summary>Describes the partitions that still cannot be fetched after the minimum time, or returns null.</summary>
    public string? FindOutage()
    {
        // A new sample makes a recovery visible immediately.
        Sample();
        return Describe(_outages.Where(each => each.Value.IsReported));
    }

    /// <summary>Returns the obstacle of a partition without a leader, unless <see cref="TopicWatch"/> reports it as missing.</summary>
    public FetchObstacle? DescribeMissingLeader(TopicPartition partition) =>
        _core.Metadata.View.Topics.GetValueOrDefault(partition.Topic) switch
        {
            null => new FetchObstacle("no broker has returned the topic's metadata"),
            { Error: ErrorCode.UnknownTopicOrPartition } => null,
            { Error: ErrorCode.None, Partitions.Length: var count } when partition.Partition >= count => null,
            _ => new FetchObstacle("the partition has no leader"),
        };

    /// <summary>Returns the obstacle that concerns all partitions of a broker, or null.</summary>
    /// <param name="pending">The connection of the request in flight, or null.</param>
    /// <param name="failure">The failure of the last request, or null.</param>
    /// <param name="lastSuccessUs">When a request last succeeded.</param>
    public FetchObstacle? FindInBroker(Connection? pending, FetchFailure? failure, long lastSuccessUs) =>
        pending is { IsOverdue: true } ? new FetchObstacle($"the broker {pending.Broker} does not respond", lastSuccessUs)
        : FindRecent(failure) is { } recent ? recent with { NotBeforeUs = lastSuccessUs }
        : null;

    /// <summary>
    /// Returns the obstacle of a failure that is still being retried, or null. An older failure proves nothing, because a consumer stops
    /// fetching while it has enough records.
    /// </summary>
    public FetchObstacle? FindRecent(FetchFailure? failure) =>
        failure is not null && _core.Loop.NowUs - failure.LastUs <= _retryIntervalUs
            ? new FetchObstacle(failure.Message, failure.FirstUs)
            : null;

    private static string? Describe(IEnumerable<KeyValuePair<TopicPartition, Outage>> outages)
    {
        string[] descriptions =
        [
            .. from outage in outages
            orderby outage.Key.Topic, outage.Key.Partition
            group outage.Key by outage.Value.Reason into partitions
            let others = partitions.Count() - MaxNamedPartitions
            select string.Join(", ", partitions.Take(MaxNamedPartitions))
                + $"{(others > 0 ? $" and {others} more" : "")} cannot be fetched: {partitions.Key}",
        ];
        return descriptions.Length > 0 ? string.Join("; ", descriptions) : null;
    }

    private void Sample()
    {
        var (before, nowUs) = (_outages, _core.Loop.NowUs);
        _outages = [];
        foreach (var (partition, obstacle) in _findObstacles(this))
        {
            var sinceUs = Math.Max(before.TryGetValue(partition, out var known) ? known.SinceUs : nowUs, obstacle.NotBeforeUs);
            _outages[partition] = new Outage(obstacle.Reason, sinceUs, (nowUs - sinceUs) / 1000 >= _core.Settings.MinPartitionOutageMs);
        }

        if (_outages.Count == 0)
        {
            return;
        }

        if (Describe(_outages.Where(each => each.Value.IsReported && !before.GetValueOrDefault(each.Key).IsReported)) is { } begun)
        {
            _core.Settings.OnWarning($"{begun}. The consumer keeps retrying");
        }

        // A consumer that has stopped fetching would not learn of a new leader.
        _core.Metadata.Refresh();
    }

    private readonly record struct Outage(string Reason, long SinceUs, bool IsReported);
}
