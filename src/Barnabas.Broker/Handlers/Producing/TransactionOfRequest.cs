using Barnabas.Cluster.Partitions;
using Barnabas.Messages.Views;
using Barnabas.Protocol.Records;

namespace Barnabas.Broker.Handlers.Producing;

/// <summary>Tracks the transactional batches of one Produce request. Owned by the handler's turn.</summary>
internal struct TransactionOfRequest(in ProduceRequestView view, TransactionVerifier verifier)
{
    /// <summary>This message matches Kafka's.</summary>
    public const string SeveralProducers = "Transactional records contained more than one producer ID";

    private readonly TransactionCheck _check = view.HasTransactionalId && verifier.Wants(view.Version)
        ? TransactionCheck.Wanted
        : TransactionCheck.None;

    private long _producerId = -1;

    /// <summary>Whether the batches have different producer IDs, which fails the request.</summary>
    public bool HasSeveralProducers { get; private set; }

    /// <summary>Whether a batch may need verification by the coordinator.</summary>
    public readonly bool IsChecked => _check != TransactionCheck.None && _producerId >= 0;

    /// <summary>
    /// Records a batch, and returns the verification that it needs. A batch without a producer ID is not transactional, regardless of its
    /// flags.
    /// </summary>
    public TransactionCheck CheckOf(ReadOnlySpan<byte> batch)
    {
        if (!RecordBatchHeader.TryRead(batch, out var header) || !header.HasProducerId)
        {
            return TransactionCheck.None;
        }

        HasSeveralProducers |= _producerId >= 0 && _producerId != header.ProducerId;
        _producerId = header.ProducerId;
        return _check;
    }
}
