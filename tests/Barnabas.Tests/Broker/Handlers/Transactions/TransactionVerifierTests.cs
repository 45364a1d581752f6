using Barnabas.Base;
using Barnabas.Broker.Coordinators;
using Barnabas.Cluster.Partitions;
using Barnabas.Cluster.Transactions.Requests;
using Barnabas.Log;

namespace Barnabas.Tests.Broker.Handlers.Transactions;

/// <summary>Tests which requests are verified with the coordinator, and how its errors are mapped for each request version.</summary>
public sealed class TransactionVerifierTests
{
    private static readonly TopicPartition Partition = new("t", 0);

    [Theory]
    [InlineData(12, 5, false, true)]
    [InlineData(11, 4, false, false)]
    [InlineData(11, 4, true, true)]
    public void Implicit_partition_add_cannot_be_disabled(short produce, short commit, bool isEnabled, bool expected)
    {
        var verifier = new TransactionVerifier((_, _) => { }, () => isEnabled, 100);
        Assert.Equal((expected, expected), (verifier.GetCheck(produce) != TransactionCheck.None, verifier.IsRequiredForOffsets(commit)));
    }

    [Theory]
    [InlineData(12, ErrorCode.TransactionAbortable, ErrorCode.TransactionAbortable, null)]
    [InlineData(11, ErrorCode.TransactionAbortable, ErrorCode.TransactionAbortable, null)]
    [InlineData(10, ErrorCode.TransactionAbortable, ErrorCode.InvalidTxnState, "lacks this partition")]
    [InlineData(12, ErrorCode.ProducerFenced, ErrorCode.InvalidProducerEpoch, null)]
    [InlineData(12, ErrorCode.InvalidProducerIdMapping, ErrorCode.InvalidProducerIdMapping, null)]
    [InlineData(12, ErrorCode.ConcurrentTransactions, ErrorCode.NotEnoughReplicas, "CONCURRENT_TRANSACTIONS")]
    [InlineData(12, ErrorCode.NotCoordinator, ErrorCode.NotEnoughReplicas, "NOT_COORDINATOR")]
    public void Produce_errors_are_mapped_to_what_the_version_supports(short version, ErrorCode error, ErrorCode expected, string? message)
    {
        TransactionVerifier.TransactionVerificationResult? result = null;
        Verifier(error).Verify("x", new(5, 4, [Partition]), version, getResult => result = getResult(Partition));
        Assert.Equal(expected, result!.Value.Error);
        Assert.Equal(message is not null, result.Value.Message is not null);
        Assert.Contains(message ?? "", result.Value.Message ?? "", StringComparison.Ordinal);
    }

    [Theory]
    [InlineData(5, ErrorCode.TransactionAbortable, ErrorCode.TransactionAbortable)]
    [InlineData(4, ErrorCode.TransactionAbortable, ErrorCode.TransactionAbortable)]
    [InlineData(3, ErrorCode.TransactionAbortable, ErrorCode.InvalidTxnState)]
    [InlineData(5, ErrorCode.ProducerFenced, ErrorCode.InvalidProducerEpoch)]
    [InlineData(5, ErrorCode.ConcurrentTransactions, ErrorCode.ConcurrentTransactions)]
    public void Offset_commit_errors_are_mapped_to_what_the_version_supports(short version, ErrorCode error, ErrorCode expected)
    {
        ErrorCode? actual = null;
        Verifier(error).VerifyOffsets("x", new(5, 4, [Partition]), version, code => actual = code);
        Assert.Equal(expected, actual);
    }

    [Theory, InlineData(12, true), InlineData(11, false)]
    public void Only_transaction_version_2_produces_add_partitions_implicitly(short version, bool addsPartition)
    {
        AddPartitions? request = null;
        new TransactionVerifier((_, operation) => request = operation.Request, () => true, 100).Verify(
            "x",
            new(5, 4, [Partition]),
            version,
            _ => { }
        );
        Assert.Equal((!addsPartition, addsPartition ? 2 : 0, 100), (request!.VerifyOnly, (int)request.ClientVersion, request.WaitMs));
    }

    private static TransactionVerifier Verifier(ErrorCode error) => new((_, operation) => operation.Finish(error), () => true, 100);
}
