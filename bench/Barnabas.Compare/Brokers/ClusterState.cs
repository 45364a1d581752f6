using Barnabas.Messages;

namespace Barnabas.Compare.Brokers;

/// <summary>Observes the leaders and the ISRs of a cluster through one of its brokers. Stateless.</summary>
internal static class ClusterState
{
    // The metadata of thousands of partitions is expensive.
    private const double PollSeconds = 0.25,
        ElectionSeconds = 1;

    /// <summary>Returns the node ID of the active controller.</summary>
    public static int FindController(BenchBroker broker)
    {
        using var client = new LoadClient(broker.Port);
        var request = new DescribeQuorumRequest { Topics = [new() { TopicName = "__cluster_metadata", Partitions = [new()] }] };
        var leader = 0;
        Wait.Until("a controller is active", () =>
        {
            leader = client.Call<DescribeQuorumResponse>(request, 1).Topics is [{ Partitions: [var quorum] }] ? quorum.LeaderId : 0;
            return leader > 0;
        });
        return leader;
    }

    public static void WaitUntilOutOfSync(BenchBroker broker, BenchBroker absent) =>
        Wait.Until($"node {absent.Id} has left every ISR", () => All(broker, each => !each.IsrNodes.Contains(absent.Id)), PollSeconds);

    public static void WaitForFullIsr(BenchBroker broker) =>
        Wait.Until("every ISR is full", () => All(broker, each => each.IsrNodes.Count == each.ReplicaNodes.Count), PollSeconds);

    /// <summary>Elects the preferred leader of every partition.</summary>
    public static void RestoreLeaders(BenchBroker broker)
    {
        using var client = new LoadClient(broker.Port);
        bool Elect()
        {
            client.Call<ElectLeadersResponse>(new ElectLeadersRequest { TopicPartitions = null, TimeoutMs = 60_000 }, 2);
            return All(broker, each => each.LeaderId == each.ReplicaNodes[0]);
        }

        Wait.Until("the preferred replicas lead", Elect, ElectionSeconds);
    }

    private static bool All(BenchBroker broker, Func<MetadataResponse.MetadataResponsePartition, bool> condition)
    {
        using var client = new LoadClient(broker.Port);
        return client
            .Call<MetadataResponse>(new MetadataRequest { Topics = null }, 12)
            .Topics.All(topic => topic.Partitions.All(condition));
    }
}
