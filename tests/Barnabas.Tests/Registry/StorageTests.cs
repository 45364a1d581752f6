using System.Text;
using System.Text.Json;
using Barnabas.Base;
using Barnabas.Base.Bytes;
using Barnabas.Client;
using Barnabas.Client.Administering;
using Barnabas.Cluster.Reading;
using Barnabas.Cluster.Schemas;
using Barnabas.Messages;
using Barnabas.Protocol.Records;
using Barnabas.Shared;
using Barnabas.Tests.Broker.Mirroring;
using Barnabas.Tests.Broker.Tiering;
using static Barnabas.Tests.Registry.TestRegistry;

namespace Barnabas.Tests.Registry;

/// <summary>Tests the topic of the registry, also with the records of another one.</summary>
public sealed class StorageTests() : RegistryNode("log.cleaner.backoff.ms=10", "log.initial.task.delay.ms=0")
{
    private const string Topic = "_schemas";

    private TieredPartition Partition => new(() => Node.Port, Topic);

    [Fact]
    public async Task Records_have_the_keys_of_other_registries_and_are_flushed()
    {
        await Registry.RunAsync(
            """
            POST /subjects/s/versions {@a} -> ~
            PUT /config {"compatibility":"FULL"} -> ~
            PUT /mode/t {"mode":"IMPORT"} -> ~
            DELETE /subjects/s -> [1]
            """
        );
        var stored = ReadAll();
        Assert.Contains("""{"keytype":"SCHEMA","subject":"s","version":1,"magic":1}""", stored);
        Assert.Contains("""{"keytype":"CONFIG","subject":null,"magic":0}""", stored);
        Assert.Contains("""{"keytype":"MODE","subject":"t","magic":0}""", stored);
        Assert.Contains("""{"keytype":"DELETE_SUBJECT","subject":"s","magic":0}""", stored);
        Assert.True(Node.Replicas.Find(Topic, 0)!.State.Config.FlushOnAck);
    }

    [Fact]
    public async Task Records_of_another_registry_are_followed_and_found_by_their_parsed_form()
    {
        CreateTopic();
        await Registry.RunAsync("GET /subjects -> []");
        WriteSchema("s", 4, Avro("a").Replace(",", ", "));
        WriteSchema(":.other:s", 4, Avro("b"));
        Write("""{"keytype":"CONTEXT","magic":0}""", "?");
        Write("""{"keytype":"CONFIG","subject":"s","magic":0}""", """{"compatibilityLevel":"FULL"}""");
        await Registry.RunAsync(
            """
            GET /subjects -> ["s"]
            GET /config/s -> ~FULL
            POST /subjects/s/versions {@a} -> ~"version":1,"id":4,
            POST /subjects/s/versions {@b} -> ~"version":2,"id":5,
            DELETE /subjects/s/versions/1 -> 1
            """
        );
        Assert.Contains("\"extra\":7,\"deleted\":true", ReadAll());
        Assert.Equal("", await DiagnoseAsync());
    }

    [Fact]
    public async Task Large_compressed_batch_is_loaded_with_its_GUIDs()
    {
        CreateTopic();
        var versions = Enumerable
            .Range(1, 300)
            .Select(id => SchemaVersion.Create("s", id, id, Guid.NewGuid(), new("JSON", $"{id, 10_000}", [])))
            .ToList();
        using var output = new ByteWriter();
        using (var batch = new RecordBatchBuilder(output))
        {
            batch.Begin(new BatchOptions { Compression = CompressionType.Lz4 });
            foreach (var (key, value) in versions.Select(each => each.ToRecord()))
            {
                batch.Append(DateTimeOffset.UtcNow.ToUnixTimeMilliseconds(), key, value);
            }

            batch.End();
        }

        Partition.Produce(output.Written.ToArray());
        await Registry.RunAsync($"GET /subjects/s/versions -> [{string.Join(',', versions.Select(each => each.Version))}]");
        await Registry.RunAsync($"GET /schemas/guids/{versions[^1].Guid} -> ~ 300");
    }

    [Fact]
    public async Task Invalid_and_conflicting_records_are_reported_and_keep_their_IDs()
    {
        CreateTopic();
        Write("""{"keytype":"SCHEMA","subject":"x","version":1,"magic":1}""", """{"id":9}""");
        WriteSchema("broken", 2, "{");
        WriteSchema("s", 1, Avro("a"));
        WriteSchema("t", 1, Avro("b"));
        await Registry.RunAsync(
            """
            GET /schemas/ids/2/schema -> {
            POST /subjects/broken/versions {@a} -> !40901
            POST /subjects/t/versions {@b} -> ~"id":10,
            """
        );
        Assert.Equal(Avro("a"), (await Registry.SendAsync("GET /schemas/ids/1")).Schema);
        var findings = await DiagnoseAsync();
        Assert.Contains("gives the ID 1 to a second schema", findings);
        Assert.Contains("parsing the schema at offset 1", findings);
        Assert.Contains("offset 0 was skipped", Node.Log);
    }

    [Fact]
    public async Task Compaction_neither_frees_an_ID_nor_brings_back_a_schema()
    {
        CreateTopic();
        WriteSchema("gone", 1, Avro("a"));
        await Registry.RunAsync(
            """
            POST /subjects/s/versions {@b} -> ~"id":2,
            DELETE /subjects/s -> [1]
            POST /subjects/s/versions {@c} -> ~"id":3,
            POST /subjects/gone/versions {@d} -> ~"id":4,
            DELETE /subjects/gone -> [1,2]
            DELETE /subjects/gone?permanent=true -> [1,2]
            """
        );
        CompactUntilGone();
        await RestartAsync();
        await Registry.RunAsync(
            """
            GET /subjects?deleted=true -> ["s"]
            GET /subjects/s/versions -> [2]
            POST /subjects/s/versions {@e} -> ~"id":5,
            """
        );
    }

    [Fact]
    public async Task First_schema_keeps_a_conflicting_ID_after_its_soft_deletion_is_compacted()
    {
        CreateTopic();
        Write("""{"keytype":"SCHEMA","subject":"s","version":1,"magic":1}""", """{"id":1,"schema":"\"long\""}""");
        Write("""{"keytype":"SCHEMA","subject":"t","version":1,"magic":1}""", """{"id":1,"schema":"\"string\""}""");
        await Registry.RunAsync("DELETE /subjects/s/versions/1 -> 1");
        Write(WriteSchema("gone", 2, Avro("a")), null);
        CompactUntilGone();
        await RestartAsync();
        await Registry.RunAsync("GET /schemas/ids/1 -> ~long");
    }

    [Fact]
    public async Task Conflicting_ID_is_neither_reused_nor_passed_on_by_a_deletion()
    {
        CreateTopic();
        WriteSchema("a", 1, Avro("a"));
        WriteSchema("b", 1, Avro("b"));
        await Registry.RunAsync("DELETE /subjects/a -> [1]");
        (await Registry.SendAsync("DELETE /subjects/a?permanent=true")).AssertFails(42205, "version 1 of 'b'");
        await Registry.RunAsync(
            """
            DELETE /subjects/a/versions/1?permanent=true -> !42205
            POST /subjects/c/versions {@a} -> ~"id":2,
            POST /subjects/d/versions {@a} -> ~"id":2,
            DELETE /subjects/b -> [1]
            DELETE /subjects/b?permanent=true -> [1]
            DELETE /subjects/a?permanent=true -> [1]
            """
        );
    }

    [Fact]
    public async Task Conflicting_ID_has_the_same_schema_before_and_after_compaction()
    {
        CreateTopic();
        WriteSchema("a", 1, Avro("a"));
        WriteSchema("b", 1, Avro("b"));
        WriteSchema("a", 1, Avro("a"));
        var before = await Registry.SendAsync("GET /schemas/ids/1");
        await CompactAndRestartAsync();
        Assert.Equal(before.Schema, (await Registry.SendAsync("GET /schemas/ids/1")).Schema);
    }

    [Fact]
    public async Task Tombstone_of_another_writer_does_not_free_an_ID()
    {
        CreateTopic();
        await Registry.RunAsync("POST /subjects/s/versions {@a} -> ~\nPOST /subjects/gone/versions {@b} -> ~");
        Write("""{"keytype":"SCHEMA","subject":"gone","version":1,"magic":1}""", null);
        CompactUntilGone();
        await RestartAsync();
        Assert.Equal(3, (await Registry.RegisterAsync("t", Avro("c"))).Id);
    }

    [Theory, InlineData("junk"), InlineData("{}"), InlineData("""{"id":1}"""), InlineData(null)]
    public async Task Invalid_record_of_the_highest_ID_does_not_free_an_ID(string? value)
    {
        CreateTopic();
        Write("""{"keytype":"NOOP","subject":"__barnabas_highest_id","magic":0}""", value);
        Assert.InRange((await Registry.RegisterAsync("t", Avro("c"))).Id, 100_000, int.MaxValue);
    }

    [Theory, InlineData("junk"), InlineData("{}")]
    public async Task Next_change_restores_what_invalid_records_have_overwritten(string deletion)
    {
        // The repair must precede the compaction, which skips the active segment.
        CreateTopic(segmentMs: int.MaxValue);
        await SetAsync("barnabas.schemas.protected=false");
        await Registry.RunAsync(
            """
            POST /subjects/s/versions {@a} -> ~
            POST /subjects/deleted/versions {@b} -> ~
            DELETE /subjects/deleted -> [1]
            PUT /config {"compatibility":"FULL"} -> ~
            """
        );
        Write("""{"keytype":"CONFIG","subject":null,"magic":0}""", "junk");
        Write("""{"keytype":"DELETE_SUBJECT","subject":"deleted","magic":0}""", deletion);
        Write("""{"keytype":"SCHEMA","subject":"s","version":1,"magic":1}""", "junk");
        await Registry.RunAsync("GET /subjects -> ~");
        var findings = await DiagnoseAsync();
        await Registry.RunAsync("POST /subjects/t/versions {@c} -> ~");
        await SetAsync("segment.ms=1");
        await CompactAndRestartAsync();
        await Registry.RunAsync("GET /schemas/ids/1 -> ~@a\nGET /config -> ~FULL\nGET /subjects -> [\"s\",\"t\"]");
        Assert.Contains("version 1 of 's' with the ID 1", findings);
    }

    [Fact]
    public async Task Compaction_does_not_replace_a_valid_record_with_an_invalid_one()
    {
        const string Level = """{"keytype":"CONFIG","subject":null,"magic":0}""";
        CreateTopic();
        Write(WriteSchema("s", 1, Avro("a")), "junk");
        Write(Level, """{"compatibilityLevel":"FULL"}""");
        Write(Level, "junk");
        Write("other key", "gone");
        Write("other key", "junk");
        await CompactAndRestartAsync();

        await Registry.RunAsync("GET /schemas/ids/1 -> ~@a\nGET /config -> ~FULL");
    }

    [Theory, InlineData(true, "~@b"), InlineData(false, "~@a")]
    public async Task Transaction_applies_in_the_order_of_offsets_once_it_is_committed(bool commits, string expected)
    {
        CreateTopic(segmentMs: int.MaxValue);
        await Registry.RunAsync("POST /subjects/s/versions {@a} -> ~");
        await using var producer = new Producer<byte[], byte[]?>(
            new ProducerOptions { BootstrapServers = $"127.0.0.1:{Node.Port}", TransactionalId = "other" }
        );
        await using var transaction = await producer.BeginTransactionAsync();
        foreach (var subject in (string[])["s", "t"])
        {
            var (key, value) = SchemaVersion.Create(subject, 1, 7, Guid.Empty, new("AVRO", Avro("b"), [])).ToRecord();
            await producer.SendAsync(Topic, key, value);
        }

        await Registry.RunAsync("GET /subjects/s/versions/1 -> ~@a\nPOST /subjects/t/versions {@c} -> ~\"id\":8,");
        var end = Partition.GetOffset(SpecialOffsets.Latest);
        await (commits ? transaction.CommitAsync() : transaction.AbortAsync());
        Polling.Until(() => Partition.GetOffset(SpecialOffsets.Latest) > end);

        await Registry.RunAsync($"GET /subjects/s/versions/1 -> {expected}\nGET /subjects/t/versions/1 -> ~@c");
    }

    [Fact]
    public async Task Protected_topic_rejects_only_invalid_records()
    {
        const string Key = """{"keytype":"SCHEMA","subject":"s","version":1,"magic":1}""";
        await Registry.RunAsync("POST /subjects/s/versions {@a} -> ~");
        byte[][] invalid =
        [
            CreateBatch(Key, "junk"),
            CreateBatch("order-1", """{"id":2147483647}"""),
            CreateBatch("""{"keytype":"DELETE_SUBJECT","subject":"s","magic":0}""", "{}"),
            CreateBatch("""{"keytype":"NOOP","subject":"__barnabas_highest_id","magic":0}""", null),
        ];
        Assert.All(invalid, batch => Assert.Equal(ErrorCode.InvalidRecord, Partition.TryProduce(batch).ErrorCode));

        WriteSchema("t", 2, Avro("b"));
        Write("""{"keytype":"NOOP","magic":0}""", null);
        Write("""{"keytype":"CONTEXT","magic":0}""", "?");
        Write("""{"keytype":"MODE","subject":"t","magic":0}""", """{"mode":"FORWARD"}""");
        Write(Key, null);
        await Registry.RunAsync("""GET /subjects -> ["t"]""");
    }

    [Fact]
    public async Task Version_that_is_rewritten_with_another_schema_is_reported()
    {
        CreateTopic(segmentMs: int.MaxValue);
        WriteSchema("a", 1, Avro("a"));
        WriteSchema("a", 1, Avro("b"));
        await Registry.RunAsync("GET /subjects -> ~");
        Assert.Contains("changed the schema of the ID 1", await DiagnoseAsync());
    }

    [Fact]
    public async Task Protected_topic_rejects_a_batch_that_is_too_large_to_replay()
    {
        await Registry.RunAsync("POST /subjects/s/versions {@a} -> ~");
        var (key, value) = ("""{"keytype":"NOOP","magic":0}"""u8.ToArray(), new byte[64 << 10]);
        using var output = new ByteWriter();
        using var batch = new RecordBatchBuilder(output);
        batch.Begin(new BatchOptions { Compression = CompressionType.Lz4 });
        for (var i = 0; i < 1024; i++)
        {
            batch.Append(TieredPartition.NowMs, key, value);
        }

        batch.End();

        Assert.Equal(ErrorCode.MessageTooLarge, Partition.TryProduce(output.Written.ToArray()).ErrorCode);
        await Registry.RunAsync("""GET /subjects -> ["s"]""");
    }

    [Fact]
    public async Task Latest_version_is_not_served_with_the_ID_of_another_schema()
    {
        CreateTopic();
        WriteSchema("a", 1, Avro("a"));
        WriteSchema("b", 1, Avro("b"));
        await Registry.RunAsync(
            """
            GET /subjects/b/versions/latest -> !42205
            GET /subjects/a/versions/latest -> ~"id":1,
            GET /subjects/b/versions/1 -> ~@b
            POST /subjects/b/versions {@b} -> ~"id":2,
            GET /subjects/b/versions/latest -> ~"id":2,
            """
        );
    }

    [Fact]
    public async Task Version_is_not_found_by_its_metadata_with_the_ID_of_another_schema()
    {
        CreateTopic();
        WriteSchema("a", 1, Avro("a"));
        Write("""{"keytype":"SCHEMA","subject":"b","version":1}""", """{"id":1,"schema":"{}","metadata":{"properties":{"k":"v"}}}""");
        await Registry.RunAsync("GET /subjects/b/metadata?key=k&value=v -> !42205");
    }

    [Fact]
    public async Task Findings_end_without_a_request_after_another_writer_has_repaired_the_topic()
    {
        CreateTopic(segmentMs: int.MaxValue);
        Write(WriteSchema("a", 1, Avro("a")), "junk");
        var second = WriteSchema("b", 1, Avro("b"));
        await Registry.RunAsync("GET /subjects -> ~");
        Assert.Equal(2, (await DiagnoseAsync()).Split('\n').Length);

        WriteSchema("a", 1, Avro("a"));
        Write(second, null);
        Polling.Until(() => Node.Running.Core.ContainedFailures.List() is []);
        await RestartAsync();
        await Registry.RunAsync("GET /subjects -> ~");
        Assert.Equal("", await DiagnoseAsync());
    }

    [Theory]
    [InlineData("""{"compatibilityLevel":"BOGUS"}""")]
    [InlineData("""{"compatibilityLevel":"NONE","x":["\ud800"]}""")]
    [InlineData("""{"compatibilityLevel":"NONE","x":{"\ud800":1}}""")]
    [InlineData("""{"compatibilityLevel":"NONE","x":1,"x":2}""")]
    public async Task Setting_that_clients_cannot_read_is_skipped(string value)
    {
        const string Key = """{"keytype":"CONFIG","subject":"s","magic":0}""";
        CreateTopic(segmentMs: int.MaxValue);
        Write(Key, """{"compatibilityLevel":"FULL","x":"é"}""");
        Write(Key, value);
        await Registry.RunAsync("GET /config/s -> ~FULL");
    }

    [Theory, InlineData("CONFIG", "compatibilityLevel"), InlineData("CONFIG", "normalize"), InlineData("MODE", "mode")]
    public async Task Setting_of_the_wrong_type_is_skipped(string type, string field)
    {
        CreateTopic();
        Write($$"""{"keytype":"{{type}}","subject":null,"magic":0}""", $$"""{"{{field}}":5}""");
        await Registry.RunAsync("POST /subjects/s/versions {@a} -> ~\nPOST /subjects/s/versions {@b} -> ~");
    }

    [Fact]
    public async Task Unknown_field_with_invalid_Unicode_is_kept_by_a_deletion()
    {
        CreateTopic();
        Write("""{"keytype":"SCHEMA","subject":"s","version":1,"magic":1}""", """{"id":1,"schema":"\"long\"","x":"\ud800"}""");
        await Registry.RunAsync("DELETE /subjects/s/versions/1 -> 1");
        Assert.Contains("""\ud800","deleted":true""", ReadAll());
    }

    [Fact]
    public async Task Invalid_record_does_not_hide_a_conflict()
    {
        CreateTopic();
        WriteSchema("a", 1, Avro("a"));
        WriteSchema("b", 1, Avro("b"));
        Write("junk", "junk");
        await Registry.RunAsync("GET /subjects -> ~");
        var findings = await DiagnoseAsync();
        Assert.Contains("gives the ID 1 to a second schema", findings);
        Assert.Contains("offset 2 was skipped", findings);
    }

    [Fact]
    public async Task Subject_of_another_registry_evolves_with_its_invalid_default()
    {
        CreateTopic();
        static string Break(string fields) => Avro(fields).Replace(":0}]", ":null}]");
        Write("""{"keytype":"CONFIG","subject":null,"magic":0}""", """{"validateNewSchemas":true}""");
        WriteSchema("s", 1, Break("a"));
        WriteSchema("spaced", 2, """{ "type": "int" }""");

        (await Registry.RegisterAsync("new", Break("ba"))).AssertFails(42201, "default");
        Assert.Equal(3, (await Registry.RegisterAsync("s", Break("ba"))).Id);
        Assert.Equal(2, (await Registry.RegisterAsync("new", """{ "type": "int" }""")).Id);
    }

    [Fact]
    public async Task Idle_registry_notices_a_deletion_whose_tombstone_is_gone()
    {
        CreateTopic();
        var key = WriteSchema("gone", 1, Avro("a"));
        await Registry.RunAsync("GET /subjects -> ~gone");
        Write(key, null);
        CompactUntilGone();
        await Registry.RunAsync("GET /subjects -> []");
    }

    [Fact]
    [ConfigKey("barnabas.schemas.protected")]
    public async Task Topic_is_protected_until_the_operator_ends_that()
    {
        await Registry.RunAsync("POST /subjects/s/versions {@a} -> ~\nGET /schemas/ids/1 -> ~@a");
        Assert.Contains(await Admin.Configs.DescribeAsync(ConfigResource.Topic(Topic)), each =>
            each is { Name: "barnabas.schemas.protected", Value: "true" }
        );
        Func<Task>[] changes =
        [
            () => SetAsync("cleanup.policy=compact,delete"),
            () => SetAsync("cleanup.policy"),
            () => SetAsync("unclean.leader.election.enable=true"),
            () => Admin.Topics.SetPartitionCountAsync(Topic, 2),
            () => Admin.Topics.DeleteAsync(Topic),
        ];
        foreach (var change in changes)
        {
            Assert.Contains("barnabas.schemas.protected=false", (await Assert.ThrowsAnyAsync<BarnabasException>(change)).Message);
        }

        await SetAsync("barnabas.schemas.protected=false");
        await SetAsync("cleanup.policy=delete");
        (await Registry.RegisterAsync("s", Avro("b"))).AssertFails(50001, "cleanup.policy=compact");
        await Admin.Topics.DeleteAsync(Topic);
        await Registry.RunAsync("GET /schemas/ids/1 -> !40403");
    }

    [Fact]
    public Task Gap_leaves_half_of_the_last_IDs_free() =>
        Registry.RunAsync(
            """
            PUT /mode?skipIdsAfter=2147483547 {"mode":"READWRITE"} -> ~
            POST /subjects/s/versions {@a} -> ~"id":2147483598,
            """
        );

    [Fact]
    public void Conditional_append_needs_the_topic_its_epoch_and_its_end()
    {
        var id = CreateTopic();
        Write("{}", "{}");
        Assert.Equal(ErrorCode.NotLeaderOrFollower, Append(Node.CreateTopic("other"), 0, 0));
        Assert.All([Append(id, 0, 0), Append(id, 0, 2), Append(id, 1, 1)], error => Assert.Equal(ErrorCode.OffsetOutOfRange, error));
        Assert.Equal(ErrorCode.None, Append(id, 0, 1));

        ErrorCode Append(Uuid topicId, int epoch, long offset) =>
            Partition
                .Call<AppendSchemasResponse>(
                    new AppendSchemasRequest
                    {
                        TopicId = topicId,
                        LeaderEpoch = epoch,
                        BaseOffset = offset,
                        Entries = [new() { Key = [1] }],
                    },
                    0
                )
                .ErrorCode;
    }

    private static byte[] CreateBatch(string key, string? value) =>
        SchemaRecord.CreateBatch(
            [new(Encoding.UTF8.GetBytes(key), value is null ? null : Encoding.UTF8.GetBytes(value))],
            TieredPartition.NowMs
        );

    private Uuid CreateTopic(int segmentMs = 1) =>
        Node.CreateTopic(
            Topic,
            1,
            "cleanup.policy=compact",
            $"segment.ms={segmentMs}",
            "delete.retention.ms=1",
            "min.cleanable.dirty.ratio=0"
        );

    private Task SetAsync(string setting) => Admin.Configs.SetAsync(ConfigResource.Topic(Topic), MirrorSite.Parse(setting));

    private string ReadAll()
    {
        var text = "";
        for (long offset = 0, end = Partition.GetOffset(SpecialOffsets.Latest); offset < end; )
        {
            var bytes = Partition.Fetch(offset).Records!;
            BatchReplay.Run(bytes, (_, _) => { }, batch => offset = batch.NextOffset);
            text += Encoding.Latin1.GetString(bytes);
        }

        return text;
    }

    private async Task CompactAndRestartAsync()
    {
        Write(WriteSchema("gone", 99, Avro("z")), null);
        CompactUntilGone();
        await RestartAsync();
    }

    private void CompactUntilGone() =>
        Polling.Until(() =>
        {
            Write("""{"keytype":"NOOP","magic":0}""", "");
            return !ReadAll().Contains("gone");
        });

    private void Write(string key, string? value) => Partition.Produce(CreateBatch(key, value));

    // The key has its fields in another order than the registry's own keys.
    private string WriteSchema(string subject, int id, string schema)
    {
        var key = $$"""{"subject":"{{subject}}","version":1,"magic":1,"keytype":"SCHEMA"}""";
        Write(
            key,
            JsonSerializer.Serialize(
                new
                {
                    subject,
                    version = 1,
                    id,
                    schema,
                    extra = 7,
                }
            )
        );
        return key;
    }
}
