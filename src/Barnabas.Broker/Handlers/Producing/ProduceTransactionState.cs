using Barnabas.Broker.Coordinators;
using Barnabas.Cluster.Partitions;
using Barnabas.Messages.Views;
using Barnabas.Protocol.Records;

namespace Barnabas.Broker.Handlers.Producing;

/// <summary>Tracks the transactional batches of one Produce request. Owned by the handler's turn.</summary>
internal struct ProduceTransactionState(in ProduceRequestView view, TransactionVerifier verifier)
{
    /// <summary>The error message for <see cref="HasMultipleProducers"/>.</summary>
    public const string MultipleProducersMessage =
        "The request mixes transactional producers. Send a separate request for each producer ID.";

    private readonly TransactionCheck _check = view.HasTransactionalId ? verifier.GetCheck(view.Version) : TransactionCheck.None;

    private long _producerId = -1;

    /// <summary>Whether the batches have different producer IDs, which fails the request.</summary>
    public bool HasMultipleProducers { get; private set; }

    /// <summary>Whether a batch may need verification by the coordinator.</summary>
    public readonly bool NeedsVerification => _check != TransactionCheck.None && _producerId >= 0;

    /// <summary>
    /// Records a batch, and returns the verification that it needs. A batch without a producer ID is not transactional, regardless of its
    /// flags.
    /// </summary>
    public TransactionCheck AddBatch(ReadOnlySpan<byte> batch)
    {
        if (!RecordBatchHeader.TryRead(batch, out var header) || !header.HasProducerId)
        {
            return TransactionCheck.None;
        }

        HasMultipleProducers |= _producerId >= 0 && _producerId != header.ProducerId;
        _producerId = header.ProducerId;
        return _check;
    }
}
