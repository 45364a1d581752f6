using Barnabas.Base.Bytes;
using Barnabas.Base.Seams;
using Barnabas.Messages;
using Barnabas.Protocol.Records;
using Barnabas.Shared;

namespace Barnabas.Conformance.Faults.Load;

/// <summary>
/// The only writer of a compacted partition. It writes and deletes keys idempotently, optionally in transactions that commit or abort, and
/// tracks the expected value of each key. Superseded records may or may not remain. It sends one batch at a time, because compaction only
/// guarantees to keep a producer's last batch.
/// </summary>
internal sealed class KeyedWriter(string topic, bool isTransactional, Randomness random) : LoadActor($"keys of {topic}", random)
{
    private const short ProduceVersion = 9,
        MarkerVersion = 1;
    private const int Keys = 200;
    private readonly KeyedModel _model = new(topic, Keys);
    private readonly Queue<SentTransaction> _abandoned = new();
    private KeyedRecord[]? _unacknowledged;
    private SentTransaction? _transaction;
    private SentTransaction? _ended;
    private long _producerId = -1;
    private short _producerEpoch;
    private int _nextSequence;
    private long _nextNumber;

    public string Topic => topic;

    /// <summary>The expected contents of the partition.</summary>
    public KeyedModel Model => _model;

    /// <inheritdoc/>
    public override void Verify(WireClient connection, DurabilityGuarantee promise)
    {
        if (promise.MayLose)
        {
            // The producer's sequence numbers may be lost too, so continue with a new producer and abort any open transaction.
            Abandon();
        }

        _model.Verify(connection, promise, hasOpenTransaction: _transaction is not null || promise.MayLose);
    }

    /// <inheritdoc/>
    protected override void RunLoop(WireClient connection)
    {
        while (_abandoned.TryPeek(out var old))
        {
            WriteMarker(connection, old);
            _abandoned.Dequeue();
        }

        if (_producerId < 0)
        {
            InitProducerId(connection);
        }

        while (true)
        {
            if (_unacknowledged is null && _transaction is { } open && (open.IsEnding || Random.Chance(0.2)))
            {
                open.Commits = open.IsEnding ? open.Commits : Random.Chance(0.6);
                WriteMarker(connection, open);
                (_transaction, _ended) = (null, open);
            }

            Append(connection, _unacknowledged ??= CreateRecords());
        }
    }

    private void Abandon()
    {
        // A second marker has no effect if the first is already in the log.
        if ((_transaction ?? _ended) is { } last)
        {
            _abandoned.Enqueue(new SentTransaction(last.ProducerId, last.Epoch));
        }

        (_transaction, _ended, _unacknowledged, _producerId) = (null, null, null, -1);
    }

    private void InitProducerId(WireClient connection)
    {
        var request = new InitProducerIdRequest { TransactionalId = null, TransactionTimeoutMs = 60_000 };
        var response = connection.Call<InitProducerIdResponse>(request, 4);
        CheckSuccess(response.ErrorCode, "a producer id");
        (_producerId, _producerEpoch, _nextSequence) = (response.ProducerId, response.ProducerEpoch, 0);
    }

    private KeyedRecord[] CreateRecords()
    {
        if (isTransactional)
        {
            _transaction ??= new SentTransaction(_producerId, _producerEpoch);
        }

        var records = new KeyedRecord[1 + Random.Next(8)];
        for (var i = 0; i < records.Length; i++)
        {
            records[i] = new KeyedRecord(_nextNumber++, Random.Next(Keys), Random.Chance(0.15), _transaction);
            _model.Add(records[i]);
        }

        return records;
    }

    private void Append(WireClient connection, KeyedRecord[] records)
    {
        var request = new ProduceRequest
        {
            TransactionalId = isTransactional ? topic : null,
            Acks = -1,
            TimeoutMs = 60_000,
            TopicData = [new ProduceRequest.TopicProduceData { Name = topic, PartitionData = [new() { Records = BuildBatch(records) }] }],
        };
        connection.Send(request, ProduceVersion);
        OnRequestSent();
        var response = connection.Receive<ProduceResponse>(ProduceVersion).Responses[0].PartitionResponses[0];
        CheckSuccess(response.ErrorCode, $"records from {records[0].Number}");
        _model.Acknowledge(records, response.BaseOffset);
        if (_ended is { NextOffset: < 0 } ended)
        {
            ended.NextOffset = response.BaseOffset;
        }

        _nextSequence += records.Length;
        _unacknowledged = null;
        OnResponseReceived();
    }

    private void WriteMarker(WireClient connection, SentTransaction transaction)
    {
        transaction.IsEnding = true;
        var request = new WriteTxnMarkersRequest
        {
            Markers =
            [
                new()
                {
                    ProducerId = transaction.ProducerId,
                    ProducerEpoch = transaction.Epoch,
                    TransactionResult = transaction.Commits,
                    Topics = [new() { Name = topic, PartitionIndexes = [0] }],
                },
            ],
        };
        connection.Send(request, MarkerVersion);
        OnRequestSent();
        var response = connection.Receive<WriteTxnMarkersResponse>(MarkerVersion).Markers[0].Topics[0].Partitions[0];
        CheckSuccess(response.ErrorCode, "a marker");
        transaction.IsEnded = true;
        OnResponseReceived();
    }

    private byte[] BuildBatch(KeyedRecord[] records)
    {
        using var output = new ByteWriter();
        using var builder = new RecordBatchBuilder(output);
        builder.Begin(
            new BatchOptions
            {
                ProducerId = _producerId,
                ProducerEpoch = _producerEpoch,
                BaseSequence = _nextSequence,
                IsTransactional = isTransactional,
            }
        );
        var nowMs = DateTimeOffset.UtcNow.ToUnixTimeMilliseconds();
        foreach (var record in records)
        {
            builder.Append(nowMs, record.KeyBytes, record.ValueBytes);
        }

        builder.End();
        return output.Written.ToArray();
    }
}
