using Barnabas.Base.Loops;
using Barnabas.Broker.Metrics.Lag;
using Barnabas.Messages;
using Group = Barnabas.Messages.DescribeStatisticsResponse.Group;
using GroupTopic = Barnabas.Messages.DescribeStatisticsResponse.GroupTopic;

namespace Barnabas.Broker.Metrics.Statistics;

/// <summary>
/// Keeps the current lag, the trend and the history of the groups that this broker coordinates. Readings run on the thread pool, because
/// they wait for other brokers and for the disk. Owned by the statistics loop.
/// </summary>
internal sealed class GroupSampler(StatisticsSources sources, Loop loop, int maxRecorded)
{
    public const int SeriesCount = (int)GroupSeries.LagSeconds + 1;

    private const int TrendLength = 12;

    /// <summary>Requests refresh the lag at most once a second, and for at most a twentieth of the time.</summary>
    private const long MinRefreshUs = 1_000_000,
        RefreshPause = 20;

    private readonly GroupLagReader _reader = sources.CreateLagReader(),
        _liveReader = sources.CreateLagReader();
    private bool _isReading,
        _isReadingLive;
    private long _durationUs,
        _dueMs,
        _sampledMs,
        _liveMs;

    /// <summary>Called when <see cref="Groups"/> has been refreshed.</summary>
    public Action? Refreshed { get; set; }

    public HistoryTable Histories { get; } = new(SeriesCount, maxRecorded);

    /// <summary>The lag of each group, by ID. Its values are never modified.</summary>
    public Dictionary<string, Group> Groups { get; private set; } = [];

    /// <summary>The monotonic time at which the reading of <see cref="Groups"/> began, or null before the first has completed.</summary>
    public long? ReadUs { get; private set; }

    /// <summary>Whether a request should wait for <see cref="Refresh"/>.</summary>
    public bool IsStale => ReadUs is not { } readUs || loop.NowUs - readUs > Math.Max(MinRefreshUs, RefreshPause * _durationUs);

    /// <summary>Reads the lag, and adds it to the trends and histories at a time.</summary>
    public void Sample(long timeMs)
    {
        _dueMs = timeMs;
        Refresh();
    }

    /// <summary>Starts a reading of all groups, unless one is in progress.</summary>
    public void Refresh()
    {
        if (!_isReading)
        {
            _isReading = true;
            var startUs = loop.NowUs;
            Read(_reader, null, groups =>
            {
                _isReading = false;
                ReadUs = startUs;
                _durationUs = loop.NowUs - startUs;
                Apply(groups);
                Refreshed?.Invoke();
            });
        }
    }

    /// <summary>Adds one-second values for the watched groups.</summary>
    public void SampleLive(long timeMs)
    {
        if (!_isReadingLive && Histories.Watched.Count > 0)
        {
            _isReadingLive = true;
            Read(_liveReader, [.. Histories.Watched], groups =>
            {
                foreach (var group in groups)
                {
                    var (records, seconds) = GetTotals(group);
                    Histories.AddLive(group.GroupId, _liveMs, timeMs, records, seconds);
                    AddTopics(group);
                }

                _isReadingLive = false;
                _liveMs = timeMs;
            });
        }
    }

    private static Group Summarize(GroupLag group)
    {
        var topics = group.Partitions.GroupBy(position => position.Partition.Topic.Name).Select(Summarize).ToDictionary(each => each.Name);
        foreach (var (name, count) in group.Uncommitted)
        {
            topics.TryAdd(name, new GroupTopic { Name = name });
            topics[name].UncommittedPartitions = count;
        }

        return new Group
        {
            GroupId = group.GroupId,
            MemberCount = group.MemberCount,
            Topics = [.. topics.Values],
        };
    }

    // As in `barnabas group lag`, the lag ends at the last stable offset.
    private static GroupTopic Summarize(IGrouping<string, PartitionLag> positions)
    {
        var topic = new GroupTopic { Name = positions.Key };
        foreach (var position in positions)
        {
            if (position.Bounds is not { IsFromLeader: true } bounds)
            {
                topic.Records = -1;
                topic.Seconds = double.NaN;
                continue;
            }

            topic.HasExpired |= position.Committed < bounds.Start;
            if (Math.Max(position.ReadableOffset, position.UnreadOffset) < bounds.Stable)
            {
                topic.Records += topic.Records < 0 ? 0 : bounds.Stable - position.ReadableOffset;
                topic.Seconds = Math.Max(topic.Seconds, position.AgeSeconds);
            }
        }

        return topic;
    }

    private static (double Records, double Seconds) GetTotals(Group group) =>
        (
            group.Topics.Sum(topic => topic.Records < 0 ? double.NaN : topic.Records),
            group.Topics.Aggregate(0.0, (max, topic) => Math.Max(max, topic.Seconds))
        );

    private void Read(GroupLagReader reader, string[]? ids, Action<List<Group>> done)
    {
        // A broker without groups does not keep a thread of the pool alive.
        if (sources.Groups.GetLeaderReplicas().Count == 0)
        {
            done([]);
            return;
        }

        _ = Task.Run(async () =>
        {
            List<Group> groups = [];
            try
            {
                groups = (await reader.ReadAsync(ids).ConfigureAwait(false)).ConvertAll(Summarize);
            }
            catch (Exception exception)
            {
                sources.Log.Error("statistics", "cannot read the lag of the groups", exception);
            }

            loop.Post(new ActionTask(() => done(groups)));
        });
    }

    private void Apply(List<Group> groups)
    {
        var isDue = _dueMs != _sampledMs;
        var fromMs = _sampledMs > 0 ? _sampledMs : _dueMs - Series.StepMs;
        foreach (var group in groups)
        {
            var (records, seconds) = GetTotals(group);
            group.Trend = Groups.GetValueOrDefault(group.GroupId)?.Trend ?? [];
            if (group.Topics.Count == 0)
            {
                continue;
            }

            var knownFromMs = isDue ? fromMs : loop.NowWallMs;
            Histories.GetOrAdd(group.GroupId, knownFromMs, knownFromMs);
            if (isDue)
            {
                group.Trend = [.. group.Trend.TakeLast(TrendLength - 1), records];
                Histories.Add(group.GroupId, fromMs, _dueMs, records, seconds);
                AddTopics(group);
            }
        }

        Groups = groups.DistinctBy(group => group.GroupId).ToDictionary(group => group.GroupId);
        if (isDue)
        {
            Histories.RemoveUnsampled(_sampledMs = _dueMs);
        }
    }

    private void AddTopics(Group group)
    {
        if (Histories.Find(group.GroupId) is { Series: not null } history)
        {
            (history.Topics ??= []).UnionWith(group.Topics.Select(topic => topic.Name));
        }
    }
}
