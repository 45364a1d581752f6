using Barnabas.Base;
using Barnabas.Client.Consuming.Assignors;
using Barnabas.Client.Consuming.Membership;
using Barnabas.Client.Tests.Consuming.Assignors;

namespace Barnabas.Client.Tests.Consuming.Membership;

public sealed class ConsumerProtocolTests
{
    [Fact]
    public void Subscriptions_are_encoded_as_in_Java()
    {
        foreach (var (group, java) in Recorded())
        {
            Assert.Equal(java[1], Write(new CooperativeStickyAssignor(), group));

            // Java orders the topics in the sticky assignor's user data by hash code.
            if (group.Owned.Select(at => at.Topic).Distinct().Count() <= 1)
            {
                Assert.Equal(java[0], Write(new StickyAssignor(), group));
            }
        }
    }

    [Fact]
    public void Java_subscriptions_are_decoded()
    {
        foreach (var (group, java) in Recorded())
        {
            foreach (var (assignor, bytes) in new Assignor[] { new StickyAssignor(), new CooperativeStickyAssignor() }.Zip(java))
            {
                var read = ConsumerProtocol.ReadSubscription(assignor, group.Id, group.InstanceId, Convert.FromHexString(bytes));
                Assert.Equal(group.Topics.Order(StringComparer.Ordinal), read.Topics);
                Assert.Equal(group.Owned.Order(), read.Owned.Order());
                Assert.Equal((group.Rack, group.Generation), (read.Rack, read.Generation));
            }
        }
    }

    [Fact]
    public void Assignments_round_trip()
    {
        foreach (var recorded in RecordedGroup.All())
        {
            var bytes = Convert.FromHexString(recorded.Fields[6].Split(' ')[2]);
            var partitions = ConsumerProtocol.ReadAssignment(bytes);
            Assert.Equal(recorded.Fields[2].Split(' ')[0], recorded.Format([partitions]));
            Assert.Equal(bytes, ConsumerProtocol.WriteAssignment(partitions));
        }
    }

    [Fact]
    public void Unknown_version_is_read_as_the_latest_known_version()
    {
        var bytes = ConsumerProtocol.WriteAssignment([new TopicPartition("t", 1)]);
        bytes[1] = 9;
        Assert.Equal([new TopicPartition("t", 1)], ConsumerProtocol.ReadAssignment([.. bytes, 1, 2, 3]));
        bytes[0] = 0xFF;
        Assert.Throws<MalformedException>(() => ConsumerProtocol.ReadAssignment(bytes));
    }

    [Fact]
    public void Invalid_user_data_counts_as_no_owned_partitions()
    {
        var member = new GroupMember("m", null, null, ["t"], [], 4);
        Assert.Equal((0, -1), Read(new byte[] { 0, 0, 0, 1, 0, 9, 9 }));
        Assert.Equal((0, -1), Read(null));
        Assert.Equal((1, -1), Read(new byte[] { 0, 0, 0, 1, 0, 1, (byte)'t', 0, 0, 0, 1, 0, 0, 0, 0 })); // The format before Kafka 2.3.

        (int Owned, int Generation) Read(byte[]? bytes)
        {
            var read = new StickyAssignor().ReadUserData(member, bytes is null ? (ReadOnlyMemory<byte>?)null : bytes);
            return (read.Owned.Count, read.Generation);
        }
    }

    private static IEnumerable<(GroupMember Member, string[] Java)> Recorded() =>
        RecordedGroup.All().Select(group => (group.Group.Members[0], group.Fields[6].Split(' ')));

    private static string Write(Assignor assignor, GroupMember member) =>
        Convert.ToHexStringLower(
            ConsumerProtocol.WriteSubscription(
                assignor,
                member.Topics,
                assignor.IsCooperative ? member.Owned : [],
                member.Owned,
                member.Generation,
                member.Rack
            )
        );
}
