using Barnabas.Base;
using Barnabas.Broker;
using Barnabas.Broker.Faults;
using Barnabas.Client;
using Barnabas.Client.Administering;
using Barnabas.Messages;
using Barnabas.Operations.Diagnosis;
using Barnabas.Protocol.Records;
using Barnabas.Shared;
using Barnabas.Tests.Broker.Network;
using Barnabas.Tests.Embedded.Schedules;
using static Barnabas.Shared.ShareSessionClient;

namespace Barnabas.Tests.Embedded;

/// <summary>Tests dead letters that node 1 writes to node 2.</summary>
public sealed class DeadLetterTests : IAsyncLifetime
{
    private const string Letters = "dlq.jobs";

    private readonly TempFolder _folder = new();
    private FileStream _log = null!;
    private EmbeddedCluster _cluster = null!;
    private Admin _admin = null!;
    private WireClient _leader = null!;
    private ShareSessionClient _member = null!;

    public async ValueTask InitializeAsync()
    {
        _log = new FileStream(_folder.At("log"), FileMode.Create, FileAccess.Write, FileShare.Read, bufferSize: 0);
        _cluster = await EmbeddedCluster.StartAsync(
            options: new EmbeddedClusterOptions
            {
                LogOutput = _log,
                Config = ScheduleBroker.Parse(
                    "share.coordinator.state.topic.num.partitions=1 offsets.topic.num.partitions=1 "
                        + "super.users=User:ANONYMOUS authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer"
                ),
            }
        );
        _admin = new Admin(new AdminOptions { BootstrapServers = _cluster.BootstrapServers });
        await _admin.Cluster.SetFeatureAsync("share.version", 2);
        await _admin.Topics.CreateAsync(
            new NewTopic("jobs")
            {
                ReplicaAssignment =
                [
                    [1],
                ],
            }
        );
        await _admin.Topics.CreateAsync(
            new NewTopic(Letters)
            {
                ReplicaAssignment =
                [
                    [2],
                ],
                Configs = ScheduleBroker.Parse("errors.deadletterqueue.group.enable=true max.message.bytes=100000"),
            }
        );
        _leader = new WireClient(_cluster.GetPort(1));
        Configure(_leader, "g", ("errors.deadletterqueue.topic.name", Letters), ("errors.deadletterqueue.copy.record.enable", "true"));
        var topicId = _leader.Call<MetadataResponse>(new MetadataRequest { Topics = [new() { Name = "jobs" }] }, 12).Topics[0].TopicId;
        Polling.Until(() => GetOffset(_leader, "jobs") == 0);
        await _admin.ShareGroups.SetOffsetsAsync("g", new Dictionary<TopicPartition, long> { [new("jobs", 0)] = 0 });
        _member = new ShareSessionClient(_cluster.GetPort(1), "g", "a", topicId);
    }

    public async ValueTask DisposeAsync()
    {
        _member.Dispose();
        _leader.Dispose();
        await _admin.DisposeAsync();
        await _cluster.DisposeAsync();
        await _log.DisposeAsync();
        _folder.Dispose();
    }

    [Fact]
    [Trait("Category", "Slow")]
    public async Task Letter_is_exempt_from_schema_validation()
    {
        await _admin.Configs.SetAsync(ConfigResource.Topic(Letters), ScheduleBroker.Parse("confluent.value.schema.validation=true")!);
        ReplicaBarrier.Wait(_cluster.GetPort(2));
        RejectAll("job");
        Assert.Equal(["job"], ReadLetters(1));
    }

    [Fact]
    [Trait("Category", "Slow")]
    public async Task Letter_is_retried_until_the_brokers_may_write_it_and_the_diagnosis_names_the_permission()
    {
        var faults = _cluster.GetFaults(2);
        faults.Add(ApiKey.Produce, new RequestFault { Error = ErrorCode.TopicAuthorizationFailed }, int.MaxValue);
        RejectAll("job");
        Polling.Until(() => ReadLog().Contains("TOPIC_AUTHORIZATION_FAILED", StringComparison.Ordinal));
        Polling.Until(() => FindFailure()?.Contains("dead letters of share group g for jobs-0", StringComparison.Ordinal) == true);
        faults.Clear();
        Assert.Equal(["job"], ReadLetters(1));
        Polling.Until(() => FindFailure() is null);

        await _admin.Acls.AddAsync([new(AclResource.Cluster, Acl.ClusterName, "User:node", AclOperation.ClusterAction)]);
        Polling.Until(() => Diagnose()?.Contains($"'barnabas acl add User:node Write topic:{Letters}'", StringComparison.Ordinal) == true);
        await _admin.Acls.AddAsync([new(AclResource.Topic, "dlq.", "User:node", AclOperation.Write) { IsPrefix = true }]);
        Polling.Until(() => Diagnose() is null);

        string? FindFailure() => FailureDiagnosis.RunAsync(_admin, default).Result.Find(finding => finding.IsProblem)?.Message;

        string? Diagnose() => ShareGroupDiagnosis.CheckAsync(_admin, ["g"], default).Result.SingleOrDefault()?.Message;
    }

    [Fact]
    public void Large_record_is_copied_compressed_and_an_omitted_copy_is_logged()
    {
        var random = new byte[150_000];
        new Random(1).NextBytes(random);
        var compressible = new string('v', 600_000);
        RejectAll("small", compressible, Convert.ToBase64String(random), "last");
        Assert.True(ReadLetters(4).SequenceEqual(["small", compressible, null, "last"]));
        Polling.Until(() => ReadLog().Contains("at the offsets 2 (1 in total) have no key and value", StringComparison.Ordinal));
    }

    [Theory]
    [InlineData(100), InlineData(1000)]
    [Trait("Category", "Slow")]
    public async Task Letter_reaches_a_local_compressed_topic_with_a_small_record_limit(int maxBytes)
    {
        var configs = $"errors.deadletterqueue.group.enable=true compression.type=lz4 max.decompressed.message.bytes={maxBytes}";
        int[] replicas = [1];
        await _admin.Topics.CreateAsync(
            new NewTopic("dlq.local") { ReplicaAssignment = [replicas], Configs = ScheduleBroker.Parse(configs) }
        );
        Configure(_leader, "g", ("errors.deadletterqueue.topic.name", "dlq.local"));
        RejectAll("job");
        Polling.Until(() => GetOffset(_leader, "dlq.local") == 1 || ReadLog().Contains("INVALID_RECORD", StringComparison.Ordinal));
        Assert.DoesNotContain("INVALID_RECORD", ReadLog(), StringComparison.Ordinal);
    }

    private void RejectAll(params string[] values)
    {
        Produce(_leader, "jobs", values, options: new BatchOptions { Compression = CompressionType.Zstd });
        Polling.Until(() => FormatAcquired(_member.Fetch()) != "");
        Assert.Equal(ErrorCode.None, _member.Acknowledge(0, values.Length - 1, Reject));
    }

    private IEnumerable<string?> ReadLetters(int count)
    {
        using var client = new TestClient(new System.Net.IPEndPoint(System.Net.IPAddress.Loopback, _cluster.GetPort(2)));
        Polling.Until(() => client.GetOffset(Letters, 0, timestamp: -1) >= count);
        return client.ReadFrom(Letters, 0, offset: 0).Select(record => record.Value);
    }

    private string ReadLog()
    {
        using var reader = new StreamReader(new FileStream(_log.Name, FileMode.Open, FileAccess.Read, FileShare.ReadWrite));
        return reader.ReadToEnd();
    }
}
