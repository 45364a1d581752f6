using Barnabas.Base;
using Barnabas.Cluster.Groups;
using Barnabas.Cluster.Groups.Records;
using Barnabas.Cluster.Groups.Share;
using Barnabas.Cluster.ShareState;
using Barnabas.Messages;
using Barnabas.Tests.Cluster.StateMachines;

namespace Barnabas.Tests.Cluster.Groups;

/// <summary>Extends <see cref="GroupFixture"/> with the requests of share groups. The group is always "g".</summary>
internal static class ShareFixture
{
    public static ShareGroupHeartbeatResponse ShareHeartbeat(this GroupFixture fixture, string member, int epoch, params string[] topics) =>
        fixture
            .Send<ShareGroupHeartbeatResponse>(reply => new ShareHeartbeatOperation(
                new ShareGroupHeartbeatRequest
                {
                    GroupId = "g",
                    MemberId = member,
                    MemberEpoch = epoch,
                    SubscribedTopicNames = topics.Length == 0 ? null : [.. topics],
                },
                new GroupCaller("cl", "/127.0.0.1", 1),
                reply
            ))
            .Result;

    public static Awaited<AlterShareGroupOffsetsResponse> AlterShareOffsets(this GroupFixture fixture, string topic, params long[] offsets)
    {
        var request = new AlterShareGroupOffsetsRequest { GroupId = "g", Topics = [new() { TopicName = topic }] };
        foreach (var (partition, offset) in offsets.Index())
        {
            request.Topics[0].Partitions.Add(new() { PartitionIndex = partition, StartOffset = offset });
        }

        return fixture.Send<AlterShareGroupOffsetsResponse>(reply => new AlterShareOffsetsOperation(request, reply));
    }

    public static Awaited<DeleteShareGroupOffsetsResponse> DeleteShareOffsets(this GroupFixture fixture, string topic) =>
        fixture.Send<DeleteShareGroupOffsetsResponse>(reply => new DeleteShareOffsetsOperation(
            new DeleteShareGroupOffsetsRequest { GroupId = "g", Topics = [new() { TopicName = topic }] },
            reply
        ));

    /// <summary>
    /// Responds to the pending share state requests, and returns them as "PARTITION@STATE-EPOCH:START-OFFSET" or "delete PARTITION".
    /// </summary>
    public static string CompleteShareState(this GroupFixture fixture, Func<ShareStateRequest, ErrorCode>? getError = null)
    {
        var pending = fixture.ShareStateRequests.ToList();
        fixture.ShareStateRequests.Clear();
        fixture.Run(() => pending.ForEach(each => each.Done(new ShareStateResult(getError?.Invoke(each.Request) ?? ErrorCode.None))));
        return string.Join(
            ' ',
            pending
                .Select(each => each.Request)
                .Select(each =>
                    each.Api == ApiKey.DeleteShareGroupState
                        ? $"delete {each.Key.Partition}"
                        : $"{each.Key.Partition}@{each.StateEpoch}:{each.StartOffset}"
                )
        );
    }

    /// <summary>Formats the response as its error, or as its epoch and any assigned partitions.</summary>
    public static string Summarize(this ShareGroupHeartbeatResponse response) =>
        response.ErrorCode != ErrorCode.None ? $"{response.ErrorCode}"
        : response.Assignment is null ? $"{response.MemberEpoch}"
        : $"{response.MemberEpoch} [{string.Join(' ', response.Assignment.TopicPartitions.SelectMany(topic => topic.Partitions))}]";

    /// <summary>Lists the types of the share and streams records that an action appends. A minus sign marks a tombstone.</summary>
    public static string RecordsOf(this GroupFixture fixture, Action action)
    {
        var start = fixture.Log.Records.Count;
        action();
        return string.Join(
            ' ',
            fixture
                .Log.Records.Skip(start)
                .OfType<MembershipRecord>()
                .Select(record => record.Value is null ? -(int)record.Type : (int)record.Type)
        );
    }
}
