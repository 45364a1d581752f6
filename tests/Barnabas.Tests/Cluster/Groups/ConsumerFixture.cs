using System.Globalization;
using System.Text;
using Barnabas.Base;
using Barnabas.Cluster.Groups;
using Barnabas.Cluster.Groups.Consumer;
using Barnabas.Cluster.Metadata;
using Barnabas.Messages;

namespace Barnabas.Tests.Cluster.Groups;

using OwnedTopic = ConsumerGroupHeartbeatRequest.TopicPartitionsData;

/// <summary>Extends <see cref="GroupFixture"/> with the requests of the consumer group protocol.</summary>
internal static class ConsumerFixture
{
    /// <summary>Creates an image with these topics, whose IDs come from <see cref="GroupFixture.TopicId"/>.</summary>
    public static MetadataImage Topics(params (string Name, int Partitions)[] topics)
    {
        var image = MetadataImage.Empty with { EndOffset = 1 };
        foreach (var (name, partitions) in topics)
        {
            image = image.With(name, partitions);
        }

        return image;
    }

    /// <summary>Adds a topic whose partitions have one replica each, spread over brokers 1 to 3.</summary>
    public static MetadataImage With(this MetadataImage image, string name, int partitions) =>
        image with
        {
            EndOffset = image.EndOffset + 1,
            Topics = image.Topics.With(
                new TopicImage(name, GroupFixture.TopicId(name), [.. Enumerable.Range(0, partitions).Select(i => Partition(1 + (i % 3)))])
            ),
        };

    public static MetadataImage Without(this MetadataImage image, string name) =>
        image with
        {
            EndOffset = image.EndOffset + 1,
            Topics = image.Topics.Without(image.Topics.Find(name)!),
        };

    /// <summary>Joins the group with a subscription by topic names.</summary>
    public static ConsumerGroupHeartbeatResponse JoinConsumerGroup(
        this GroupFixture fixture,
        string group,
        string member,
        params string[] topics
    ) =>
        fixture.ConsumerHeartbeat(
            new ConsumerGroupHeartbeatRequest
            {
                GroupId = group,
                MemberId = member,
                RebalanceTimeoutMs = 5_000,
                TopicPartitions = [],
                SubscribedTopicNames = [.. topics],
            }
        );

    /// <summary>Sends a heartbeat with the member's owned partitions, or without that field if they are null.</summary>
    public static ConsumerGroupHeartbeatResponse ConsumerHeartbeat(
        this GroupFixture fixture,
        string group,
        string member,
        int epoch,
        params (string Topic, int[] Partitions)[]? owned
    ) =>
        fixture.ConsumerHeartbeat(
            new ConsumerGroupHeartbeatRequest
            {
                GroupId = group,
                MemberId = member,
                MemberEpoch = epoch,
                TopicPartitions = owned is null ? null : Owned(owned),
            }
        );

    public static ConsumerGroupHeartbeatResponse ConsumerHeartbeat(
        this GroupFixture fixture,
        ConsumerGroupHeartbeatRequest request,
        short version = 1
    ) =>
        fixture
            .Send<ConsumerGroupHeartbeatResponse>(reply => new ConsumerHeartbeatOperation(
                request,
                new GroupCaller("cl", "/127.0.0.1", version),
                reply
            ))
            .Result;

    public static ConsumerGroupDescribeResponse.DescribedGroup DescribeConsumerGroup(this GroupFixture fixture, string group) =>
        fixture.Send<ConsumerGroupDescribeResponse.DescribedGroup>(reply => new DescribeConsumerGroupOperation(group, reply)).Result;

    public static List<OwnedTopic> Owned(params (string Topic, int[] Partitions)[] owned) =>
        [.. owned.Select(entry => new OwnedTopic { TopicId = GroupFixture.TopicId(entry.Topic), Partitions = [.. entry.Partitions] })];

    /// <summary>Formats the response as its error, or as its epoch and any assignment.</summary>
    public static string Summarize(this ConsumerGroupHeartbeatResponse response, params string[] topics)
    {
        if (response.ErrorCode != ErrorCode.None)
        {
            return $"{response.ErrorCode}: {response.ErrorMessage}";
        }

        return response.Assignment is { } assignment
            ? $"{response.MemberEpoch} [{FormatAssignment(assignment.TopicPartitions.Select(t => (t.TopicId, t.Partitions)), topics)}]"
            : response.MemberEpoch.ToString(CultureInfo.InvariantCulture);
    }

    /// <summary>Formats the replicated state of all consumer groups.</summary>
    public static string FormatReplicatedState(this GroupCoordinator coordinator)
    {
        var text = new StringBuilder();
        foreach (var group in coordinator.Groups.OfType<ConsumerGroup>().OrderBy(g => g.Id, StringComparer.Ordinal))
        {
            text.AppendLine(
                CultureInfo.InvariantCulture,
                $"{group.Id} {group.Epoch} {group.TopicsHash} {group.TargetEpoch} {group.TargetTimestampMs}"
            );
            foreach (var member in group.Members)
            {
                text.AppendLine(CultureInfo.InvariantCulture, $" {member.Id}");
                text.AppendLine(Convert.ToHexString(MessageCodec.Encode(MemberRecords.CreateMetadataRecord(group.Id, member).Value!, 0)));
                text.AppendLine(Convert.ToHexString(MessageCodec.Encode(MemberRecords.CreateAssignmentRecord(group.Id, member).Value!, 0)));
                text.AppendLine(string.Join(' ', group.GetTarget(member.Id) ?? []));
                foreach (var held in member.Assigned.Concat(member.Revoking))
                {
                    Assert.False(group.IsFree(held.Partition));
                }
            }

            foreach (var (pattern, resolved) in group.Patterns)
            {
                text.AppendLine(
                    CultureInfo.InvariantCulture,
                    $" {pattern} {string.Join(',', resolved.Topics)} " + $"{resolved.Version} {resolved.TimestampMs}"
                );
            }

            text.AppendLine(string.Join(',', group.NamedTopics.Order()) + '/' + string.Join(',', group.MemberPatterns.Order()));
        }

        return text.ToString();
    }

    private static string FormatAssignment(IEnumerable<(Uuid Id, List<int> Partitions)> topics, string[] names) =>
        string.Join(
            "; ",
            topics
                .OrderBy(t => GetTopicName(t.Id, names), StringComparer.Ordinal)
                .Select(t => $"{GetTopicName(t.Id, names)} {string.Join(' ', t.Partitions)}")
        );

    private static string GetTopicName(Uuid id, string[] names) => names.FirstOrDefault(name => GroupFixture.TopicId(name) == id) ?? "?";

    private static PartitionImage Partition(int broker) =>
        new()
        {
            Replicas = [broker],
            Directories = [Uuid.Zero],
            Isr = [broker],
            Leader = broker,
            LeaderEpoch = 0,
            PartitionEpoch = 0,
        };
}
