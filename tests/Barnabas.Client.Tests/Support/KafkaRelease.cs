using System.Globalization;
using Barnabas.Messages;

namespace Barnabas.Client.Tests.Support;

/// <summary>The highest API versions that a broker of an older Kafka release offers to clients. Immutable.</summary>
internal sealed class KafkaRelease
{
    /// <summary>The version changes of each release. Up to 3.1 the cluster runs on ZooKeeper, later on KRaft.</summary>
    private static readonly (string Name, string Versions)[] Changes =
    [
        (
            "2.8",
            "Produce 9 Fetch 12 ListOffsets 6 Metadata 11 OffsetCommit 8 OffsetFetch 7 FindCoordinator 3 JoinGroup 7 Heartbeat 4 "
                + "LeaveGroup 4 SyncGroup 5 DescribeGroups 5 ListGroups 4 SaslHandshake 1 ApiVersions 3 CreateTopics 7 DeleteTopics 6 "
                + "DeleteRecords 2 InitProducerId 4 OffsetForLeaderEpoch 4 AddPartitionsToTxn 3 AddOffsetsToTxn 3 EndTxn 3 WriteTxnMarkers "
                + "1 TxnOffsetCommit 3 DescribeAcls 2 CreateAcls 2 DeleteAcls 2 DescribeConfigs 4 AlterConfigs 2 AlterReplicaLogDirs 2 "
                + "DescribeLogDirs 2 SaslAuthenticate 2 CreatePartitions 3 CreateDelegationToken 2 RenewDelegationToken 2 "
                + "ExpireDelegationToken 2 DescribeDelegationToken 2 DeleteGroups 2 ElectLeaders 2 IncrementalAlterConfigs 1 "
                + "AlterPartitionReassignments 0 ListPartitionReassignments 0 OffsetDelete 0 DescribeClientQuotas 1 AlterClientQuotas 1 "
                + "DescribeUserScramCredentials 0 AlterUserScramCredentials 0 UpdateFeatures 0 DescribeCluster 0 DescribeProducers 0"
        ),
        ("3.0", "ListOffsets 7 OffsetFetch 8 FindCoordinator 4 DescribeTransactions 0 ListTransactions 0"),
        ("3.1", "Fetch 13 Metadata 12"),
        (
            "3.3",
            "JoinGroup 9 LeaveGroup 5 DescribeLogDirs 4 DescribeAcls 3 CreateAcls 3 DeleteAcls 3 CreateDelegationToken 3 "
                + "DescribeDelegationToken 3 UpdateFeatures 1 DescribeQuorum 1 UnregisterBroker 0"
        ),
        ("3.6", "Fetch 15 ListOffsets 8 AddPartitionsToTxn 4"),
        (
            "3.9",
            "Produce 11 Fetch 17 ListOffsets 9 OffsetCommit 9 OffsetFetch 9 FindCoordinator 6 ListGroups 5 ApiVersions 4 "
                + "InitProducerId 5 "
                + "AddPartitionsToTxn 5 AddOffsetsToTxn 4 EndTxn 4 TxnOffsetCommit 4 DescribeQuorum 2 DescribeCluster 1 ListTransactions 1 "
                + "ListConfigResources 0 DescribeTopicPartitions 0 AddRaftVoter 0 RemoveRaftVoter 0"
        ),
    ];

    private readonly Dictionary<ApiKey, short> _highest = [];

    /// <summary>Creates the release with one of the <see cref="Names"/>.</summary>
    public KafkaRelease(string name)
    {
        Name = name;
        Assert.Contains(name, Names);
        foreach (var (_, versions) in Changes.Take(Array.FindIndex(Changes, change => change.Name == name) + 1))
        {
            foreach (var pair in versions.Split(' ').Chunk(2))
            {
                _highest[Enum.Parse<ApiKey>(pair[0])] = short.Parse(pair[1], CultureInfo.InvariantCulture);
            }
        }
    }

    public static IReadOnlyList<string> Names { get; } = [.. Changes.Select(change => change.Name)];

    public string Name { get; }

    /// <summary>Returns the highest version of an API, or -1 if the release lacks the API.</summary>
    public short GetHighestVersion(ApiKey api) => _highest.GetValueOrDefault(api, (short)-1);

    /// <summary>Removes the APIs, versions and features that this release does not offer from a response.</summary>
    public void Cap(ApiVersionsResponse response)
    {
        response.ApiKeys.RemoveAll(api => GetHighestVersion((ApiKey)api.ApiKey) < 0);
        response.ApiKeys.ForEach(api => api.MaxVersion = Math.Min(api.MaxVersion, GetHighestVersion((ApiKey)api.ApiKey)));
        response.SupportedFeatures.RemoveAll(feature => feature.Name != "metadata.version");
        response.FinalizedFeatures.RemoveAll(feature => feature.Name != "metadata.version");
    }
}
