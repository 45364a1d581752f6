using Barnabas.Base.Bytes;
using Barnabas.Messages;
using Barnabas.Simulation.Checkers;

namespace Barnabas.Simulation.Workloads;

using Joined = JoinGroupResponse.JoinGroupResponseMember;
using Owned = ConsumerProtocolSubscription.TopicPartition;

/// <summary>Encodes the classic consumer protocol, and computes assignments as a group leader does. Stateless.</summary>
internal static class ClassicAssignor
{
    /// <summary>The first version that includes both owned partitions and the generation.</summary>
    private const short Version = 3;

    /// <summary>Encodes a member's subscription.</summary>
    public static byte[] Subscribe(List<string> topics, IEnumerable<(string Topic, int Partition)> owned, int generation) =>
        Write(
            new ConsumerProtocolSubscription
            {
                Topics = topics,
                OwnedPartitions =
                [
                    .. owned
                        .GroupBy(at => at.Topic)
                        .OrderBy(topic => topic.Key, StringComparer.Ordinal)
                        .Select(topic => new Owned { Topic = topic.Key, Partitions = [.. topic.Select(at => at.Partition).Order()] }),
                ],
                GenerationId = generation,
            }
        );

    /// <summary>Decodes a member's assignment.</summary>
    public static IEnumerable<(string Topic, int Partition)> Read(byte[] assignment) =>
        assignment.Length == 0
            ? []
            : Read<ConsumerProtocolAssignment>(assignment)
                .AssignedPartitions.SelectMany(topic => topic.Partitions.Select(partition => (topic.Topic, partition)));

    /// <summary>
    /// Assigns partitions round-robin among each topic's subscribers. In a cooperative group, a moving partition stays unassigned until its
    /// owner has rejoined without it.
    /// </summary>
    public static List<SyncGroupRequest.SyncGroupRequestAssignment> Assign(
        List<Joined> members,
        IEnumerable<TopicModel> topics,
        bool isCooperative
    )
    {
        var subscriptions = members.ToDictionary(member => member.MemberId, member => Read<ConsumerProtocolSubscription>(member.Metadata));
        var latestGeneration = subscriptions.Values.Max(each => each.GenerationId);
        var assignments = members.ToDictionary(member => member.MemberId, _ => new ConsumerProtocolAssignment());
        var next = 0;
        foreach (var topic in topics)
        {
            var subscribers = members.FindAll(member => subscriptions[member.MemberId].Topics.Contains(topic.Name));
            for (var partition = 0; partition < topic.Partitions && subscribers.Count > 0; partition++)
            {
                var target = subscribers[next++ % subscribers.Count].MemberId;
                var owner = subscriptions
                    .FirstOrDefault(each => each.Value.GenerationId == latestGeneration && Owns(each.Value, topic.Name, partition))
                    .Key;
                if (!isCooperative || owner is null || owner == target)
                {
                    assignments[target].AssignedPartitions.Add(new() { Topic = topic.Name, Partitions = [partition] });
                }
            }
        }

        return
        [
            .. assignments.Select(share => new SyncGroupRequest.SyncGroupRequestAssignment
            {
                MemberId = share.Key,
                Assignment = Write(share.Value),
            }),
        ];
    }

    private static bool Owns(ConsumerProtocolSubscription member, string topic, int partition) =>
        member.OwnedPartitions.Exists(owned => owned.Topic == topic && owned.Partitions.Contains(partition));

    private static T Read<T>(byte[] bytes)
        where T : IMessage<T>
    {
        var reader = new ByteReader(bytes);
        var version = reader.ReadInt16();
        return MessageCodec.Decode<T>(reader.ReadSpan(reader.Remaining), version);
    }

    private static byte[] Write(IMessage message)
    {
        using var writer = new ByteWriter();
        writer.WriteInt16(Version);
        message.Write(writer, Version);
        return writer.Written.ToArray();
    }
}
