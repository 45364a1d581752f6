using Barnabas.Base;
using Barnabas.Conformance.Operator;
using Barnabas.Conformance.Support;
using Barnabas.Messages;
using Barnabas.Shared;

namespace Barnabas.Conformance.Transactions;

/// <summary>Tests which members may commit transactional offsets for a KIP-848 group. The same assertions run against Kafka.</summary>
public sealed class MemberCommitTests
{
    private static readonly Dictionary<string, string> Settings = new() { ["offsets.topic.num.partitions"] = "2" };

    [BrokerTheory(Need.Kafka)]
    [InlineData("Barnabas")]
    [InlineData("Kafka")]
    [Trait("Category", "Slow")]
    public void Transactional_commit_requires_the_current_member_epoch(string kind)
    {
        using var broker = BrokerProcess.Start(Enum.Parse<BrokerKind>(kind), Settings);
        using var connection = new WireClient(broker.Port);
        MovedGroup.CreateTopic(connection);
        var (epoch, _) = MovedGroup.Reconcile(connection, "m1", 0, []);
        var producer = new TransactionProducer(connection).Begin("p");
        ErrorCode Commit(string member, int generation) =>
            connection
                .Call<TxnOffsetCommitResponse>(
                    new TxnOffsetCommitRequest
                    {
                        TransactionalId = "p",
                        GroupId = "moved-group",
                        ProducerId = producer.ProducerId,
                        ProducerEpoch = producer.ProducerEpoch,
                        MemberId = member,
                        GenerationIdOrMemberEpoch = generation,
                        Topics = [new() { Name = "moved", Partitions = [new() { PartitionIndex = 0, CommittedOffset = 7 }] }],
                    },
                    5
                )
                .Topics[0]
                .Partitions[0]
                .ErrorCode;

        Assert.Equal(ErrorCode.None, Commit("m1", epoch));
        Assert.Equal(ErrorCode.IllegalGeneration, Commit("m1", epoch - 1));
        Assert.Equal(ErrorCode.IllegalGeneration, Commit("m1", epoch + 1));
        Assert.Equal(ErrorCode.IllegalGeneration, Commit("m1", -1));
        Assert.Equal(ErrorCode.UnknownMemberId, Commit("m2", epoch));

        // Kafka accepts a commit without a member ID and epoch.
        Assert.Equal(ErrorCode.None, Commit("", -1));
    }
}
