using Barnabas.Base;
using Barnabas.Base.Seams;
using Barnabas.Log.Recovery;
using Barnabas.Log.Segments;
using Barnabas.Messages;
using Barnabas.Protocol.Records;
using Barnabas.Shared;
using Barnabas.Simulation.Faults;

namespace Barnabas.Simulation.Healing;

/// <summary>Tests that damaged replicas are found and repaired without an operator.</summary>
[Trait("Category", "Slow")]
public sealed class RepairTests
{
    private const string ScrubRate = "barnabas.log.scrub.bytes.per.second";

    [Theory]
    [
        InlineData(12, SegmentFiles.Payload),
        InlineData(10, RecordBatchHeader.MagicAt),
        InlineData(14, 7),
        InlineData(12, 2),
        InlineData(12, 10)
    ]
    public void Consumer_of_a_corrupt_leader_receives_every_record_intact(int offset, int at)
    {
        var cluster = new DamagedCluster();
        var original = cluster.GetFiles(1).Bytes;
        cluster.GetFiles(1).Flip(offset, at, bit: 1);
        Assert.Equal(original, cluster.Consume());
        cluster.AssertRepaired(original);
        Assert.Equal(0, cluster.CountStrays(1));
        Assert.True(cluster.HasWarned(1, $"the records from {offset} to {offset} are corrupt"));
    }

    [Theory, InlineData(0), InlineData(4)]
    public void Cold_read_does_not_skip_records_after_a_raised_base_offset(int bit)
    {
        var cluster = new DamagedCluster();
        var original = cluster.GetFiles(1).Bytes;
        cluster.GetFiles(1).Flip(14, at: 7, bit);
        Assert.Equal(original, cluster.Consume());
    }

    [Theory, InlineData(0), InlineData(7)]
    public void Raised_base_offset_of_the_last_batch_is_corrected_at_startup(int laterRecords)
    {
        var cluster = new DamagedCluster();
        var original = cluster.GetFiles(1).Bytes;
        cluster.WhileStopped([3], () =>
        {
            cluster.GetFiles(3).Flip(41, at: 7, bit: 1);
            cluster.Write(laterRecords);
        });
        cluster.Write(7);
        cluster.AssertRepaired(original);
    }

    [Theory, InlineData(1, 1, 7), InlineData(3, 1, 7), InlineData(3, 1, 0), InlineData(1, 4, 0)]
    public void Follower_fetches_its_last_batch_again_if_its_base_offset_is_raised_after_a_crash(int id, int bit, int laterRecords)
    {
        var cluster = new DamagedCluster();
        var original = cluster.GetFiles(1).Bytes;
        cluster[id].Stop(isClean: false);
        cluster.GetFiles(id).Flip(41, at: 7, bit);
        cluster.Write(laterRecords);
        cluster.World.OpenAll();
        cluster.Write(7);
        cluster.AssertRepaired(original);
    }

    [Fact]
    public void Trim_releases_the_followers_of_a_leader_whose_corrupt_batch_is_the_only_copy()
    {
        var cluster = new DamagedCluster(replicas: 2);
        cluster.SetConfig(resourceType: 2, "t", "min.insync.replicas", "1");
        cluster.WhileStopped([2], () =>
        {
            cluster.Write(7);
            cluster.World.RunFor(6000);
            cluster.SetConfig(resourceType: 2, "t", "min.insync.replicas", "2");
            cluster.Write(1, acks: 1);
            cluster[1].Stop(isClean: true);
            cluster.GetFiles(1).Flip(43);
        });
        cluster.World.RunFor(20_000);
        Assert.Equal([1], cluster.Partition.Isr);

        var request = new DeleteRecordsRequest { TimeoutMs = 900, Topics = [new() { Name = "t", Partitions = [new() { Offset = 44 }] }] };
        Assert.NotEqual(
            ErrorCode.NotLeaderOrFollower,
            cluster.World.Call<DeleteRecordsResponse>(cluster[1], request)!.Topics[0].Partitions[0].ErrorCode
        );
        cluster.World.Require(() => cluster.Partition.Isr.Length == 2, "the follower is in sync");
        cluster.Write(1);
    }

    [Fact]
    public void Timestamp_lookup_waits_for_a_repair()
    {
        var cluster = new DamagedCluster(replicas: 2);
        cluster[2].Stop(isClean: true);
        cluster.GetFiles(1).Flip(0);
        cluster[1].Disk.EvictAll();
        cluster.Fetch(0);
        var request = new ListOffsetsRequest { ReplicaId = -1, Topics = [new() { Name = "t", Partitions = [new() { Timestamp = 0 }] }] };
        Assert.Equal(
            ErrorCode.KafkaStorageError,
            cluster.World.Call<ListOffsetsResponse>(cluster[1], request)!.Topics[0].Partitions[0].ErrorCode
        );
    }

    [Fact]
    public void One_failed_read_marks_nothing()
    {
        var (cluster, failures) = (new DamagedCluster(), 1);
        cluster.WhileStopped([3], () =>
            cluster[3].Disk.OnUncachedRead = _ =>
                failures = failures > 0 && failures-- > 0 ? throw new IOException("Input/output error") : 0
        );
        cluster.World.RunFor(30_000);
        Assert.Equal((0, false), (failures, cluster.HasWarned(3, "damaged")));
    }

    [Fact]
    public void Corrupt_segments_before_missing_ones_are_repaired()
    {
        var cluster = new DamagedCluster(replicas: 2);
        var original = cluster.GetFiles(1).Bytes;
        cluster.WhileStopped([1, 2], () =>
        {
            cluster.GetFiles(1).Flip(10, RecordBatchHeader.MagicAt, bit: 5);
            cluster.GetFiles(1).Delete(15);
            cluster.GetFiles(2).Flip(25, RecordBatchHeader.MagicAt, bit: 5);
            cluster.GetFiles(2).Delete(30);
        });
        cluster.AssertRepaired(original);
    }

    [Theory, InlineData(1UL), InlineData(2UL), InlineData(3UL)]
    public void Two_corrupt_compacted_replicas_copy_one_after_the_other(ulong seed)
    {
        var cluster = new DamagedCluster(seed, policy: "compact", settings: ("log.cleaner.enable", "false"));
        var original = cluster.GetFiles(1).Bytes;
        cluster.GetFiles(1).Flip(12);
        cluster.GetFiles(2).Flip(32);
        cluster[1].Disk.EvictAll();
        cluster.Fetch(12);
        cluster.World.RunFor(30_000, () => cluster.Partition.Isr.Length < 2);
        Assert.Equal(3, cluster.Partition.Isr.Length);
        cluster.AssertRepaired(original);
    }

    [Theory, InlineData(1), InlineData(2), InlineData(3), InlineData(0)]
    public void Copy_continues_after_a_crash_or_a_pause_of_healing(int victim)
    {
        foreach (var delayMs in (int[])[0, 205, 410])
        {
            var cluster = new DamagedCluster(policy: "compact", settings: ("log.cleaner.enable", "false"));
            var original = cluster.GetFiles(1).Bytes;
            cluster.GetFiles(1).Flip(12);
            cluster[1].Disk.EvictAll();
            cluster.Fetch(12);
            cluster.World.Require(() => cluster.HasWarned(1, "copies the whole log"), "the copy is requested");
            cluster.World.RunFor(delayMs);
            cluster.SetHealing(victim != 0);
            cluster.World.Hosts.ElementAtOrDefault(victim - 1)?.Stop(isClean: false);
            cluster.World.RunFor(15_000);
            cluster.World.OpenAll();
            cluster.SetHealing(true);
            cluster.AssertRepaired(original);
        }
    }

    [Theory, InlineData(12), InlineData(40), ConfigKey("barnabas.log.scrub.bytes.per.second")]
    public void Scrubber_repairs_a_follower_in_the_ISR_and_rewrites_only_that_segment(int offset)
    {
        var cluster = new DamagedCluster(settings: (ScrubRate, "1000000"));
        var original = cluster.GetFiles(1).Bytes;
        cluster.WhileStopped([3], () => cluster.GetFiles(3).Flip(offset));
        cluster.World.Require(() => cluster.Partition.Isr.Length == 3, "the follower is in sync");
        var epoch = cluster.Partition.PartitionEpoch;
        cluster.AssertRepaired(original);
        cluster.World.RunFor(2000);
        Assert.Equal(epoch, cluster.Partition.PartitionEpoch);
        Assert.True(cluster.HasWarned(3, "t-0 is repaired"));
        var note = Assert.Single(cluster[3].Node!.Broker.Conditions.Describe().Conditions, each => each.Topic == "t");
        Assert.Equal($"the replica of t-0 on broker 3 was damaged: the records from {offset} to {offset} were corrupt", note.Cause);
        Assert.EndsWith($"{offset / 5 * 5}.log.deleted", Assert.Single(cluster.GetFiles(3).List(".log.deleted")));
    }

    [Fact]
    public void Scrubber_reads_nothing_if_it_is_disabled()
    {
        var cluster = new DamagedCluster(settings: (ScrubRate, "0"));
        cluster.WhileStopped([3], () => cluster.GetFiles(3).Flip(12));
        cluster.World.RunFor(30_000);
        Assert.False(cluster.IsDamaged(3) || cluster.HasWarned(3, "damaged"));
    }

    [Fact]
    public void Scrubber_keeps_its_rate_and_continues_after_a_restart()
    {
        // Each segment is charged at least 16 KiB, and so takes 16 seconds.
        var cluster = new DamagedCluster(settings: (ScrubRate, "1024"));
        var read = new List<string>();
        cluster[3].Disk.OnUncachedRead = read.Add;
        cluster.World.RunFor(70_000);
        Assert.Equal(cluster.GetFiles(3).Paths[..4], read);
        cluster.WhileStopped([3], read.Clear);
        cluster.World.Require(() => read.Count > 0, "the scrubber continues");
        Assert.Equal(cluster.GetFiles(3).Paths[3], read[0]);
    }

    [Fact]
    public void Unreadable_segment_is_replaced_and_its_directory_stays_online()
    {
        var cluster = new DamagedCluster();
        var (original, path) = (cluster.GetFiles(1).Bytes, cluster.GetFiles(3).Paths[2]);
        cluster.WhileStopped([3], () => { });
        var failures = 6;
        cluster[3].Disk.OnUncachedRead = read => _ = read == path && failures-- > 0 ? throw new IOException("Input/output error") : 0;
        cluster.World.Require(() => cluster.HasWarned(3, "t-0 is repaired"), "the segment is replaced");
        cluster.AssertRepaired(original);
        Assert.Empty(cluster[3].Exits);
    }

    [Theory, InlineData(11, 12, 13), InlineData(1, 22, 40)]
    public void Three_replicas_with_damage_in_three_places_end_intact(int first, int second, int third)
    {
        var cluster = new DamagedCluster();
        var original = cluster.GetFiles(1).Bytes;
        cluster.WhileStopped([1, 2, 3], () =>
        {
            cluster.GetFiles(1).Flip(first);
            cluster.GetFiles(2).Flip(second);
            cluster.GetFiles(3).Flip(third);
        });
        cluster.AssertRepaired(original);
        Assert.All([1, 2, 3], id => Assert.Equal(0, cluster.CountStrays(id)));
    }

    [Fact]
    public void Three_replicas_that_lack_different_segments_end_intact()
    {
        var cluster = new DamagedCluster();
        var original = cluster.GetFiles(1).Bytes;
        cluster.WhileStopped([1, 2, 3], () =>
        {
            cluster.GetFiles(1).Delete(0);
            cluster.GetFiles(1).Delete(5);
            cluster.GetFiles(2).Shorten(17);
            cluster.GetFiles(3).Delete(25);
        });
        cluster.AssertRepaired(original);
        Assert.All([1, 2, 3], id => Assert.Equal(0, cluster.CountStrays(id)));
        cluster.WhileStopped([1, 2, 3], () => { });
        Assert.All([1, 2, 3], id => Assert.False(cluster.IsDamaged(id) || cluster.HasWarned(id, "lacks")));
    }

    [Fact]
    public void Follower_that_rejects_a_cached_batch_makes_the_leader_repair_it()
    {
        var cluster = new DamagedCluster();
        var original = cluster.GetFiles(1).Bytes;
        cluster[3].Stop(isClean: true);
        cluster[3].Disk.DeleteDirectory("/sim/data/t-0");
        cluster.GetFiles(1).Flip(40);

        // The leader would otherwise send its intact copy of the latest writes.
        Array.ForEach(cluster.GetReplica(1)!.View.Segments, segment => segment.Lease.ForgetWrites());
        cluster.World.OpenAll();
        cluster.AssertRepaired(original);
        Assert.True(cluster.HasWarned(3, "broker 1 has sent a corrupt batch"));
    }

    [Fact]
    public void Corruption_of_all_replicas_changes_nothing_and_is_reported()
    {
        var cluster = new DamagedCluster();
        Array.ForEach([1, 2, 3], id => cluster.GetFiles(id).Flip(12));
        var damaged = cluster.GetFiles(1).Bytes;
        cluster[1].Disk.EvictAll();
        Assert.Equal(ErrorCode.KafkaStorageError, cluster.Fetch(12).Error);
        cluster.World.RunFor(15_000);
        var before = cluster.Partition;
        cluster.World.RunFor(40_000);
        Assert.Same(before, cluster.Partition);
        Assert.Equal((3, ErrorCode.CorruptMessage, ErrorCode.None), (before.Isr.Length, cluster.Fetch(12).Error, cluster.Fetch(13).Error));
        Assert.All([1, 2, 3], id => Assert.Equal(damaged, cluster.GetFiles(id).Bytes));
        Assert.All([1, 2, 3], id => Assert.True(cluster.HasWarned(id, "12 to 12 are corrupt. To repair it, follow")));
        var condition = Assert.Single(cluster[2].Node!.Broker.Conditions.Describe().Conditions, each => each.Topic == "t");
        Assert.Equal((-1, "none, because no reachable replica was intact"), (condition.EndedMs, condition.Action));
        cluster.Write(1);
    }

    [Fact]
    public void Report_of_a_damaged_replica_ends_with_the_replica()
    {
        var cluster = new DamagedCluster(replicas: 1);
        var replica = cluster.GetReplica(1)!;
        cluster.GetFiles(1).Flip(12);
        cluster[1].Disk.EvictAll();
        cluster.Fetch(12);
        cluster.World.RunFor(20_000);
        Assert.True(IsReported());

        // The repair notices the end only in its next attempt.
        cluster.World.Call<DeleteTopicsResponse>(cluster[2], new DeleteTopicsRequest { TimeoutMs = 900, Topics = [new() { Name = "t" }] });
        cluster.World.Require(() => replica.HasEnded, "the replica is removed");
        Assert.False(IsReported());

        bool IsReported() => cluster[1].Node!.Broker.Conditions.Describe().Conditions.Exists(each => each is { Topic: "t", EndedMs: -1 });
    }

    [Fact]
    public void Known_corruption_is_found_again_after_a_restart()
    {
        var cluster = new DamagedCluster(replicas: 2, settings: (ScrubRate, "0"));
        var original = cluster.GetFiles(1).Bytes;
        cluster[2].Stop(isClean: true);
        cluster.GetFiles(1).Flip(12);
        cluster[1].Disk.EvictAll();
        Assert.Equal(ErrorCode.KafkaStorageError, cluster.Fetch(12).Error);
        cluster.World.RunFor(1000);
        cluster[1].Stop(isClean: true);
        cluster[1].Start();
        cluster[2].Start();
        cluster.World.Require(() => cluster[1].IsOpen, "the node has started");
        cluster.World.RunFor(1000);
        Assert.True(cluster.HasWarned(1, "t-0 is damaged"));
        cluster.AssertRepaired(original);
    }

    [Fact]
    public void Note_of_a_short_copy_names_the_stray_directory()
    {
        var cluster = new DamagedCluster(policy: "compact", settings: ("log.cleaner.enable", "false"));
        var original = cluster.GetFiles(1).Bytes;
        cluster.GetFiles(1).Flip(12);
        cluster[1].Disk.EvictAll();
        cluster.Fetch(12);
        cluster.AssertRepaired(original);
        cluster.World.RunFor(2000);
        var note = Assert.Single(cluster[1].Node!.Broker.Conditions.Describe().Conditions, each => each.Topic == "t");
        Assert.Equal((1, "check the disk, and delete the partition's stray directory"), (note.Count, note.Remedy));
    }

    [Fact]
    public void Only_replica_serves_the_records_around_its_corruption()
    {
        var cluster = new DamagedCluster(replicas: 1);
        var original = cluster.GetFiles(1).Bytes;
        var size = original.Length / DamagedCluster.Records;
        cluster.GetFiles(1).Flip(12);
        cluster[1].Disk.EvictAll();
        Assert.Equal(original[(10 * size)..(12 * size)], cluster.Fetch(10).Batches);
        Assert.Equal(ErrorCode.CorruptMessage, cluster.Fetch(12).Error);
        Assert.Equal(original[(13 * size)..(15 * size)], cluster.Fetch(13).Batches);
    }

    [Fact]
    public void Disabled_healing_only_reports()
    {
        var cluster = new DamagedCluster(settings: ("barnabas.healing.enable", "false"));
        var before = cluster.Partition;
        cluster.GetFiles(1).Flip(12);
        cluster[1].Disk.EvictAll();
        cluster.Fetch(12);
        cluster.World.RunFor(15_000);
        Assert.Same(before, cluster.Partition);
        Assert.True(cluster.IsDamaged(1) && cluster.HasWarned(1, "set barnabas.healing.enable=true"));
    }

    [Fact]
    public void Leader_without_space_for_the_repair_resigns_and_waits()
    {
        var cluster = new DamagedCluster(settings: ("barnabas.disk.reserve.bytes", "10000000"));
        var original = cluster.GetFiles(1).Bytes;
        cluster[1].Disk.FreeBytes = 10_000_500;
        cluster.World.RunFor(6_000);
        cluster.GetFiles(1).Flip(12);
        Assert.Equal(original, cluster.Consume());
        cluster.World.Require(() => cluster.HasWarned(1, "free some disk space"), "the lack of space is reported");
        Assert.True(cluster.IsDamaged(1) && cluster.Partition.Leader != 1);
        cluster[1].Disk.FreeBytes = long.MaxValue / 4;
        cluster.AssertRepaired(original);
    }

    [Fact]
    public void Corrupt_leader_of_a_compacted_topic_resigns_and_copies_the_whole_log()
    {
        var cluster = new DamagedCluster(policy: "compact", settings: ("log.cleaner.enable", "false"));
        var original = cluster.GetFiles(1).Bytes;
        cluster.GetFiles(1).Flip(12);
        Assert.Equal(original, cluster.Consume());
        cluster.AssertRepaired(original);
        Assert.Equal(1, cluster.CountStrays(1));
    }

    [Fact]
    public void Compacted_replicas_keep_their_logs_and_their_ISR_if_none_is_intact()
    {
        var cluster = new DamagedCluster(policy: "compact", settings: ("log.cleaner.enable", "false"));
        Array.ForEach([1, 2, 3], id => cluster.GetFiles(id).Flip(id * 10));
        cluster[1].Disk.EvictAll();
        cluster.Fetch(10);
        cluster.World.RunFor(40_000, () => cluster.Partition.Isr.Length < 3);
        Assert.Equal(3, cluster.Partition.Isr.Length);
        Assert.All([1, 2, 3], id => Assert.True(cluster.IsDamaged(id) && cluster.CountStrays(id) == 0));
    }

    [Fact]
    public void Compacted_replica_stays_in_an_ISR_that_cannot_spare_it()
    {
        var cluster = new DamagedCluster(policy: "compact", settings: ("log.cleaner.enable", "false"));
        var original = cluster.GetFiles(1).Bytes;
        cluster[3].Stop(isClean: true);
        cluster.GetFiles(1).Flip(12);
        Assert.Equal(original, cluster.Consume());
        cluster.World.RunFor(20_000, () => cluster.Partition.Isr.Length < 2);
        Assert.True(cluster.Partition.Isr.Length == 2 && cluster.HasWarned(1, "cannot be repaired yet"));
        cluster.World.OpenAll();
        cluster.AssertRepaired(original);
    }

    [Fact]
    public void Compacted_replica_keeps_its_log_if_the_leader_is_damaged_after_its_verification()
    {
        var cluster = new DamagedCluster(policy: "compact", replicas: 2, settings: ("log.cleaner.enable", "false"));
        cluster.GetFiles(1).Flip(12);
        cluster.Consume();
        cluster.World.Require(() => cluster.HasWarned(1, "cannot be repaired yet"), "the replica waits in the ISR");
        cluster.GetFiles(2).Flip(32);
        cluster[2].Disk.EvictAll();
        cluster.Fetch(32);
        cluster.World.RunFor(20_000);
        Assert.True(cluster.IsDamaged(2));
        cluster.SetConfig(resourceType: 2, "t", "min.insync.replicas", "1");
        cluster.World.RunFor(60_000);
        Assert.Equal((0, 2), (cluster.CountStrays(1), cluster.Partition.Isr.Length));
    }

    [Fact]
    public void Group_continues_if_its_coordinator_has_a_corrupt_log()
    {
        var cluster = new DamagedCluster(1, "compact", 3, "__consumer_offsets", (ScrubRate, "0"), ("log.cleaner.enable", "false"));
        CommitOffsets(cluster);
        var original = cluster.GetFiles(1).Bytes;
        cluster.WhileStopped([1], () => cluster.GetFiles(1).Flip(12));
        cluster.World.Retry(() => TryElectPreferred(cluster), "the damaged replica is elected");
        cluster.World.RunFor(3000);
        Assert.Equal(30, FetchOffset(cluster));
        cluster.AssertRepaired(original);
    }

    [Fact]
    public void Coordinator_loads_again_if_compaction_replaces_its_corrupt_range()
    {
        var lag = ("log.cleaner.min.compaction.lag.ms", "3600000");
        var cluster = new DamagedCluster(1, "compact", 3, "__consumer_offsets", (ScrubRate, "0"), lag);
        CommitOffsets(cluster);
        void FlipAll() => Array.ForEach([1, 2, 3], id => cluster.GetFiles(id).Flip(12));
        cluster.SetHealing(false);
        cluster.WhileStopped([1, 2, 3], FlipAll);
        cluster.World.RunFor(20_000);
        Assert.Null(FetchOffset(cluster));

        FlipAll();
        cluster.SetConfig(resourceType: 2, "__consumer_offsets", "min.compaction.lag.ms", "0");
        cluster.World.RunFor(60_000);
        Assert.Equal(30, FetchOffset(cluster));
    }

    [Fact]
    public void Requested_copy_continues_if_its_corrupt_range_vanishes()
    {
        // The link between the replica and its next leader must not be a link to the active controller.
        var cluster = Enumerable
            .Range(1, 20)
            .Select(seed => new DamagedCluster((ulong)seed, "compact", settings: ("log.cleaner.enable", "false")))
            .First(each => each[3].Node!.Role.StartsWith("leader", StringComparison.Ordinal));
        var world = cluster.World;
        cluster.GetFiles(1).Flip(12);
        cluster[1].Disk.EvictAll();
        cluster.Fetch(12);
        world.Require(() => cluster.GetReplica(1)?.Log.Missing is not null, "the replica requests a copy");

        // A compaction that began before the request has this effect, if the bytes have become readable again.
        Array.ForEach(cluster.GetReplica(1)!.View.Segments, segment => PrivateField<Segment, CorruptRange[]?>.Set(segment, null));
        world.Network.Block(cluster[1].Address, cluster[2].Address);
        world.RunFor(20_000);
        Assert.False(cluster.IsDamaged(1));
        world.Network.Heal();
        world.RunFor(60_000);
        Assert.Equal(3, cluster.Partition.Isr.Length);
    }

    [Fact]
    public void Damaged_replica_is_not_elected_as_the_preferred_leader()
    {
        var cluster = new DamagedCluster(policy: "compact", replicas: 2, settings: ("log.cleaner.enable", "false"));
        cluster.GetFiles(1).Flip(12);
        cluster.Consume();
        Assert.False(TryElectPreferred(cluster));
        Assert.Equal((2, 2), (cluster.Partition.Leader, cluster.Partition.Isr.Length));
    }

    [Fact]
    public void Random_damage_is_repaired_despite_writes_and_power_failures()
    {
        var seeds = Environment.GetEnvironmentVariable("BARNABAS_LONG") == "1" ? 300UL : 12UL;
        for (var seed = 0UL; seed < seeds; seed++)
        {
            var (cluster, random) = (new DamagedCluster(seed), new Randomness(seed));
            var original = cluster.GetFiles(1).Bytes;
            cluster.WhileStopped([1, 2, 3], () =>
            {
                // One replica of each sealed segment stays intact.
                foreach (var segment in Enumerable.Range(0, 8))
                {
                    var intact = 1 + random.Next(3);
                    Array.ForEach([.. Enumerable.Range(1, 3).Where(id => id != intact)], id =>
                        Damage(cluster.GetFiles(id), segment, random)
                    );
                }
            });
            var victim = cluster[1 + random.Next(3)];
            victim.Disk.CrashAtOperation = victim.Disk.Operations + 1 + random.Next(300);
            cluster.World.RunFor(15_000, () => victim.Node is null);
            victim.Disk.CrashAtOperation = long.MaxValue;
            cluster.World.OpenAll();
            cluster.Write(7);
            cluster.AssertRepaired(original);
        }
    }

    private static void CommitOffsets(DamagedCluster cluster)
    {
        var (world, topic) = (cluster.World, cluster.World.AddTopic("orders"));
        for (var offset = 1; offset <= 30; offset++)
        {
            var commit = new OffsetCommitRequest
            {
                GroupId = "g",
                Topics =
                [
                    new()
                    {
                        Name = topic.Name,
                        TopicId = topic.Id,
                        Partitions = [new() { CommittedOffset = offset }],
                    },
                ],
            };
            Assert.Equal(ErrorCode.None, world.Call<OffsetCommitResponse>(cluster[1], commit)!.Topics[0].Partitions[0].ErrorCode);
        }
    }

    private static long? FetchOffset(DamagedCluster cluster)
    {
        var fetch = new OffsetFetchRequest { Groups = [new() { GroupId = "g", Topics = null }] };
        var group = cluster.World.Call<OffsetFetchResponse>(cluster[cluster.Partition.Leader], fetch)!.Groups[0];
        return group.ErrorCode == ErrorCode.None ? group.Topics[0].Partitions[0].CommittedOffset : null;
    }

    private static void Damage(SegmentFiles files, int segment, Randomness random)
    {
        var offset = (segment * 5) + random.Next(5);
        Action[] kinds =
        [
            () => files.Flip(offset, RecordBatchHeader.MagicAt + random.Next(150), random.Next(8)),
            () => files.Flip(offset, random.Next(RecordBatchHeader.LengthPrefixBytes), random.Next(8)),
            () => files.Shorten(offset),
            () => files.Delete(offset),
        ];
        kinds.ElementAtOrDefault(random.Next(12))?.Invoke();
    }

    private static bool TryElectPreferred(DamagedCluster cluster) =>
        cluster.World.Call<ElectLeadersResponse>(cluster[2], new ElectLeadersRequest { TopicPartitions = null, TimeoutMs = 900 })
            is { } response
        && response.ReplicaElectionResults.Any(topic =>
            topic.Topic != "orders" && topic.PartitionResult.Any(each => each.ErrorCode == ErrorCode.None)
        );
}
