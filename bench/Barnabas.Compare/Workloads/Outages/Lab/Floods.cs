using System.Net;
using System.Net.Sockets;
using Barnabas.Base;
using Barnabas.Compare.Workloads.Coordinators;
using Barnabas.Messages;

namespace Barnabas.Compare.Workloads.Outages.Lab;

/// <summary>The runaway clients. A flood ends after its number of attempts, whether or not the nodes accept them. Stateless.</summary>
internal static class Floods
{
    private const string Topic = "flood";
    private const int Window = 200,
        Partitions = 60;

    /// <summary>Opens idle connections to a node.</summary>
    public static List<Socket> Connect(BenchBroker node, int count)
    {
        var sockets = new List<Socket>();
        for (var i = 0; i < count; i++)
        {
            sockets.Add(new Socket(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp));

            // A node without descriptors accepts nothing, and its backlog fills.
            _ = sockets[^1].ConnectAsync(IPAddress.Parse(node.Host), node.Port).Wait(1);
        }

        return sockets;
    }

    /// <summary>Commits one offset for each of many groups.</summary>
    public static Task CreateGroupsAsync(LabCluster cluster, int count) => RunAsync(cluster, count, (node, client) =>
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
            return CallAll<OffsetCommitResponse>(client, [.. commits], 8).Count;
        });

    /// <summary>Writes one record with each of many producer IDs.</summary>
    public static Task CreateProducersAsync(LabCluster cluster, int count) => RunAsync(cluster, count, (node, client) =>
        {
            var metadata = client.Call<MetadataResponse>(new MetadataRequest { Topics = [new() { Name = Topic }] }, 12);
            var led = metadata.Topics[0].Partitions.FindAll(partition => partition.LeaderId == node.Id);
            var requests = Enumerable.Repeat(new InitProducerIdRequest { TransactionalId = null }, led.Count == 0 ? 0 : Window);
            var ids = CallAll<InitProducerIdResponse>(client, [.. requests], 4);
            var writes = ids.Where(id => id.ErrorCode == ErrorCode.None)
                .Select((id, index) => CreateProduce(led[index % led.Count].PartitionIndex, id.ProducerId));
            CallAll<ProduceResponse>(client, [.. writes], 9);
            return ids.Count;
        });

    // Runs one connection to each node. A step returns its number of attempts.
    private static async Task RunAsync(LabCluster cluster, int count, Func<BenchBroker, LoadClient, int> step)
    {
        await cluster.CreateTopicAsync(Topic, Enumerable.Range(0, Partitions).Select(i => cluster.Nodes[i % cluster.Nodes.Length]));
        await Task.WhenAll(cluster.Nodes.Select(node => Task.Factory.StartNew(() => Run(node), TaskCreationOptions.LongRunning)));

        void Run(BenchBroker node)
        {
            for (; Volatile.Read(ref count) > 0; Thread.Sleep(200))
            {
                try
                {
                    using var client = new LoadClient(node.Port, node.Host) { ClientId = "runaway" };
                    for (var attempts = 1; attempts > 0 && Volatile.Read(ref count) > 0; Interlocked.Add(ref count, -attempts))
                    {
                        attempts = step(node, client);
                    }
                }
                catch (Exception error) when (error is SocketException or EndOfStreamException)
                {
                    // The node has exited, and will be restarted.
                }
            }
        }
    }

    private static List<T> CallAll<T>(LoadClient client, List<IMessage> requests, short version)
        where T : IMessage<T>
    {
        requests.ForEach(request => client.Send(request, version));
        client.Flush();
        return requests.ConvertAll(_ => client.Receive<T>(version));
    }

    private static ProduceRequest CreateProduce(int partition, long producerId) =>
        new()
        {
            Acks = -1,
            TimeoutMs = 30_000,
            TopicData =
            [
                new() { Name = Topic, PartitionData = [new() { Index = partition, Records = ProducerIdLoad.CreateBatch(producerId) }] },
            ],
        };
}
