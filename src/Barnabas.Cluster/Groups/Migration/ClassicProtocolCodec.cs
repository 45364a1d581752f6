using System.Collections.Immutable;
using Barnabas.Base;
using Barnabas.Base.Bytes;
using Barnabas.Cluster.Groups.Consumer;
using Barnabas.Cluster.Groups.Members;
using Barnabas.Cluster.Metadata;
using Barnabas.Messages;

namespace Barnabas.Cluster.Groups.Migration;

using OwnedTopic = ConsumerGroupHeartbeatRequest.TopicPartitionsData;

/// <summary>Reads and writes the classic consumer protocol's subscriptions and assignments on behalf of members. Stateless.</summary>
internal static class ClassicProtocolCodec
{
    /// <summary>The protocol type of consumers.</summary>
    public const string ProtocolType = "consumer";

    /// <summary>Parses a subscription. Returns null if the bytes are invalid.</summary>
    public static ConsumerProtocolSubscription? ReadSubscription(byte[] metadata)
    {
        try
        {
            var reader = new ByteReader(metadata);
            var version = ClampVersion(reader.ReadInt16(), ConsumerProtocolSubscription.HighestVersion);
            return MessageCodec.Decode<ConsumerProtocolSubscription>(reader.ReadSpan(reader.Remaining), version);
        }
        catch (MalformedException)
        {
            return null;
        }
    }

    /// <summary>Parses an assignment into sorted partitions of existing topics. Returns an empty array if the bytes are invalid.</summary>
    public static ImmutableArray<TopicIdPartition> ReadAssignment(byte[] bytes, MetadataImage image)
    {
        try
        {
            var reader = new ByteReader(bytes);
            var version = ClampVersion(reader.ReadInt16(), ConsumerProtocolAssignment.HighestVersion);
            var assignment = MessageCodec.Decode<ConsumerProtocolAssignment>(reader.ReadSpan(reader.Remaining), version);
            var partitions = new SortedSet<TopicIdPartition>();
            foreach (var topic in assignment.AssignedPartitions)
            {
                if (image.Topics.Find(topic.Topic) is { } topicImage)
                {
                    partitions.UnionWith(topic.Partitions.Select(partition => new TopicIdPartition(topicImage.Id, partition)));
                }
            }

            return [.. partitions];
        }
        catch (MalformedException)
        {
            return [];
        }
    }

    /// <summary>Encodes sorted partitions as an assignment, in the version of the member's subscription.</summary>
    public static byte[] WriteAssignment(ConsumerMember member, ImmutableArray<HeldPartition> partitions, MetadataImage image)
    {
        var metadata = member.Classic!.SupportedProtocols[0].Metadata;
        var reader = new ByteReader(metadata);
        var version = metadata.Length < 2 ? (short)0 : ClampVersion(reader.ReadInt16(), ConsumerProtocolAssignment.HighestVersion);
        var assignment = new ConsumerProtocolAssignment();
        foreach (var topic in PartitionLists.ToHeld(partitions))
        {
            if (image.Topics.Find(topic.TopicId) is { } topicImage)
            {
                assignment.AssignedPartitions.Add(new() { Topic = topicImage.Name, Partitions = topic.Partitions });
            }
        }

        using var writer = new ByteWriter();
        writer.WriteInt16(version);
        assignment.Write(writer, version);
        return writer.Written.ToArray();
    }

    /// <summary>Returns the partitions that a subscription reports as owned, by topic ID.</summary>
    public static List<OwnedTopic> GetOwnedPartitions(ConsumerProtocolSubscription subscription, MetadataImage image)
    {
        var owned = new List<OwnedTopic>();
        foreach (var topic in subscription.OwnedPartitions)
        {
            if (image.Topics.Find(topic.Topic) is { } topicImage)
            {
                owned.Add(new OwnedTopic { TopicId = topicImage.Id, Partitions = topic.Partitions });
            }
        }

        return owned;
    }

    /// <summary>Whether the member must rejoin to continue its reconciliation.</summary>
    public static bool MustJoin(ConsumerGroup group, ConsumerMember member) =>
        member.Epoch < group.Epoch
        || member.Progress == MemberProgress.Unrevoked
        || (member.Progress == MemberProgress.Unreleased && HasReleasedPartition(group, member));

    // Whether at least one of the partitions that the member waits for has been released.
    private static bool HasReleasedPartition(ConsumerGroup group, ConsumerMember member)
    {
        foreach (var partition in group.GetTarget(member.Id) ?? [])
        {
            if (group.IsFree(partition))
            {
                return true;
            }
        }

        return false;
    }

    // Newer versions only append fields, so they can be read as the highest known version.
    private static short ClampVersion(short version, short highest) =>
        version < 0 ? throw new MalformedException($"version {version}") : Math.Min(version, highest);
}
