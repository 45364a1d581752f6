using Barnabas.Base;
using Barnabas.Client;
using Barnabas.Client.Administering;
using Barnabas.Client.Connections;
using Barnabas.Messages;

namespace Barnabas.Operations.Statistics;

/// <summary>
/// Reads the statistics of all brokers, with one concurrent request per broker. At its timeout, an operation returns what it has, and names
/// the missing brokers. It throws <see cref="BarnabasException"/> only if the client has never reached the cluster. Immutable.
/// </summary>
internal sealed class StatisticsAdmin(ClientCore client, AdminCalls calls)
{
    /// <summary>Returns the history of each broker and their total. It needs Describe on the cluster.</summary>
    /// <exception cref="ArgumentOutOfRangeException">The range is not from 5 minutes to 7 days.</exception>
    public async Task<ClusterHistory> GetClusterHistoryAsync(
        TimeSpan range,
        TimeSpan timeout,
        CancellationToken cancellationToken = default
    )
    {
        var history = await GetHistoryAsync(StatisticsKind.NodeHistory, "", range, timeout, cancellationToken).ConfigureAwait(false);
        var nodes = new SortedDictionary<int, NodeHistory>();
        foreach (var id in history.Coverage.Responded.Concat(history.Coverage.Missing.Select(node => node.NodeId)))
        {
            nodes[id] = CreateNodeHistory(series => history.Get(id, (int)series));
        }

        var total = CreateNodeHistory(series =>
            series is >= NodeSeries.ProduceP50Ms and <= NodeSeries.FetchP99Ms
                ? history.OmitIncomplete(history.Max((int)series), (int)NodeSeries.RecordsIn)
                : history.Sum((int)series)
        );
        return new ClusterHistory(history.Grid, total, history.FindPartialPoints(), nodes, history.Coverage);
    }

    /// <summary>Returns the history of a topic. It needs Describe on the topic.</summary>
    /// <exception cref="ArgumentOutOfRangeException">The range is not from 5 minutes to 7 days.</exception>
    public async Task<TopicHistory> GetTopicHistoryAsync(
        string topic,
        TimeSpan range,
        TimeSpan timeout,
        CancellationToken cancellationToken = default
    )
    {
        var history = await GetHistoryAsync(StatisticsKind.TopicHistory, topic, range, timeout, cancellationToken).ConfigureAwait(false);
        var traffic = new TrafficHistory(
            history.Sum((int)TopicSeries.RecordsIn),
            history.Sum((int)TopicSeries.BytesIn),
            history.Sum((int)TopicSeries.BytesOut)
        );
        return new TopicHistory(history.Grid, traffic, history.FindPartialPoints(), history.IsLimited, history.Coverage)
        {
            Tiers = TierReport.Create(history.Responses, history.Coverage) is { Topics.Count: > 0 } tiers ? tiers : null,
        };
    }

    /// <summary>Returns the history of a group. It needs Describe on the group and on its topics.</summary>
    /// <exception cref="ArgumentOutOfRangeException">The range is not from 5 minutes to 7 days.</exception>
    public async Task<GroupHistory> GetGroupHistoryAsync(
        string group,
        TimeSpan range,
        TimeSpan timeout,
        CancellationToken cancellationToken = default
    )
    {
        var history = await GetHistoryAsync(StatisticsKind.GroupHistory, group, range, timeout, cancellationToken).ConfigureAwait(false);
        return new GroupHistory(
            history.Grid,
            history.Max((int)GroupSeries.LagRecords),
            history.Max((int)GroupSeries.LagSeconds),
            history.IsLimited,
            history.Coverage
        );
    }

    /// <summary>Returns the rates of all topics and the lag of all groups, from the brokers' latest samples.</summary>
    public async Task<ClusterSummary> GetSummaryAsync(TimeSpan timeout, CancellationToken cancellationToken = default)
    {
        var request = new DescribeStatisticsRequest { Kind = (sbyte)StatisticsKind.Summary };
        var (responses, coverage) = await SendToAllAsync(request, timeout, cancellationToken).ConfigureAwait(false);
        var topics = new Dictionary<string, TopicRates>();
        var groups = new Dictionary<string, GroupLagSummary>();

        // The newest sample comes last, because two brokers report a group after its coordinator has moved.
        foreach (var response in responses.Values.OrderByDescending(response => response.AgeMs))
        {
            foreach (var topic in response.Topics)
            {
                var sum = topics.GetValueOrDefault(topic.Name);
                topics[topic.Name] = new(sum.RecordsIn + topic.RecordsIn, sum.BytesIn + topic.BytesIn, sum.BytesOut + topic.BytesOut);
            }

            foreach (var group in response.Groups)
            {
                groups[group.GroupId] = new GroupLagSummary(group.GroupId, group.MemberCount, group.Topics.ConvertAll(ToLag), group.Trend);
            }
        }

        TimeSpan? age = responses.Count == 0 ? null : TimeSpan.FromMilliseconds(responses.Values.Max(response => response.AgeMs));
        return new ClusterSummary(topics, groups, age, coverage)
        {
            HasTieredTopics = responses.Values.Any(response => response.HasTieredTopics),
            NodesWithRates = [.. responses.Where(node => node.Value.HasRates).Select(node => node.Key)],
        };
    }

    /// <summary>Returns the connections to all brokers.</summary>
    public async Task<ConnectedClients> GetClientsAsync(TimeSpan timeout, CancellationToken cancellationToken = default)
    {
        var request = new DescribeStatisticsRequest { Kind = (sbyte)StatisticsKind.Connections };
        var (responses, coverage) = await SendToAllAsync(request, timeout, cancellationToken).ConfigureAwait(false);
        return new ConnectedClients(
            [.. responses.SelectMany(node => node.Value.Connections.Select(each => ToConnection(node.Key, each)))],
            responses.Values.Sum(response => response.ConnectionCount),
            coverage
        );
    }

    /// <summary>
    /// Returns the exact lag of about 100 groups at most. It uses only Kafka's APIs, so it also works with Apache Kafka, and never throws
    /// <see cref="BarnabasException"/>.
    /// </summary>
    public Task<GroupBacklogs> GetBacklogsAsync(
        IReadOnlyCollection<string> groups,
        TimeSpan timeout,
        CancellationToken cancellationToken = default
    ) => GetBacklogsAsync(groups, [], timeout, cancellationToken);

    /// <summary>Returns the exact lag of groups that also consume some topics in which they may have no committed offset.</summary>
    public Task<GroupBacklogs> GetBacklogsAsync(
        IReadOnlyCollection<string> groups,
        IReadOnlyCollection<string> assigned,
        TimeSpan timeout,
        CancellationToken cancellationToken
    ) => new BacklogQuery(calls, new Deadline((long)timeout.TotalMilliseconds, cancellationToken)).RunAsync(groups, assigned);

    /// <summary>
    /// Returns all groups that have committed offsets for a topic. Their partitions have only <see cref="PartitionBacklog.Committed"/>. It
    /// uses only Kafka's APIs.
    /// </summary>
    public async Task<GroupBacklogs> GetTopicCommitsAsync(string topic, TimeSpan timeout, CancellationToken cancellationToken = default)
    {
        var deadline = new Deadline((long)timeout.TotalMilliseconds, cancellationToken);
        var brokers = await GetBrokerIdsAsync(deadline).ConfigureAwait(false);
        return await new BacklogQuery(calls, deadline).FindCommitsAsync(topic, brokers).ConfigureAwait(false);
    }

    /// <summary>Sends a request to every broker, and returns the responses by broker ID.</summary>
    public async Task<(SortedDictionary<int, DescribeStatisticsResponse> Responses, Coverage Coverage)> SendToAllAsync(
        DescribeStatisticsRequest request,
        TimeSpan timeout,
        CancellationToken cancellationToken
    )
    {
        var deadline = new Deadline((long)timeout.TotalMilliseconds, cancellationToken);
        var brokers = await GetBrokerIdsAsync(deadline).ConfigureAwait(false);
        var results = await Task.WhenAll(brokers.Select(id => SendAsync(id, request, deadline))).ConfigureAwait(false);
        var responses = new SortedDictionary<int, DescribeStatisticsResponse>();
        var missing = new List<MissingNode>();
        foreach (var (id, (response, failure)) in brokers.Zip(results))
        {
            if (failure is null)
            {
                responses[id] = response!;
            }
            else
            {
                missing.Add(failure);
            }
        }

        // Metadata responses omit fenced brokers.
        missing.AddRange(
            responses
                .Values.SelectMany(response => response.Brokers)
                .Except(brokers)
                .Select(id => new MissingNode(id, UnknownReason.NoResponse, $"broker {id} is fenced"))
        );
        return (responses, new Coverage([.. responses.Keys], [.. missing.OrderBy(node => node.NodeId)]));
    }

    private static NodeHistory CreateNodeHistory(Func<NodeSeries, double[]> get) =>
        new(
            new TrafficHistory(get(NodeSeries.RecordsIn), get(NodeSeries.BytesIn), get(NodeSeries.BytesOut)),
            get(NodeSeries.ProduceP50Ms),
            get(NodeSeries.ProduceP99Ms),
            get(NodeSeries.FetchP50Ms),
            get(NodeSeries.FetchP99Ms),
            get(NodeSeries.DiskBytes),
            get(NodeSeries.Connections)
        );

    private static TopicLagSummary ToLag(DescribeStatisticsResponse.GroupTopic topic) =>
        new(topic.Name, topic.Records < 0 ? null : topic.Records, double.IsNaN(topic.Seconds) ? null : topic.Seconds, topic.HasExpired)
        {
            Uncommitted = topic.UncommittedPartitions,
        };

    private static ClientConnection ToConnection(int nodeId, DescribeStatisticsResponse.Client each) =>
        new()
        {
            NodeId = nodeId,
            Principal = each.Principal,
            Address = each.Address,
            Listener = each.Listener,
            SecurityProtocol = each.SecurityProtocol,
            ClientId = each.ClientId,
            SoftwareName = each.SoftwareName,
            SoftwareVersion = each.SoftwareVersion,
            ConnectedAt = DateTimeOffset.FromUnixTimeMilliseconds(each.ConnectedMs),
            RequestRate = each.Requests,
            BytesInRate = each.BytesIn,
            BytesOutRate = each.BytesOut,
            ThrottleTime = TimeSpan.FromMilliseconds(each.ThrottledMs),
        };

    private async Task<HistoryResponses> GetHistoryAsync(
        StatisticsKind kind,
        string name,
        TimeSpan range,
        TimeSpan timeout,
        CancellationToken cancellationToken
    )
    {
        var grid = TimeGrid.Create(range, ClientPlatform.Current.WallMs);
        var request = new DescribeStatisticsRequest
        {
            Kind = (sbyte)kind,
            Name = name,
            EndMs = grid.EndMs,
            StepMs = grid.StepMs,
            PointCount = grid.Count,
        };
        var (responses, coverage) = await SendToAllAsync(request, timeout, cancellationToken).ConfigureAwait(false);
        return new HistoryResponses(grid, responses, coverage);
    }

    // If the broker that receives the Metadata request hangs, the other brokers must still have time to respond.
    private async Task<IReadOnlyList<int>> GetBrokerIdsAsync(Deadline deadline)
    {
        var known = await client.CallAsync(() => client.Metadata.View).ConfigureAwait(false);
        try
        {
            return await calls
                .GetBrokerIdsAsync(known.Brokers.Count == 0 ? deadline : new Deadline(deadline.RemainingMs / 3, deadline.CancellationToken))
                .ConfigureAwait(false);
        }
        catch (BarnabasException) when (known.Brokers.Count > 0)
        {
            return [.. known.Brokers.Keys.Order()];
        }
    }

    private async Task<(DescribeStatisticsResponse? Response, MissingNode? Failure)> SendAsync(
        int id,
        DescribeStatisticsRequest request,
        Deadline deadline
    )
    {
        try
        {
            var response = await calls
                .SendAsync<DescribeStatisticsResponse>(
                    new RequestTarget.Node(id),
                    request,
                    $"broker {id}",
                    each => (each.ErrorCode, null),
                    deadline
                )
                .ConfigureAwait(false);
            return (response, null);
        }
        catch (BarnabasException error)
        {
            // An earlier version rejects a kind of statistics that it does not know.
            var isUnknownKind = error.Error == ErrorCode.InvalidRequest && request.Kind == (sbyte)StatisticsKind.Failures;
            return (null, new MissingNode(id, isUnknownKind ? UnknownReason.NotSupported : Coverage.GetReason(error.Error), error.Message));
        }
    }
}
