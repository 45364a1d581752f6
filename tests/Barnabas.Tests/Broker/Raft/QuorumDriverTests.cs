using Barnabas.Base;
using Barnabas.Broker.Raft;
using Barnabas.Cluster.Metadata;
using Barnabas.Cluster.Raft;
using Barnabas.Messages;
using Barnabas.Tests.Cluster.Controller;

namespace Barnabas.Tests.Broker.Raft;

public sealed class QuorumDriverTests : IDisposable
{
    private readonly QuorumFixture _fixture = new QuorumFixture().Format();

    public void Dispose() => _fixture.Dispose();

    [Fact]
    public void Formatted_directory_starts_in_epoch_1_with_the_supported_feature_levels()
    {
        _fixture.Start();
        Assert.Equal(30, _fixture.Image.Features.MetadataVersion.Level);
        Assert.Equal(
            [
                "eligible.leader.replicas.version",
                "group.version",
                "metadata.version",
                "share.version",
                "streams.version",
                "transaction.version",
            ],
            _fixture.Image.Features.All.Select(feature => feature.Name)
        );
        Assert.Equal((1, 1), (_fixture.Driver.Status.LeaderId, _fixture.Driver.Status.LeaderEpoch));
        Assert.Equal(_fixture.Driver.Status.EndOffset, _fixture.Driver.Status.HighWatermark);
        Assert.Equal(
            "{\"leaderId\":1,\"leaderEpoch\":1,\"votedId\":-1,\"votedDirectoryId\":\"AAAAAAAAAAAAAAAAAAAAAA\",\"data_version\":1}",
            File.ReadAllText(Path.Join(_fixture.MetadataDirectory, "quorum-state"))
        );
    }

    [Fact]
    public void Feature_levels_in_a_Kafka_4_4_bootstrap_snapshot_are_used()
    {
        File.Delete(Path.Join(_fixture.Root, "bootstrap.checkpoint"));
        MetadataRecord[] levels =
        [
            ImageRecords.CreateFeatureLevel("metadata.version", 33),
            ImageRecords.CreateFeatureLevel("share.version", 2),
        ];
        var head = new SnapshotHead(1, 1, new VoterSet([_fixture.Self]));
        SnapshotWriter.Write(_fixture.Disk, _fixture.MetadataDirectory, SnapshotId.Bootstrap, head, levels);
        for (var start = 0; start < 2; start++)
        {
            _fixture.Start();
            Assert.Equal([("metadata.version", 33), ("share.version", 2)], _fixture.Image.Features.All.Select(f => (f.Name, (int)f.Level)));
        }
    }

    [Fact]
    public void Acknowledged_changes_survive_a_crash_and_each_startup_is_a_new_epoch()
    {
        _fixture.Start();
        _fixture.Register();
        Assert.Equal(ErrorCode.None, _fixture.Create("a", 3, ("retention.ms", "5")).ErrorCode);
        var before = _fixture.Fingerprint();
        _fixture.Start();
        Assert.Equal(before, _fixture.Fingerprint());
        Assert.Equal(2, _fixture.Driver.Status.LeaderEpoch);
        Assert.Equal("5", _fixture.Image.Configs.Find(new ConfigResource(ConfigKind.Topic, "a"), "retention.ms"));
        _fixture.Stop();
        _fixture.Start();
        Assert.Equal(before, _fixture.Fingerprint());
        Assert.Equal(3, _fixture.Driver.Status.LeaderEpoch);
    }

    [Fact]
    public void Response_follows_the_sync_and_the_published_image()
    {
        _fixture.Start();
        _fixture.Register();
        var hasResponded = false;
        _fixture.BeginSend<CreateTopicsResponse>(Request("a"), (_, _) =>
        {
            hasResponded = true;
            Assert.NotNull(_fixture.Image.Topics.Find("a"));
        });
        Assert.True(_fixture.Host.Step());
        Assert.False(hasResponded);
        Assert.Null(_fixture.Image.Topics.Find("a"));
        _fixture.Host.Pump();
        Assert.True(hasResponded);
    }

    [Fact]
    public void Timeout_before_the_sync_responds_once_and_the_change_still_commits()
    {
        _fixture.Start();
        _fixture.Register();
        var results = new List<ErrorCode>();
        _fixture.BeginSend<CreateTopicsResponse>(Request("a"), (error, _) => results.Add(error), timeoutMs: 100);
        Assert.True(_fixture.Host.Step());
        _fixture.Host.WallMs += 99;
        _fixture.Driver.Loop.Tick();
        RunMetadataOnly();
        Assert.Empty(results);
        _fixture.Host.WallMs += 1;
        _fixture.Driver.Loop.Tick();
        RunMetadataOnly();
        Assert.Equal([ErrorCode.RequestTimedOut], results);
        _fixture.Host.Pump();
        Assert.NotNull(_fixture.Image.Topics.Find("a"));
        _fixture.BeginSend<CreateTopicsResponse>(Request("b"), (error, _) => results.Add(error), timeoutMs: 100);
        _fixture.Host.Pump();
        _fixture.Host.Advance(100);
        _fixture.BeginSend<CreateTopicsResponse>(Request("c"), (error, _) => results.Add(error), timeoutMs: 0);
        _fixture.Host.Pump();
        Assert.Equal([ErrorCode.RequestTimedOut, ErrorCode.None, ErrorCode.RequestTimedOut], results);
        Assert.Null(_fixture.Image.Topics.Find("c"));

        void RunMetadataOnly() => _fixture.Host.Run(_fixture.Driver.Loop);
    }

    [Fact]
    public void Every_startup_registers_again_and_bumps_the_leader_epochs()
    {
        _fixture.Start();
        var first = _fixture.Register();
        _fixture.Create("a", 2);
        _fixture.Stop();
        for (var start = 1; start <= 2; start++)
        {
            _fixture.Start();
            var next = _fixture.Register(previousEpoch: start == 1 ? first : -1);
            Assert.True(next > first);
            Assert.Equal([2 * start, 2 * start], _fixture.Image.Topics.Find("a")!.Partitions.Select(partition => partition.LeaderEpoch));
            Assert.True(_fixture.Image.IsActive(QuorumFixture.NodeId));
        }
    }

    [Fact]
    public void Changed_controller_address_is_written_to_the_voter_set()
    {
        _fixture.Start();
        _fixture.Self = _fixture.Self with { Endpoints = [new VoterEndpoint("CONTROLLER", "127.0.0.1", 9999)] };
        _fixture.Start();
        Assert.Equal(9999, _fixture.Driver.Status.Voters.Voters[0].Endpoints[0].Port);
        var end = _fixture.Driver.Status.EndOffset;
        _fixture.Start();
        Assert.Equal(9999, _fixture.Driver.Status.Voters.Voters[0].Endpoints[0].Port);
        Assert.Equal(end + 1, _fixture.Driver.Status.EndOffset);
    }

    [Fact]
    public void Directory_of_another_voter_is_rejected()
    {
        _fixture.Start();
        _fixture.Self = _fixture.Self with { Key = new ReplicaKey(1, new Uuid(5, 5)) };
        var error = Assert.Throws<QuorumException>(() => _fixture.Start());
        Assert.Contains("is not a voter", error.Message, StringComparison.Ordinal);
    }

    [Fact]
    public void Disk_failure_fails_pending_requests_and_is_reported()
    {
        _fixture.Start();
        _fixture.Register();
        var results = new List<ErrorCode>();
        _fixture.BeginSend<CreateTopicsResponse>(Request("a"), (error, _) => results.Add(error));
        _fixture.Host.Step();
        _fixture.Driver.Post(() => throw new IOException("no disk"));
        _fixture.Host.Pump();
        _fixture.BeginSend<CreateTopicsResponse>(Request("b"), (error, _) => results.Add(error));
        _fixture.Host.Pump();
        Assert.Equal([ErrorCode.NotController, ErrorCode.NotController], results);
        Assert.Equal("no disk", Assert.Single(_fixture.Failures).Message);
    }

    [Fact]
    public void Reelected_leader_keeps_everything_that_was_appended()
    {
        _fixture.Start();
        _fixture.Register();
        _fixture.Create("a");
        var results = new List<ErrorCode>();
        _fixture.BeginSend<CreateTopicsResponse>(Request("b"), (error, _) => results.Add(error));
        _fixture.Driver.Post(() => _fixture.Driver.Node.Raft.OnEpochSeen(7, -1, 0));
        _fixture.BeginSend<CreateTopicsResponse>(Request("c"), (error, _) => results.Add(error));
        _fixture.Host.Pump();
        Assert.Equal([ErrorCode.NotController, ErrorCode.NotController], results.Order());
        Assert.Equal((1, 8), (_fixture.Driver.Status.LeaderId, _fixture.Driver.Status.LeaderEpoch));
        Assert.Equal(ErrorCode.None, _fixture.Create("d").ErrorCode);
        Assert.Equal(["a", "b", "d"], _fixture.Image.Topics.All.Select(topic => topic.Name));
        var before = _fixture.Fingerprint();
        _fixture.Start();
        Assert.Equal(before, _fixture.Fingerprint());
    }

    [Fact]
    public void Sync_that_completes_after_a_truncation_does_not_cover_the_truncated_records()
    {
        _fixture.Start();
        _fixture.Register();
        var node = _fixture.Driver.Node;
        var end = node.Raft.EndOffset;
        _fixture.BeginSend<CreateTopicsResponse>(Request("a"), (_, _) => { });
        _fixture.Host.Run(_fixture.Driver.Loop);
        Assert.True(node.Raft.EndOffset > end);
        _fixture.Driver.Post(() =>
        {
            node.Raft.Resign(0);
            node.TruncateTo(end);
        });
        _fixture.Host.Run(_fixture.Driver.Loop);
        _fixture.Host.Pump();
        Assert.Equal((end, end, end), (node.Raft.EndOffset, node.Raft.StoredOffset, node.Replica.Log.StoredOffset));
        Assert.Null(node.Replica.Images.Latest.Topics.Find("a"));
        Assert.Empty(_fixture.Failures);
    }

    private static CreateTopicsRequest Request(string name) =>
        new()
        {
            Topics =
            [
                new()
                {
                    Name = name,
                    NumPartitions = 1,
                    ReplicationFactor = 1,
                },
            ],
        };
}
