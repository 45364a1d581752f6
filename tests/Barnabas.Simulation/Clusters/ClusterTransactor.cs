using Barnabas.Base;
using Barnabas.Base.Seams;
using Barnabas.Broker.Links;
using Barnabas.Messages;
using Barnabas.Protocol.Records;
using Barnabas.Simulation.Checkers;

namespace Barnabas.Simulation.Clusters;

/// <summary>
/// A transactional producer: a batch in every partition, then a commit or an abort, each asked for until it is answered, and only then the
/// next transaction.
/// </summary>
internal sealed class ClusterTransactor(WholeClusterWorld world, string id, LinkLoop shared, Randomness random)
    : ClusterClient(world, shared, random)
{
    // Longer than a history: none is aborted by its coordinator.
    private const int TimeoutMs = 600_000;
    private readonly List<bool> _ended = [];
    private int _coordinator;
    private long _producerId = -1;
    private short _epoch;
    private int _written;
    private bool _commits;

    // From the first attempt on: one without an answer may have opened the transaction.
    private bool _isOpen;

    /// <summary>What was told of every transaction: true for a commit.</summary>
    public IReadOnlyList<bool> Ended => _ended;

    /// <inheritdoc/>
    public override bool IsDone => !_isOpen;

    /// <summary>The value of a transaction's record in each partition.</summary>
    public string ValueOf(int transaction) => $"{id}/{transaction}";

    /// <inheritdoc/>
    public override string ToString() => ValueOf(_ended.Count);

    /// <inheritdoc/>
    protected override void Act()
    {
        if (_coordinator == 0)
        {
            FindCoordinator();
        }
        else if (_producerId < 0)
        {
            Begin();
        }
        else if (_written == WholeClusterWorld.Partitions)
        {
            End();
        }
        else if (!IsDone || World.IsWriting)
        {
            Write();
        }
        else
        {
            Rest();
        }
    }

    private void FindCoordinator() => Ask<FindCoordinatorResponse>(
        Anybody, new FindCoordinatorRequest { KeyType = 1, CoordinatorKeys = [id] }, reply =>
        {
            _coordinator = reply?.Coordinators[0] is { ErrorCode: ErrorCode.None } found ? found.NodeId : 0;
            Rest();
        });

    private void Begin()
    {
        var request = new InitProducerIdRequest { TransactionalId = id, ProducerId = -1, ProducerEpoch = -1, TransactionTimeoutMs = TimeoutMs };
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
        _isOpen = true;
        _commits = _written == 0 ? Random.Chance(0.7) : _commits;
        var options = new BatchOptions { ProducerId = _producerId, ProducerEpoch = _epoch, BaseSequence = 0, IsTransactional = true };
        Produce(_written, Batch(options, [ValueOf(_ended.Count)]), id, _ => _written++);
    }

    private void End()
    {
        var request = new EndTxnRequest { TransactionalId = id, ProducerId = _producerId, ProducerEpoch = _epoch, Committed = _commits };
        Ask<EndTxnResponse>(_coordinator, request, reply =>
        {
            if (IsTaken(reply?.ErrorCode, _commits ? "is committed" : "is aborted"))
            {
                _ended.Add(_commits);
                (_written, _isOpen) = (0, false);
                (_producerId, _epoch) = (reply!.ProducerId, reply.ProducerEpoch);
            }

            Rest();
        });
    }

    private bool IsTaken(ErrorCode? error, string what)
    {
        World.Say($"{this} {what} by {_coordinator}: {error}");
        ViolationException.Unless(
            error is null or ErrorCode.None or ErrorCode.NotCoordinator or ErrorCode.CoordinatorNotAvailable or ErrorCode.CoordinatorLoadInProgress
                or ErrorCode.ConcurrentTransactions,
            $"{this} {what} by {_coordinator}: {error}");
        _coordinator = error is ErrorCode.None or ErrorCode.ConcurrentTransactions ? _coordinator : 0;
        return error == ErrorCode.None;
    }
}
