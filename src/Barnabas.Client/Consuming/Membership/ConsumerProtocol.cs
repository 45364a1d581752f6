using Barnabas.Base;
using Barnabas.Base.Bytes;
using Barnabas.Client.Consuming.Assignors;
using Barnabas.Messages;

namespace Barnabas.Client.Consuming.Membership;

/// <summary>Encodes the subscriptions and assignments of a classic group, which are opaque to the coordinator. Stateless.</summary>
internal static class ConsumerProtocol
{
    /// <summary>The protocol type of consumer groups.</summary>
    public const string Type = "consumer";

    /// <summary>Encodes a member's topics, its owned partitions and its previous assignment.</summary>
    public static byte[] WriteSubscription(
        Assignor assignor,
        IEnumerable<string> topics,
        IEnumerable<TopicPartition> owned,
        IReadOnlyList<TopicPartition> previous,
        int generation,
        string? rack
    ) =>
        Write(
            new ConsumerProtocolSubscription
            {
                Topics = [.. topics.Order(StringComparer.Ordinal)],
                UserData = assignor.WriteUserData(previous, generation),
                OwnedPartitions =
                [
                    .. owned
                        .GroupBy(partition => partition.Topic)
                        .OrderBy(topic => topic.Key, StringComparer.Ordinal)
                        .Select(topic => new ConsumerProtocolSubscription.TopicPartition
                        {
                            Topic = topic.Key,
                            Partitions = [.. topic.Select(partition => partition.Partition).Order()],
                        }),
                ],
                GenerationId = generation,
                RackId = rack,
            },
            ConsumerProtocolSubscription.HighestVersion
        );

    /// <summary>Decodes a subscription.</summary>
    /// <exception cref="MalformedException">The bytes are not a subscription.</exception>
    public static GroupMember ReadSubscription(Assignor assignor, string member, string? instance, ReadOnlySpan<byte> bytes)
    {
        var subscription = Read<ConsumerProtocolSubscription>(bytes, ConsumerProtocolSubscription.HighestVersion);
        var owned = subscription.OwnedPartitions.SelectMany(topic => topic.Partitions.Select(p => new TopicPartition(topic.Topic, p)));
        return assignor.ReadUserData(
            new GroupMember(member, instance, subscription.RackId, subscription.Topics, [.. owned], subscription.GenerationId),
            subscription.UserData
        );
    }

    /// <summary>Encodes a member's assignment.</summary>
    public static byte[] WriteAssignment(IEnumerable<TopicPartition> partitions) =>
        Write(
            new ConsumerProtocolAssignment
            {
                AssignedPartitions =
                [
                    .. partitions
                        .GroupBy(partition => partition.Topic)
                        .Select(topic => new ConsumerProtocolAssignment.TopicPartition
                        {
                            Topic = topic.Key,
                            Partitions = [.. topic.Select(partition => partition.Partition)],
                        }),
                ],
            },
            ConsumerProtocolAssignment.HighestVersion
        );

    /// <summary>Decodes an assignment.</summary>
    /// <exception cref="MalformedException">The bytes are not an assignment.</exception>
    public static List<TopicPartition> ReadAssignment(ReadOnlySpan<byte> bytes) =>
        bytes.IsEmpty
            ? []
            :
            [
                .. Read<ConsumerProtocolAssignment>(bytes, ConsumerProtocolAssignment.HighestVersion)
                    .AssignedPartitions.SelectMany(topic => topic.Partitions.Select(p => new TopicPartition(topic.Topic, p))),
            ];

    private static byte[] Write(IMessage message, short version)
    {
        using var writer = new ByteWriter();
        writer.WriteInt16(version);
        message.Write(writer, version);
        return writer.Written.ToArray();
    }

    /// <summary>
    /// Decodes a versioned message. An unknown, newer version is read as the highest known version, because new versions only append
    /// fields.
    /// </summary>
    private static T Read<T>(ReadOnlySpan<byte> bytes, short highest)
        where T : IMessage<T>
    {
        var reader = new ByteReader(bytes);
        var version = reader.ReadInt16();
        return version < 0
            ? throw new MalformedException($"{T.Schema.Name} has the invalid version {version}")
            : MessageCodec.Decode<T>(bytes[reader.Position..], Math.Min(version, highest));
    }
}
