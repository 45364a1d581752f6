using System.Text;
using Barnabas.Client;
using Barnabas.Client.Producing;
using Barnabas.Protocol.Records;

namespace Barnabas.Connect.Runtime;

/// <summary>A record that was appended. Its result may be ignored, because the commit reports a record that fails. Immutable.</summary>
internal readonly struct SentRecord(ValueTask<RecordPlace> result)
{
    /// <summary>The offset of the record, or -1 if the record is pending or has failed, or if the broker did not return it.</summary>
    public long Offset => result.IsCompletedSuccessfully ? result.Result.Offset : -1;
}

/// <summary>
/// Writes records and state in consecutive Kafka transactions. A transaction is always open locally, and reaches the coordinator with
/// its first record. After a failure of Kafka the writer is only disposed, because its last commit may be in doubt. Owned by one
/// caller at a time.
/// </summary>
internal sealed class TransactionWriter : IAsyncDisposable
{
    private const long NoCall = long.MaxValue;

    private readonly ProducerCore _producer;
    private readonly string _stateTopic,
        _keyPrefix;
    private readonly CancellationToken _abandon;
    private Transaction _transaction = null!;
    private long _callStartedMs = NoCall;

    private TransactionWriter(KafkaClients clients, CancellationToken abandon)
    {
        _producer = clients.CreateProducer();
        _stateTopic = clients.StateTopic;
        _keyPrefix = clients.Kind.KeyPrefix;
        _abandon = abandon;
    }

    /// <summary>True once a call has failed or was cancelled.</summary>
    public bool IsBroken => _callStartedMs != NoCall;

    /// <summary>How long the current call has waited for Kafka, or 0. Safe on any thread.</summary>
    public long WaitingMs => Math.Max(0, Environment.TickCount64 - Volatile.Read(ref _callStartedMs));

    /// <summary>The largest record that the producer accepts, and the setting that limits it.</summary>
    public (long Bytes, string Key) RecordLimit =>
        _producer.Sender.Settings is var settings && settings.MaxRecordBytes < settings.MemoryBytes
            ? (settings.MaxRecordBytes, $"{_keyPrefix}max.request.size")
            : (settings.MemoryBytes, $"{_keyPrefix}buffer.memory");

    /// <summary>The batch that made the open transaction fail, or null. Read it after a call has failed.</summary>
    public (string Topic, string Message)? RecordFailure => _producer.Sender.Transactions!.RecordFailure;

    /// <summary>Fences every earlier writer, and waits until the coordinator has completed that writer's last transaction.</summary>
    /// <param name="clients">Creates the producer.</param>
    /// <param name="abandon">Cancels this call and every later one.</param>
    public static async Task<TransactionWriter> StartAsync(KafkaClients clients, CancellationToken abandon)
    {
        var writer = new TransactionWriter(clients, abandon);
        try
        {
            await writer.BeginAsync();
            return writer;
        }
        catch
        {
            await writer.DisposeAsync();
            throw;
        }
    }

    /// <summary>Appends a record. It blocks while the producer's buffer is full, which is the stream's backpressure.</summary>
    public SentRecord Send(string topic, int partition, in SerializedRecord record)
    {
        _callStartedMs = Environment.TickCount64;
        var sent = new SentRecord(_producer.Send(topic, partition, record, null, _abandon));
        _callStartedMs = NoCall;
        return sent;
    }

    /// <summary>Writes an entry of the state topic, or a tombstone.</summary>
    public void SetState(string key, byte[]? value) =>
        Send(
            _stateTopic,
            0,
            new SerializedRecord
            {
                Key = (ReadOnlySpan<byte>)Encoding.UTF8.GetBytes(key),
                Value = value is null ? OptionalBytes.Null : (ReadOnlySpan<byte>)value,
                TimestampMs = WallClock.NowMs,
            }
        );

    /// <summary>Waits until every record has a result. The commit reports a record that failed.</summary>
    public async Task FlushAsync()
    {
        _callStartedMs = Environment.TickCount64;
        await _producer.FlushAsync(_abandon);
        _callStartedMs = NoCall;
    }

    /// <summary>Discards the uncommitted records, and commits only a status.</summary>
    public async Task StoreStatusAsync(byte[] status)
    {
        await AbortAsync();
        SetState(StateTopic.StatusKey, status);
        await CommitAsync();
    }

    public async Task CommitAsync()
    {
        _callStartedMs = Environment.TickCount64;
        await _transaction.CommitAsync(_abandon);
        await BeginAsync();
    }

    public async Task AbortAsync()
    {
        _callStartedMs = Environment.TickCount64;
        await _transaction.AbortAsync(_abandon);

        // The next transaction would request a new epoch, which aborts the open transaction of the instance that has taken over.
        if (_producer.Sender.Transactions!.Fencing is { } fencing)
        {
            throw new BarnabasException(fencing);
        }

        await BeginAsync();
    }

    public ValueTask DisposeAsync() => _producer.DisposeAsync();

    private async Task BeginAsync()
    {
        _transaction = await _producer.Sender.Transactions!.BeginAsync(null).WaitAsync(_abandon);
        _callStartedMs = NoCall;
    }
}
