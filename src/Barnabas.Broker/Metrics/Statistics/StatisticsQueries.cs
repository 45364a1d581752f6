using Barnabas.Base;
using Barnabas.Base.Loops;
using Barnabas.Broker.Security.Authorization;
using Barnabas.Cluster.Metadata;
using Barnabas.Cluster.Security.Authorization;
using Barnabas.Cluster.Tiering;
using Barnabas.Cluster.Topics;
using Barnabas.Messages;
using Group = Barnabas.Messages.DescribeStatisticsResponse.Group;

namespace Barnabas.Broker.Metrics.Statistics;

/// <summary>
/// Creates the responses for histories and summaries, with only what the principal may describe. Owned by the statistics loop.
/// </summary>
internal sealed class StatisticsQueries
{
    /// <summary>How long a summary waits for a fresh reading of the lag, and for the first reading.</summary>
    private const int RefreshWaitMs = 50,
        FirstWaitMs = 700;

    private readonly StatisticsSources _sources;
    private readonly Loop _loop;
    private readonly LoopTimer _waitTimer;
    private readonly List<Action> _waiting = [];

    public StatisticsQueries(StatisticsSources sources, Loop loop, StatisticsSampler sampler)
    {
        _sources = sources;
        _loop = loop;
        Sampler = sampler;
        _waitTimer = new LoopTimer(loop, EndWait);
        sampler.Groups.Refreshed = EndWait;
    }

    public StatisticsSampler Sampler { get; }

    /// <summary>Returns the history of the broker, a topic or a group, on the grid of a validated request.</summary>
    public DescribeStatisticsResponse GetHistory(DescribeStatisticsRequest request, Permissions? permissions)
    {
        var watchedUntilMs = request.StepMs < Series.StepMs ? Sampler.Watch() : 0;
        DescribeStatisticsResponse Read(HistoryTable table, History history, int count)
        {
            table.OnRequested(request.Name, _loop.NowWallMs, watchedUntilMs);
            var response = ReadSeries(request, count, history.Read);
            response.IsLimited = history.IsLimited;
            return response;
        }

        switch ((StatisticsKind)request.Kind)
        {
            case StatisticsKind.NodeHistory:
                return ReadSeries(request, NodeWindow.SeriesCount, (series, endMs, stepMs) => Sampler.Node[series].Read(endMs, stepMs));
            case StatisticsKind.TopicHistory when _sources.Image.Topics.Find(request.Name) is not null:
                var traffic = Read(Sampler.Topics, Sampler.GetTopic(request.Name), StatisticsSampler.TopicSeriesCount);
                traffic.TieredTopics = GetTiers(request.Name, permissions).TieredTopics;
                return traffic;
            case StatisticsKind.GroupHistory when Sampler.Groups.Histories.Find(request.Name) is { } history:
                var current = Sampler.Groups.Groups.GetValueOrDefault(request.Name)?.Topics.Select(topic => topic.Name) ?? [];
                return current.Concat(history.Topics ?? []).All(topic => MayDescribe(permissions, ResourceKind.Topic, topic))
                    ? Read(Sampler.Groups.Histories, history, GroupSampler.SeriesCount)
                    : new DescribeStatisticsResponse { ErrorCode = ErrorCode.TopicAuthorizationFailed };
            case StatisticsKind.GroupHistory when Sampler.Groups.IsStale:
                Sampler.Groups.Refresh(); // The group may be new, and its next request then finds it.
                return new DescribeStatisticsResponse();
            default:
                return new DescribeStatisticsResponse();
        }
    }

    /// <summary>Passes the rates of all topics and the lag of all groups to <paramref name="done"/>, after a short wait at most.</summary>
    public void GetSummary(Permissions? permissions, Action<DescribeStatisticsResponse> done)
    {
        if (!Sampler.Groups.IsStale)
        {
            done(CreateSummary(permissions));
            return;
        }

        _waiting.Add(() => done(CreateSummary(permissions)));
        if (_waiting.Count == 1)
        {
            _waitTimer.Set(Sampler.Groups.ReadUs is null ? FirstWaitMs : RefreshWaitMs);
        }

        Sampler.Groups.Refresh();
    }

    /// <summary>Returns the status of a tiered topic, or of all for the empty name.</summary>
    public DescribeStatisticsResponse GetTiers(string name, Permissions? permissions)
    {
        var image = _sources.Image;
        var response = new DescribeStatisticsResponse
        {
            BrokersWithoutStore = TieredTopics.ListBrokersWithoutStore(image, image.Brokers.Values.Select(broker => broker.Id)),
        };
        foreach (
            var topic in TieredTopics
                .List(image)
                .Where(each => (name == "" || each == name) && MayDescribe(permissions, ResourceKind.Topic, each))
                .Select(image.Topics.Find)
                .OfType<TopicImage>()
        )
        {
            var led = topic
                .Partitions.Select((_, index) => TierStatus.Describe(_sources.Replicas.Find(topic.Id, index)))
                .OfType<DescribeStatisticsResponse.Tiered>()
                .ToList();
            led.ForEach(status => status.FewMetadataReplicas = TierStatus.CountFewMetadataReplicas(image, topic, status.Partition));

            // An error names the store, which belongs to the cluster.
            foreach (var status in permissions?.IsAllowed(AclOperationCode.Describe) == false ? led.FindAll(each => each.Error != "") : [])
            {
                status.Error = "a task fails; viewing the cause needs Describe on the cluster";
            }

            response.TieredTopics.Add(
                new()
                {
                    Name = topic.Name,
                    PartitionCount = topic.Partitions.Length,
                    Partitions = led,
                }
            );
        }

        return response;
    }

    private static bool MayDescribe(Permissions? permissions, ResourceKind kind, string name) =>
        permissions?.IsAllowed(AclOperationCode.Describe, kind, name) != false;

    // The trend covers all topics of the group, so it is omitted together with any of them.
    private static Group RemoveHiddenTopics(Group group, Permissions? permissions) =>
        permissions is null || group.Topics.TrueForAll(topic => MayDescribe(permissions, ResourceKind.Topic, topic.Name))
            ? group
            : new()
            {
                GroupId = group.GroupId,
                MemberCount = group.MemberCount,
                Topics = group.Topics.FindAll(topic => MayDescribe(permissions, ResourceKind.Topic, topic.Name)),
            };

    private DescribeStatisticsResponse ReadSeries(DescribeStatisticsRequest request, int count, Func<int, long, int, double> read) =>
        new()
        {
            Series =
            [
                .. Enumerable
                    .Range(0, count)
                    .Select(series => new DescribeStatisticsResponse.Points
                    {
                        Values =
                        [
                            .. Enumerable
                                .Range(1 - request.PointCount, request.PointCount)
                                .Select(i => request.EndMs + ((long)i * request.StepMs))
                                .Select(endMs => endMs > Sampler.StartedMs ? read(series, endMs, request.StepMs) : double.NaN),
                        ],
                    }),
            ],
        };

    private void EndWait()
    {
        _waitTimer.Cancel();
        _waiting.ForEach(respond => respond());
        _waiting.Clear();
    }

    private DescribeStatisticsResponse CreateSummary(Permissions? permissions)
    {
        const long MinRateIntervalUs = 500_000;
        var now = _sources.ReadTraffic();
        var before = Sampler.RecentTraffic;
        var response = new DescribeStatisticsResponse
        {
            AgeMs = (_loop.NowUs - (Sampler.Groups.ReadUs ?? _loop.NowUs)) / 1000,
            HasRates = now.TakenUs - before.TakenUs >= MinRateIntervalUs,
            HasTieredTopics = TieredTopics.List(_sources.Image).Any(topic => MayDescribe(permissions, ResourceKind.Topic, topic)),
            Groups =
            [
                .. Sampler
                    .Groups.Groups.Values.Where(group => MayDescribe(permissions, ResourceKind.Group, group.GroupId))
                    .Select(group => RemoveHiddenTopics(group, permissions)),
            ],
        };
        foreach (var topic in response.HasRates ? now.Topics : [])
        {
            if (now.GetRates(topic, before) is var rates && rates != default && MayDescribe(permissions, ResourceKind.Topic, topic))
            {
                response.Topics.Add(
                    new()
                    {
                        Name = topic,
                        RecordsIn = rates.RecordsIn,
                        BytesIn = rates.BytesIn,
                        BytesOut = rates.BytesOut,
                    }
                );
            }
        }

        return response;
    }
}
