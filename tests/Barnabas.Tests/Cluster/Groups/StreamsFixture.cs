using Barnabas.Base;
using Barnabas.Cluster.Groups;
using Barnabas.Cluster.Groups.Streams;
using Barnabas.Messages;

namespace Barnabas.Tests.Cluster.Groups;

using Tasks = StreamsGroupHeartbeatRequest.TaskIds;

/// <summary>
/// Extends <see cref="GroupFixture"/> with the requests of streams groups. The group is always "g". Tasks are written as in Kafka Streams:
/// "1_0" is partition 0 of subtopology 1, and "s1_0" is its standby.
/// </summary>
internal static class StreamsFixture
{
    /// <summary>Creates a join whose topology repartitions the topic "t" in subtopology 0, and has state in subtopology 1.</summary>
    public static StreamsGroupHeartbeatRequest CreateJoin(string member, string? process = null, string? instance = null) =>
        new()
        {
            GroupId = "g",
            MemberId = member,
            InstanceId = instance,
            ProcessId = process ?? member,
            RebalanceTimeoutMs = 10_000,
            ActiveTasks = [],
            StandbyTasks = [],
            WarmupTasks = [],
            Topology = new()
            {
                Subtopologies =
                [
                    new()
                    {
                        SubtopologyId = "0",
                        SourceTopics = ["t"],
                        RepartitionSinkTopics = ["repartition"],
                    },
                    new()
                    {
                        SubtopologyId = "1",
                        RepartitionSourceTopics = [new() { Name = "repartition" }],
                        StateChangelogTopics =
                        [
                            new() { Name = "changelog", TopicConfigs = [new() { Key = "cleanup.policy", Value = "compact" }] },
                        ],
                    },
                ],
            },
        };

    /// <summary>Creates a heartbeat that reports these tasks as owned, or that omits the task lists if they are null.</summary>
    public static StreamsGroupHeartbeatRequest CreateHeartbeat(string member, int epoch, string? owned = null, string? instance = null)
    {
        return new()
        {
            GroupId = "g",
            MemberId = member,
            MemberEpoch = epoch,
            InstanceId = instance,
            ActiveTasks = Parse(isStandby: false),
            StandbyTasks = Parse(isStandby: true),
            WarmupTasks = owned is null ? null : [],
        };

        List<Tasks>? Parse(bool isStandby) =>
            owned
                ?.Split(' ', StringSplitOptions.RemoveEmptyEntries)
                .Where(task => task.StartsWith('s') == isStandby)
                .Select(task => task.TrimStart('s').Split('_'))
                .Select(parts => new Tasks { SubtopologyId = parts[0], Partitions = [int.Parse(parts[1])] })
                .ToList();
    }

    public static StreamsHeartbeatResult StreamsHeartbeat(
        this GroupFixture fixture,
        StreamsGroupHeartbeatRequest request,
        short version = 1
    ) =>
        fixture
            .Send<StreamsHeartbeatResult>(reply => new StreamsHeartbeatOperation(
                request,
                new GroupCaller("cl", "/127.0.0.1", version),
                reply
            ))
            .Result;

    public static StreamsGroupDescribeResponse.DescribedGroup DescribeStreamsGroup(this GroupFixture fixture) =>
        fixture.Send<StreamsGroupDescribeResponse.DescribedGroup>(reply => new DescribeStreamsGroupOperation("g", reply)).Result;

    /// <summary>Formats the assigned tasks, or returns null if the response leaves them unchanged.</summary>
    public static string? FormatTasks(this StreamsGroupHeartbeatResponse response) =>
        response.ActiveTasks is null
            ? null
            : string.Join(
                ' ',
                response
                    .ActiveTasks.SelectMany(each => each.Partitions, (each, partition) => $"{each.SubtopologyId}_{partition}")
                    .Concat(
                        response.StandbyTasks!.SelectMany(
                            each => each.Partitions,
                            (each, partition) => $"s{each.SubtopologyId}_{partition}"
                        )
                    )
            );

    /// <summary>Formats the response as its error, or as its epoch, any tasks and any statuses.</summary>
    public static string Summarize(this StreamsHeartbeatResult result) =>
        result.Response is { ErrorCode: ErrorCode.None } response
            ? $"{response.MemberEpoch}{(response.FormatTasks() is { } tasks ? $" [{tasks}]" : "")}"
                + string.Concat(response.Status!.Select(status => $" {(StreamsStatusCode)status.StatusCode}"))
            : $"{result.Response.ErrorCode}";
}
