using Barnabas.Base;
using Barnabas.Broker.Membership;
using Barnabas.Cluster.Metadata;
using Barnabas.Messages;

namespace Barnabas.Tests.Cluster.Controller;

/// <summary>
/// Tests how the controller handles a broker's reports about its log directories. The expected records are those of Apache Kafka 4.3.1.
/// </summary>
public sealed class BrokerDirectoriesTests : IDisposable
{
    private static readonly Uuid A = QuorumFixture.DirectoryId;
    private static readonly Uuid B = new(0x4321, 0x8765);
    private readonly QuorumFixture _fixture = new QuorumFixture().Format().Start();
    private long _epoch;

    public BrokerDirectoriesTests()
    {
        Register(A, B);
        _fixture.Create("t", partitions: 3);
    }

    public void Dispose()
    {
        _fixture.Stop();
        _fixture.Dispose();
    }

    [Fact]
    public void AssignReplicasToDirs_records_the_directory_of_a_replica()
    {
        Assert.Equal(DirectoryIds.Unassigned, Partition(0).GetDirectory(1));
        var response = Assign(B, 0, 7);
        Assert.Equal([ErrorCode.None, ErrorCode.UnknownTopicOrPartition], GetErrors(response));
        Assert.Equal(ErrorCode.UnknownTopicOrPartition, DirectoryReporter.GetError(response));
        var partition = Partition(0);
        Assert.Equal((B, 1, 0, 1), (partition.GetDirectory(1), partition.Leader, partition.LeaderEpoch, partition.PartitionEpoch));
        var before = _fixture.Image.EndOffset;
        Assert.Equal([ErrorCode.None], GetErrors(Assign(B, 0)));
        Assert.Equal(before, _fixture.Image.EndOffset);
    }

    [Fact]
    public void Requests_with_a_stale_broker_epoch_are_rejected()
    {
        _epoch--;
        Assert.Equal(ErrorCode.StaleBrokerEpoch, Assign(B, 0).ErrorCode);
        Assert.Equal(ErrorCode.StaleBrokerEpoch, ReportDirectories([B], []).ErrorCode);
    }

    [Fact]
    public void Directory_failure_removes_only_the_leaders_in_that_directory()
    {
        Assign(A, 0);
        Assign(B, 1, 2);
        ReportDirectories([B], null);
        Assert.Equal([1, -1, -1], Leaders());
        Assert.Equal([0, 1, 1], Partitions().Select(p => p.LeaderEpoch));
        Assert.Equal(A, Assert.Single(_fixture.Image.Brokers.Find(1)!.Directories));
        Assert.All(Partitions(), p => Assert.Equal(1, Assert.Single(p.Isr.Concat(p.EligibleLeaderReplicas))));

        // A replica that turns up in another directory becomes the leader again.
        Assign(A, 1);
        Assert.Equal([1, 1, -1], Leaders());
    }

    [Fact]
    public void Partitions_regain_their_leader_when_the_directory_returns()
    {
        Assign(A, 0);
        Assign(B, 1, 2);
        Register(A);
        Assert.Equal([1, -1, -1], Leaders());
        Register(A, B);
        Assert.Equal([1, 1, 1], Leaders());
    }

    [Fact]
    public void Broker_with_all_directories_cordoned_gets_no_new_replicas()
    {
        ReportDirectories([], [B]);
        Assert.Equal(B, Assert.Single(_fixture.Image.Brokers.Find(1)!.CordonedDirectories));
        Assert.Equal(ErrorCode.None, _fixture.Create("u").ErrorCode);
        ReportDirectories([], [B, A]);
        Assert.Equal(ErrorCode.InvalidReplicationFactor, _fixture.Create("v").ErrorCode);
        var before = _fixture.Image.EndOffset;
        ReportDirectories([], [B, A]);
        Assert.Equal(before, _fixture.Image.EndOffset);
        ReportDirectories([], []);
        Assert.Equal(ErrorCode.None, _fixture.Create("v").ErrorCode);
    }

    private static List<ErrorCode> GetErrors(AssignReplicasToDirsResponse response) =>
        [.. response.Directories.SelectMany(d => d.Topics).SelectMany(t => t.Partitions).Select(p => p.ErrorCode)];

    private PartitionImage Partition(int index) => _fixture.Image.Topics.Find("t")!.Partitions[index];

    private IEnumerable<PartitionImage> Partitions() => _fixture.Image.Topics.Find("t")!.Partitions;

    private IEnumerable<int> Leaders() => Partitions().Select(p => p.Leader);

    private void Register(params Uuid[] directories)
    {
        var request = _fixture.CreateRegistration();
        request.LogDirs = [.. directories];
        _epoch = _fixture.Send<BrokerRegistrationResponse>(request).BrokerEpoch;
        _fixture.SendHeartbeat(_epoch);
    }

    private AssignReplicasToDirsResponse Assign(Uuid directory, params int[] partitions)
    {
        var topic = new AssignReplicasToDirsRequest.TopicData
        {
            TopicId = _fixture.Image.Topics.Find("t")!.Id,
            Partitions = [.. partitions.Select(p => new AssignReplicasToDirsRequest.PartitionData { PartitionIndex = p })],
        };
        var request = new AssignReplicasToDirsRequest
        {
            BrokerId = 1,
            BrokerEpoch = _epoch,
            Directories = [new() { Id = directory, Topics = [topic] }],
        };
        return _fixture.Send<AssignReplicasToDirsResponse>(request);
    }

    private BrokerHeartbeatResponse ReportDirectories(List<Uuid> offline, List<Uuid>? cordoned) =>
        _fixture.SendHeartbeat(_epoch, heartbeat => (heartbeat.OfflineLogDirs, heartbeat.CordonedLogDirs) = (offline, cordoned));
}
