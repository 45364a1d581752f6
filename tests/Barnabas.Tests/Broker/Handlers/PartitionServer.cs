using Barnabas.Base;
using Barnabas.Base.Bytes;
using Barnabas.Base.Loops;
using Barnabas.Base.Seams;
using Barnabas.Broker.ColdReading;
using Barnabas.Broker.Config;
using Barnabas.Broker.Coordinators;
using Barnabas.Broker.Handlers;
using Barnabas.Broker.Handlers.Fetching;
using Barnabas.Broker.Handlers.Partitions;
using Barnabas.Broker.Handlers.Producing;
using Barnabas.Broker.Peers;
using Barnabas.Broker.Platform;
using Barnabas.Broker.Platform.Disk;
using Barnabas.Broker.Platform.Sockets;
using Barnabas.Broker.Security.Tls;
using Barnabas.Broker.Traffic;
using Barnabas.Broker.Writing;
using Barnabas.Cluster.Metadata;
using Barnabas.Cluster.Partitions;
using Barnabas.Cluster.Partitions.DiskHealth;
using Barnabas.Cluster.Partitions.Maintenance;
using Barnabas.Log;
using Barnabas.Log.Recovery;
using Barnabas.Messages;
using Barnabas.Protocol.Records;
using Barnabas.Shared;
using Barnabas.Tests.Broker.Network;
using Records = Barnabas.Tests.Cluster.Metadata.Records;

namespace Barnabas.Tests.Broker.Handlers;

/// <summary>
/// Serves Produce and Fetch over real sockets, shards and logs for a topic "t". The metadata has one additional partition on node 2, which
/// does not exist. Owned by its test.
/// </summary>
internal sealed class PartitionServer : IAsyncDisposable
{
    public static readonly Uuid TopicId = new(7, 7000);
    private readonly TempFolder _folder = new();
    private readonly IoLoopGroup _group;
    private readonly TestServer _server;
    private readonly List<PartitionLog> _logs = [];
    private readonly ShardSet _shards;
    private readonly IDisk _disk;
    private readonly LogMaintenance _maintenance;
    private readonly ImageBuilder _metadata = new();
    private MetadataImage _image;

    public PartitionServer(
        TransportKind kind,
        int partitions = 3,
        LogConfig? config = null,
        bool decompresses = false,
        IDisk? disk = null,
        NetworkLimits? limits = null,
        ListenerTls? tls = null,
        BrokerTraffic? traffic = null,
        bool selectsPreferredReplica = false
    )
    {
        _disk = disk ?? new FileDisk();
        _group = IoLoopGroup.Acquire(kind, SystemClock.Instance, ioThreads: 2);
        var health = new DirectoryHealth("test", (_, e) => Faults.Add(e));
        _shards = new ShardSet(_group.Io, SystemClock.Instance, health);
        for (var i = 0; i < partitions; i++)
        {
            Add(i, config ?? LogConfig.Default);
        }

        RemotePartition = partitions;
        _image = Apply([
            Records.Register(1, 1),
            Records.Change(1, 1),
            Records.Register(2, 2),
            Records.Change(2, 2),
            Records.Topic("t", TopicId),
            .. Enumerable.Range(0, partitions + 1).Select(partition => Records.Partition(TopicId, partition)),
            Records.Change(TopicId, RemotePartition, change => change.Leader = 2),
        ]);
        var finder = new PartitionFinder(Table, () => _image);

        var maintenanceLoop = new Loop("maintenance", _group.BackgroundLoops, SystemClock.Instance);
        _maintenance = new LogMaintenance(
            maintenanceLoop,
            Table.Snapshot,
            new MaintenanceIntervals(),
            new MaintenanceDisk(health, () => { }, () => { }, () => { }, () => { })
        );
        _shards.SetMaintenance(_maintenance);
        SlowBatchLoop = new Loop("slow", _group.BackgroundLoops, SystemClock.Instance);
        Loop[] coldLoops = [new("cold", ((INodeThreads)_group).Reading, SystemClock.Instance)];
        ColdReads = new ColdReads(coldLoops, coldLoops, SystemClock.Instance, memoryBytes: 0);
        _server = new TestServer(
            kind,
            TestServer.Table(
                new ApiVersionsHandler(() => FeatureView.Empty),
                new ProduceHandler(finder, [SlowBatchLoop], SystemClock.Instance, Verifier, () => decompresses),
                new FetchHandler(
                    finder,
                    Sessions,
                    new BackgroundReader(ColdReads),
                    maxResponseBytes: 50 << 20,
                    onFollowerCaughtUp: _ => { },
                    selectsPreferredReplica,
                    traffic: traffic
                )
            ),
            limits,
            tls: tls
        );
    }

    /// <summary>This server has no transaction coordinator.</summary>
    private static TransactionVerifier Verifier { get; } =
        new((_, operation) => operation.Finish(ErrorCode.NotCoordinator), isEnabled: () => true, waitMs: 0);

    public ReplicaTable Table { get; } = new();

    /// <summary>The partition that only node 2 has.</summary>
    public int RemotePartition { get; }

    public FetchSessionCache Sessions { get; } = new(1000, SystemClock.Instance, new Randomness(1));

    public ColdReads ColdReads { get; }

    /// <summary>The loop that decompresses expensive batches.</summary>
    public Loop SlowBatchLoop { get; }

    public List<Exception> Faults { get; } = [];

    public List<string> NetworkFaults => _server.Faults;

    public long RequestBytesHeld => _server.Server.RequestBytesHeld;

    public System.Net.IPEndPoint EndPoint => _server.Listener.EndPoint;

    public TestClient Connect() => _server.Connect();

    public TopicImage Topic => _image.Topics.Find("t")!;

    /// <summary>Returns the producer of a broker. That of node 1 appends directly, and any other sends requests to this server.</summary>
    public InternalProducer CreateProducer(int nodeId)
    {
        var peers = new PeerConnectionPool(
            new SocketTransport(),
            new Loop("peers", _group.Io[0], SystemClock.Instance),
            new Randomness(1),
            "test"
        );
        var brokers = new BrokerConnections(peers, _ => new HostAndPort("127.0.0.1", EndPoint.Port));
        return new InternalProducer(nodeId, Table, brokers, SlowBatchLoop, SystemClock.Instance, traffic: null);
    }

    /// <summary>Returns a batch of records with these values.</summary>
    public static byte[] Batch(params string[] values) => Batch(new BatchOptions(), values);

    public static byte[] Batch(BatchOptions options, params string[] values)
    {
        using var writer = new ByteWriter();
        using var builder = new RecordBatchBuilder(writer);
        builder.Begin(options);
        var now = DateTimeOffset.UtcNow.ToUnixTimeMilliseconds();
        foreach (var value in values)
        {
            builder.Append(now, default, System.Text.Encoding.UTF8.GetBytes(value));
        }

        builder.End();
        return writer.Written.ToArray();
    }

    /// <summary>Returns a Produce request with one batch per partition.</summary>
    public static ProduceRequest Produce(short acks, params (int Partition, byte[] Batch)[] batches) =>
        new()
        {
            Acks = acks,
            TimeoutMs = 30_000,
            TopicData =
            [
                new ProduceRequest.TopicProduceData
                {
                    Name = "t",
                    TopicId = TopicId,
                    PartitionData =
                    [
                        .. batches.Select(b => new ProduceRequest.PartitionProduceData { Index = b.Partition, Records = b.Batch }),
                    ],
                },
            ],
        };

    /// <summary>Returns a Fetch request for the given offsets.</summary>
    public static FetchRequest Fetch(int maxWaitMs, params (int Partition, long Offset)[] partitions) =>
        new()
        {
            ReplicaId = -1,
            MaxWaitMs = maxWaitMs,
            MinBytes = 1,
            MaxBytes = 50 << 20,
            SessionEpoch = -1,
            Topics =
            [
                new FetchRequest.FetchTopic
                {
                    Topic = "t",
                    TopicId = TopicId,
                    Partitions =
                    [
                        .. partitions.Select(p => new FetchRequest.FetchPartition
                        {
                            Partition = p.Partition,
                            FetchOffset = p.Offset,
                            PartitionMaxBytes = 1 << 20,
                            CurrentLeaderEpoch = -1,
                        }),
                    ],
                },
            ],
        };

    /// <summary>Returns the values of all records in the batches.</summary>
    public static List<string> Values(ReadOnlySpan<byte> batches)
    {
        var values = new List<string>();
        while (batches.Length > 0)
        {
            Assert.True(RecordBatchHeader.TryRead(batches, out var header));
            var reader = new RecordReader(batches[RecordBatchHeader.HeaderBytes..(int)header.SizeBytes], header.RecordCount);
            while (reader.TryRead(out var record))
            {
                values.Add(System.Text.Encoding.UTF8.GetString(record.Value.Span));
            }

            batches = batches[(int)header.SizeBytes..];
        }

        return values;
    }

    /// <summary>Moves a partition's leadership to node 2. This node remains a follower.</summary>
    public Task LoseLeadership(int partition)
    {
        _image = Apply([Records.Change(TopicId, partition, change => change.Leader = 2)]);
        return OnShard(partition, replica =>
            replica.UpdateState(replica.State with { LeaderId = 2, IsLeader = false, LeaderEpoch = 1, PartitionEpoch = 1 })
        );
    }

    /// <summary>Registers node 2 with a new broker epoch.</summary>
    public void RestartFollower(long brokerEpoch) => _image = Apply([Records.Register(2, brokerEpoch)]);

    /// <summary>Assigns a third replica of a partition to node 3.</summary>
    public void AddFollower(int partition) => _image = Apply([Records.Change(TopicId, partition, change =>
            {
                change.Replicas = [1, 2, 3];
                change.Directories = [new Uuid(3, 1), new Uuid(3, 2), new Uuid(3, 3)];
            })]);

    /// <summary>Runs an action on a partition's shard.</summary>
    public Task OnShard(int partition, Action<Replica> action)
    {
        var replica = Table.Find("t", partition)!;
        var done = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        replica.Shard.Loop.Post(
            new ActionTask(() =>
            {
                action(replica);
                done.SetResult();
            })
        );
        return done.Task;
    }

    /// <summary>Blocks a partition's shard on a separate thread until the result is disposed.</summary>
    public async Task<IDisposable> BlockShard(int partition)
    {
        var blocker = new BlockingTask();
        new Thread(() => Table.Find("t", partition)!.Shard.Loop.PostOrRun(blocker)).Start();
        await blocker.Begun.Task.WaitAsync(Polling.Limit);
        return blocker;
    }

    public async ValueTask DisposeAsync()
    {
        await _server.DisposeAsync();

        // Otherwise a shard could still flush an abandoned log, or a flush could write into the deleted folder.
        await Task.WhenAll(Table.Snapshot().Select(Retire));
        await RunAsync(_maintenance.Stop);
        _group.Dispose();
        _logs.ForEach(l => l.Abandon());
        _folder.Dispose();
    }

    private static Task Retire(Replica replica) =>
        RunAsync(done =>
            replica.Shard.Loop.Post(
                new ActionTask(() =>
                {
                    replica.Fail(new ReplicaFailure(ErrorCode.NotLeaderOrFollower, "the test ends"));
                    done();
                })
            )
        );

    private static Task RunAsync(Action<Action> begin)
    {
        var done = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        begin(done.SetResult);
        return done.Task;
    }

    private MetadataImage Apply(MetadataRecord[] records)
    {
        Array.ForEach(records, _metadata.Apply);
        return _metadata.Build(records.Length, 1, 1);
    }

    private void Add(int partition, LogConfig config)
    {
        var opened = PartitionLog.Open(
            new LogOpenRequest
            {
                Disk = _disk,
                DirectoryPath = _folder.At($"t-{partition}"),
                Partition = new TopicPartition("t", partition),
                Config = config,
                NowMs = SystemClock.Instance.WallMs,
            }
        );
        _logs.Add(opened.Log);
        var state = new ReplicaState(1, 0, 0, [1], 2, true, config);
        Table.Add(new Replica(_shards.GetShard(TopicId, partition), TopicId, opened.Log, 0, 1, state));
    }

    private sealed class BlockingTask : LoopTask, IDisposable
    {
        private readonly TaskCompletionSource _ended = new();

        public TaskCompletionSource Begun { get; } = new(TaskCreationOptions.RunContinuationsAsynchronously);

        public override void Run()
        {
            Begun.SetResult();
            _ended.Task.Wait();
        }

        public void Dispose() => _ended.SetResult();
    }
}

/// <summary>Sends and receives typed messages with a test client.</summary>
internal static class TestClientMessages
{
    public static void SendMessage(this TestClient client, IMessage request, short version, int correlationId = 1) =>
        client.Send(TestClient.Frame((ApiKey)request.Schema.Key!, version, correlationId, MessageCodec.Encode(request, version)));

    /// <summary>Returns the concatenated frames of the requests, to be sent in one write.</summary>
    public static byte[] Frames(short version, params IMessage[] requests) =>
        [
            .. requests.SelectMany(request =>
                TestClient.Frame((ApiKey)request.Schema.Key!, version, 1, MessageCodec.Encode(request, version))
            ),
        ];

    public static T ReceiveMessage<T>(this TestClient client, short version)
        where T : IMessage<T>
    {
        var frame = client.Receive();
        Assert.NotNull(frame);
        return FrameCodec.DecodeResponse<T>(frame, version, out _);
    }

    public static TResponse Call<TResponse>(this TestClient client, IMessage request, short version)
        where TResponse : IMessage<TResponse>
    {
        client.SendMessage(request, version);
        return client.ReceiveMessage<TResponse>(version);
    }
}
