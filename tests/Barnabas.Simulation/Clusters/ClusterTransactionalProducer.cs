using Barnabas.Base;
using Barnabas.Base.Seams;
using Barnabas.Broker.Peers;
using Barnabas.Messages;
using Barnabas.Protocol.Records;
using Barnabas.Simulation.Checkers;

namespace Barnabas.Simulation.Clusters;

/// <summary>
/// A transactional producer. Each transaction writes a batch to every partition, often commits a group offset, and then commits or aborts.
/// Each request is retried until it succeeds. Owned by its loop.
/// </summary>
internal sealed class ClusterTransactionalProducer(WholeClusterWorld world, string id, PeerConnectionPool shared, Randomness random)
    : ClusterCommitter(world, new CommittedOffsets(id), shared, random)
{
    private readonly List<bool> _outcomes = [];
    private int _coordinator;
    private long _producerId = -1;
    private short _epoch;
    private int _written;
    private bool _commits,
        _mustSendOffset;
    private int? _offset;

    // Set at the first attempt, because a request without a response may have opened the transaction.
    private bool _isOpen;

    /// <summary>The acknowledged outcome of each transaction: true for a commit.</summary>
    public IReadOnlyList<bool> Outcomes => _outcomes;

    /// <inheritdoc/>
    public override bool IsDone => !_isOpen && !MustVerifyOffsets;

    // The transactional ID is also the group ID.
    private string Id => Offsets.Group;

    /// <summary>Returns the value of the record that a transaction writes to each partition.</summary>
    public string GetValue(int transaction) => $"{Id}/{transaction}";

    /// <inheritdoc/>
    public override string ToString() => GetValue(_outcomes.Count);

    /// <inheritdoc/>
    protected override void SendNext()
    {
        if (_coordinator == 0)
        {
            FindCoordinator(1, Id, node => _coordinator = node);
        }
        else if (_producerId < 0)
        {
            InitProducerId();
        }
        else if (GroupCoordinator == 0)
        {
            FindGroupCoordinator();
        }
        else if (!_isOpen && MustVerifyOffsets)
        {
            VerifyOffsets();
        }
        else if (_written == WholeClusterWorld.Partitions && _mustSendOffset)
        {
            SendOffset();
        }
        else if (_written == WholeClusterWorld.Partitions)
        {
            End();
        }
        else if (_isOpen || World.IsWriting)
        {
            Write();
        }
        else
        {
            Backoff();
        }
    }

    private void InitProducerId()
    {
        var request = new InitProducerIdRequest
        {
            TransactionalId = Id,
            ProducerId = -1,
            ProducerEpoch = -1,
            TransactionTimeoutMs = ClusterProducer.TimeoutMs,
        };
        Send<InitProducerIdResponse>(_coordinator, request, reply =>
        {
            if (HandleTransactionError(reply?.ErrorCode, "begins"))
            {
                (_producerId, _epoch) = (reply!.ProducerId, reply.ProducerEpoch);
            }

            Backoff();
        });
    }

    private void Write()
    {
        if (!_isOpen)
        {
            (_isOpen, _commits, _mustSendOffset) = (true, Random.Chance(0.7), Random.Chance(0.5));
        }

        var options = new BatchOptions
        {
            ProducerId = _producerId,
            ProducerEpoch = _epoch,
            BaseSequence = 0,
            IsTransactional = true,
        };
        Produce(_written, CreateBatch(options, [GetValue(_outcomes.Count)]), Id, _ => _written++);
    }

    private void SendOffset()
    {
        _offset ??= Offsets.Next(0);
        var request = new TxnOffsetCommitRequest
        {
            TransactionalId = Id,
            GroupId = Offsets.Group,
            ProducerId = _producerId,
            ProducerEpoch = _epoch,
            GenerationIdOrMemberEpoch = -1,
            MemberId = "",
            Topics =
            [
                new()
                {
                    Name = WholeClusterWorld.Topic,
                    TopicId = World.TopicId,
                    Partitions = [new() { CommittedOffset = _offset.Value }],
                },
            ],
        };
        Send<TxnOffsetCommitResponse>(GroupCoordinator, request, reply =>
        {
            _mustSendOffset = !HandleError(
                reply?.Topics[0].Partitions[0].ErrorCode,
                $"sends offset {_offset}",
                ErrorCode.ConcurrentTransactions
            );
            Backoff();
        });
    }

    private void End()
    {
        var request = new EndTxnRequest
        {
            TransactionalId = Id,
            ProducerId = _producerId,
            ProducerEpoch = _epoch,
            Committed = _commits,
        };
        Send<EndTxnResponse>(_coordinator, request, reply =>
        {
            if (HandleTransactionError(reply?.ErrorCode, _commits ? "commits" : "aborts"))
            {
                _outcomes.Add(_commits);
                if (_offset is { } offset)
                {
                    Offsets.Settle(offset, _commits);
                    MustVerifyOffsets = true;
                }

                (_written, _isOpen, _offset) = (0, false, null);
                (_producerId, _epoch) = (reply!.ProducerId, reply.ProducerEpoch);
            }

            Backoff();
        });
    }

    private bool HandleTransactionError(ErrorCode? error, string description)
    {
        World.Log($"{this} {description} (coordinator {_coordinator}): {error}");
        Invariant.ExpectedErrors.Require(
            error
                is null
                    or ErrorCode.None
                    or ErrorCode.NotCoordinator
                    or ErrorCode.CoordinatorNotAvailable
                    or ErrorCode.CoordinatorLoadInProgress
                    or ErrorCode.ConcurrentTransactions,
            $"{this} {description} (coordinator {_coordinator}): {error}"
        );
        _coordinator = error is ErrorCode.None or ErrorCode.ConcurrentTransactions ? _coordinator : 0;
        return error == ErrorCode.None;
    }
}
