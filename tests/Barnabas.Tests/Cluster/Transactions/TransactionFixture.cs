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
/// <see cref="Orders"/> until the test completes them, unless <see cref="AutoMarkers"/> is set.
/// </summary>
internal sealed class TransactionFixture : MachineFixture<TransactionCoordinator, TransactionRecord>
{
    public TransactionFixture(TransactionConfig? config = null, MemoryLog<TransactionRecord>? log = null, long wallMs = 1_000_000_000)
        : base(
            log ?? new MemoryLog<TransactionRecord>(new TransactionRecordCodec()), wallMs,
            fixture => new TransactionCoordinator(config ?? new TransactionConfig(), fixture.Loop))
    {
        Coordinator.Attach(new TransactionWorld
        {
            Submit = operation => Host.Submit(operation, Loop.NowWallMs),
            TransactionVersion = () => Level,
            CoordinatorEpoch = () => 7,
            NewProducerId = answer => Asked.Enqueue(answer),
            WriteMarkers = (order, done) => Orders.Enqueue((order, done)),
            Report = Reports.Add,
        });
        Load();
    }

    public short Level { get; set; } = 2;

    public bool AutoMarkers { get; set; } = true;

    public bool AutoIds { get; set; } = true;

    public long NextProducerId { get; set; } = 1000;

    public Queue<Action<ErrorCode, long>> Asked { get; } = new();

    public Queue<(MarkerOrder Order, Action<MarkerOutcome> Done)> Orders { get; } = new();

    /// <summary>The marker requests that were completed automatically.</summary>
    public List<MarkerOrder> Written { get; } = [];

    public List<string> Reports { get; } = [];

    /// <summary>Completes the oldest marker request. The given partitions fail, and the others succeed.</summary>
    public MarkerOrder Answer(params (TopicPartition, ErrorCode)[] failed)
    {
        var (order, done) = Orders.Dequeue();
        Run(() => done(new MarkerOutcome(failed)));
        return order;
    }

    /// <summary>Completes the oldest request for a producer ID.</summary>
    public void Bring(ErrorCode error = ErrorCode.None) =>
        Run(() => Asked.Dequeue()(error, error == ErrorCode.None ? NextProducerId++ : -1));

    public Awaited<InitProducerIdResponse> Init(string id, long producerId = -1, short epoch = -1, int timeoutMs = 60_000) =>
        Ask<InitProducerIdResponse>(reply => new InitProducerIdOperation(
            new InitProducerIdRequest
            {
                TransactionalId = id, ProducerId = producerId, ProducerEpoch = epoch, TransactionTimeoutMs = timeoutMs,
            },
            reply));

    public Awaited<AddedPartitions> Add(AddPartitions request) => Ask<AddedPartitions>(reply => new AddPartitionsOperation(request, reply));

    /// <summary>Adds partitions of topic "t", as a client with the given transaction version does.</summary>
    public ErrorCode Add(string id, long producerId, short epoch, short clientVersion = 2, params int[] partitions) =>
        Add(new AddPartitions(id, producerId, epoch, At(partitions)) { ClientVersion = clientVersion }).Now.Error;

    public Awaited<EndTxnResponse> End(string id, long producerId, short epoch, bool commit, bool raises = true) =>
        Ask<EndTxnResponse>(reply => new EndTransactionOperation(
            new EndTxnRequest { TransactionalId = id, ProducerId = producerId, ProducerEpoch = epoch, Committed = commit }, raises, reply));

    public DescribeTransactionsResponse.TransactionStateData Describe(string id) =>
        Ask<DescribeTransactionsResponse.TransactionStateData>(reply => new DescribeTransactionOperation(id, reply)).Now;

    public ListTransactionsResponse List(ListTransactionsRequest request, Predicate<string>? matches = null) =>
        Ask<ListTransactionsResponse>(reply => new ListTransactionsOperation(request, matches, reply)).Now;

    public string StateOf(string id) => Describe(id).TransactionState;

    public static TopicPartition[] At(params int[] partitions) => [.. partitions.Select(p => new TopicPartition("t", p))];

    /// <summary>Appends a previous coordinator's record to the log, and reloads the coordinator.</summary>
    public void Found(string id, TransactionValue value)
    {
        Unload(ErrorCode.NotCoordinator);
        Log.Append([new TransactionRecord(id, value)], WallMs);
        Log.HighWatermark = Log.EndOffset;
        Load();
    }

    protected override void Rest()
    {
        while (AutoIds && Asked.TryDequeue(out var asked))
        {
            asked(ErrorCode.None, NextProducerId++);
        }

        while (AutoMarkers && Orders.TryDequeue(out var next))
        {
            Written.Add(next.Order);
            next.Done(new MarkerOutcome([]));
        }
    }

    private Awaited<T> Ask<T>(Func<Action<T>, TransactionRequest<T>> make)
        where T : class
    {
        var awaited = new Awaited<T>();
        var operation = make(awaited.Set);
        Submit(operation);
        return awaited;
    }
}
