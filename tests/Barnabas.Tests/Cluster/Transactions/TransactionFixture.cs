using Barnabas.Base;
using Barnabas.Cluster.Transactions;
using Barnabas.Cluster.Transactions.Markers;
using Barnabas.Cluster.Transactions.Records;
using Barnabas.Cluster.Transactions.Requests;
using Barnabas.Log;
using Barnabas.Messages;
using Barnabas.Tests.Cluster.StateMachines;

namespace Barnabas.Tests.Cluster.Transactions;

/// <summary>
/// A transaction coordinator with a loop, clock, journal and marker writer that the test controls. Marker requests wait in
/// <see cref="MarkerRequests"/> until the test completes them, unless <see cref="AutoMarkers"/> is set.
/// </summary>
internal sealed class TransactionFixture : StateMachineFixture<TransactionCoordinator, TransactionRecord>
{
    public TransactionFixture(TransactionConfig? config = null, MemoryLog<TransactionRecord>? log = null, long wallMs = 1_000_000_000)
        : base(log ?? new MemoryLog<TransactionRecord>(new TransactionRecordCodec()), wallMs, fixture => new TransactionCoordinator(
            config ?? new TransactionConfig(),
            fixture.Loop
        ))
    {
        Coordinator.Attach(
            new TransactionDependencies
            {
                Submit = operation => Host.Submit(operation, Loop.NowWallMs),
                TransactionVersion = () => Level,
                CoordinatorEpoch = () => 7,
                NewProducerId = callback => ProducerIdRequests.Enqueue(callback),
                WriteMarkers = (order, done) => MarkerRequests.Enqueue((order, done)),
                IsBudgetNearlyUsed = () => IsBudgetNearlyUsed,
                Report = Reports.Add,
            }
        );
        Load();
    }

    public short Level { get; set; } = 2;

    public bool AutoMarkers { get; set; } = true;

    public bool AutoIds { get; set; } = true;

    public bool IsBudgetNearlyUsed { get; set; }

    public long NextProducerId { get; set; } = 1000;

    public Queue<Action<ErrorCode, long>> ProducerIdRequests { get; } = new();

    public Queue<(MarkerRequest Order, Action<MarkerResult> Done)> MarkerRequests { get; } = new();

    /// <summary>The marker requests that were completed automatically.</summary>
    public List<MarkerRequest> Written { get; } = [];

    public List<string> Reports { get; } = [];

    /// <summary>Completes the oldest marker request. The given partitions fail, and the others succeed.</summary>
    public MarkerRequest CompleteMarkers(params (TopicPartition, ErrorCode)[] failed)
    {
        var (order, done) = MarkerRequests.Dequeue();
        Run(() => done(new MarkerResult(failed)));
        return order;
    }

    /// <summary>Completes the oldest request for a producer ID.</summary>
    public void SupplyProducerId(ErrorCode error = ErrorCode.None) =>
        Run(() => ProducerIdRequests.Dequeue()(error, error == ErrorCode.None ? NextProducerId++ : -1));

    public Awaited<InitProducerIdResponse> Init(string id, long producerId = -1, short epoch = -1, int timeoutMs = 60_000) =>
        Execute<InitProducerIdResponse>(reply => new InitProducerIdOperation(
            new InitProducerIdRequest
            {
                TransactionalId = id,
                ProducerId = producerId,
                ProducerEpoch = epoch,
                TransactionTimeoutMs = timeoutMs,
            },
            reply
        ));

    public Awaited<AddedPartitions> Add(AddPartitions request) =>
        Execute<AddedPartitions>(reply => new AddPartitionsOperation(request, reply));

    /// <summary>Adds partitions of topic "t", as a client with the given transaction version does.</summary>
    public ErrorCode Add(string id, long producerId, short epoch, short clientVersion = 2, params int[] partitions) =>
        Add(new AddPartitions(id, producerId, epoch, At(partitions)) { ClientVersion = clientVersion }).Result.Error;

    public Awaited<EndTxnResponse> End(string id, long producerId, short epoch, bool commit, bool bumpsEpoch = true) =>
        Execute<EndTxnResponse>(reply => new EndTransactionOperation(
            new EndTxnRequest
            {
                TransactionalId = id,
                ProducerId = producerId,
                ProducerEpoch = epoch,
                Committed = commit,
            },
            bumpsEpoch,
            reply
        ));

    public DescribeTransactionsResponse.TransactionStateData Describe(string id) =>
        Execute<DescribeTransactionsResponse.TransactionStateData>(reply => new DescribeTransactionOperation(id, reply)).Result;

    public ListTransactionsResponse List(ListTransactionsRequest request, Predicate<string>? matches = null) =>
        Execute<ListTransactionsResponse>(reply => new ListTransactionsOperation(request, matches, reply)).Result;

    public string GetState(string id) => Describe(id).TransactionState;

    public static TopicPartition[] At(params int[] partitions) => [.. partitions.Select(p => new TopicPartition("t", p))];

    /// <summary>Appends a previous coordinator's record to the log, and reloads the coordinator.</summary>
    public void LoadRecord(string id, TransactionValue value)
    {
        Unload(ErrorCode.NotCoordinator);
        Log.Append([new TransactionRecord(id, value)], WallMs);
        Log.HighWatermark = Log.EndOffset;
        Load();
    }

    protected override void OnIdle()
    {
        while (AutoIds && ProducerIdRequests.TryDequeue(out var callback))
        {
            callback(ErrorCode.None, NextProducerId++);
        }

        while (AutoMarkers && MarkerRequests.TryDequeue(out var next))
        {
            Written.Add(next.Order);
            next.Done(new MarkerResult([]));
        }
    }

    private Awaited<T> Execute<T>(Func<Action<T>, TransactionRequest<T>> create)
        where T : class
    {
        var awaited = new Awaited<T>();
        var operation = create(awaited.Set);
        Submit(operation);
        return awaited;
    }
}
