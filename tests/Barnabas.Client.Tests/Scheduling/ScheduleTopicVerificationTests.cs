using System.Collections.Concurrent;
using Barnabas.Base;
using Barnabas.Broker;
using Barnabas.Broker.Faults;
using Barnabas.Client.Administering;
using Barnabas.Client.Connections;
using Barnabas.Client.Scheduling;
using Barnabas.Client.Tests.Support;
using Barnabas.Messages;
using Barnabas.Shared;
using static Barnabas.Client.Tests.Support.ScheduleBroker;
using Scheduled = Barnabas.Client.ProduceRecord<string?, string?>;

namespace Barnabas.Client.Tests.Scheduling;

/// <summary>Tests that a delayed or held record never reaches a topic that would deliver it immediately.</summary>
[Collection(BrokersCollection.Name)]
public sealed class ScheduleTopicVerificationTests(BrokersFixture brokers)
{
    private static readonly TimeSpan Hour = TimeSpan.FromHours(1);

    [Theory, OnBarnabas, OnKafka]
    public async Task Ordinary_topic_gets_only_the_ordinary_records(BrokerKind kind)
    {
        var (port, topic) = (brokers.Port(kind), brokers.NewTopic(kind));
        await using var producer = Producers.To(port);
        for (var round = 0; round < 2; round++)
        {
            var delayed = producer.SendAsync(new Scheduled(topic, "k", "delayed") { Delay = Hour });
            await producer.SendAsync(topic, "k", "ordinary");
            var error = await Assert.ThrowsAsync<BarnabasException>(delayed.AsTask);
            Assert.Equal(ErrorCode.InvalidTopicException, error.Error);
            Assert.StartsWith($"{topic} is not a schedule topic", error.Message);
        }

        await Assert.ThrowsAsync<BarnabasException>(() => producer.CancelAsync(topic, "k").AsTask());
        await Assert.ThrowsAsync<BarnabasException>(() =>
            producer.SendWithLocalTransactionAsync(new Scheduled(topic, "k", "held"), (_, _) => throw new InvalidDataException())
        );
        await producer.SendAsync(topic, "k", "last");
        Assert.Equal(["ordinary", "ordinary", "last"], TopicReader.ReadAll(port, topic).Select(record => record.Value));
    }

    [Fact]
    public async Task Missing_topic_is_not_created_automatically_and_works_once_it_exists()
    {
        await using var broker = await StartAsync(partitions: 0);
        await using (var impatient = broker.CreateProducer(options => options.MaxBlockMs = 300))
        {
            await Assert.ThrowsAsync<BarnabasException>(async () => await impatient.SendAsync(new(Schedule, "k", "v") { Delay = Hour }));
        }

        Assert.Empty(await broker.Admin.Topics.ListAsync());
        await using var producer = broker.CreateProducer();
        await broker.Admin.Topics.CreateAsync(new NewTopic(Schedule));
        await Assert.ThrowsAsync<BarnabasException>(async () => await producer.SendAsync(new(Schedule, "k", "v") { Delay = Hour }));
        await broker.Admin.Schedules.CreateAsync(new ScheduleTopic(Schedule, Target));
        await producer.SendAsync(new(Schedule, "k", "v") { Delay = TimeSpan.Zero });
        Assert.Equal(["v"], await broker.ReadDeliveredAsync());
    }

    [Fact]
    public async Task Later_records_and_flushes_wait_for_the_verification()
    {
        await using var broker = await StartAsync();
        await using var producer = broker.CreateProducer();
        await producer.SendAsync(Schedule, "k", "first");
        broker.Broker.Faults.Add(ApiKey.DescribeConfigs, new RequestFault { Delay = TimeSpan.FromMilliseconds(200) });
        _ = producer.SendAsync(new Scheduled(Schedule, "k", "second") { Delay = Hour });
        _ = producer.SendAsync(Schedule, "k", "third");
        await producer.FlushAsync().WaitAsync(Polling.Limit);
        Assert.Equal(["first", "second", "third"], broker.ReadSent().Select(record => record.Value));

        // The topic is verified only once.
        broker.Broker.Faults.Add(ApiKey.DescribeConfigs, new RequestFault { DropsConnection = true });
        await producer.SendAsync(new Scheduled(Schedule, "k", "fourth") { Delay = Hour });
        Assert.Equal(1, broker.Broker.Faults.Pending);
    }

    [Fact]
    public async Task Failed_verification_fails_the_Kafka_transaction()
    {
        await using var broker = await StartAsync();
        await using var producer = broker.CreateProducer(options => options.TransactionalId = "orders-1");
        await using var transaction = await producer.BeginTransactionAsync();
        _ = producer.SendAsync(new Scheduled(Checks, "k", "v") { Delay = Hour });
        Assert.Contains("not a schedule topic", (await Assert.ThrowsAsync<BarnabasException>(() => transaction.CommitAsync())).Message);
    }

    [Fact]
    public async Task Producer_without_DescribeConfigs_warns_once_and_sends()
    {
        await using var broker = await StartAsync(
            1,
            ("authorizer.class.name", "org.apache.kafka.metadata.authorizer.StandardAuthorizer"),
            ("allow.everyone.if.no.acl.found", "true")
        );
        await broker.Admin.Acls.AddAsync([new Acl(AclResource.Topic, Schedule, "User:*", AclOperation.Write)]);
        var warnings = new ConcurrentQueue<string>();
        await using var producer = broker.CreateProducer(options => options.OnWarning = warnings.Enqueue);
        await producer.SendAsync(new Scheduled(Schedule, "k", "a") { Delay = TimeSpan.Zero });
        await producer.SendAsync(new Scheduled(Schedule, "k", "b") { Delay = TimeSpan.Zero });
        Assert.Single(warnings, warning => warning.Contains("without the DescribeConfigs permission"));
        Assert.Equal(["a", "b"], await broker.ReadDeliveredAsync());
    }

    [Fact, Trait("Category", "Slow")]
    public async Task Broker_with_stale_metadata_does_not_fail_the_verification()
    {
        await using var cluster = await EmbeddedCluster.StartAsync(3);
        await using var admin = Admins.To(cluster.GetPort(1));
        await admin.Topics.CreateAsync([new NewTopic(Target), new NewTopic(Schedule)]);
        var controller = (await admin.Quorum.DescribeAsync()).Leader ?? 1;
        var stale = (controller % 3) + 1;
        cluster.Isolate(stale);

        // The first request of a client goes to its bootstrap server.
        await using var connected = Admins.To(cluster.GetPort(controller));
        await connected.Configs.SetAsync(
            ConfigResource.Topic(Schedule),
            new Dictionary<string, string?> { ["barnabas.schedule.target"] = Target }
        );
        await Polling.Until(() => FindTargetAsync(controller).Result is not null, () => Task.Delay(20));
        Assert.Equal(Target, await FindTargetAsync(stale));
        cluster.Heal();

        async Task<string?> FindTargetAsync(int node)
        {
            await using var client = new ClientCore(BrokersFixture.CreateSettings(cluster.GetPort(node)));
            try
            {
                return await ScheduleTargetLookup.FindAsync(client, Schedule, (long)Polling.Limit.TotalMilliseconds);
            }
            catch (BarnabasException error) when (error.Error == ErrorCode.InvalidTopicException)
            {
                return null;
            }
        }
    }

    [Fact]
    public async Task Verification_can_be_disabled()
    {
        var (port, topic) = (brokers.Port(BrokerKind.Barnabas), brokers.NewTopic(BrokerKind.Barnabas));
        await using var producer = new Producer<string?, string?>(
            new ProducerOptions { BootstrapServers = $"127.0.0.1:{port}", VerifyScheduleTopics = false }
        );
        await producer.SendAsync(new Scheduled(topic, "k", "v") { Delay = Hour });
        Assert.Equal("barnabas.delay.ms=3600000;", Assert.Single(TopicReader.ReadAll(port, topic)).Headers);
    }
}
