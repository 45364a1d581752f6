using Barnabas.Base;
using Barnabas.Base.Loops;
using Barnabas.Cluster.Groups.Offsets;
using Barnabas.Cluster.Partitions;
using Barnabas.Messages;

namespace Barnabas.Broker.Coordinators;

/// <summary>
/// Executes a TxnOffsetCommit on the group's partition. If the transaction is not open on that partition yet, it is first verified with the
/// transaction coordinator. Owned by the loop of the group's partition from <see cref="Begin"/> on.
/// </summary>
/// <param name="replica">The group's partition.</param>
/// <param name="request">The offsets to commit.</param>
/// <param name="operation">The group coordinator's operation, which sends the response.</param>
/// <param name="submitted">Called on the partition's loop once the operation is decided or rejected.</param>
/// <param name="version">The request version.</param>
internal sealed class TransactionalCommit(
    Replica replica,
    TxnOffsetCommitRequest request,
    CommitInTransactionOperation operation,
    Action submitted,
    short version
)
{
    /// <summary>Starts the commit. Any thread may call it.</summary>
    public void Begin(TransactionVerifier verifier) => replica.Shard.Loop.PostOrRun(new ActionTask(() => Verify(verifier)));

    private void Verify(TransactionVerifier verifier)
    {
        var guard = verifier.IsRequiredForOffsets(version)
            ? TransactionGuard.Create(replica, request.ProducerId, request.ProducerEpoch)
            : null;
        if (guard is not { } activeGuard)
        {
            Commit(ErrorCode.None);
            return;
        }

        var producer = new TransactionVerifier.TransactionVerificationQuery(request.ProducerId, request.ProducerEpoch, [replica.Partition]);

        // If a marker arrived during the verification, usually from the previous transaction, the client must retry so that the
        // verification is repeated. COORDINATOR_LOAD_IN_PROGRESS causes that retry; a more specific error would be fatal to the client.
        verifier.VerifyOffsets(request.TransactionalId, producer, version, error =>
            replica.Shard.Loop.Post(
                new ActionTask(() =>
                    Commit(
                        error == ErrorCode.None && !activeGuard.IsValid(replica, request.ProducerId)
                            ? ErrorCode.CoordinatorLoadInProgress
                            : error
                    )
                )
            )
        );
    }

    private void Commit(ErrorCode error)
    {
        if (error == ErrorCode.None)
        {
            GroupCoordinators.SubmitOnShard(replica, operation);
        }
        else
        {
            operation.Finish(error);
        }

        submitted();
    }
}
