using System.Text;
using Barnabas.Histories.Model;
using Barnabas.Shared;
using Confluent.Kafka;

namespace Barnabas.Conformance.Histories.Mixed.Clients;

/// <summary>An idempotent or transactional librdkafka producer that records its operations. Owned by one thread.</summary>
internal sealed class RecordingProducer : IDisposable
{
    /// <summary>The header that identifies a tombstone. Other records have their name as their value.</summary>
    public const string NameHeader = "name";

    private readonly OperationLog _log;
    private readonly IProducer<string, string?> _producer;
    private readonly RdkafkaHandle _handle;
    private readonly string _who;
    private string _transaction = "";
    private int _sends,
        _transactions;

    public RecordingProducer(OperationLog log, string bootstrap, string name, bool isTransactional, string group = "")
    {
        var transactionalId = isTransactional ? name : "";
        (_log, _who) = (log, log.CreateName(name));
        log.Add(
            new Entry
            {
                Op = Operation.Client,
                Who = _who,
                Idempotent = true,
                TransactionalId = transactionalId,
                Group = group,
            }
        );
        _producer = new ProducerBuilder<string, string?>(RdkafkaSettings.CreateProducer(bootstrap, transactionalId))
            .SetLogHandler((_, _) => { })
            .SetErrorHandler(
                (_, error) =>
                {
                    if (error.IsFatal)
                    {
                        log.Monitor.Note($"{_who} has failed: {error.Reason}");
                    }
                }
            )
            .Build();
        _handle = new RdkafkaHandle(_producer, log.Monitor);
    }

    /// <summary>Takes over the transactional ID, which ends the open transaction of the previous instance.</summary>
    public void Init() => Record(new Entry { Op = Operation.Init, Who = _who }, _producer.InitTransactions);

    public void Begin()
    {
        _transaction = $"{_who}#{++_transactions}";
        _producer.BeginTransaction();
    }

    /// <summary>Sends a record with a unique name, without waiting.</summary>
    public void Send(string topic, int partition, string key, int paddingBytes = 0, bool isTombstone = false, string copyOf = "")
    {
        var send = new Entry
        {
            Op = Operation.Send,
            Who = _who,
            From = _log.NowUs,
            Result = Outcome.Unknown,
            Txn = _transaction,
            Partition = $"{topic}-{partition}",
            Value = $"{_who}.{++_sends}",
            CopyOf = copyOf,
        };
        var message = new Message<string, string?>
        {
            Key = key,
            Value = isTombstone ? null : send.Value,
            Headers = [isTombstone ? new Header(NameHeader, Encoding.UTF8.GetBytes(send.Value)) : new("padding", new byte[paddingBytes])],
        };
        _log.SetSend(send, key);

        // librdkafka reports no offset if only the response to a later batch has acknowledged the record.
        _producer.Produce(new TopicPartition(topic, partition), message, report =>
            _log.SetSend(
                report.Error.IsError || report.Offset.IsSpecial
                    ? send with
                    {
                        Error = report.Error.Reason,
                    }
                    : send with
                    {
                        Result = Outcome.Ok,
                        Offset = report.Offset,
                    },
                key
            )
        );
    }

    /// <summary>Waits until every send has an outcome.</summary>
    public void Flush() => Assert.Equal(0, _producer.Flush(Polling.Limit));

    public void SendOffsets(string group, IReadOnlyList<TopicPartitionOffset> offsets, IConsumerGroupMetadata member) =>
        Record(
            new Entry
            {
                Op = Operation.Offsets,
                Who = _who,
                Txn = _transaction,
                Group = group,
                Offsets = offsets.ToDictionary(each => RecordingConsumer.Format(each.TopicPartition), each => each.Offset.Value),
            },
            timeout => _producer.SendOffsetsToTransaction(offsets, member, timeout)
        );

    public void Commit() =>
        Record(
            new Entry
            {
                Op = Operation.Commit,
                Who = _who,
                Txn = _transaction,
            },
            _producer.CommitTransaction
        );

    public void Abort() =>
        Record(
            new Entry
            {
                Op = Operation.Abort,
                Who = _who,
                Txn = _transaction,
            },
            _producer.AbortTransaction
        );

    public void Dispose() => _handle.Dispose();

    private void Record(Entry entry, Action<TimeSpan> call)
    {
        entry = entry with { From = _log.NowUs };
        try
        {
            _handle.Call($"{entry.Op}", () => call(RdkafkaSettings.CallTimeout));
            _log.Add(entry);
        }
        catch (KafkaException error)
        {
            _log.Add(entry with { Result = Outcome.Unknown, Error = error.Message });
            throw;
        }
    }
}
