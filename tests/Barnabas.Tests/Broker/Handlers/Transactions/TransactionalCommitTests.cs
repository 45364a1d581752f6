using Barnabas.Base;
using Barnabas.Broker.Coordinators;
using Barnabas.Cluster.Groups.Offsets;
using Barnabas.Cluster.Transactions.Requests;
using Barnabas.Messages;
using Barnabas.Tests.Cluster.Partitions;

namespace Barnabas.Tests.Broker.Handlers.Transactions;

/// <summary>
/// A transactional offset commit reaches the group only if no marker of its producer was appended to the group's partition during
/// verification. Otherwise the client gets a retriable error.
/// </summary>
public sealed class TransactionalCommitTests : IDisposable
{
    private readonly ReplicaFixture _fixture = new(isr: [1]);
    private AddPartitionsOperation? _verification;
    private ErrorCode? _error;
    private int _submitted;

    public void Dispose() => _fixture.Dispose();

    [Theory]
    [InlineData(77, ErrorCode.CoordinatorLoadInProgress)]
    [InlineData(78, ErrorCode.NotCoordinator)] // The commit proceeds, and fails only because this test has no group coordinator.
    public void Marker_of_the_same_producer_during_verification_returns_a_retriable_error(long producerId, ErrorCode outcome)
    {
        Begin();
        Assert.NotNull(_verification);
        var marker = TransactionGuardTests.Marker(_fixture.Replica, producerId);
        _fixture.Turn(() => _fixture.Replica.Append(marker));
        _fixture.Turn(() => _verification.Respond(new AddedPartitions(ErrorCode.None, [])));
        Assert.Equal((outcome, 1), (_error, _submitted));
    }

    [Fact]
    public void Verification_error_is_returned_to_the_client()
    {
        Begin();
        _fixture.Turn(() => _verification!.Respond(new AddedPartitions(ErrorCode.InvalidTxnState, [])));
        Assert.Equal((ErrorCode.InvalidTxnState, 1), (_error, _submitted));
    }

    private void Begin()
    {
        var request = new TxnOffsetCommitRequest
        {
            TransactionalId = "x",
            GroupId = "g",
            ProducerId = 77,
            Topics = [new() { Name = "t", Partitions = [new() { PartitionIndex = 0, CommittedOffset = 5 }] }],
        };
        var operation = new CommitInTransactionOperation(request, response => _error = response.Topics[0].Partitions[0].ErrorCode);
        var commit = new TransactionalCommit(_fixture.Replica, request, operation, () => _submitted++, version: 5);
        _fixture.Turn(() => commit.Begin(new TransactionVerifier((_, verification) => _verification = verification, () => true, 100)));
    }
}
