using Barnabas.Base;
using Barnabas.Client.Tests.Support;

namespace Barnabas.Client.Tests.Administering;

[Collection(BrokersCollection.Name)]
public sealed class ReplicaAdminTests(BrokersFixture brokers)
{
    [Theory, OnBarnabas, OnKafka]
    public async Task Log_dirs_elections_and_reassignments_work(BrokerKind kind)
    {
        var partition = new TopicPartition(brokers.NewTopic(kind), 0);
        WrittenRecords.Write(brokers.Port(kind), partition.Topic, 0, ["a", "b"]);
        await using var admin = Admins.To(brokers.Port(kind));
        var dir = Assert.Single(await admin.Replicas.ListLogDirsAsync());
        var replica = Assert.Single(dir.Replicas, found => found.Partition == partition);
        Assert.True(replica.SizeBytes > 0 && !replica.IsFuture && !dir.IsFailed && dir.TotalBytes > dir.UsableBytes);
        await admin.Replicas.MoveToLogDirAsync(1, dir.Path, [partition]);

        await admin.Replicas.ElectPreferredLeadersAsync([partition]);
        var unknown = await Assert.ThrowsAsync<AdminException>(() =>
            admin.Replicas.ElectPreferredLeadersAsync([partition, partition with { Partition = 9 }])
        );
        Assert.Equal($"{partition.Topic}-9", Assert.Single(unknown.Failures).Item);

        var successors = Assert.Single(await admin.Replicas.GetEligibleLeadersAsync(partition.Topic));
        Assert.Equal((0, 0, 0), (successors.Key, successors.Value.Eligible.Count, successors.Value.LastKnown.Count));

        Assert.Empty(await admin.Replicas.ListReassignmentsAsync());
        await admin.Replicas.ReassignAsync(new Dictionary<TopicPartition, IReadOnlyList<int>?> { [partition] = [1] });
        var rejected = await Assert.ThrowsAsync<AdminException>(() =>
            admin.Replicas.ReassignAsync(new Dictionary<TopicPartition, IReadOnlyList<int>?> { [partition] = [1, 77] })
        );
        Assert.Equal(ErrorCode.InvalidReplicaAssignment, rejected.Error);
    }

    [Theory, OnBarnabas, OnKafka]
    public async Task Quorum_and_features_are_described_and_invalid_changes_are_rejected(BrokerKind kind)
    {
        await using var admin = Admins.To(brokers.Port(kind));
        var quorum = await admin.Quorum.DescribeAsync();
        Assert.Equal((1, 1), (quorum.Leader, Assert.Single(quorum.Voters).Id));
        Assert.True(quorum.HighWatermark > 0 && quorum.Voters[0].LogEnd >= quorum.HighWatermark);
        await Assert.ThrowsAsync<AdminException>(() =>
            admin.Quorum.AddVoterAsync(1, quorum.Voters[0].DirectoryId, [new("CONTROLLER", "127.0.0.1", 1)])
        );
        await Assert.ThrowsAsync<AdminException>(() => admin.Quorum.RemoveVoterAsync(55, quorum.Voters[0].DirectoryId));

        var feature = Assert.Single(await admin.Cluster.ListFeaturesAsync(), found => found.Name == "transaction.version");
        Assert.True(feature.Level > 0 && feature.MaxLevel >= feature.Level);
        await admin.Cluster.SetFeatureAsync(feature.Name, feature.Level);
        var rejected = await Assert.ThrowsAsync<AdminException>(() => admin.Cluster.SetFeatureAsync(feature.Name, 99));
        Assert.Equal(ErrorCode.InvalidUpdateVersion, rejected.Error);
        await Assert.ThrowsAsync<AdminException>(() => admin.Cluster.UnregisterBrokerAsync(55));
    }
}
