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
internal sealed class ClusterTransactor(WholeClusterWorld world, string id, LinkLoop shared, Randomness random)
    : ClusterCommitter(world, new CommittedOffsets(id), shared, random)
{
    // The timeout is longer than a run, so the coordinator never aborts a transaction.
    private const int TimeoutMs = 600_000;
    private readonly List<bool> _ended = [];
    private int _coordinator;
    private long _producerId = -1;
    private short _epoch;
    private int _written;
    private bool _commits, _owesOffset;
    private int? _offset;

    // Set at the first attempt, because a request without a response may have opened the transaction.
    private bool _isOpen;

    /// <summary>The acknowledged outcome of each transaction: true for a commit.</summary>
    public IReadOnlyList<bool> Ended => _ended;

    /// <inheritdoc/>
    public override bool IsDone => !_isOpen && !OwesLook;

    // The transactional ID is also the group ID.
    private string Id => Offsets.Group;

    /// <summary>Returns the value of the record that a transaction writes to each partition.</summary>
    public string ValueOf(int transaction) => $"{Id}/{transaction}";

    /// <inheritdoc/>
    public override string ToString() => ValueOf(_ended.Count);

    /// <inheritdoc/>
    protected override void Act()
    {
        if (_coordinator == 0)
        {
            FindCoordinator(1, Id, node => _coordinator = node);
        }
        else if (_producerId < 0)
        {
            Begin();
        }
        else if (GroupCoordinator == 0)
        {
            FindGroupCoordinator();
        }
        else if (!_isOpen && OwesLook)
        {
            LookAtOffsets();
        }
        else if (_written == WholeClusterWorld.Partitions && _owesOffset)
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
            Rest();
        }
    }

    private void Begin()
    {
        var request = new InitProducerIdRequest { TransactionalId = Id, ProducerId = -1, ProducerEpoch = -1, TransactionTimeoutMs = TimeoutMs };
        Ask<InitProducerIdResponse>(_coordinator, request, reply =>
        {
            if (IsTaken(reply?.ErrorCode, "begins"))
            {
                (_producerId, _epoch) = (reply!.ProducerId, reply.ProducerEpoch);
            }

            Rest();
        });
    }

    private void Write()
    {
        if (!_isOpen)
        {
            (_isOpen, _commits, _owesOffset) = (true, Random.Chance(0.7), Random.Chance(0.5));
        }

        var options = new BatchOptions { ProducerId = _producerId, ProducerEpoch = _epoch, BaseSequence = 0, IsTransactional = true };
        Produce(_written, Batch(options, [ValueOf(_ended.Count)]), Id, _ => _written++);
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
            Topics = [new() { Name = WholeClusterWorld.Topic, TopicId = World.TopicId, Partitions = [new() { CommittedOffset = _offset.Value }] }],
        };
        Ask<TxnOffsetCommitResponse>(GroupCoordinator, request, reply =>
        {
            _owesOffset = !Heed(reply?.Topics[0].Partitions[0].ErrorCode, $"sends offset {_offset}", ErrorCode.ConcurrentTransactions);
            Rest();
        });
    }

    private void End()
    {
        var request = new EndTxnRequest { TransactionalId = Id, ProducerId = _producerId, ProducerEpoch = _epoch, Committed = _commits };
        Ask<EndTxnResponse>(_coordinator, request, reply =>
        {
            if (IsTaken(reply?.ErrorCode, _commits ? "commits" : "aborts"))
            {
                _ended.Add(_commits);
                if (_offset is { } offset)
                {
                    Offsets.Settle(offset, _commits);
                    OwesLook = true;
                }

                (_written, _isOpen, _offset) = (0, false, null);
                (_producerId, _epoch) = (reply!.ProducerId, reply.ProducerEpoch);
            }

            Rest();
        });
    }

    private bool IsTaken(ErrorCode? error, string what)
    {
        World.Say($"{this} {what} (coordinator {_coordinator}): {error}");
        Invariant.ExpectedErrors.Require(
            error is null or ErrorCode.None or ErrorCode.NotCoordinator or ErrorCode.CoordinatorNotAvailable or ErrorCode.CoordinatorLoadInProgress
                or ErrorCode.ConcurrentTransactions,
            $"{this} {what} (coordinator {_coordinator}): {error}");
        _coordinator = error is ErrorCode.None or ErrorCode.ConcurrentTransactions ? _coordinator : 0;
        return error == ErrorCode.None;
    }
}
