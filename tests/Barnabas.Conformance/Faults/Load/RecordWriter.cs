using System.Text;
using Barnabas.Base;
using Barnabas.Base.Bytes;
using Barnabas.Base.Seams;
using Barnabas.Messages;
using Barnabas.Protocol.Records;
using Barnabas.Shared;

namespace Barnabas.Conformance.Faults.Load;

/// <summary>The producer settings of a writer.</summary>
/// <param name="Acks">1 or -1.</param>
/// <param name="IsIdempotent">Whether the writer retries unacknowledged batches after a restart.</param>
internal sealed record WriterOptions(short Acks, bool IsIdempotent);

/// <summary>A batch of numbered records.</summary>
internal sealed class SentBatch(long first, int count, int sequence)
{
    public long First => first;

    public int Count => count;

    public int Sequence => sequence;

    /// <summary>The creation time in Unix milliseconds.</summary>
    public long TimestampMs { get; } = DateTimeOffset.UtcNow.ToUnixTimeMilliseconds();

    /// <summary>The base offset, once the batch is acknowledged.</summary>
    public long Offset { get; set; } = -1;
}

/// <summary>Writes numbered records to one partition with several batches in flight, and tracks the acknowledged offsets.</summary>
internal sealed class RecordWriter(int id, PartitionModel partition, WriterOptions options, Randomness random)
    : LoadActor($"writer {id} of {partition}", random)
{
    private const short Version = 9;
    private const int MaxInFlightRequests = 5; // the in-flight limit of Kafka's idempotent producer
    private readonly Queue<SentBatch> _inFlight = new();
    private long _producerId = -1;
    private short _producerEpoch = -1;
    private long _nextNumber;
    private int _nextSequence;
    private long _lastSeen = -1;
    private bool _hasLost;
    private bool _mayRejectRetries;
    private readonly HashSet<long> _numbersAfterGaps = [];

    public int Id => id;

    /// <summary>The acknowledged batches that must still be verified, in offset order.</summary>
    public List<SentBatch> Acknowledged { get; } = [];

    /// <summary>The offset after the last acknowledged record.</summary>
    public long AcknowledgedEnd => Acknowledged.Count == 0 ? 0 : Acknowledged[^1].Offset + Acknowledged[^1].Count;

    /// <inheritdoc/>
    public override void Verify(WireClient connection, DurabilityGuarantee promise)
    {
        // The partition model verifies the records of all its writers.
    }

    /// <summary>Resets the order check, because reading restarts at the beginning of the partition.</summary>
    public void ResetReadPosition() => _lastSeen = -1;

    /// <summary>Checks that a fetched record of this writer is in order.</summary>
    public void OnRecordFetched(long number, long offset, bool isFirstOfLog)
    {
        var isNext = number == _lastSeen + 1 || (number > _lastSeen && _numbersAfterGaps.Contains(number));
        var follows = options.IsIdempotent && !_hasLost && !isFirstOfLog && _lastSeen >= 0 ? isNext : number > _lastSeen;
        DataLossException.ThrowUnless(follows, $"{Name}: record {number} at {offset} follows {_lastSeen}");
        _lastSeen = number;
    }

    /// <summary>
    /// Notes that a clean shutdown has started. As in Kafka, the producer snapshot holds only the last batch of each producer, so the
    /// broker may not recognize retries of the other in-flight batches.
    /// </summary>
    public void OnCleanShutdownStarted() => _mayRejectRetries = true;

    /// <summary>
    /// Discards the acknowledged batches that were in the lost tail of the log or in a gap, and restarts with a new producer id. Returns
    /// the number of discarded batches.
    /// </summary>
    public int DiscardLostBatches(long end, List<(long From, long To)> holes)
    {
        _hasLost = true;
        _lastSeen = -1;
        _producerId = -1;
        _inFlight.Clear();
        return Acknowledged.RemoveAll(batch =>
            batch.Offset + batch.Count > end || holes.Exists(hole => batch.Offset < hole.To && batch.Offset + batch.Count > hole.From)
        );
    }

    /// <inheritdoc/>
    protected override void RunLoop(WireClient connection)
    {
        if (options.IsIdempotent && _producerId < 0)
        {
            InitProducerId(connection);
        }

        // An idempotent producer retries unacknowledged batches. Other producers skip them, because their outcome is unknown.
        var retries = new Queue<SentBatch>(options.IsIdempotent ? _inFlight : []);
        _inFlight.Clear();
        while (true)
        {
            while (_inFlight.Count < MaxInFlightRequests)
            {
                var batch = retries.TryDequeue(out var old) ? old : CreateBatch();
                _inFlight.Enqueue(batch);
                connection.Send(CreateRequest(batch), Version);
                OnRequestSent();
            }

            var response = connection.Receive<ProduceResponse>(Version).Responses[0].PartitionResponses[0];
            if (response.ErrorCode == ErrorCode.OutOfOrderSequenceNumber && _mayRejectRetries)
            {
                ContinueWithNewProducer(connection);
                retries.Clear();
                continue;
            }

            _mayRejectRetries = false;
            CheckSuccess(response.ErrorCode, $"records from {_inFlight.Peek().First}");
            var acknowledged = _inFlight.Dequeue();
            acknowledged.Offset = response.BaseOffset;
            Acknowledged.Add(acknowledged);
            OnResponseReceived();
        }
    }

    /// <summary>Abandons the in-flight batches, whose outcome is unknown, and continues with a new producer id.</summary>
    private void ContinueWithNewProducer(WireClient connection)
    {
        for (var i = 1; i < _inFlight.Count; i++)
        {
            connection.Receive<ProduceResponse>(Version);
        }

        _inFlight.Clear();
        _numbersAfterGaps.Add(_nextNumber);
        _mayRejectRetries = false;
        InitProducerId(connection);
    }

    private void InitProducerId(WireClient connection)
    {
        var request = new InitProducerIdRequest { TransactionalId = null, TransactionTimeoutMs = 60_000 };
        var response = connection.Call<InitProducerIdResponse>(request, 4);
        CheckSuccess(response.ErrorCode, "a producer id");
        (_producerId, _producerEpoch, _nextSequence) = (response.ProducerId, response.ProducerEpoch, 0);
    }

    private SentBatch CreateBatch()
    {
        var batch = new SentBatch(_nextNumber, 1 + Random.Next(20), options.IsIdempotent ? _nextSequence : -1);
        _nextNumber += batch.Count;
        _nextSequence += batch.Count;
        return batch;
    }

    private ProduceRequest CreateRequest(SentBatch batch) =>
        new()
        {
            Acks = options.Acks,
            TimeoutMs = 60_000,
            TopicData =
            [
                new ProduceRequest.TopicProduceData
                {
                    Name = partition.Topic,
                    PartitionData = [new() { Index = partition.Number, Records = BuildBatch(batch) }],
                },
            ],
        };

    private byte[] BuildBatch(SentBatch batch)
    {
        using var output = new ByteWriter();
        using var builder = new RecordBatchBuilder(output);
        builder.Begin(
            new BatchOptions
            {
                ProducerId = options.IsIdempotent ? _producerId : -1,
                ProducerEpoch = options.IsIdempotent ? _producerEpoch : (short)-1,
                BaseSequence = batch.Sequence,
            }
        );
        for (var i = 0; i < batch.Count; i++)
        {
            var number = batch.First + i;
            builder.Append(batch.TimestampMs, OptionalBytes.Null, Encoding.ASCII.GetBytes(LogReader.CreateValue(id, number)));
        }

        builder.End();
        return output.Written.ToArray();
    }
}
