using System.IO.Compression;
using System.Text;
using System.Text.Json.Nodes;
using Barnabas.App.Commands.Tiering.Restoring;
using Barnabas.App.Start;
using Barnabas.Base;
using Barnabas.Base.Seams;
using Barnabas.Broker.Config.Loading;
using Barnabas.Client;
using Barnabas.Client.Administering;
using Barnabas.Messages;
using Barnabas.Shared;
using Barnabas.Tests.Broker.Handlers.Transactions;
using Barnabas.Tests.Broker.Mirroring;

namespace Barnabas.Tests.Broker.Tiering.Restoring;

/// <summary>Tests <c>barnabas tier restore</c> after the loss of all disks.</summary>
[Trait("Category", "Slow")]
public sealed class RestoreTests : RestoredNodes
{
    private const string Authorizer =
        "authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer super.users=User:ANONYMOUS";

    [Fact]
    public async Task Records_and_offsets_survive_two_disasters_and_new_brokers_join()
    {
        var id = await StartWithHistoryAsync();
        Node.CreateTopic("plain");
        GetPartition("plain").Write("xyz");
        Partition.DeleteBefore(1);
        await AwaitCatalogAsync(catalog => catalog.StartOffset == 1);
        await CommitAsync("behind", "t", 3);
        await CommitAsync("ahead", "t", 7);
        await CommitAsync("ahead", "plain", 2);
        await LoseDisksAsync();

        var plan = await RestoreAsync();
        Assert.Matches("(?s)offset 6 of t-0.*all records of plain.*The group ahead", plan);
        Assert.Equal(("bcdef", "", id), (Partition.Read(), GetPartition("plain").Read(), (await Admin.Topics.DescribeAsync("t")).Id));
        Assert.Equal(("3", "0 6"), (await GetOffsetsAsync("behind"), await GetOffsetsAsync("ahead")));
        Assert.Equal(8, Partition.Write("hij"));
        Polling.Until(() => Partition.LocalStart == 8);
        await LoseDisksAsync();

        Node.SetDirectories("data", "second");
        await RestoreAsync();
        Assert.Equal("0 6", await GetOffsetsAsync("ahead"));
        await RestartAsync();
        var second = await JoinAsync();
        await ReassignAsync(2);
        Assert.Equal("bcdefhi", new TieredPartition(() => second.Port).Read());
        Assert.Equal("", Diagnose());
    }

    [Fact]
    public async Task Plan_names_the_partitions_whose_offsets_have_no_backup()
    {
        await StartWithHistoryAsync("offsets.topic.num.partitions=2");
        await CommitAsync("g", "t", 3);
        await LoseDisksAsync();
        Directory.Delete(Path.Join(new FileInfo(FindBackup()).Directory!.Parent!.FullName, "__consumer_offsets"), recursive: true);

        Assert.Contains("__consumer_offsets without a backup: 0, 1", await RestoreAsync());
    }

    [Fact]
    public async Task Transaction_whose_marker_is_lost_is_aborted_and_producer_IDs_are_not_reused()
    {
        await StartAsync();
        using var client = Node.Connect();
        var producer = client.Begin("x");
        client.ProduceTransactional("x", producer.ProducerId, producer.ProducerEpoch, 0);
        Partition.Write("abc");
        client.End("x", producer.ProducerId, producer.ProducerEpoch, commit: true);
        Polling.Until(() => Partition.LocalStart > 0);
        await LoseDisksAsync();

        Assert.Contains("transaction at offset 0 of t-0", await RestoreAsync());
        Partition.Write("d");
        var fetched = Partition.Fetch(0, isReadCommitted: true);
        Assert.Equal((0, fetched.HighWatermark), (Assert.Single(fetched.AbortedTransactions!).FirstOffset, fetched.LastStableOffset));
        using var later = Node.Connect();
        Assert.True(later.Begin("x").ProducerId > producer.ProducerId + 1000);
    }

    [Fact]
    public async Task Share_group_continues_at_its_first_unacknowledged_record()
    {
        var id = await StartWithHistoryAsync();
        await CommitAsync("other", "t", 0);
        using (var client = new WireClient(Node.Port))
        {
            ShareSessionClient.Initialize(client, "g", id, 1);
            WriteShareGroupStateRequest.PartitionData state = new()
            {
                StateEpoch = 1,
                StartOffset = 1,
                StateBatches =
                [
                    new()
                    {
                        FirstOffset = 1,
                        LastOffset = 2,
                        DeliveryState = 2,
                        DeliveryCount = 1,
                    },
                    new()
                    {
                        FirstOffset = 4,
                        LastOffset = 4,
                        DeliveryState = 2,
                        DeliveryCount = 1,
                    },
                ],
            };
            client.Call<WriteShareGroupStateResponse>(
                new WriteShareGroupStateRequest { GroupId = "g", Topics = [new() { TopicId = id, Partitions = [state] }] },
                1
            );
        }

        await LoseDisksAsync();
        await RestoreAsync();

        await using var consumer = new ShareConsumer<string, string>(
            new ShareConsumerOptions { BootstrapServers = $"127.0.0.1:{Node.Port}", GroupId = "g" }
        );
        consumer.Subscribe(["t"]);
        Assert.Equal("d", (await consumer.ReadAsync().FirstAsync().AsTask().WaitAsync(Polling.Limit)).Key);
    }

    [Fact]
    public async Task ACLs_and_retention_are_restored_and_secrets_never_reach_the_store()
    {
        await StartAsync(broker: $"{Authorizer} log.retention.ms=-1");
        Partition.Write("abc", timestampMs: 1000);
        Node.CreateTopic("later", 1, "barnabas.schedule.target=t");
        Node.CreateTopic("_capture.shop", 1, "cleanup.policy=compact");
        Node.Set(4, "", "plugin.token", "sesame");
        await Admin.Configs.SetAsync(
            ConfigResource.AllBrokers,
            MirrorSite.Parse(
                $"barnabas.mirror.east.bootstrap.servers=127.0.0.1:{Ports.Take()} barnabas.mirror.east.topics=x "
                    + "barnabas.mirror.east.security.protocol=SASL_PLAINTEXT barnabas.mirror.east.sasl.mechanism=PLAIN "
                    + "barnabas.mirror.east.sasl.jaas.config=org.apache.kafka.common.security.plain.PlainLoginModule"
                    + "\trequired\tusername=\"east\"\tpassword=\"sesame\";"
            )
        );
        File.WriteAllText(Node.At("password"), "sesame");
        Assert.Equal(0, Run($"user add billing --password-file {Node.At("password")}").Code);
        Assert.Equal(0, Run("acl add billing read topic:t").Code);
        Polling.Until(() => Partition.LocalStart == 2);
        await LoseDisksAsync();

        using var gzip = new StreamReader(new GZipStream(File.OpenRead(FindBackup()), CompressionMode.Decompress));
        var json = gzip.ReadToEnd();
        var records = JsonNode.Parse(json)!["records"]!.AsArray().Select(each => Convert.FromBase64String((string)each!)).ToList();
        Assert.DoesNotContain("sesame", json + string.Concat(records.Select(Encoding.ASCII.GetString)));
        Assert.DoesNotContain(records, bytes => bytes[1] == UserScramCredentialRecord.RecordType);

        Configure(Node, "log.retention.ms authorizer.class.name super.users");
        AssertFails("authorizer.class.name", RunOffline(Node, "restore", "--execute", "--force"));
        Configure(Node, Authorizer);
        var plan = await RestoreAsync();
        Assert.All(["SCRAM user billing", "mirror east", "plugin.token", "schedule topic later", "new snapshot", "retention.ms=-1"], text =>
            Assert.Contains(text, plan)
        );
        AwaitRounds();
        Assert.Equal("ab", Partition.Read());
        Assert.Equal("User:billing", Assert.Single(await Admin.Acls.ListAsync()).Principal);
        GetPartition("later").Write("x");
        Polling.Until(() => Partition.Read() == "abx");
    }

    [Fact]
    public async Task Corrupt_segment_is_in_the_plan_and_is_not_skipped()
    {
        await StartWithHistoryAsync();
        await LoseDisksAsync();
        File.WriteAllText(ListObjects(".log")[1], "short");

        Assert.Matches("(?s)offsets 2 to 3 of t-0, which this history has lost.*segment that is corrupt", await RestoreAsync());
        Assert.Equal("ef", Partition.Read(4));
        Assert.NotEmpty(Partition.Fetch(0, isReadCommitted: true).Records!);
        Partition.AssertUnreadable(2);
    }

    [Fact]
    public async Task Running_cluster_is_replaced_only_by_force_and_then_cannot_change_the_store()
    {
        await StartWithHistoryAsync();
        AwaitBackup();
        var other = CreateNode();
        AssertFails("may have the last copy", RunOffline(Node, "restore", "--execute", "--force"));
        Assert.Contains("Nothing was changed", RunOffline(other, "restore", "--force").Errors);
        AssertFails("may still run", RunOffline(other, "restore", "--execute"));
        Assert.False(Directory.Exists(other.Data));

        Assert.Equal(0, RunOffline(other, "restore", "--execute", "--force").Code);
        AssertFails("already restored", RunOffline(CreateNode(), "restore", "--execute"));
        Partition.DeleteBefore(6);
        AwaitFailure("deleting remote segments of t-0");
        await other.Start();
        Assert.Equal("abcdef", new TieredPartition(() => other.Port).Read());
    }

    [Theory]
    [InlineData("Put", "backups"), InlineData("Put", "clusters"), InlineData("Delete", "clusters")]
    public async Task Interrupted_restore_does_not_start_and_can_be_repeated(string call, string key)
    {
        await StartWithHistoryAsync();
        await CommitAsync("g", "t", 3);
        await LoseDisksAsync();
        File.WriteAllLines(Node.At("server.properties"), Node.Settings);
        var config = ConfigLoader.Load(StartOptions.Parse(["start", Node.At("server.properties")])!.ToInputs([]), _ => { });
        Store.Fail(call, key);
        Assert.Throws<TieredStorageException>(() =>
            new RestoreWriter(config, Store, new RestorePlanner(config, Store, new(), keepsExpired: false).Create(generation: null)).Run(
                "interrupted"
            )
        );
        Store.Heal();
        AssertFails("empty that directory", RunOffline(Node, "restore"));

        var controller = Node.Settings.Single(each => each.StartsWith("listeners=", StringComparison.Ordinal)).Split("//")[^1];
        Configure(Node, $"controller.quorum.bootstrap.servers={controller},127.0.0.1:{Ports.Take()}");
        Assert.Contains("repeat the restore", await Node.AssertStartupFails());
        Configure(Node, "controller.quorum.bootstrap.servers");
        Directory.Delete(Node.Data, recursive: true);
        await RestoreAsync();
        Assert.Equal("abcdef", Partition.Read());
        Assert.Equal("3", await GetOffsetsAsync("g"));
    }

    [Fact]
    public async Task Directory_that_has_lost_its_identity_is_not_mistaken_for_an_interrupted_restore()
    {
        await StartWithHistoryAsync();
        await Node.Stop();
        File.Delete(Node.At("data/meta.properties"));

        Assert.DoesNotContain("repeat the restore", await Node.AssertStartupFails() + RunOffline(Node, "restore").Errors);
    }

    [Fact]
    public async Task Transaction_that_is_open_at_a_hole_is_not_served_as_committed()
    {
        await StartAsync();
        using var client = Node.Connect();
        var producer = client.Begin("x");
        client.ProduceTransactional("x", producer.ProducerId, producer.ProducerEpoch, 0);
        Partition.Write("ab", bytes: 600);
        client.End("x", producer.ProducerId, producer.ProducerEpoch, commit: false);
        Polling.Until(() => Partition.Fetch(0).LastStableOffset == 4);
        Partition.Write("cd", bytes: 600);
        Polling.Until(() => Partition.LocalStart == 5);
        await LoseDisksAsync();
        File.Delete(ListObjects(".log")[^2]);

        await RestoreAsync();
        Assert.NotEmpty(Partition.Fetch(0).Records!);
        Assert.Equal(
            ErrorCode.KafkaStorageError,
            Polling
                .Retry(
                    () => Partition.Fetch(0, 50, isReadCommitted: true),
                    fetched => fetched is { ErrorCode: ErrorCode.None, Records: null or [] }
                )
                .ErrorCode
        );
    }

    [Fact]
    public async Task Node_that_would_lock_out_all_clients_needs_a_first_user()
    {
        await StartWithHistoryAsync();
        await LoseDisksAsync();
        Configure(
            Node,
            "listener.security.protocol.map=PLAINTEXT:SASL_PLAINTEXT,CONTROLLER:PLAINTEXT sasl.enabled.mechanisms=SCRAM-SHA-512"
        );

        AssertFails("add --user", RunOffline(Node, "restore", "--execute", "--force"));
        File.WriteAllText(Node.At("password"), "sesame");
        await RestoreAsync("--user", "admin", "--password-file", Node.At("password"));
        Assert.DoesNotContain("no client can authenticate", Node.Log);
    }

    [Fact]
    public async Task Manifest_with_a_changed_offset_is_corrupt()
    {
        await StartWithHistoryAsync();
        await LoseDisksAsync();
        var path = ListObjects(".rsm-manifest")[1];
        File.WriteAllText(path, File.ReadAllText(path).Replace("\"endOffset\":3", "\"endOffset\":2"));

        Assert.Matches("(?s)offsets 2 to 3 of t-0.*wrong checksum", RunOffline(Node, "restore").Output);
    }

    [Fact]
    public async Task Deletion_is_stored_while_another_broker_has_the_wrong_store()
    {
        await StartWithHistoryAsync(OneMetadataReplica);
        await JoinAsync("rsm.config.key.prefix=typo/");
        AwaitFailure("have not written");
        Partition.DeleteBefore(3);

        await AwaitCatalogAsync(catalog => catalog.StartOffset == 3);
    }

    [Fact]
    public async Task Inherited_compaction_becomes_a_valid_policy_that_deletes_nothing()
    {
        await StartWithHistoryAsync();
        Configure(Node, "log.cleanup.policy=compact");
        await RestartAsync();
        await LoseDisksAsync();
        Configure(Node, "log.cleanup.policy");

        await RestoreAsync();
        await SetAsync("retention.bytes=1");
        AwaitRounds();
        Assert.Equal("abcdef", Partition.Read());
    }

    [Fact]
    public async Task Inherited_local_retention_is_restored()
    {
        await StartAsync(topic: "", broker: "log.local.retention.bytes=0");
        Partition.Write("abc");
        Polling.Until(() => Partition.LocalStart == 2);
        await LoseDisksAsync();
        Configure(Node, "log.local.retention.bytes");

        Assert.Contains("gets local.retention.bytes=0", await RestoreAsync());
        Partition.Write("xyz");
        Polling.Until(() => Partition.LocalStart == 4);
    }

    [Fact]
    public async Task Printed_reassignment_leaves_the_internal_topics_to_the_controller()
    {
        await StartWithHistoryAsync();
        await LoseDisksAsync();
        var backup = OpenBackups().ReadBrokers().Single();
        OpenBackups().Write(1, backup with { Topics = Array.ConvertAll(backup.Topics, topic => topic with { ReplicationFactor = 3 }) });

        Assert.Contains("cluster reassign t --replication-factor", await RestoreAsync());
    }

    [Fact]
    public async Task Missing_or_corrupt_backup_is_named()
    {
        AssertFails("has no backup", RunOffline(Node, "restore"));
        await StartWithHistoryAsync();
        await LoseDisksAsync();
        var bytes = File.ReadAllBytes(FindBackup());
        bytes[^6] ^= 1;
        File.WriteAllBytes(FindBackup(), bytes);

        AssertFails("1.v1.json.gz", RunOffline(Node, "restore"));
    }

    [Fact]
    public async Task Corrupt_producer_snapshot_loses_only_the_last_segment()
    {
        await StartWithHistoryAsync();
        await LoseDisksAsync();
        var bytes = File.ReadAllBytes(ListObjects(".indexes")[^1]);
        bytes[
            (int)JsonNode.Parse(File.ReadAllBytes(ListObjects(".rsm-manifest")[^1]))!["segmentIndexes"]!["producerSnapshot"]!["position"]!
        ] ^= 1;
        File.WriteAllBytes(ListObjects(".indexes")[^1], bytes);

        Assert.Contains("segment at offset 4 of t-0", await RestoreAsync());
        Partition.Write("xyz");
        Polling.Until(() => Partition.LocalStart == 6);
        Assert.Equal("abcdxyz", Partition.Read());
    }

    [Fact]
    public async Task Records_that_have_expired_since_are_in_the_plan_and_can_be_kept()
    {
        await StartAsync("local.retention.bytes=0 retention.ms=-1");
        Partition.Write("abc", timestampMs: 1000);
        Polling.Until(() => Partition.LocalStart == 2);
        await LoseDisksAsync();
        var folder = OpenBackups();
        var backup = folder.ReadBrokers().Single();
        backup.Topics.Single(topic => topic.Name == "t").Settings["retention.ms"] = $"{HourMs}";
        folder.Write(1, backup);

        Assert.Contains("expired records of t-0 before offset 2", RunOffline(Node, "restore").Output);
        await RestoreAsync("--keep-expired");
        AwaitRounds();
        Assert.Equal("ab", Partition.Read());
    }

    private Task CommitAsync(string group, string topic, long offset) =>
        Admin.Groups.SetOffsetsAsync(group, new Dictionary<TopicPartition, GroupOffset> { [new(topic, 0)] = new(offset) });

    private async Task<string> GetOffsetsAsync(string group) =>
        string.Join(' ', (await Admin.Groups.GetOffsetsAsync(group)).OrderBy(each => each.Key).Select(each => each.Value.Offset));
}
