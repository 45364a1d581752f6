using System.Text;
using Barnabas.Base;
using Barnabas.Base.Bytes;
using Barnabas.Base.Loops;
using Barnabas.Base.Seams;
using Barnabas.Broker.Config;
using Barnabas.Broker.Peers;
using Barnabas.Messages;
using Barnabas.Protocol.Records;
using Barnabas.Simulation.Checkers;

namespace Barnabas.Simulation.Clusters;

/// <summary>
/// A client of a simulated cluster. Sends one request or one pipeline of batches at a time, and backs off and looks up the node again
/// after an error. Owned by its loop.
/// </summary>
internal abstract class ClusterClient
{
    public const string Pipelined = "batch followed a failed one";

    private const long RequestTimeoutMs = 1_500;
    private readonly PeerConnectionPool _shared;
    private readonly PeerConnection[] _connections;
    private readonly LoopTimer _nextRequestTimer;
    private int _silentNode;
    private readonly Dictionary<(string Topic, int Partition), (int Node, int Epoch)> _leaders = [];

    protected ClusterClient(WholeClusterWorld world, PeerConnectionPool shared, Randomness random)
    {
        (World, _shared, Random) = (world, shared, random);
        _connections =
        [
            .. Enumerable
                .Range(1, world.Size)
                .Select(id => new PeerConnection(
                    shared,
                    new HostAndPort(world.GetHostName(id), shared.Authentication is null ? 9092 : ClusterHost.SaslPort)
                )),
        ];
        _nextRequestTimer = new LoopTimer(shared.Loop, SendNext);
    }

    /// <summary>Whether no operation is in progress.</summary>
    public abstract bool IsDone { get; }

    protected WholeClusterWorld World { get; }

    protected Randomness Random { get; }

    /// <summary>The topic to which the client produces.</summary>
    protected virtual (string Name, Uuid Id) Topic => (WholeClusterWorld.Topic, World.TopicId);

    /// <summary>The ID of a random broker.</summary>
    protected int RandomNode =>
        1 + Random.Next(World.Size) is var node && node == _silentNode && World.AvoidsSilentNodes ? 1 + (node % World.Size) : node;

    public void Start() => _shared.Loop.Post(new ActionTask(SendNext));

    /// <summary>Sends the next request.</summary>
    protected abstract void SendNext();

    /// <summary>Schedules the next request after a random delay.</summary>
    protected void Backoff() => _nextRequestTimer.Set(5 + Random.Next(World.IsBusy ? 50 : 400));

    /// <summary>Sends a request to a node. The callback receives null if no response arrives.</summary>
    protected void Send<TResponse>(int node, IMessage request, Action<TResponse?> done)
        where TResponse : class, IMessage<TResponse> =>
        _connections[node - 1]
            .Send(new PeerCall<TResponse>(request, (response, _) =>
                {
                    _silentNode = response is null ? node : _silentNode;
                    done(response);
                }), RequestTimeoutMs);

    /// <summary>
    /// Sends a batch to the partition's leader, and passes its base offset to the callback (-1 for a duplicate). After an error, the
    /// callback is not called and the client must retry. An error that is not retriable is a violation.
    /// </summary>
    protected void Produce(int partition, byte[] batch, string? transactionalId, Action<long> onAcknowledged) =>
        Produce(partition, [batch], transactionalId, results =>
        {
            Invariant.ExpectedErrors.Require(results[0].IsAcknowledged || results[0].IsRetriable, $"{this} gets {results[0].Error}");
            if (results[0].IsAcknowledged)
            {
                onAcknowledged(results[0].Offset);
            }
        });

    /// <summary>
    /// Sends batches to the partition's leader on one connection, and backs off. The callback receives the results of those that were sent,
    /// and is not called while the leader is unknown. A batch ignores the errors of the earlier ones, as if their responses were delayed.
    /// </summary>
    protected void Produce(int partition, byte[][] batches, string? transactionalId, Action<ProduceResult[]> done)
    {
        var key = (Topic.Name, partition);
        var (leader, epoch) = _leaders.GetValueOrDefault(key);
        if (leader <= 0)
        {
            FindLeader(partition);
            return;
        }

        var results = new List<ProduceResult?>();
        var (isSending, count) = (true, _connections[leader - 1].IsOpen ? batches.Length : 1);
        SendBatch();

        void SendBatch()
        {
            // A real client sends a pipeline on one open connection.
            if (results.Exists(result => result is { Error: null }) || (results.Count > 0 && !_connections[leader - 1].IsOpen))
            {
                isSending = false;
                CompleteIfDone();
                return;
            }

            if (results.Exists(result => result is { IsAcknowledged: false }))
            {
                World.Faults.Add(Pipelined);
            }

            var index = results.Count;
            results.Add(null);
            Send<ProduceResponse>(leader, CreateProduceRequest(partition, batches[index], transactionalId), reply =>
            {
                var response = reply?.Responses[0].PartitionResponses[0];
                World.Log($"{this} +{index} to {key.Name}-{partition} on node {leader}: {response?.ErrorCode} at {response?.BaseOffset}");
                results[index] = new ProduceResult(response?.ErrorCode, response?.BaseOffset ?? -1, IsRetriable(response?.ErrorCode));
                CompleteIfDone();
            });
            isSending = results.Count < count;
            if (isSending)
            {
                new LoopTimer(_shared.Loop, SendBatch).Set(Random.Chance(0.5) ? 0 : Random.Next(400));
            }
        }

        void CompleteIfDone()
        {
            if (!isSending && !results.Contains(null))
            {
                _leaders[key] = (results.Exists(result => result!.IsRetriable) ? 0 : leader, epoch);
                done([.. results!]);
                Backoff();
            }
        }
    }

    /// <summary>
    /// Looks up the coordinator of a group (key type 0) or a transactional ID (1), passes its ID or 0 to the callback, and backs off.
    /// </summary>
    protected void FindCoordinator(sbyte keyType, string key, Action<int> found) =>
        Send<FindCoordinatorResponse>(RandomNode, new FindCoordinatorRequest { KeyType = keyType, CoordinatorKeys = [key] }, reply =>
        {
            found(reply?.Coordinators[0] is { ErrorCode: ErrorCode.None } coordinator ? coordinator.NodeId : 0);
            Backoff();
        });

    protected byte[] CreateBatch(in BatchOptions options, string[] values)
    {
        using var writer = new ByteWriter();
        using var builder = new RecordBatchBuilder(writer);
        builder.Begin(options);
        foreach (var value in values)
        {
            builder.Append(World.Clock.WallMs, default, Encoding.UTF8.GetBytes(value));
        }

        builder.End();
        return writer.Written.ToArray();
    }

    private ProduceRequest CreateProduceRequest(int partition, byte[] batch, string? transactionalId) =>
        new()
        {
            TransactionalId = transactionalId,
            Acks = World.Acks,
            TimeoutMs = 1_000,
            TopicData =
            [
                new()
                {
                    Name = Topic.Name,
                    TopicId = Topic.Id,
                    PartitionData = [new() { Index = partition, Records = batch }],
                },
            ],
        };

    private bool IsRetriable(ErrorCode? error) =>
        error
            is null
                or ErrorCode.NotLeaderOrFollower
                or ErrorCode.UnknownTopicId
                or ErrorCode.UnknownTopicOrPartition
                or ErrorCode.RequestTimedOut
                or ErrorCode.NotEnoughReplicas
                or ErrorCode.NotEnoughReplicasAfterAppend
        || (error == ErrorCode.KafkaStorageError && (World.IsNearShortage || World.ValidatesSchemas));

    private void FindLeader(int partition) =>
        Send<MetadataResponse>(RandomNode, new MetadataRequest { Topics = [new() { Name = Topic.Name }] }, reply =>
        {
            if (reply?.Topics[0] is { ErrorCode: ErrorCode.None } topic)
            {
                var found = topic.Partitions.First(p => p.PartitionIndex == partition);
                if (found.LeaderEpoch >= _leaders.GetValueOrDefault((Topic.Name, partition)).Epoch)
                {
                    // Like real clients, ignore older leader epochs: an isolated node can report itself as leader for a long time.
                    _leaders[(Topic.Name, partition)] = (found.LeaderId, found.LeaderEpoch);
                }
            }

            Backoff();
        });
}

/// <summary>The result of one attempt to produce a batch. Immutable.</summary>
/// <param name="Error">The error, or null if no response has arrived.</param>
/// <param name="Offset">The base offset, or -1.</param>
/// <param name="IsRetriable">Whether the injected faults explain the error, so that the client must retry.</param>
internal sealed record ProduceResult(ErrorCode? Error, long Offset, bool IsRetriable)
{
    public bool IsAcknowledged => Error == ErrorCode.None;
}
