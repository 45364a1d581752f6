using System.Net;
using Barnabas.Base;
using Barnabas.Messages;
using Barnabas.Shared;
using Barnabas.Tests.Broker.Network;
using Barnabas.Tests.Cluster.Controller;

namespace Barnabas.Tests.Broker.Handlers.Raft;

/// <summary>Tests fetching the metadata log and its snapshots from the controller listener.</summary>
public sealed class QuorumFetchTests : IAsyncLifetime
{
    private static readonly Uuid MetadataId = new(0, 1),
        Directory = new(8, 8);
    private readonly int _port = Ports.Take();
    private readonly TestNode _node;
    private TestClient _client = null!;

    public QuorumFetchTests()
    {
        // This setting writes a snapshot at the first commit.
        _node = TestNode.With(
            ["data"],
            $"listeners=PLAINTEXT://127.0.0.1:0,CONTROLLER://127.0.0.1:{_port}",
            "metadata.log.max.record.bytes.between.snapshots=1"
        );
        _node.OpensController = true;
    }

    private string MetadataDirectory => Path.Join(_node.At("data"), "__cluster_metadata-0");

    public async ValueTask InitializeAsync()
    {
        await _node.Start();
        _client = new TestClient(new IPEndPoint(IPAddress.Loopback, _port));
    }

    public async ValueTask DisposeAsync()
    {
        _client.Dispose();
        await _node.DisposeAsync();
    }

    [Fact]
    public void Every_version_with_topic_ids_returns_the_log_and_its_leader()
    {
        var log = File.ReadAllBytes(Path.Join(MetadataDirectory, "00000000000000000000.log"));
        for (short version = 13; version <= 18; version++)
        {
            var response = _client.Call<FetchResponse>(Fetch(1, lastEpoch: 1, from: version < 15 ? -1 : 2), version);
            var partition = response.Responses.Single().Partitions.Single();
            Assert.Equal((ErrorCode.None, ErrorCode.None), (response.ErrorCode, partition.ErrorCode));
            Assert.Equal((1, 1), (partition.CurrentLeader.LeaderId, partition.CurrentLeader.LeaderEpoch));
            Assert.Equal(version >= 16 ? [_port] : [], response.NodeEndpoints.Select(endpoint => endpoint.Port));
            Assert.Equal(log, partition.Records);
        }
    }

    [Fact]
    public void Fetch_for_another_cluster_or_partition_is_rejected()
    {
        AssertRejected(ErrorCode.InconsistentClusterId, request => request.ClusterId = "another");
        AssertRejected(ErrorCode.InvalidRequest, request => request.Topics.Clear());
        AssertRejected(ErrorCode.InvalidRequest, request => request.Topics[0].TopicId = new Uuid(0, 2));
        AssertRejected(ErrorCode.InvalidRequest, request => request.Topics[0].Partitions[0].Partition = 1);
        AssertRejected(ErrorCode.InvalidRequest, request => request.Topics[0].Partitions.Add(new()));
        AssertRejected(ErrorCode.InvalidRequest, request => request.Topics.Add(request.Topics[0]));
        var partition = _client.Call<FetchResponse>(Fetch(1, lastEpoch: 1, maxWaitMs: -1), 18).Responses[0].Partitions[0];
        Assert.Equal(ErrorCode.InvalidRequest, partition.ErrorCode);
    }

    [Fact]
    public async Task Waiting_fetch_blocks_neither_other_connections_nor_the_shutdown()
    {
        var end = _client.Quorum().CurrentVoters.Single().LogEndOffset;
        _client.SendMessage(Fetch(end, lastEpoch: 1, maxWaitMs: int.MaxValue), 18);
        using var other = new TestClient(new IPEndPoint(IPAddress.Loopback, _port));
        other.SendMessage(Fetch(end, lastEpoch: 1, maxWaitMs: int.MaxValue, from: 3), 18);
        using var third = new TestClient(new IPEndPoint(IPAddress.Loopback, _port));
        Polling.Until(() => third.Quorum().Observers.Count == 2);
        Assert.Equal(0, _client.Socket.Available);
        await _node.Stop();
        Assert.NotNull(_client.Receive());
        Assert.NotNull(other.Receive());
    }

    [Fact]
    public void Fetching_replica_is_listed_as_an_observer_with_its_end_offset()
    {
        _client.Call<FetchResponse>(Fetch(1, lastEpoch: 1), 18);
        var quorum = _client.Quorum();
        Assert.Equal([1], quorum.CurrentVoters.Select(voter => voter.ReplicaId));
        var observer = Assert.Single(quorum.Observers);
        Assert.Equal((2, Directory), (observer.ReplicaId, observer.ReplicaDirectoryId));
        Assert.Equal((1, -1), (observer.LogEndOffset, observer.LastCaughtUpTimestamp));
        Assert.True(observer.LastFetchTimestamp > 0);
    }

    [Fact]
    public void Snapshot_is_fetched_in_chunks_in_every_version()
    {
        var id = Polling.Retry(
            () => _client.Call<FetchResponse>(Fetch(0, lastEpoch: 0), 18).Responses[0].Partitions[0].SnapshotId,
            shouldRetry: snapshot => snapshot.EndOffset < 0
        );
        var file = File.ReadAllBytes(Path.Join(MetadataDirectory, $"{id.EndOffset:D20}-{id.Epoch:D10}.checkpoint"));
        for (short version = 0; version <= 1; version++)
        {
            var read = new List<byte>();
            while (read.Count < file.Length)
            {
                var chunk = Snapshot(version, id, read.Count, maxBytes: 100);
                Assert.Equal((ErrorCode.None, file.Length, read.Count), (chunk.ErrorCode, chunk.Size, chunk.Position));
                Assert.InRange(chunk.UnalignedRecords!.Length, 1, 100);
                read.AddRange(chunk.UnalignedRecords);
            }

            Assert.Equal(file, read);
        }

        Assert.Equal(ErrorCode.PositionOutOfRange, Snapshot(1, id, file.Length).ErrorCode);
        Assert.Equal(ErrorCode.PositionOutOfRange, Snapshot(1, id, -1).ErrorCode);
        Assert.Equal(ErrorCode.FencedLeaderEpoch, Snapshot(1, id, 0, epoch: 0).ErrorCode);
        Assert.Equal(ErrorCode.SnapshotNotFound, Snapshot(1, new() { EndOffset = id.EndOffset, Epoch = 99 }, 0).ErrorCode);
        Assert.Equal(ErrorCode.UnknownTopicOrPartition, Snapshot(1, id, 0, topic: "other").ErrorCode);
    }

    private static FetchRequest Fetch(long offset, int lastEpoch, int maxWaitMs = 0, int from = 2) =>
        new()
        {
            ReplicaId = -1,
            ReplicaState = new() { ReplicaId = from },
            MaxWaitMs = maxWaitMs,
            MaxBytes = 1 << 20,
            Topics =
            [
                new()
                {
                    TopicId = MetadataId,
                    Partitions =
                    [
                        new()
                        {
                            CurrentLeaderEpoch = 1,
                            FetchOffset = offset,
                            LastFetchedEpoch = lastEpoch,
                            ReplicaDirectoryId = Directory,
                        },
                    ],
                },
            ],
        };

    private FetchSnapshotResponse.PartitionSnapshot Snapshot(
        short version,
        FetchResponse.SnapshotId id,
        long position,
        int maxBytes = 1 << 20,
        int epoch = 1,
        string topic = "__cluster_metadata"
    ) =>
        _client
            .Call<FetchSnapshotResponse>(
                new FetchSnapshotRequest
                {
                    MaxBytes = maxBytes,
                    Topics =
                    [
                        new()
                        {
                            Name = topic,
                            Partitions =
                            [
                                new()
                                {
                                    CurrentLeaderEpoch = epoch,
                                    Position = position,
                                    SnapshotId = new() { EndOffset = id.EndOffset, Epoch = id.Epoch },
                                },
                            ],
                        },
                    ],
                },
                version
            )
            .Topics[0]
            .Partitions[0];

    private void AssertRejected(ErrorCode expected, Action<FetchRequest> change)
    {
        var request = Fetch(1, lastEpoch: 1);
        change(request);
        var response = _client.Call<FetchResponse>(request, 18);
        Assert.Equal((expected, 0), (response.ErrorCode, response.Responses.Count));
    }
}
