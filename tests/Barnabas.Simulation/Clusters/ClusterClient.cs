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
/// A client of a simulated cluster. Sends one request at a time, and backs off and looks up the node again after an error. Owned by its
/// loop.
/// </summary>
internal abstract class ClusterClient
{
    private const long PatienceMs = 1_500;
    private readonly LinkLoop _shared;
    private readonly Link[] _links;
    private readonly LoopTimer _again;
    private readonly (int Node, int Epoch)[] _leaders = new (int, int)[WholeClusterWorld.Partitions];

    protected ClusterClient(WholeClusterWorld world, LinkLoop shared, Randomness random)
    {
        (World, _shared, Random) = (world, shared, random);
        _links = [.. Enumerable.Range(1, world.Size).Select(id => new Link(shared, new HostAndPort(ClusterMachine.HostOf(id), shared.Login is null ? 9092 : ClusterMachine.LoginPort)))];
        _again = new LoopTimer(shared.Loop, Act);
    }

    /// <summary>Whether no operation is in progress.</summary>
    public abstract bool IsDone { get; }

    protected WholeClusterWorld World { get; }

    protected Randomness Random { get; }

    /// <summary>The ID of a random broker.</summary>
    protected int Anybody => 1 + Random.Next(World.Size);

    public void Start() => _shared.Loop.Post(new ActionTask(Act));

    /// <summary>Sends the next request.</summary>
    protected abstract void Act();

    /// <summary>Schedules the next request after a random delay.</summary>
    protected void Rest() => _again.Set(5 + Random.Next(World.IsBusy ? 50 : 400));

    /// <summary>Sends a request to a node. The callback receives null if no response arrives.</summary>
    protected void Ask<TResponse>(int node, IMessage request, Action<TResponse?> done)
        where TResponse : class, IMessage<TResponse> =>
        _links[node - 1].Ask(new LinkCall<TResponse>(request, (answer, _) => done(answer)), PatienceMs);

    /// <summary>
    /// Sends a batch to the partition's leader, and passes its base offset to the callback (-1 for a duplicate). After an error, the
    /// callback is not called and the client must retry.
    /// </summary>
    protected void Produce(int partition, byte[] batch, string? transactionalId, Action<long> taken)
    {
        var leader = _leaders[partition].Node;
        if (leader <= 0)
        {
            FindLeader(partition);
            return;
        }

        var request = new ProduceRequest
        {
            TransactionalId = transactionalId,
            Acks = World.Acks,
            TimeoutMs = 1_000,
            TopicData =
            [
                new() { Name = WholeClusterWorld.Topic, TopicId = World.TopicId, PartitionData = [new() { Index = partition, Records = batch }] },
            ],
        };
        Ask<ProduceResponse>(leader, request, reply =>
        {
            var answer = reply?.Responses[0].PartitionResponses[0];
            World.Say($"{this} to partition {partition} on node {leader}: {answer?.ErrorCode} at offset {answer?.BaseOffset}");
            switch (answer?.ErrorCode)
            {
                case ErrorCode.None:
                    taken(answer.BaseOffset);
                    break;
                case null or ErrorCode.NotLeaderOrFollower or ErrorCode.UnknownTopicId or ErrorCode.UnknownTopicOrPartition
                    or ErrorCode.RequestTimedOut or ErrorCode.NotEnoughReplicas or ErrorCode.NotEnoughReplicasAfterAppend:
                    _leaders[partition].Node = 0;
                    break;
                default:
                    throw new ViolationException(Invariant.ExpectedErrors, $"{this} to partition {partition} on node {leader}: {answer.ErrorCode}");
            }

            Rest();
        });
    }

    /// <summary>
    /// Looks up the coordinator of a group (key type 0) or a transactional ID (1), passes its ID or 0 to the callback, and backs off.
    /// </summary>
    protected void FindCoordinator(sbyte keyType, string key, Action<int> found) => Ask<FindCoordinatorResponse>(
        Anybody, new FindCoordinatorRequest { KeyType = keyType, CoordinatorKeys = [key] }, reply =>
        {
            found(reply?.Coordinators[0] is { ErrorCode: ErrorCode.None } coordinator ? coordinator.NodeId : 0);
            Rest();
        });

    protected byte[] Batch(in BatchOptions options, string[] values)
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

    private void FindLeader(int partition) => Ask<MetadataResponse>(
        Anybody, new MetadataRequest { Topics = [new() { Name = WholeClusterWorld.Topic }] }, reply =>
        {
            if (reply?.Topics[0] is { ErrorCode: ErrorCode.None } topic)
            {
                var found = topic.Partitions.First(p => p.PartitionIndex == partition);
                if (found.LeaderEpoch >= _leaders[partition].Epoch)
                {
                    // Like real clients, ignore older leader epochs: an isolated node can report itself as leader for a long time.
                    _leaders[partition] = (found.LeaderId, found.LeaderEpoch);
                }
            }

            Rest();
        });
}
