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
        var deadline = _calls.Begin(cancel);
        var brokers = await _calls.GetBrokerIdsAsync(deadline).ConfigureAwait(false);
        var lists = await AdminCalls
            .ForEachAsync(brokers, async broker =>
            {
                var reply = await _calls
                    .SendAsync<ListTransactionsResponse>(
                        new RequestTarget.Node(broker),
                        new ListTransactionsRequest(),
                        $"broker {broker}",
                        response => (response.ErrorCode, null),
                        deadline
                    )
                    .ConfigureAwait(false);
                return reply.TransactionStates;
            })
            .ConfigureAwait(false);
        return
        [
            .. lists
                .SelectMany(list => list)
                .DistinctBy(found => found.TransactionalId)
                .OrderBy(found => found.TransactionalId, StringComparer.Ordinal)
                .Select(found => new TransactionSummary(
                    found.TransactionalId,
                    found.ProducerId,
                    StateNames.Parse<TransactionState>(found.TransactionState)
                )),
        ];
    }

    /// <summary>Describes the latest transaction of a transactional ID. Requires Kafka 3.0 or later.</summary>
    /// <exception cref="BarnabasException">The transactional ID does not exist.</exception>
    public async Task<TransactionInfo> DescribeAsync(string transactionalId, CancellationToken cancel = default) =>
        (await TryDescribeAsync([transactionalId], cancel).ConfigureAwait(false))[transactionalId].GetValue();

    /// <summary>Fences the producers of a transactional ID, and aborts their open transaction.</summary>
    /// <exception cref="AdminException">The coordinator rejects the request.</exception>
    public async Task FenceAsync(string transactionalId, CancellationToken cancel = default)
    {
        var request = new InitProducerIdRequest
        {
            TransactionalId = transactionalId,
            TransactionTimeoutMs = 1,
            ProducerId = -1,
            ProducerEpoch = -1,
        };
        var reply = await _calls
            .SendAsync<InitProducerIdResponse>(
                GetCoordinatorTarget(transactionalId),
                request,
                transactionalId,
                response => (response.ErrorCode, null),
                _calls.Begin(cancel)
            )
            .ConfigureAwait(false);
    }

    /// <summary>Lists the producers whose state a partition holds.</summary>
    /// <exception cref="BarnabasException">The partition does not exist.</exception>
    public async Task<IReadOnlyList<ProducerInfo>> DescribeProducersAsync(
        TopicPartition partition,
        CancellationToken cancellationToken = default
    ) => (await DescribeProducersAsync([partition], cancellationToken).ConfigureAwait(false))[partition];

    /// <summary>
    /// Aborts a hanging transaction in one partition, bypassing the coordinator. Use <see cref="FenceAsync"/> for a transaction that the
    /// coordinator knows.
    /// </summary>
    /// <param name="producer">The producer, as returned by <see cref="DescribeProducersAsync(TopicPartition, CancellationToken)"/>.</param>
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
                    ProducerId = producer.ProducerId,
                    ProducerEpoch = (short)producer.ProducerEpoch,
                    TransactionResult = false,
                    CoordinatorEpoch = Math.Max(producer.CoordinatorEpoch, 0),
                    Topics = [new() { Name = partition.Topic, PartitionIndexes = [partition.Partition] }],
                },
            ],
        };
        await _calls
            .SendAsync<WriteTxnMarkersResponse>(
                new RequestTarget.Leader(partition.Topic, partition.Partition),
                request,
                $"{partition}",
                response =>
                    (AdminCalls.GetSingle(AdminCalls.GetSingle(AdminCalls.GetSingle(response.Markers).Topics).Partitions).ErrorCode, null),
                deadline
            )
            .ConfigureAwait(false);
    }

    /// <summary>Describes transactions with one request per coordinator, and omits the IDs that have expired.</summary>
    /// <exception cref="BarnabasException">A transaction cannot be described.</exception>
    internal async Task<List<TransactionInfo>> DescribeExistingAsync(IEnumerable<string> ids, CancellationToken cancellationToken) =>
        [
            .. (await TryDescribeAsync(ids, cancellationToken).ConfigureAwait(false))
                .Values.Where(each => each.Error != ErrorCode.TransactionalIdNotFound)
                .Select(each => each.GetValue()),
        ];

    /// <summary>Lists the producers of partitions, with one request per leader.</summary>
    /// <exception cref="AdminException">Some partitions cannot be described.</exception>
    internal async Task<Dictionary<TopicPartition, List<ProducerInfo>>> DescribeProducersAsync(
        IReadOnlyCollection<TopicPartition> partitions,
        CancellationToken cancellationToken
    )
    {
        var deadline = _calls.Begin(cancellationToken);
        await _calls.FindLeadersAsync(partitions, deadline).ConfigureAwait(false);
        var request = new BatchedRequest<TopicPartition, DescribeProducersResponse, List<ProducerInfo>>(
            _calls,
            deadline,
            (batch, _) =>
                new DescribeProducersRequest
                {
                    Topics =
                    [
                        .. batch
                            .GroupBy(each => each.Topic, each => each.Partition)
                            .Select(topic => new DescribeProducersRequest.TopicRequest { Name = topic.Key, PartitionIndexes = [.. topic] }),
                    ],
                },
            (response, _) =>
                from topic in response.Topics
                from each in topic.Partitions
                let partition = new TopicPartition(topic.Name, each.PartitionIndex)
                select ItemResult.Create(
                    partition,
                    each.ErrorCode,
                    each.ErrorMessage,
                    each.ActiveProducers.ConvertAll(producer => ToInfo(partition, producer))
                )
        );
        return (await request.SendAsync(partitions, BatchRouting.ToLeaders(_calls)).ConfigureAwait(false)).GetValues();
    }

    private Task<Dictionary<string, ItemResult<TransactionInfo>>> TryDescribeAsync(IEnumerable<string> ids, CancellationToken cancel) =>
        new BatchedRequest<string, DescribeTransactionsResponse, TransactionInfo>(
            _calls,
            _calls.Begin(cancel),
            (batch, _) => new DescribeTransactionsRequest { TransactionalIds = [.. batch] },
            (response, _) =>
                response.TransactionStates.Select(each => ItemResult.Create(each.TransactionalId, each.ErrorCode, null, ToInfo(each)))
        ).SendAsync(ids, BatchRouting.ToCoordinators(_calls, CoordinatorKind.Transaction));

    private static TransactionInfo ToInfo(DescribeTransactionsResponse.TransactionStateData found) =>
        new(
            found.TransactionalId,
            StateNames.Parse<TransactionState>(found.TransactionState),
            found.ProducerId,
            found.ProducerEpoch,
            TimeSpan.FromMilliseconds(found.TransactionTimeoutMs),
            ResponseTimestamps.FromMs(found.TransactionStartTimeMs),
            [.. found.Topics.SelectMany(topic => topic.Partitions.Select(partition => new TopicPartition(topic.Topic, partition))).Order()]
        );

    private static ProducerInfo ToInfo(TopicPartition partition, DescribeProducersResponse.ProducerState producer) =>
        new(
            partition,
            producer.ProducerId,
            producer.ProducerEpoch,
            producer.LastSequence,
            ResponseTimestamps.FromMs(producer.LastTimestamp),
            producer.CoordinatorEpoch,
            producer.CurrentTxnStartOffset < 0 ? null : producer.CurrentTxnStartOffset
        );

    private static RequestTarget.Coordinator GetCoordinatorTarget(string transactionalId) =>
        new(CoordinatorKind.Transaction, transactionalId);

    /// <summary>The former name of <see cref="DescribeProducersAsync(TopicPartition, CancellationToken)"/>.</summary>
    [EditorBrowsable(EditorBrowsableState.Never)]
    public Task<IReadOnlyList<ProducerInfo>> FindProducersAsync(TopicPartition partition, CancellationToken cancel = default) =>
        DescribeProducersAsync(partition, cancel);
}
