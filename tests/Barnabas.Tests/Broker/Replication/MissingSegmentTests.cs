using Barnabas.Base;
using Barnabas.Broker.Config;
using Barnabas.Broker.LogManagement;
using Barnabas.Broker.LogManagement.Startup;
using Barnabas.Client;
using Barnabas.Client.Administering;
using Barnabas.Cluster.Metadata;
using Barnabas.Cluster.Partitions;
using Barnabas.Cluster.Raft;
using Barnabas.Cluster.Reading;
using Barnabas.Cluster.Repair;
using Barnabas.Messages;
using Barnabas.Shared;
using Barnabas.Tests.Broker.Handlers;
using Barnabas.Tests.Broker.Platform;

namespace Barnabas.Tests.Broker.Replication;

/// <summary>Damages the segments of stopped brokers. Each segment has two records, and broker 3 leads before broker 2.</summary>
[Trait("Category", "Slow")]
public sealed class MissingSegmentTests : IAsyncDisposable
{
    private const string All = "0 1 2 3 4 5 6 7 8";
    private const string StaysOffline = "leaves the partition offline unless another replica leads";

    private readonly int _port = Ports.Take();
    private readonly Stack<TestNode> _nodes = [];
    private readonly TempFolder _store = new();
    private string[] _settings = [];
    private string _topic = "t";
    private short? _metadataVersion;
    private TestNode _controller = null!,
        _follower = null!,
        _leader = null!;

    private MetadataImage Image => _controller.Running.Core.Metadata.Driver.Publisher.Image;

    private PartitionImage Partition => Image.Topics.Find(_topic)!.Partitions[0];

    private string Address => $"127.0.0.1:{_controller.Port}";

    private bool HasNoSpace =>
        _leader.Log.Contains("has no space", StringComparison.Ordinal)
        || _leader.Log.Contains("free some disk space", StringComparison.Ordinal);

    public async ValueTask DisposeAsync()
    {
        foreach (var node in _nodes)
        {
            await node.DisposeAsync();
        }

        _store.Dispose();
    }

    [Theory]
    [InlineData("delete", 0, 0, false), InlineData("delete", 4, 0, false), InlineData("delete", 4, 75, false)]
    [InlineData("delete", 0, 0, true), InlineData("compact", 4, 0, true), InlineData("compact", 0, 50, false)]
    public async Task Replica_has_all_records_when_it_rejoins_the_ISR(string policy, int segment, int keptPercent, bool hasCrashed)
    {
        await StartAsync(policy);
        await _leader.Stop();
        Damage(_leader, segment, keptPercent, hasCrashed);
        var problems = new DataCheck(_leader.Data).Run(default).ToList();
        await _leader.Start();
        AssertReplicas(All);
        Assert.Equal(policy == "compact" ? 1 : 0, Directory.GetDirectories(_leader.Data, "*-stray").Length);
        Assert.Contains(problems, problem => problem.Description.Contains($"to {segment + 1} are missing", StringComparison.Ordinal));
    }

    [Theory, InlineData(0, 0, false), InlineData(4, 0, false), InlineData(4, 75, true)]
    public async Task Last_leader_does_not_skip_its_gap_and_is_repaired_once_a_peer_is_back(int segment, int keptPercent, bool hasCrashed)
    {
        await StartAsync(minIsr: hasCrashed ? 1 : 2);
        await StopBothAsync();
        Damage(_leader, segment, keptPercent, hasCrashed);
        await _leader.Start();
        Polling.Until(() => _leader.Replicas.Find("t", 0) is { State.IsLeader: true, View.HighWatermark: 9 });
        using (var client = _leader.Connect())
        {
            var fetched = client.Call<FetchResponse>(PartitionServer.Fetch(0, (0, segment + 1)), 12);
            Assert.Equal(ErrorCode.KafkaStorageError, fetched.Responses[0].Partitions[0].ErrorCode);
        }

        // The evidence must survive a clean shutdown.
        await _leader.Stop();
        await _leader.Start();
        await _follower.Start();
        AssertReplicas(All);
    }

    [Fact]
    public async Task Crashed_follower_of_a_compacted_topic_keeps_the_records_that_its_leader_lacks()
    {
        await CreateAsync("compact", minIsr: 1);
        await ProduceAsync(All[..^2]);
        await _follower.Stop();
        await ProduceAsync(All[^1..]);
        await _leader.Stop();
        Damage(_leader, 4);
        SimulateCrash(_follower);
        await _leader.Start();
        Polling.Until(() => _leader.Replicas.Find("t", 0) is { State.IsLeader: true, View.HighWatermark: 9 });
        await _follower.Start();
        Polling.Until(() => Partition.Leader == 2);
        AssertReplicas(All);
    }

    [Theory, InlineData(0, 0, "2 3 4 5 6 7 8"), InlineData(4, 75, "0 1 2 3 4 6 7 8")]
    public async Task Gap_of_all_replicas_is_accepted_without_a_new_copy(int segment, int keptPercent, string expected)
    {
        await StartAsync();
        await StopBothAsync();
        Damage(_leader, segment, keptPercent);
        Damage(_follower, segment, keptPercent);
        await StartBothAsync();
        AssertReplicas(expected);
        Assert.All(_nodes, node => Assert.Empty(Directory.GetDirectories(node.Data, "*-stray")));
    }

    [Fact]
    public async Task Replica_that_has_lost_the_fewest_old_segments_decides_the_log_start()
    {
        await StartAsync();
        await StopBothAsync();
        Damage(_follower, 0);
        Damage(_leader, 0);
        Damage(_leader, 2);
        await StartBothAsync();
        AssertReplicas("2 3 4 5 6 7 8");
    }

    [Theory, InlineData(true, "off"), InlineData(true, "on"), InlineData(false, "off")]
    public async Task Last_leader_without_its_newest_segments_stays_offline(bool hasCrashed, string backgroundRecovery)
    {
        await StartAsync(minIsr: 1);
        await StopBothAsync();
        Damage(_leader, 6, hasCrashed: hasCrashed);
        Damage(_leader, 8);
        Assert.Contains(new DataCheck(_leader.Data).Run(default), problem =>
            problem is { Description: "the log lacks committed records at its end", Start: StaysOffline }
        );
        _leader.Settings.Add($"barnabas.log.recovery.background={backgroundRecovery}");
        await _leader.Start();
        Polling.Until(() => Partition.GetDirectory(3) == DirectoryIds.Lost);
        Assert.Null(_leader.Replicas.Find("t", 0));
        await _leader.Stop();
        await _leader.Start();
        Assert.Null(_leader.Replicas.Find("t", 0));
    }

    [Fact]
    public async Task Verification_predicts_that_a_removed_last_leader_stays_offline()
    {
        await StartAsync(minIsr: 1);
        await StopBothAsync();
        Assert.Empty(new DataCheck(_leader.Data).Run(default));
        Directory.Delete(_leader.At("data/t-0"), recursive: true);
        Assert.Equal(
            [new(Path.Join(_leader.Data, "t-0"), "the partition's log is missing", StaysOffline)],
            new DataCheck(_leader.Data).Run(default)
        );
        await _leader.Start();
        Assert.Null(_leader.Replicas.Find("t", 0));
    }

    [Fact]
    public async Task Verification_warns_that_an_unclean_election_may_take_an_empty_log()
    {
        await StartAsync(minIsr: 1);
        SetTopic("unclean.leader.election.enable", "true");
        Polling.Until(() =>
            _leader.Running.Core.Metadata.Driver.Publisher.Image.EndOffset
            >= _controller.Running.Core.Metadata.Driver.Publisher.Image.EndOffset
        );
        await StopBothAsync();
        Directory.Delete(_leader.At("data/t-0"), recursive: true);
        Assert.EndsWith("all replicas lose their records", Assert.Single(new DataCheck(_leader.Data).Run(default)).Start);
        await _leader.Start();
        Polling.Until(() => _leader.Replicas.Find("t", 0) is { View.LogEndOffset: 0 });
    }

    [Theory, InlineData("delete", 0), InlineData("compact", 0), InlineData("delete", 4)]
    public async Task Loss_is_found_without_markers(string policy, int segment)
    {
        await StartAsync(policy);
        await StopBothAsync();
        Damage(_leader, segment);
        DeleteMarkers(_leader);
        await StartBothAsync();
        AssertReplicas(All);
    }

    [Theory, InlineData(false), InlineData(true)]
    public async Task Replica_without_its_oldest_files_and_its_epochs_is_copied_again(bool isTiered)
    {
        await (isTiered ? StartTieredAsync() : StartAsync());
        await _leader.Stop();
        Damage(_leader, 0);
        DeleteMarkers(_leader);
        Array.ForEach([.. GetFiles(_leader, "*02.snapshot"), .. GetFiles(_leader, "leader-epoch-checkpoint")], File.Delete);
        if (isTiered)
        {
            SetTopic("local.retention.bytes", "1");
            Polling.Until(() => _follower.Replicas.Find("t", 0)!.View.FirstSegmentOffset == 8);
        }

        await _leader.Start();
        Polling.Until(() => Partition.Isr.Length == 2);
        Assert.Equal(0, _leader.Replicas.Find("t", 0)!.View.Epochs.Entries[0].StartOffset);
        Assert.Single(Directory.GetDirectories(_leader.Data, "*-stray"));
    }

    [Fact]
    public async Task Shared_gaps_without_markers_are_compared_once_and_need_no_copy()
    {
        await StartAsync();
        await StopBothAsync();
        foreach (var node in (TestNode[])[_leader, _follower])
        {
            Damage(node, 0);
            Damage(node, 4);
            DeleteMarkers(node);
        }

        await StartBothAsync();
        AssertReplicas("2 3 6 7 8");
        Assert.All(_nodes, node => Assert.Empty(Directory.GetDirectories(node.Data, "*-stray")));
        await StopBothAsync();
        await _leader.Start();
        Assert.False(_leader.Replicas.Find("t", 0)!.View.HasMissingRecords);
    }

    [Theory, InlineData(6, 6, 2), InlineData(2, 4, 4)]
    public async Task Compacted_replicas_with_different_gaps_keep_their_records(int leaderFirst, int leaderLast, int followerSegment)
    {
        const string Report = "no replica is complete";
        await StartAsync("compact");
        await StopBothAsync();
        var segment = GetFiles(_follower, $"{followerSegment:D20}.log").Single();
        var bytes = File.ReadAllBytes(segment);
        Damage(_leader, leaderFirst);
        Damage(_leader, leaderLast);
        Damage(_follower, followerSegment);
        await StartBothAsync();
        Polling.Until(() => Partition.Isr.Length == 2 || _leader.Log.Contains(Report, StringComparison.Ordinal));
        Assert.Contains(Report, _leader.Log);
        if (followerSegment < leaderFirst)
        {
            Polling.Until(() => _follower.Log.Contains("keeps its incomplete log", StringComparison.Ordinal));
        }

        await _follower.Stop();
        Assert.Empty(Directory.GetDirectories(_follower.Data, "*-stray"));
        File.WriteAllBytes(segment, bytes);
        await _follower.Start();
        Polling.Until(() => Partition.Leader == 2);
        AssertReplicas(All);
    }

    [Theory, InlineData(true), InlineData(false)]
    public async Task Operator_resolves_different_gaps_if_healing_is_disabled(bool trims)
    {
        _settings = ["barnabas.healing.enable=false"];
        await StartAsync();
        await StopBothAsync();
        Damage(_leader, 6);
        Damage(_follower, 0);
        Damage(_follower, 4);
        if (!trims)
        {
            Directory.Delete(_follower.At("data/t-0"), recursive: true);
        }

        await StartBothAsync();
        if (trims)
        {
            await using var admin = new Admin(new AdminOptions { BootstrapServers = Address });
            await admin.Topics.DeleteRecordsAsync(new Dictionary<TopicPartition, long> { [new("t", 0)] = 9 });
        }

        Polling.Until(() => Partition.Isr.Length == 2);
        Polling.Until(() => _follower.Replicas.Find("t", 0)?.View is { HasMissingRecords: false, LogEndOffset: 9 });
        Assert.Equal(trims ? 9 : 0, _follower.Replicas.Find("t", 0)!.View.LogStartOffset);
    }

    [Fact]
    public async Task Leader_accepts_the_loss_of_uploaded_segments_without_its_followers()
    {
        await StartTieredAsync();
        Polling.Until(() =>
            _leader.Replicas.Find("t", 0) is { } replica && PartitionReader.FindRemote(replica)?.FindUploadedEnd(replica.View) >= 2
        );
        await StopBothAsync();
        Damage(_leader, 0);
        await _leader.Start();
        Polling.Until(() => _leader.Replicas.Find("t", 0) is { View: { HasMissingRecords: false, LogStartOffset: 0 } });
    }

    [Theory, InlineData(false), InlineData(true)]
    public async Task Coordinator_loads_its_groups_after_the_gap_is_resolved(bool isShared)
    {
        _topic = "__consumer_offsets";
        await CreateAsync("compact", minIsr: 2);
        _controller.CreateTopic("t", 30);
        Polling.Until(() => _nodes.All(node => node.Running.Core.Metadata.Driver.Publisher.Image.Topics.Find("t") is not null));
        await using var admin = new Admin(new AdminOptions { BootstrapServers = Address });
        for (var i = 0; i < 30; i++)
        {
            await admin.Groups.SetOffsetsAsync("g", new Dictionary<TopicPartition, GroupOffset> { [new("t", i)] = new(i) });
        }

        await StopBothAsync();
        Array.ForEach<TestNode>(isShared ? [_leader, _follower] : [_leader], node => Damage(node, 0));
        var lost = isShared ? int.Parse(Path.GetFileNameWithoutExtension(GetFiles(_leader, "*.log")[0])) : 0;
        await StartBothAsync();
        Assert.Equal(30 - lost, (await admin.Groups.GetOffsetsAsync("g")).Count);
        Polling.Until(() => Partition.Isr.Length == 2);
    }

    [Fact]
    public async Task New_copies_together_stay_above_the_disk_reserve()
    {
        await StartAsync("compact");
        _topic = "u";
        CreateTopic("compact", minIsr: 2);
        await ProduceAsync();
        await _leader.Stop();
        Damage(_leader, 0);
        _topic = "t";
        Damage(_leader, 0);

        // Each copy needs about 4,200 bytes.
        var spareBytes = 6000;
        LimitSpace(() => spareBytes - (4200 * CountStrays()));
        await _leader.Start();
        Polling.Until(() => CountStrays() >= (HasNoSpace ? 1 : 2));
        Assert.Equal(1, CountStrays());

        // The first copy may have reached the reserve, after which the directory needs much more free space to accept writes again.
        spareBytes = 10_000_000;
        Polling.Until(() => CountStrays() == 2);
        AssertReplicas(All);
        Polling.Until(() => _leader.Running.Core.Broker!.Logs.Directories.All[0].PendingCopyBytes == 0);

        int CountStrays() => Directory.GetDirectories(_leader.Data, "*-stray").Length;
    }

    [Fact]
    public async Task Repair_needs_no_space_for_missing_records_that_the_leader_has_deleted()
    {
        await StartAsync(minIsr: 1);
        await _leader.Stop();
        Array.ForEach([0, 2, 4], segment => Damage(_leader, segment));
        DeleteMarkers(_leader);
        await using var admin = new Admin(new AdminOptions { BootstrapServers = Address });
        await admin.Topics.DeleteRecordsAsync(new Dictionary<TopicPartition, long> { [new("t", 0)] = 4 });

        // The two missing records that remain need about 950 bytes, and all six would need 2,800.
        LimitSpace(() => 1500);
        await _leader.Start();
        Polling.Until(() => _leader.Log.Contains("t-0 is repaired", StringComparison.Ordinal) || HasNoSpace);
        Assert.False(HasNoSpace);
    }

    [Fact]
    public async Task Segments_that_were_deleted_to_free_space_are_restored_only_if_all_fit()
    {
        await StartAsync(minIsr: 1);
        await _leader.Stop();
        Array.ForEach([0, 2, 4], segment => Damage(_leader, segment));

        // The repair must wait for the first measurement of the free space.
        LimitSpace(() =>
        {
            Thread.Sleep(1000);
            return 1500;
        });
        await _leader.Start();
        Polling.Until(() => _leader.Log.Contains("t-0 is repaired", StringComparison.Ordinal) || HasNoSpace);
        Assert.Equal(2, GetFiles(_leader, "*.log").Length);
    }

    [Fact]
    public async Task Replica_outside_the_ISR_keeps_its_log_until_the_controller_has_fenced_pending_proposals()
    {
        await StartAsync("compact", minIsr: 1);
        await _leader.Stop();
        Damage(_leader, 4);
        var spareBytes = 500L;
        LimitSpace(() => Volatile.Read(ref spareBytes));
        await _leader.Start();
        Polling.Until(() => HasNoSpace);

        await _controller.Stop();
        Volatile.Write(ref spareBytes, 1L << 30);
        Polling.Until(() =>
            _leader.Replicas.Find("t", 0) is not { IsIncomplete: true } replica
            || (replica.RepairOutlook == RepairOutlook.NeedsCopy && replica.Shard.Health.FreeSpace.Has(1 << 20))
        );

        // The replica decides five times a second.
        await Task.Delay(1000);
        Assert.Empty(Directory.GetDirectories(_leader.Data, "*-stray"));

        await _controller.Start();
        AssertReplicas(All);
        Assert.Single(Directory.GetDirectories(_leader.Data, "*-stray"));
    }

    [Fact]
    public async Task Late_fetch_of_the_discarded_log_does_not_admit_an_unfinished_copy_to_the_ISR()
    {
        _settings = ["replica.fetch.max.bytes=1"];
        await StartAsync("compact", minIsr: 1);
        SetTopic("follower.replication.throttled.replicas", "*");
        await _leader.Stop();
        Damage(_leader, 4);
        var hasSpace = false;
        LimitSpace(() => Volatile.Read(ref hasSpace) ? 1L << 30 : 500);
        await _leader.Start();
        Polling.Until(() => HasNoSpace);

        // The copy stops within the quota's first burst.
        _leader.Set(4, "3", "follower.replication.throttled.rate", "1", waitsForReplicas: false);
        Volatile.Write(ref hasSpace, true);
        Polling.Until(() => _leader.Replicas.Find("t", 0) is { IsIncomplete: false });
        AwaitDirectoryReports();

        var (leader, epoch) = (_follower.Replicas.Find("t", 0)!, Image.Brokers.Find(3)!.Epoch);
        var proposal = new AlterPartitionRequest.PartitionData
        {
            LeaderEpoch = Partition.LeaderEpoch,
            PartitionEpoch = Partition.PartitionEpoch,
            NewIsrWithEpochs = [new() { BrokerId = 2 }, new() { BrokerId = 3, BrokerEpoch = epoch }],
        };
        using (var client = new WireClient(_port))
        {
            var request = new AlterPartitionRequest
            {
                BrokerId = 2,
                BrokerEpoch = Image.Brokers.Find(2)!.Epoch,
                Topics = [new() { TopicId = leader.TopicId, Partitions = [proposal] }],
            };
            Assert.Equal(ErrorCode.IneligibleReplica, client.Call<AlterPartitionResponse>(request, 3).Topics[0].Partitions[0].ErrorCode);
        }

        _leader.Set(4, "3", "follower.replication.throttled.rate", "1000000000", waitsForReplicas: false);
        AssertReplicas(All);
    }

    [Fact]
    public async Task Stale_checkpoint_does_not_commit_a_batch_with_a_doubtful_base_offset()
    {
        await StartAsync("compact", minIsr: 1);
        await StopBothAsync();
        using (var file = File.OpenWrite(GetFiles(_follower, $"{8:D20}.log").Single()))
        {
            file.Position = 7;
            file.WriteByte(30);
        }

        SimulateCrash(_follower);
        File.WriteAllText(_follower.At("data/replication-offset-checkpoint"), "0\n1\nt 0 25\n");
        await _follower.Start();
        Polling.Until(() => _follower.Replicas.Find("t", 0) is not null);
        Assert.Equal(8, _follower.Replicas.Find("t", 0)!.View.HighWatermark);
        await _leader.Start();
        AssertReplicas(All);
    }

    [Fact]
    public async Task Late_fetch_of_a_discarded_log_is_fenced()
    {
        await StartAsync("compact", minIsr: 1);
        var late = PartitionServer.Fetch(0, (0, 9));
        late.ReplicaState = new() { ReplicaId = 2, ReplicaEpoch = Image.Brokers.Find(2)!.Epoch };
        late.Topics[0].TopicId = Image.Topics.Find("t")!.Id;
        late.Topics[0].Partitions[0].CurrentLeaderEpoch = Partition.LeaderEpoch;
        using var client = _leader.Connect();
        Assert.Equal(ErrorCode.None, client.Call<FetchResponse>(late, 16).Responses[0].Partitions[0].ErrorCode);
        using (var file = File.Open(GetFiles(_follower, $"{2:D20}.log").Single(), FileMode.Open, FileAccess.Write, FileShare.ReadWrite))
        {
            file.Position = 100;
            file.WriteByte(0xFF);
        }

        _follower.Replicas.Find("t", 0)!.Suspect(2);
        Polling.Until(() => Directory.GetDirectories(_follower.Data, "*-stray").Length == 1);
        AssertReplicas(All);
        Assert.Equal(ErrorCode.FencedLeaderEpoch, client.Call<FetchResponse>(late, 16).Responses[0].Partitions[0].ErrorCode);
    }

    /// <summary>The discarded log may have keys whose tombstones the other replicas have removed since.</summary>
    [Theory, InlineData(1, false), InlineData(1, true), InlineData(2, false), InlineData(2, true)]
    public async Task Discarded_log_is_not_restored_in_place_of_its_removed_copy(int minIsr, bool losesCheckpoints)
    {
        await StartAsync("compact", minIsr);
        await _follower.Stop();
        Damage(_follower, 4);
        await _follower.Start();
        AssertReplicas(All);
        await _follower.Stop();
        var stray = Assert.Single(Directory.GetDirectories(_follower.Data, "*-stray"));
        Directory.Delete(_follower.At("data/t-0"), recursive: true);
        if (losesCheckpoints)
        {
            SimulateCrash(_follower);
        }

        await _follower.Start();
        AssertReplicas(All);
        Assert.Equal([stray], Directory.GetDirectories(_follower.Data, "*-stray"));
    }

    [Fact]
    public async Task Log_is_copied_only_once_the_metadata_version_has_directories()
    {
        _metadataVersion = 14;
        await StartAsync("compact", minIsr: 1);
        await _leader.Stop();
        Damage(_leader, 4);
        await _leader.Start();
        Polling.Until(() => _leader.Running.Core.Broker!.Repair.Damage.Any(damage => damage.State == RepairState.OldMetadataVersion));
        Assert.Empty(Directory.GetDirectories(_leader.Data, "*-stray"));

        RaiseMetadataVersion(17);
        await _leader.Stop();
        await _leader.Start();
        AssertReplicas(All);
        Assert.Single(Directory.GetDirectories(_leader.Data, "*-stray"));
    }

    [Fact]
    public async Task Replicas_stay_online_when_a_raised_metadata_version_starts_to_record_their_directories()
    {
        _metadataVersion = 14;
        await CreateAsync("delete", minIsr: 2);
        RaiseMetadataVersion(17);
        _topic = "later";
        CreateTopic("delete", minIsr: 2);
        Polling.Until(() => Partition.Directories.All(id => !id.IsReserved));
        Assert.Equal((3, 2), (Partition.Leader, Partition.Isr.Length));
    }

    [Fact]
    public async Task Directory_changes_are_rejected_below_the_metadata_version_that_records_them()
    {
        _metadataVersion = 14;
        await StartAsync();
        await _leader.Stop();
        _leader.SetDirectories("data", "other");
        await _leader.Start();
        await using var admin = new Admin(new AdminOptions { BootstrapServers = Address });
        await admin.Replicas.MoveToLogDirAsync(3, _leader.Data, [new("t", 0)]);
        var error = await Assert.ThrowsAsync<AdminException>(() => admin.Replicas.MoveToLogDirAsync(3, _leader.At("other"), [new("t", 0)]));
        Assert.Contains("needs metadata.version 3.7-IV2", error.Message, StringComparison.Ordinal);

        using var client = new WireClient(_port);
        var request = new AssignReplicasToDirsRequest { BrokerId = 3, BrokerEpoch = Image.Brokers.Find(3)!.Epoch };
        Assert.Equal(ErrorCode.UnsupportedVersion, client.Call<AssignReplicasToDirsResponse>(request, 0).ErrorCode);
    }

    [Fact]
    public async Task Complete_replica_rejoins_after_a_late_resignation()
    {
        await StartAsync(minIsr: 1);
        var (directory, epoch) = (Partition.GetDirectory(2), Partition.PartitionEpoch);
        var replica = _follower.Replicas.Find("t", 0)!;
        var replicas = _follower.Running.Core.Broker!.Logs.Replicas;
        replicas.Post(() =>
        {
            replicas.Assignments.AddOffline(replica.TopicId, 0, directory, DirectoryIds.Outdated);
            replicas.Assignments.Flush();
        });
        Polling.Until(() => Partition is { Isr.Length: 2 } now && now.PartitionEpoch > epoch && now.GetDirectory(2) == directory);
    }

    [Fact]
    public async Task Whole_copy_stays_in_the_directory_whose_space_it_has_checked()
    {
        await StartAsync("compact");
        await _leader.Stop();
        Damage(_leader, 4);

        // The other directory is empty, and would receive a new replica.
        _leader.SetDirectories("empty", "data");
        _leader.Settings.Add($"metadata.log.dir={_leader.Data}");
        await _leader.Start();
        Polling.Until(() => Directory.GetDirectories(_leader.Data, "*-stray").Length == 1 && Partition.Isr.Length == 2);
        Assert.Empty(Directory.GetDirectories(_leader.At("empty"), "t-0*"));
    }

    [Fact]
    public async Task Incomplete_replica_resigns_again_after_an_unclean_election()
    {
        await StartAsync(minIsr: 1);
        await StopBothAsync();
        Damage(_leader, 4);
        LimitSpace(() => 500);
        await StartBothAsync();
        Polling.Until(() => Partition.Leader == 2);
        await _follower.Stop();
        await using var admin = new Admin(new AdminOptions { BootstrapServers = Address });
        await admin.Replicas.ElectUncleanLeadersAsync([new("t", 0)]);
        Polling.Until(() => Partition.Leader == 3);

        await _follower.Start();
        Polling.Until(() => Partition.Leader == 2);
    }

    [Theory, InlineData(0), InlineData(4)]
    public async Task Follower_rejoins_if_its_missing_records_are_only_in_tiered_storage(int segment)
    {
        await StartTieredAsync();
        await _leader.Stop();
        Damage(_leader, segment);
        SetTopic("local.retention.bytes", "1");
        Polling.Until(() => _follower.Replicas.Find("t", 0)!.View.FirstSegmentOffset == 8);

        await _leader.Start();
        Polling.Until(() => Partition.Isr.Length == 2);
        Assert.Equal(0, _leader.Replicas.Find("t", 0)!.View.LogStartOffset);
        Assert.Empty(Directory.GetDirectories(_leader.Data, "*-stray"));
    }

    [Fact]
    public async Task Corrupt_segment_is_repaired_from_tiered_storage_while_no_peer_runs()
    {
        await StartTieredAsync();
        await StopBothAsync();
        var path = GetFiles(_leader, $"{2:D20}.log").Single();
        var original = File.ReadAllBytes(path);
        File.WriteAllBytes(path, [.. original[..100], (byte)~original[100], .. original[101..]]);
        await _leader.Start();
        using var client = _leader.Connect();
        Polling.Until(() =>
            client.Call<FetchResponse>(PartitionServer.Fetch(0, (0, 2)), 12).Responses[0].Partitions[0].Records?.Length > 0
        );
        Polling.Until(() => _leader.Log.Contains("t-0 is repaired", StringComparison.Ordinal));
        Assert.Equal(original, File.ReadAllBytes(path));
    }

    private static void SimulateCrash(TestNode node) =>
        Array.ForEach([".kafka_cleanshutdown", "recovery-point-offset-checkpoint", "replication-offset-checkpoint"], name =>
            File.Delete(node.At($"data/{name}"))
        );

    private async Task StartTieredAsync()
    {
        _settings =
        [
            "remote.log.storage.system.enable=true",
            $"rsm.config.storage.root={_store.Path}",
            "remote.log.manager.task.interval.ms=100",
            "rlmm.config.remote.log.metadata.topic.num.partitions=1",
        ];
        await StartAsync(minIsr: 1);
        SetTopic("remote.storage.enable", "true");
        Polling.Until(() => Directory.GetFiles(_store.Path, "*.log", SearchOption.AllDirectories).Length >= 4);
    }

    private void DeleteMarkers(TestNode node) => Array.ForEach(GetFiles(node, "*.deleted"), File.Delete);

    private void SetTopic(string key, string value) => _controller.Set(2, _topic, key, value, waitsForReplicas: false);

    private void LimitSpace(Func<long> getSpareBytes)
    {
        const long ReserveBytes = 10_000_000;
        _leader.Settings.Add($"barnabas.disk.reserve.bytes={ReserveBytes}");
        _leader.Disk = new FaultyDisk(_leader.Disk) { Free = _ => ReserveBytes + getSpareBytes() };
    }

    private string[] GetFiles(TestNode node, string pattern) => [.. Directory.GetFiles(node.At($"data/{_topic}-0"), pattern).Order()];

    private void Damage(TestNode node, int segment, int keptPercent = 0, bool hasCrashed = false)
    {
        if (keptPercent == 0)
        {
            Array.ForEach(GetFiles(node, $"{segment:D20}.*"), File.Delete);
        }
        else
        {
            using var file = File.OpenWrite(GetFiles(node, $"{segment:D20}.log").Single());
            file.SetLength(file.Length * keptPercent / 100);
        }

        if (hasCrashed)
        {
            SimulateCrash(node);
        }
    }

    private void AssertReplicas(string expected)
    {
        Polling.Until(() => Partition.Isr.Length == 2);
        foreach (var node in (TestNode[])[_leader, _follower])
        {
            Polling.Until(() => node.Replicas.Find("t", 0) is { IsIncomplete: false, View.LogEndOffset: 9 });
            Polling.Until(() =>
                !node.Running.Core.Broker!.Repair.Damage.Any() && GetFiles(node, "*.cleaned").Length + GetFiles(node, "*.swap").Length == 0
            );
            var values = GetFiles(node, "*.log").SelectMany(file => PartitionServer.Values(File.ReadAllBytes(file)));
            Assert.Equal(expected, string.Join(' ', values.Select(value => value.Trim())));
            Assert.Equal(expected[0] - '0', node.Replicas.Find("t", 0)!.View.LogStartOffset);
        }
    }

    private async Task StopBothAsync()
    {
        await _follower.Stop();
        await _leader.Stop();
    }

    private async Task StartBothAsync()
    {
        await _leader.Start();
        await _follower.Start();
    }

    private async Task StartAsync(string policy = "delete", int minIsr = 2)
    {
        await CreateAsync(policy, minIsr);
        await ProduceAsync();
    }

    private async Task ProduceAsync(string values = All)
    {
        await using var producer = new Producer<string, string>(new ProducerOptions { BootstrapServers = Address, LingerMs = 0 });
        foreach (var value in values.Split(' '))
        {
            await producer.SendAsync(new ProduceRecord<string, string>(_topic, value, value.PadRight(400)));
        }
    }

    private async Task CreateAsync(string policy, int minIsr)
    {
        _controller = TestNode.With(
            ["data"],
            $"listeners=PLAINTEXT://127.0.0.1:0,CONTROLLER://127.0.0.1:{_port}",
            "offsets.topic.num.partitions=1"
        );
        _controller.OpensController = true;
        _controller.Settings.AddRange(_settings);
        _nodes.Push(_controller);
        if (_metadataVersion is { } level)
        {
            Format(level);
        }

        await _controller.Start();
        (_follower, _leader) = (await JoinAsync(2), await JoinAsync(3));
        CreateTopic(policy, minIsr);
    }

    private void Format(short metadataVersion)
    {
        var config = BrokerConfig.FromSettings(
            KeyValuePair.Create("log.dirs", _controller.Data),
            KeyValuePair.Create("listeners", $"PLAINTEXT://127.0.0.1:0,CONTROLLER://127.0.0.1:{_port}")
        );
        StorageFormatter.Run(config, _controller.Data, $"{StorageFormatter.NewId()}", [StorageFormatter.CreateStandaloneVoter(config)]);
        SnapshotWriter.WriteFile(
            _controller.Disk,
            _controller.Data,
            "bootstrap.checkpoint",
            SnapshotId.Bootstrap,
            new SnapshotHead(1, 0, VoterSet.Empty),
            [ImageRecords.CreateFeatureLevel(MetadataVersion.FeatureName, metadataVersion)]
        );
    }

    // The controller receives a broker's reports in order.
    private void AwaitDirectoryReports()
    {
        CreateTopic("delete", minIsr: 1, name: "last");
        var (replicas, topicId) = (_leader.Running.Core.Broker!.Logs.Replicas, Image.Topics.Find("last")!.Id);
        replicas.Post(() =>
        {
            replicas.Assignments.AddOffline(topicId, 0, assigned: default, DirectoryIds.Lost);
            replicas.Assignments.Flush();
        });
        Polling.Until(() => Image.Topics.Find(topicId)!.Partitions[0].GetDirectory(3) == DirectoryIds.Lost);
    }

    private void RaiseMetadataVersion(short level)
    {
        using var client = _controller.Connect();
        var request = new UpdateFeaturesRequest
        {
            TimeoutMs = 30_000,
            FeatureUpdates = [new() { Feature = MetadataVersion.FeatureName, MaxVersionLevel = level }],
        };
        Assert.Equal(ErrorCode.None, client.Call<UpdateFeaturesResponse>(request, 2).ErrorCode);
    }

    private void CreateTopic(string policy, int minIsr, string? name = null)
    {
        var topic = new CreateTopicsRequest.CreatableTopic
        {
            Name = name ?? _topic,
            NumPartitions = -1,
            ReplicationFactor = -1,
            Assignments = [new() { BrokerIds = [3, 2] }],
            Configs =
            [
                new() { Name = "min.insync.replicas", Value = $"{minIsr}" },
                new() { Name = "cleanup.policy", Value = policy },
                new() { Name = "internal.segment.bytes", Value = "1024" },
            ],
        };
        using var client = _leader.Connect();
        Assert.Equal(
            ErrorCode.None,
            client.Call<CreateTopicsResponse>(new CreateTopicsRequest { Topics = [topic] }, 7).Topics[0].ErrorCode
        );
    }

    private async Task<TestNode> JoinAsync(int id)
    {
        var node = TestNode.With(
            ["data"],
            "process.roles=broker",
            $"node.id={id}",
            $"listeners=PLAINTEXT://127.0.0.1:{Ports.Take()}",
            $"controller.quorum.bootstrap.servers=127.0.0.1:{_port}",
            "offsets.topic.num.partitions=1",
            "barnabas.log.journal=off",
            "replica.fetch.backoff.ms=50",
            "replica.fetch.wait.max.ms=50",
            "broker.heartbeat.interval.ms=100"
        );
        node.Settings.AddRange(_settings);
        _nodes.Push(node);
        await node.Start();
        return node;
    }
}
