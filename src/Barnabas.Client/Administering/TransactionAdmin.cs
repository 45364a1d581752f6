using System.ComponentModel;
using Barnabas.Base;
using Barnabas.Client.Connections;
using Barnabas.Messages;

namespace Barnabas.Client.Administering;

/// <summary>Inspects and aborts transactions, and describes producers. Immutable.</summary>
public sealed class TransactionAdmin
{
    private readonly AdminCalls _calls;

    internal TransactionAdmin(AdminCalls calls) => _calls = calls;

    /// <summary>Lists all transactional IDs, sorted by name. Requires Kafka 3.0 or later.</summary>
    /// <exception cref="AdminException">Some brokers did not return their transactions.</exception>
    public async Task<IReadOnlyList<TransactionSummary>> ListAsync(CancellationToken cancel = default)
    {
        var end = _calls.Begin(cancel);
        var brokers = await _calls.BrokersAsync(end).ConfigureAwait(false);
        var lists = await AdminCalls.EachAsync(brokers, async broker =>
        {
            var answer = await _calls.AskAsync<ListTransactionsResponse>(
                new Target.Node(broker), new ListTransactionsRequest(), $"broker {broker}", response => (response.ErrorCode, null), end)
                .ConfigureAwait(false);
            return answer.TransactionStates;
        }).ConfigureAwait(false);
        return [.. lists.SelectMany(list => list).DistinctBy(found => found.TransactionalId)
            .OrderBy(found => found.TransactionalId, StringComparer.Ordinal)
            .Select(found => new TransactionSummary(found.TransactionalId, found.ProducerId, Names.Parse<TransactionState>(found.TransactionState)))];
    }

    /// <summary>Describes the latest transaction of a transactional ID. Requires Kafka 3.0 or later.</summary>
    /// <exception cref="BarnabasException">The transactional ID does not exist.</exception>
    public async Task<TransactionInfo> DescribeAsync(string transactionalId, CancellationToken cancel = default)
    {
        var answer = await _calls.AskAsync<DescribeTransactionsResponse>(
            Coordinator(transactionalId), new DescribeTransactionsRequest { TransactionalIds = [transactionalId] },
            transactionalId, response => (AdminCalls.One(response.TransactionStates).ErrorCode, null), _calls.Begin(cancel)).ConfigureAwait(false);
        var found = AdminCalls.One(answer.TransactionStates);
        return new TransactionInfo(
            transactionalId, Names.Parse<TransactionState>(found.TransactionState), found.ProducerId, found.ProducerEpoch,
            TimeSpan.FromMilliseconds(found.TransactionTimeoutMs),
            Times.FromMs(found.TransactionStartTimeMs),
            [.. found.Topics.SelectMany(topic => topic.Partitions.Select(partition => new TopicPartition(topic.Topic, partition))).Order()]);
    }

    /// <summary>Fences the producers of a transactional ID, and aborts their open transaction.</summary>
    /// <exception cref="AdminException">The coordinator rejects the request.</exception>
    public async Task FenceAsync(string transactionalId, CancellationToken cancel = default)
    {
        var request = new InitProducerIdRequest { TransactionalId = transactionalId, TransactionTimeoutMs = 1, ProducerId = -1, ProducerEpoch = -1 };
        var answer = await _calls.AskAsync<InitProducerIdResponse>(
            Coordinator(transactionalId), request, transactionalId, response => (response.ErrorCode, null), _calls.Begin(cancel))
            .ConfigureAwait(false);
    }

    /// <summary>Lists the producers whose state a partition holds.</summary>
    /// <exception cref="BarnabasException">The partition does not exist.</exception>
    public async Task<IReadOnlyList<ProducerInfo>> DescribeProducersAsync(TopicPartition partition, CancellationToken cancellationToken = default)
    {
        var end = _calls.Begin(cancellationToken);
        await _calls.FindLeadersAsync([partition], end).ConfigureAwait(false);
        var answer = await _calls.AskAsync<DescribeProducersResponse>(
            new Target.Leader(partition.Topic, partition.Partition),
            new DescribeProducersRequest { Topics = [new() { Name = partition.Topic, PartitionIndexes = [partition.Partition] }] },
            $"{partition}", response => (Found(response).ErrorCode, Found(response).ErrorMessage), end).ConfigureAwait(false);
        return [.. Found(answer).ActiveProducers.Select(producer => new ProducerInfo(
            partition, producer.ProducerId, producer.ProducerEpoch, producer.LastSequence, Times.FromMs(producer.LastTimestamp), producer.CoordinatorEpoch,
            producer.CurrentTxnStartOffset < 0 ? null : producer.CurrentTxnStartOffset))];

        static DescribeProducersResponse.PartitionResponse Found(DescribeProducersResponse response) =>
            AdminCalls.One(AdminCalls.One(response.Topics).Partitions);
    }

    /// <summary>
    /// Aborts a hanging transaction in one partition, bypassing the coordinator. Use <see cref="FenceAsync"/> for a transaction that the
    /// coordinator knows.
    /// </summary>
    /// <param name="producer">The producer, as returned by <see cref="DescribeProducersAsync"/>.</param>
    /// <param name="cancel">Cancels the wait.</param>
    /// <exception cref="AdminException">The leader rejects the abort marker.</exception>
    public async Task AbortAsync(ProducerInfo producer, CancellationToken cancel = default)
    {
        var end = _calls.Begin(cancel);
        var partition = producer.Partition;
        await _calls.FindLeadersAsync([partition], end).ConfigureAwait(false);
        var request = new WriteTxnMarkersRequest
        {
            Markers =
            [
                new()
                {
                    ProducerId = producer.ProducerId, ProducerEpoch = (short)producer.ProducerEpoch, TransactionResult = false,
                    CoordinatorEpoch = Math.Max(producer.CoordinatorEpoch, 0),
                    Topics = [new() { Name = partition.Topic, PartitionIndexes = [partition.Partition] }],
                },
            ],
        };
        await _calls.AskAsync<WriteTxnMarkersResponse>(
            new Target.Leader(partition.Topic, partition.Partition), request, $"{partition}", response =>
                (AdminCalls.One(AdminCalls.One(AdminCalls.One(response.Markers).Topics).Partitions).ErrorCode, null), end).ConfigureAwait(false);
    }

    private static Target.Coordinator Coordinator(string transactionalId) => new(CoordinatorKind.Transaction, transactionalId);

    /// <summary>The former name of <see cref="DescribeProducersAsync"/>.</summary>
    [EditorBrowsable(EditorBrowsableState.Never)]
    public Task<IReadOnlyList<ProducerInfo>> FindProducersAsync(TopicPartition partition, CancellationToken cancel = default) =>
        DescribeProducersAsync(partition, cancel);
}
