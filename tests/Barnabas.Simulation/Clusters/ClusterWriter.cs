using Barnabas.Base;
using Barnabas.Base.Seams;
using Barnabas.Broker.Peers;
using Barnabas.Messages;
using Barnabas.Protocol.Records;

namespace Barnabas.Simulation.Clusters;

/// <summary>
/// An idempotent producer for one partition. Retries each batch with the current leader until it is acknowledged. Owned by its loop.
/// </summary>
internal sealed class ClusterWriter(WholeClusterWorld world, int partition, PeerConnectionPool shared, Randomness random)
    : ClusterClient(world, shared, random)
{
    private long _producerId = -1;
    private int _sequence;
    private string[] _values = [];

    /// <summary>The acknowledged batches and their offsets.</summary>
    public List<(long Offset, string[] Values)> Acknowledged { get; } = [];

    /// <inheritdoc/>
    public override bool IsDone => _values.Length == 0;

    /// <inheritdoc/>
    public override string ToString() => $"batch {_sequence}";

    /// <inheritdoc/>
    protected override void SendNext()
    {
        if (_producerId < 0)
        {
            InitProducerId();
        }
        else if (!IsDone || World.IsWriting)
        {
            SendBatch();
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
            TransactionalId = null,
            ProducerId = -1,
            ProducerEpoch = -1,
            TransactionTimeoutMs = 60_000,
        };
        Send<InitProducerIdResponse>(RandomNode, request, reply =>
        {
            _producerId = reply is { ErrorCode: ErrorCode.None } ? reply.ProducerId : -1;
            Backoff();
        });
    }

    private void SendBatch()
    {
        if (IsDone)
        {
            _values =
            [
                .. Enumerable
                    .Range(0, 1 + Random.Next(4))
                    .Select(i => $"{World.Prefix}{partition}-{_sequence + i}-{new string('x', Random.Next(120))}"),
            ];
        }

        var batch = CreateBatch(
            new BatchOptions
            {
                ProducerId = _producerId,
                ProducerEpoch = 0,
                BaseSequence = _sequence,
            },
            _values
        );
        Produce(partition, batch, null, offset =>
        {
            if (World.Acks == -1)
            {
                World.Checker.Histories[partition].VerifyAcknowledged(offset, _values);
            }

            Acknowledged.Add((offset, _values));
            _sequence += _values.Length;
            _values = [];
        });
    }
}
