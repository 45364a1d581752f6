using Barnabas.Base;
using Barnabas.Conformance.Support;
using Barnabas.Messages;
using Barnabas.Shared;
using static Barnabas.Conformance.Operator.MovedGroup;

namespace Barnabas.Conformance.Operator;

using Owned = List<ConsumerGroupHeartbeatRequest.TopicPartitionsData>;

/// <summary>
/// Moves a directory with live groups of the consumer protocol between Kafka and Barnabas. Members keep their epochs and assignments.
/// </summary>
public sealed class ConsumerGroupExchangeTests
{
    private static readonly Dictionary<string, string> Settings = new() { ["offsets.topic.num.partitions"] = "2" };

    [BrokerTheory(Need.Program, Need.Kafka, Apis = [Api.ConsumerGroupHeartbeat, Api.ConsumerGroupDescribe, Api.JoinGroup])]
    [InlineData("Barnabas", "Kafka")]
    [InlineData("Kafka", "Barnabas")]
    [Trait("Category", "Slow")]
    public void Classic_member_of_a_mixed_group_continues_on_the_other_implementation(string first, string second)
    {
        using var writer = BrokerProcess.Start(Enum.Parse<BrokerKind>(first), Settings);
        string before;
        var classic = new MovedClassicMember();
        (int Epoch, Owned Partitions) other;
        using (var connection = new MessageConnection(writer.Port))
        {
            CreateTopic(connection);
            other = Reconcile(connection, "m1", 0, []);
            classic.Join(connection);
            Polling.Until(() =>
            {
                other = Reconcile(connection, "m1", other.Epoch, other.Partitions);
                classic.Poll(connection);
                return Describe(connection).GroupState == "Stable" && classic.Partitions.Count == 2;
            });
            before = Text(Describe(connection));
        }

        writer.Terminate();
        using var reader = BrokerProcess.Start(Enum.Parse<BrokerKind>(second), Settings, writer.DataFolder, writer.ControllerPort);
        using (var connection = new MessageConnection(reader.Port))
        {
            Polling.Until(() => HasCoordinator(connection) && Describe(connection).ErrorCode == ErrorCode.None);
            Assert.Equal(before, Text(Describe(connection)));
            Assert.Equal(ErrorCode.None, classic.Heartbeat(connection));
            Assert.Equal((other.Epoch, 1), (Reconcile(connection, "m1", other.Epoch, other.Partitions).Epoch, other.Partitions.Count));

            // When the last consumer-protocol member leaves, the group is downgraded to classic, and the remaining member rejoins.
            Heartbeat(connection, "m1", -1, null);
            Polling.Until(() => classic.Heartbeat(connection) == ErrorCode.RebalanceInProgress);
            classic.Join(connection);
            Assert.True(classic.IsLeader);
            Assert.Equal(ErrorCode.GroupIdNotFound, Describe(connection).ErrorCode);
        }

        reader.Terminate();
    }
}
