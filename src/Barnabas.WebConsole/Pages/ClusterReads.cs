using Barnabas.Base;
using Barnabas.Client;
using Barnabas.Client.Administering;
using Barnabas.Operations.Diagnosis;
using Barnabas.Operations.Offsets;
using Barnabas.Operations.Statistics;
using Barnabas.WebConsole.Ui;
using Barnabas.WebConsole.Visitors;

namespace Barnabas.WebConsole.Pages;

/// <summary>
/// The reads that several pages share. Each broker is read separately, so that a failed one hides only its part. Stateless.
/// </summary>
internal static class ClusterReads
{
    public const string DescribeCluster = "Describe on the cluster";

    private static readonly Notice NoController = new(Tone.Danger, "The controller quorum does not respond", QuorumDiagnosis.NoController);
    private static readonly Subject Reassignments = new("the reassignments", DescribeCluster);

    public static Task<ClusterInfo> RequireBrokersAsync(this Visit visit) =>
        visit.RequireAsync(new("the brokers", DescribeCluster), visit.Admin.Cluster.DescribeBrokersAsync);

    public static Task<IReadOnlyList<TopicInfo>> RequireTopicsAsync(this Visit visit) =>
        visit.RequireAsync(new("the topics", "Describe on the topics"), visit.Admin.Topics.ListAsync);

    /// <summary>Describes the topic that the request names.</summary>
    public static Task<TopicInfo> RequireTopicAsync(this Visit visit, string parameter = "topic") =>
        visit.RequireNamedTopicAsync(visit.Require(parameter));

    public static Task<TopicInfo> RequireNamedTopicAsync(this Visit visit, string name) =>
        visit.RequireAsync(new($"the topic {name}", $"Describe on topic:{name}"), token => visit.Admin.Topics.DescribeAsync(name, token));

    /// <summary>Reads the logs of one topic for a plan.</summary>
    /// <exception cref="PageException">A leader does not respond in time.</exception>
    public static async Task<OrderedDictionary<TopicPartition, LogOffsets>> RequireLogsAsync(
        this Visit visit,
        OffsetTarget target,
        TopicPartition[] partitions,
        TimeSpan timeout
    )
    {
        try
        {
            return await target.ReadLogsAsync(visit.Admin, partitions, visit.CancellationToken).WaitAsync(timeout);
        }
        catch (Exception error) when (error is TimeoutException || (error is BarnabasException failure && failure.Error.IsRetriable()))
        {
            throw new PageException(
                StatusCodes.Status504GatewayTimeout,
                $"The leaders of some partitions of {partitions[0].Topic} do not respond."
            );
        }
    }

    /// <summary>Describes the group that the request names.</summary>
    public static Task<GroupInfo> RequireGroupAsync(this Visit visit)
    {
        var id = visit.Require("group");
        return visit.RequireAsync(new($"the group {id}", $"Describe on group:{id}"), token => visit.Admin.Groups.DescribeAsync(id, token));
    }

    /// <summary>The time to wait for an active controller, so that its absence is reported while the page still waits.</summary>
    public static TimeSpan GetElectionTimeout(this Visit visit) =>
        TimeSpan.FromTicks(Math.Min(visit.PartialTime.Ticks, QuorumDiagnosis.DefaultTimeout.Ticks));

    /// <summary>Returns the quorum, or null and a notice.</summary>
    public static async Task<QuorumInfo?> ReadQuorumAsync(this Visit visit)
    {
        var timeout = visit.GetElectionTimeout();
        var found = await visit.ReadAsync(new("the controller quorum", DescribeCluster), async token =>
            new[] { await visit.Visitor.Operator.Quorum.FindAsync(timeout, token) }
        );
        if (found is [null])
        {
            visit.Report(NoController);
        }

        return found?[0];
    }

    /// <summary>
    /// Returns true, and adds a notice, if there is no active controller. The brokers then keep reporting the last state of the partitions.
    /// </summary>
    public static async Task<bool> LacksControllerAsync(this Visit visit)
    {
        var timeout = visit.GetElectionTimeout();
        var visitor = visit.Visitor;
        async Task<QuorumInfo?[]> ReadAsync()
        {
            try
            {
                return [await visitor.Operator.Quorum.FindAsync(timeout, visitor.Ended)];
            }
            catch (Client.BarnabasException)
            {
                // The page is about topics, so it does not report a missing permission on the cluster.
                return [];
            }
        }

        try
        {
            var found = await visitor.Cache.GetAsync(
                "the active controller",
                TimeSpan.FromSeconds(5),
                ReadAsync,
                visit.RemainingTime,
                visit.CancellationToken
            );
            if (found is not [null])
            {
                return false;
            }
        }
        catch (TimeoutException)
        {
            // A controller that is too slow for the page is reported like a missing one.
        }

        visit.Report(NoController);
        return true;
    }

    /// <summary>Marks the replicas that reassignments are adding, unless the controller is too slow for the page.</summary>
    public static async Task<IReadOnlyList<TopicInfo>> MarkAddingAsync(this Visit visit, IReadOnlyList<TopicInfo> topics)
    {
        if (!topics.Any(topic => topic.Partitions.Any(partition => partition.IsUnderReplicated)))
        {
            return topics;
        }

        try
        {
            var running = await visit.Visitor.Cache.GetAsync(
                Reassignments.Name,
                TimeSpan.Zero,
                () => visit.Visitor.Operator.Replicas.ListReassignmentsAsync(visit.Visitor.Ended),
                visit.PartialTime,
                visit.CancellationToken
            );
            var byPartition = running.ToDictionary(each => each.Partition);
            return [.. topics.Select(topic => topic.WithReassignments(byPartition))];
        }
        catch (Exception error) when (error is TimeoutException or Client.BarnabasException)
        {
            return topics;
        }
    }

    public static Task<IReadOnlyList<Reassignment>?> ReadReassignmentsAsync(this Visit visit) =>
        visit.ReadAsync(Reassignments, visit.Visitor.Operator.Replicas.ListReassignmentsAsync);

    /// <summary>Returns the log directories of the brokers that respond. Without the permission, there are none.</summary>
    public static Task<List<LogDirInfo>> ReadLogDirsAsync(this Visit visit) =>
        visit.ReadFromBrokersAsync("the disks", maxAgeSeconds: 4, async Task<IReadOnlyList<LogDirInfo>> (id, token) =>
        {
            try
            {
                return await visit.Admin.Replicas.ListLogDirsAsync([id], null, token);
            }
            catch (Client.BarnabasException error) when (error.Error == Base.ErrorCode.ClusterAuthorizationFailed)
            {
                visit.WasDenied = true;
                return [];
            }
        });

    /// <summary>Returns the groups of the brokers that respond.</summary>
    public static async Task<List<GroupSummary>> ReadGroupsAsync(this Visit visit) =>
        [
            .. (
                await visit.ReadFromBrokersAsync("the groups", maxAgeSeconds: 0, (id, token) =>
                    visit.Admin.Groups.ListAsync(id, visit.Admin.Calls.Begin(token))
                )
            ).DistinctBy(group => group.Id),
        ];

    /// <summary>Returns the current rates and lag, or null if no broker provides them.</summary>
    public static async Task<ClusterSummary?> ReadSummaryAsync(this Visit visit)
    {
        var summary = await visit.ReadStatisticsAsync("the rates and the lag", visit.Admin.Statistics.GetSummaryAsync, each =>
            each.Coverage
        );
        return summary?.Coverage.Responded.Count > 0 ? summary : null;
    }

    /// <summary>Returns the remote sizes of all topics, or null if none is known to be tiered.</summary>
    public static async Task<TierReport?> ReadTiersAsync(this Visit visit)
    {
        var report = await visit.ReadStatisticsAsync(
            "the remote sizes",
            (timeout, token) => TierReport.ReadAsync(visit.Admin, null, timeout, token),
            each => each.Coverage
        );
        return report?.Topics.Count > 0 ? report : null;
    }

    /// <summary>Reads statistics, and names the brokers that do not respond.</summary>
    public static async Task<T?> ReadStatisticsAsync<T>(
        this Visit visit,
        string name,
        Func<TimeSpan, CancellationToken, Task<T>> read,
        Func<T, Coverage> getCoverage
    )
        where T : class
    {
        var timeout = visit.PartialTime;
        var result = await visit.ReadAsync(new(name, DescribeCluster), token => read(timeout, token));
        var coverage = result is null ? null : getCoverage(result);
        if (coverage?.IsDenied == true)
        {
            visit.WasDenied = true;
        }

        visit.ReportMissing(
            coverage is null || coverage.IsUnsupported ? [] : coverage.Missing.Where(node => node.Reason != UnknownReason.NoPermission)
        );
        return result;
    }

    /// <summary>Returns the exact lag of some groups, and names the brokers that do not respond.</summary>
    public static async Task<IReadOnlyDictionary<string, GroupBacklog>> ReadBacklogsAsync(
        this Visit visit,
        IReadOnlyCollection<string> groups,
        IReadOnlyCollection<string>? assignedTopics = null
    )
    {
        var backlogs = await visit.Admin.Statistics.GetBacklogsAsync(
            groups,
            assignedTopics ?? [],
            visit.RemainingTime,
            visit.CancellationToken
        );
        visit.ReportMissing(backlogs.Missing);
        return backlogs.Groups;
    }

    /// <summary>Returns the committed offsets of all groups for a topic, and names the brokers that do not respond.</summary>
    public static async Task<IReadOnlyCollection<GroupBacklog>> ReadCommitsAsync(this Visit visit, string topic)
    {
        var timeout = visit.PartialTime;
        var commits = await visit.ReadAsync(new($"the groups of {topic}", "Describe on the groups", MaxAgeSeconds: 4), token =>
            visit.Admin.Statistics.GetTopicCommitsAsync(topic, timeout, token)
        );
        visit.ReportMissing(commits?.Missing ?? []);
        return [.. commits?.Groups.Values.OrderBy(group => group.Id, StringComparer.Ordinal) ?? Enumerable.Empty<GroupBacklog>()];
    }

    /// <summary>Joins the lists of the live brokers.</summary>
    public static async Task<List<T>> ReadFromBrokersAsync<T>(
        this Visit visit,
        string name,
        int maxAgeSeconds,
        Func<int, CancellationToken, Task<IReadOnlyList<T>>> read
    )
    {
        var brokers = await visit.RequireAsync(new("the live brokers", DescribeCluster), token =>
            visit.Admin.Calls.GetBrokerIdsAsync(visit.Admin.Calls.Begin(token))
        );
        var lists = await Task.WhenAll(
            brokers.Select(id => visit.ReadAsync(new($"{name} of broker {id}", DescribeCluster, maxAgeSeconds), token => read(id, token)))
        );
        return [.. lists.SelectMany(list => list ?? [])];
    }

    private static void ReportMissing(this Visit visit, IEnumerable<MissingNode> nodes)
    {
        foreach (var node in nodes)
        {
            visit.Report(
                node.Reason switch
                {
                    UnknownReason.NotSupported => new(Tone.Neutral, $"Broker {node.NodeId} provides no statistics", "The figures omit it."),
                    UnknownReason.NoResponse => new(
                        Tone.Warning,
                        $"Broker {node.NodeId} does not respond",
                        "The figures that depend on it are unknown or omit it."
                    ),
                    UnknownReason.NoPermission => new(Tone.Neutral, $"Broker {node.NodeId} denies a request", node.Message),
                    _ => new(Tone.Warning, $"Broker {node.NodeId} returns an error", node.Message),
                }
            );
        }
    }
}
