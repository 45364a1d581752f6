using Barnabas.Base;
using Barnabas.Base.Bytes;
using Barnabas.Messages;
using Barnabas.Protocol.Records;

namespace Barnabas.Compare.Workloads.Coordinators;

/// <summary>
/// Commits transactions of ten records across five partitions as fast as the broker accepts them, with one producer per connection.
/// </summary>
internal static class TransactionLoad
{
    private const short ProduceVersion = 12,
        EndVersion = 5,
        InitVersion = 5;
    private const int Producers = 32,
        PartitionsEach = 5,
        RecordsPerPartition = 2,
        Partitions = 100,
        BackoffMs = 20;

    public static void Prepare(Contender contender) => CoordinatorLoad.Prepare(contender, CoordinatorLoad.Transaction, Partitions, "t");

    public static (Metric, double)[] Run(Contender contender)
    {
        var usage = CoordinatorLoad.Measure(contender, Producers, (i, client) =>
        {
            int[] partitions = [.. Enumerable.Range(0, PartitionsEach).Select(k => ((i * PartitionsEach) + k) % Partitions)];
            var producer = new TransactionalProducer(client, $"p-{i}", partitions);
            return () =>
            {
                producer.Run();
                return 1;
            };
        });
        return [.. usage.Operations, .. contender.MeasureMemory()];
    }

    /// <summary>The producer of one transactional ID. Owned by the thread of its connection.</summary>
    private sealed class TransactionalProducer
    {
        private readonly LoadClient _client;
        private readonly string _id;
        private readonly int[] _partitions;
        private long _producerId;
        private short _epoch;
        private int _sequence;

        public TransactionalProducer(LoadClient client, string id, int[] partitions)
        {
            (_client, _id, _partitions) = (client, id, partitions);
            client.WaitForCoordinator(1, id);
            var request = new InitProducerIdRequest { TransactionalId = id, TransactionTimeoutMs = 60_000 };
            var initialized = Retry(() => client.Call<InitProducerIdResponse>(request, InitVersion), response => response.ErrorCode);
            (_producerId, _epoch) = (initialized.ProducerId, initialized.ProducerEpoch);
        }

        /// <summary>Produces and commits one transaction.</summary>
        public void Run()
        {
            var request = CreateRequest();
            Retry(
                () => _client.Call<ProduceResponse>(request, ProduceVersion),
                response =>
                    response.Responses[0].PartitionResponses.Select(part => part.ErrorCode).FirstOrDefault(error => error != ErrorCode.None)
            );
            _sequence += RecordsPerPartition;
            var end = new EndTxnRequest
            {
                TransactionalId = _id,
                ProducerId = _producerId,
                ProducerEpoch = _epoch,
                Committed = true,
            };
            var ended = Retry(() => _client.Call<EndTxnResponse>(end, EndVersion), response => response.ErrorCode);
            if (ended.ProducerEpoch != _epoch || ended.ProducerId != _producerId)
            {
                (_producerId, _epoch, _sequence) = (ended.ProducerId, ended.ProducerEpoch, 0);
            }
        }

        private ProduceRequest CreateRequest()
        {
            using var bytes = new ByteWriter();
            using var batch = new RecordBatchBuilder(bytes);
            batch.Begin(
                new BatchOptions
                {
                    ProducerId = _producerId,
                    ProducerEpoch = _epoch,
                    BaseSequence = _sequence,
                    IsTransactional = true,
                }
            );
            for (var i = 0; i < RecordsPerPartition; i++)
            {
                batch.Append(DateTimeOffset.UtcNow.ToUnixTimeMilliseconds(), default, new byte[100]);
            }

            batch.End();
            var records = bytes.Written.ToArray();
            return new ProduceRequest
            {
                TransactionalId = _id,
                Acks = -1,
                TimeoutMs = 60_000,
                TopicData = [new() { Name = "t", PartitionData = [.. _partitions.Select(p => CreatePartitionData(p, records))] }],
            };
        }

        private static ProduceRequest.PartitionProduceData CreatePartitionData(int partition, byte[] records) =>
            new() { Index = partition, Records = records };

        // Like the Java producer, retries while the previous transaction's markers are being written or a coordinator is loading.
        private static T Retry<T>(Func<T> send, Func<T, ErrorCode> getError)
        {
            while (true)
            {
                var response = send();
                switch (getError(response))
                {
                    case ErrorCode.None:
                        return response;
                    case ErrorCode.ConcurrentTransactions
                    or ErrorCode.CoordinatorLoadInProgress
                    or ErrorCode.NotCoordinator
                    or ErrorCode.CoordinatorNotAvailable:
                        Thread.Sleep(BackoffMs);
                        break;
                    case var error:
                        throw new InvalidOperationException($"the broker returned {error}");
                }
            }
        }
    }
}
