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

    [BrokerTheory(Need.Kafka)]
    [InlineData("Barnabas", "Kafka")]
    [InlineData("Kafka", "Barnabas")]
    [Trait("Category", "Slow")]
    public void Members_continue_on_the_other_implementation(string first, string second)
    {
        using var writer = BrokerProcess.Start(Enum.Parse<BrokerKind>(first), Settings);
        string before;
        var owned = new Dictionary<string, (int Epoch, Owned Partitions)>();
        using (var connection = new WireClient(writer.Port))
        {
            CreateTopic(connection);
            owned["m1"] = Reconcile(connection, "m1", 0, []);
            owned["m2"] = Reconcile(connection, "m2", 0, []);
            Polling.Until(() =>
            {
                foreach (var (member, (epoch, partitions)) in owned.ToList())
                {
                    owned[member] = Reconcile(connection, member, epoch, partitions);
                }

                return Describe(connection).GroupState == "Stable" && owned.Values.All(state => state.Epoch == 3);
            });
            Assert.Equal(ErrorCode.None, Commit(connection, "m1", owned["m1"], 41));
            before = Text(Describe(connection));
        }

        writer.Terminate();
        var file = Directory
            .EnumerateFiles(writer.DataFolder, "*.log", SearchOption.AllDirectories)
            .First(name => name.Contains("__consumer_offsets-", StringComparison.Ordinal) && new FileInfo(name).Length > 0);
        using (var tools = new KafkaTools())
        {
            Assert.Matches(
                "\"type\":\"?8\"?,\"data\":.*\"groupId\":\"moved-group\"",
                tools.Run("dump-log", "--offsets-decoder", "--files", file)
            );
        }

        using var reader = BrokerProcess.Start(Enum.Parse<BrokerKind>(second), Settings, writer.DataFolder, writer.ControllerPort);
        using (var connection = new WireClient(reader.Port))
        {
            Polling.Until(() => HasCoordinator(connection) && Describe(connection).ErrorCode == ErrorCode.None);
            Assert.Equal(before, Text(Describe(connection)));
            foreach (var (member, (epoch, partitions)) in owned)
            {
                var (after, assigned) = Reconcile(connection, member, epoch, partitions);
                Assert.Equal((epoch, partitions.Count), (after, assigned.Count));
            }

            Assert.Equal(before, Text(Describe(connection)));
            Assert.Equal(ErrorCode.None, Commit(connection, "m1", owned["m1"], 42));
            Heartbeat(connection, "m2", -1, null);
            Polling.Until(() =>
            {
                owned["m1"] = Reconcile(connection, "m1", owned["m1"].Epoch, owned["m1"].Partitions);
                return owned["m1"].Partitions.Sum(topic => topic.Partitions.Count) == 4;
            });
        }

        reader.Terminate();
    }

    [BrokerTheory(Need.Kafka)]
    [InlineData("Barnabas", "Kafka")]
    [InlineData("Kafka", "Barnabas")]
    [Trait("Category", "Slow")]
    public void Classic_member_of_a_mixed_group_continues_on_the_other_implementation(string first, string second)
    {
        using var writer = BrokerProcess.Start(Enum.Parse<BrokerKind>(first), Settings);
        string before;
        var classic = new MovedClassicMember();
        (int Epoch, Owned Partitions) other;
        using (var connection = new WireClient(writer.Port))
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
        using (var connection = new WireClient(reader.Port))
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
