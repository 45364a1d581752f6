using Barnabas.Base;
using Barnabas.Base.Bytes;

namespace Barnabas.Client.Consuming.Assignors;

/// <summary>
/// Balances partitions as evenly as the subscriptions allow, with the fewest moves. Members revoke all partitions before a rebalance, so
/// they report their previous assignment in the user data. Stateless.
/// </summary>
internal class StickyAssignor : Assignor
{
    public override string Name => "sticky";

    public override byte[]? WriteUserData(IReadOnlyList<TopicPartition> owned, int generation)
    {
        using var writer = new ByteWriter();
        var topics = owned.GroupBy(partition => partition.Topic).OrderBy(topic => topic.Key, StringComparer.Ordinal).ToList();
        writer.WriteInt32(topics.Count);
        foreach (var topic in topics)
        {
            writer.WriteInt16((short)topic.Key.Length);
            writer.WriteUtf8(topic.Key);
            writer.WriteInt32(topic.Count());
            foreach (var partition in topic)
            {
                writer.WriteInt32(partition.Partition);
            }
        }

        writer.WriteInt32(generation);
        return writer.Written.ToArray();
    }

    /// <summary>Treats malformed user data as an empty assignment, so that one member cannot block the rebalance.</summary>
    public override GroupMember ReadUserData(GroupMember member, ReadOnlyMemory<byte>? userData)
    {
        var owned = new List<TopicPartition>();
        var generation = -1;
        var reader = new ByteReader(userData is { } bytes ? bytes.Span : []);
        try
        {
            for (var topics = reader.Remaining > 0 ? reader.ReadInt32() : 0; topics > 0; topics--)
            {
                var topic = reader.ReadUtf8(reader.ReadInt16());
                for (var partitions = reader.ReadInt32(); partitions > 0; partitions--)
                {
                    owned.Add(new TopicPartition(topic, reader.ReadInt32()));
                }
            }

            // Clients before Kafka 2.3 do not write the generation.
            generation = reader.Remaining > 0 ? reader.ReadInt32() : -1;
        }
        catch (MalformedException)
        {
            owned.Clear();
        }

        return member with
        {
            Owned = owned,
            Generation = generation,
        };
    }

    public override List<TopicPartition>[] Assign(AssignorInput group)
    {
        var balance = new StickyBalance(group);
        balance.KeepPrevious();
        balance.AssignRemaining();
        balance.Rebalance();
        return balance.GetResult();
    }
}
