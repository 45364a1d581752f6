using System.ComponentModel;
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
        var deadline = _calls.Begin(cancel);
        var brokers = await _calls.GetBrokerIdsAsync(deadline).ConfigureAwait(false);
        var lists = await AdminCalls.ForEachAsync(brokers, async broker =>
        {
            var reply = await _calls.SendAsync<ListTransactionsResponse>(
                new RequestTarget.Node(broker), new ListTransactionsRequest(), $"broker {broker}", response => (response.ErrorCode, null),
                deadline)
                .ConfigureAwait(false);
            return reply.TransactionStates;
        }).ConfigureAwait(false);
        return [.. lists.SelectMany(list => list).DistinctBy(found => found.TransactionalId)
            .OrderBy(found => found.TransactionalId, StringComparer.Ordinal)
            .Select(found => new TransactionSummary(
                found.TransactionalId, found.ProducerId, StateNames.Parse<TransactionState>(found.TransactionState)))];
    }

    /// <summary>Describes the latest transaction of a transactional ID. Requires Kafka 3.0 or later.</summary>
    /// <exception cref="BarnabasException">The transactional ID does not exist.</exception>
    public async Task<TransactionInfo> DescribeAsync(string transactionalId, CancellationToken cancel = default)
    {
        var reply = await _calls.SendAsync<DescribeTransactionsResponse>(
            GetCoordinatorTarget(transactionalId), new DescribeTransactionsRequest { TransactionalIds = [transactionalId] },
            transactionalId, response => (AdminCalls.GetSingle(response.TransactionStates).ErrorCode, null),
            _calls.Begin(cancel)).ConfigureAwait(false);
        var found = AdminCalls.GetSingle(reply.TransactionStates);
        return new TransactionInfo(
            transactionalId, StateNames.Parse<TransactionState>(found.TransactionState), found.ProducerId, found.ProducerEpoch,
            TimeSpan.FromMilliseconds(found.TransactionTimeoutMs),
            ResponseTimestamps.FromMs(found.TransactionStartTimeMs),
            [.. found.Topics.SelectMany(topic => topic.Partitions.Select(partition => new TopicPartition(topic.Topic, partition)))
                .Order()]);
    }

    /// <summary>Fences the producers of a transactional ID, and aborts their open transaction.</summary>
    /// <exception cref="AdminException">The coordinator rejects the request.</exception>
    public async Task FenceAsync(string transactionalId, CancellationToken cancel = default)
    {
        var request =
            new InitProducerIdRequest { TransactionalId = transactionalId, TransactionTimeoutMs = 1, ProducerId = -1, ProducerEpoch = -1 };
        var reply = await _calls.SendAsync<InitProducerIdResponse>(
            GetCoordinatorTarget(transactionalId), request, transactionalId, response => (response.ErrorCode, null), _calls.Begin(cancel))
            .ConfigureAwait(false);
    }

    /// <summary>Lists the producers whose state a partition holds.</summary>
    /// <exception cref="BarnabasException">The partition does not exist.</exception>
    public async Task<IReadOnlyList<ProducerInfo>> DescribeProducersAsync(
        TopicPartition partition, CancellationToken cancellationToken = default)
    {
        var deadline = _calls.Begin(cancellationToken);
        await _calls.FindLeadersAsync([partition], deadline).ConfigureAwait(false);
        var reply = await _calls.SendAsync<DescribeProducersResponse>(
            new RequestTarget.Leader(partition.Topic, partition.Partition),
            new DescribeProducersRequest { Topics = [new() { Name = partition.Topic, PartitionIndexes = [partition.Partition] }] },
            $"{partition}", response => (GetPartitionResult(response).ErrorCode, GetPartitionResult(response).ErrorMessage),
            deadline).ConfigureAwait(false);
        return [.. GetPartitionResult(reply).ActiveProducers.Select(producer => new ProducerInfo(
            partition, producer.ProducerId, producer.ProducerEpoch, producer.LastSequence,
            ResponseTimestamps.FromMs(producer.LastTimestamp), producer.CoordinatorEpoch,
            producer.CurrentTxnStartOffset < 0 ? null : producer.CurrentTxnStartOffset))];

        static DescribeProducersResponse.PartitionResponse GetPartitionResult(DescribeProducersResponse response) =>
            AdminCalls.GetSingle(AdminCalls.GetSingle(response.Topics).Partitions);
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
        var deadline = _calls.Begin(cancel);
        var partition = producer.Partition;
        await _calls.FindLeadersAsync([partition], deadline).ConfigureAwait(false);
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
        await _calls.SendAsync<WriteTxnMarkersResponse>(
            new RequestTarget.Leader(partition.Topic, partition.Partition), request, $"{partition}", response =>
                (AdminCalls.GetSingle(AdminCalls.GetSingle(AdminCalls.GetSingle(response.Markers).Topics).Partitions).ErrorCode, null),
                deadline).ConfigureAwait(false);
    }

    private static RequestTarget.Coordinator GetCoordinatorTarget(string transactionalId) =>
        new(CoordinatorKind.Transaction, transactionalId);

    /// <summary>The former name of <see cref="DescribeProducersAsync"/>.</summary>
    [EditorBrowsable(EditorBrowsableState.Never)]
    public Task<IReadOnlyList<ProducerInfo>> FindProducersAsync(TopicPartition partition, CancellationToken cancel = default) =>
        DescribeProducersAsync(partition, cancel);
}
