using Barnabas.Base;
using Barnabas.Cluster.Groups.Offsets;
using Barnabas.Cluster.Groups.Records;
using Barnabas.Messages;
using static Barnabas.Tests.Cluster.Groups.GroupFixture;

namespace Barnabas.Tests.Cluster.Groups;

/// <summary>Checks which members may commit offsets in a transaction, and when those offsets take effect.</summary>
public sealed class TransactionalOffsetTests
{
    private const long Producer = 9;
    private readonly GroupFixture _fixture;

    public TransactionalOffsetTests()
    {
        var log = GroupFixture.NewLog();
        log.Records.AddRange([
            new MembershipRecord(MembershipRecordType.StreamsMember, "streams", "x", new StreamsGroupMemberMetadataValue()),
            new MembershipRecord(MembershipRecordType.StreamsEpoch, "streams-empty", null, new StreamsGroupMetadataValue()),
            new MembershipRecord(MembershipRecordType.ShareEpoch, "share", null, new ShareGroupMetadataValue()),
        ]);
        log.HighWatermark = log.EndOffset;
        _fixture = new GroupFixture(log: log) { Image = ConsumerFixture.Topics(("t", 4)) };
    }

    [Theory]
    [InlineData("none", "", -1, null, ErrorCode.None)]
    [InlineData("none", "m", 3, null, ErrorCode.IllegalGeneration)]
    [InlineData("empty", "m", -1, null, ErrorCode.None)]
    [InlineData("empty", "", 3, null, ErrorCode.UnknownMemberId)]
    [InlineData("g", "", -1, null, ErrorCode.None)]
    [InlineData("g", "$", 1, null, ErrorCode.None)]
    [InlineData("g", "$", 2, null, ErrorCode.IllegalGeneration)]
    [InlineData("g", "$", -1, null, ErrorCode.IllegalGeneration)]
    [InlineData("g", "u", 1, null, ErrorCode.UnknownMemberId)]
    [InlineData("g", "u", -1, null, ErrorCode.UnknownMemberId)]
    [InlineData("g", "", -1, "i1", ErrorCode.UnknownMemberId)]
    [InlineData("consumer", "m1", 2, null, ErrorCode.None)]
    [InlineData("consumer", "m1", 1, null, ErrorCode.IllegalGeneration)]
    [InlineData("consumer", "mX", -1, null, ErrorCode.UnknownMemberId)]
    [InlineData("consumer-empty", "mX", -1, null, ErrorCode.None)]
    [InlineData("share", "", -1, null, ErrorCode.GroupIdNotFound)]
    [InlineData("streams", "", -1, null, ErrorCode.None)]
    [InlineData("streams", "m", -1, null, ErrorCode.UnknownMemberId)]
    [InlineData("streams-empty", "m", -1, null, ErrorCode.None)]
    [InlineData("streams-empty", "m", 3, null, ErrorCode.UnknownMemberId)]
    public void Commit_that_names_a_member_validates_its_id_and_generation(
        string group,
        string member,
        int generation,
        string? instance,
        ErrorCode expected
    )
    {
        _fixture.CommitOffset("empty", "t", 0, 1);
        var (a, _) = _fixture.CreateStableGroup("g");
        _fixture.JoinConsumerGroup("consumer", "m1", "t");
        _fixture.JoinConsumerGroup("consumer-empty", "m1", "t");
        _fixture.ConsumerHeartbeat("consumer-empty", "m1", -1, null);
        Assert.Equal(expected, Commit(group, 0, 5, member == "$" ? a : member, generation, instance));
    }

    [Fact]
    public void Oversized_offset_metadata_is_rejected()
    {
        Assert.Equal(ErrorCode.OffsetMetadataTooLarge, Commit("g", 0, 5, metadata: new string('x', 4_097)));
        Assert.Equal(ErrorCode.None, Commit("g", 0, 5, metadata: new string('x', 4_096)));
    }

    [Fact]
    public void Offset_committed_twice_becomes_stable_when_the_transaction_ends()
    {
        Commit("g", 0, 5);
        Commit("g", 0, 6);
        Assert.Equal(ErrorCode.UnstableOffsetCommit, _fixture.Fetch("g", "t", 0, stable: true).ErrorCode);
        End();
        var fetched = _fixture.Fetch("g", "t", 0, stable: true, topicId: TopicId("t"));
        Assert.Equal((ErrorCode.None, 6), (fetched.ErrorCode, fetched.CommittedOffset));
    }

    [Fact]
    public void Topic_deletion_removes_pending_offsets_and_those_without_a_topic_id()
    {
        Commit("g", 0, 5);
        End();
        Commit("g", 1, 6);
        Commit("g", 1, 7, topic: "other");
        _fixture.Run(() => _fixture.Coordinator.OnTopicDeleted("t", TopicId("t")));
        Assert.Equal(-1, _fixture.Fetch("g", "t", 0).CommittedOffset);
        End();
        Assert.Equal((-1, 7), (_fixture.Fetch("g", "t", 1).CommittedOffset, _fixture.Fetch("g", "other", 1).CommittedOffset));
    }

    [Fact]
    public void Offset_with_a_pending_transactional_commit_does_not_expire()
    {
        _fixture.CommitOffset("g", "t", 0, 5);
        Commit("g", 0, 6);
        _fixture.Advance(30L * 24 * 3600 * 1000);
        Assert.Equal(5, _fixture.Fetch("g", "t", 0).CommittedOffset);
    }

    private ErrorCode Commit(
        string group,
        int partition,
        long offset,
        string member = "",
        int generation = -1,
        string? instance = null,
        string? metadata = null,
        string topic = "t"
    )
    {
        var request = new TxnOffsetCommitRequest
        {
            GroupId = group,
            TransactionalId = "x",
            ProducerId = Producer,
            MemberId = member,
            GenerationIdOrMemberEpoch = generation,
            GroupInstanceId = instance,
            Topics =
            [
                new()
                {
                    Name = topic,
                    Partitions =
                    [
                        new()
                        {
                            PartitionIndex = partition,
                            CommittedOffset = offset,
                            CommittedMetadata = metadata,
                        },
                    ],
                },
            ],
        };
        return _fixture
            .Send<TxnOffsetCommitResponse>(reply => new CommitInTransactionOperation(request, reply))
            .Result.Topics[0]
            .Partitions[0]
            .ErrorCode;
    }

    private void End()
    {
        var record = new TransactionEndRecord(Producer, IsCommit: true);
        _fixture.Log.Records.Add(record);
        _fixture.Run(() => _fixture.Host.ReplayExternal(record, _fixture.Log.EndOffset - 1));
    }
}
