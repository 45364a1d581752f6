using System.ComponentModel;
using Barnabas.Base;
using Barnabas.Client.Connections;
using Barnabas.Messages;

namespace Barnabas.Client.Administering;

/// <summary>Transactions and the producers behind them. Immutable; any thread.</summary>
public sealed class TransactionAdmin
{
    private readonly AdminCalls _calls;

    internal TransactionAdmin(AdminCalls calls) => _calls = calls;

    /// <summary>All transactional ids, by name.</summary>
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

    /// <summary>The newest transaction of a transactional id.</summary>
    /// <exception cref="BarnabasException">Nobody uses this id.</exception>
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

    /// <summary>Ends what producers of this id have open, and keeps those that run from writing any more.</summary>
    public async Task FenceAsync(string transactionalId, CancellationToken cancel = default)
    {
        var request = new InitProducerIdRequest { TransactionalId = transactionalId, TransactionTimeoutMs = 1, ProducerId = -1, ProducerEpoch = -1 };
        var answer = await _calls.AskAsync<InitProducerIdResponse>(
            Coordinator(transactionalId), request, transactionalId, response => (response.ErrorCode, null), _calls.Begin(cancel))
            .ConfigureAwait(false);
    }

    /// <summary>The producers that a partition remembers.</summary>
    /// <exception cref="BarnabasException">There is no such partition.</exception>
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
    /// Aborts what a producer has open in one partition, without its coordinator: for transactions that hang there because no coordinator knows
    /// them. One that a coordinator knows is ended with <see cref="FenceAsync"/>.
    /// </summary>
    /// <param name="producer">As <see cref="DescribeProducersAsync"/> found it.</param>
    /// <param name="cancel">Ends the waiting.</param>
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
