using System.Net;
using System.Net.Sockets;
using Barnabas.Base;
using Barnabas.Compare.Workloads.Coordinators;
using Barnabas.Messages;

namespace Barnabas.Compare.Workloads.Outages.Lab;

/// <summary>
/// The runaway clients. A flood ends after its number of attempts, accepted or not, or with the observation. Stateless.
/// </summary>
internal static class Floods
{
    public const string ClientId = "runaway";

    private const string Topic = "flood";

    // Kafka handles one request of a connection at a time, so a few connections would give it a much lower rate.
    private const int ConnectionsPerNode = 64,
        Window = 100,
        Partitions = 60;

    /// <summary>Opens idle connections to a node.</summary>
    public static List<Socket> Connect(BenchBroker node, int count)
    {
        var sockets = new List<Socket>();
        for (var i = 0; i < count; i++)
        {
            sockets.Add(new Socket(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp));

            // A node without descriptors accepts nothing, and its backlog fills. One that has exited refuses the connection.
            Task.WaitAny([sockets[^1].ConnectAsync(IPAddress.Parse(node.Host), node.Port)], millisecondsTimeout: 1);
        }

        return sockets;
    }

    /// <summary>Commits one offset for each of many groups.</summary>
    public static ActiveFault CreateGroups(LabCluster cluster, int count) => Start(cluster, count, (node, client) =>
        {
            var prefix = $"{Guid.NewGuid()}"[..13];
            var lookup = new FindCoordinatorRequest { CoordinatorKeys = [.. Enumerable.Range(0, 3 * Window).Select(i => $"{prefix}-{i}")] };
            var commits =
                from coordinator in client.Call<FindCoordinatorResponse>(lookup, 4).Coordinators
                where coordinator.NodeId == node.Id
                select new OffsetCommitRequest
                {
                    GroupId = coordinator.Key,
                    Topics = [new() { Name = Topic, Partitions = [new() { CommittedOffset = 1 }] }],
                };
            var responses = CallAll<OffsetCommitResponse>(client, [.. commits], 8);
            return (responses.Count, responses.Count(response => response.Topics is [{ Partitions: [{ ErrorCode: ErrorCode.None }] }]));
        });

    /// <summary>Writes one record with each of many producer IDs.</summary>
    public static ActiveFault CreateProducers(LabCluster cluster, int count) => Start(cluster, count, (node, client) =>
        {
            var metadata = client.Call<MetadataResponse>(new MetadataRequest { Topics = [new() { Name = Topic }] }, 12);
            int[] led = [.. metadata.Topics[0].Partitions.Where(each => each.LeaderId == node.Id).Select(each => each.PartitionIndex)];
            if (led.Length == 0)
            {
                return (0, 0);
            }

            var requests = Enumerable.Repeat(new InitProducerIdRequest { TransactionalId = null }, Window);
            var ids = CallAll<InitProducerIdResponse>(client, [.. requests], 4).Where(id => id.ErrorCode == ErrorCode.None);
            var writes = ids.Select(id => id.ProducerId).Chunk(led.Length).Select(chunk => CreateProduce(led, chunk));
            var results = CallAll<ProduceResponse>(client, [.. writes], 9).SelectMany(response => response.Responses);
            return (Window, results.SelectMany(topic => topic.PartitionResponses).Count(each => each.ErrorCode == ErrorCode.None));
        });

    private static ActiveFault Start(LabCluster cluster, int count, Func<BenchBroker, LoadClient, (int Attempts, int Accepted)> step)
    {
        var (attempts, accepted, hasEnded) = (0, 0, false);
        return new(End: () => Volatile.Write(ref hasEnded, true), RunAsync())
        {
            Measure = () => [(Metric.Attempts, Volatile.Read(ref attempts)), (Metric.Accepted, Volatile.Read(ref accepted))],
        };

        bool Continues() => Volatile.Read(ref attempts) < count && !Volatile.Read(ref hasEnded);

        async Task RunAsync()
        {
            await cluster.CreateTopicAsync(Topic, Enumerable.Range(0, Partitions).Select(i => cluster.Nodes[i % cluster.Nodes.Length]));
            var nodes = cluster.Nodes;
            await Loads.Start(() => Loads.RunAll(nodes.Length * ConnectionsPerNode, number => Run(nodes[number % nodes.Length])));
        }

        long Run(BenchBroker node)
        {
            for (; Continues(); Thread.Sleep(1000))
            {
                try
                {
                    using var client = new LoadClient(node.Port, node.Host) { ClientId = ClientId };
                    while (Continues() && step(node, client) is { Attempts: > 0 } result)
                    {
                        Interlocked.Add(ref attempts, result.Attempts);
                        Interlocked.Add(ref accepted, result.Accepted);
                    }
                }
                catch (Exception error) when (error is SocketException or EndOfStreamException)
                {
                    // The node has closed the connection, or has exited and will be restarted.
                }
            }

            return 0;
        }
    }

    private static List<T> CallAll<T>(LoadClient client, List<IMessage> requests, short version)
        where T : IMessage<T>
    {
        requests.ForEach(request => client.Send(request, version));
        client.Flush();
        return requests.ConvertAll(_ => client.Receive<T>(version));
    }

    private static ProduceRequest CreateProduce(int[] partitions, long[] producerIds) =>
        new()
        {
            Acks = -1,
            TimeoutMs = 30_000,
            TopicData =
            [
                new()
                {
                    Name = Topic,
                    PartitionData =
                    [
                        .. partitions.Zip(producerIds, (partition, id) =>
                            new ProduceRequest.PartitionProduceData { Index = partition, Records = ProducerIdLoad.CreateBatch(id) }
                        ),
                    ],
                },
            ],
        };
}
