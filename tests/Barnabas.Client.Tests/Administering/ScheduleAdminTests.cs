using System.Text;
using Barnabas.Base;
using Barnabas.Client.Administering;
using Barnabas.Client.Tests.Support;
using Barnabas.Messages;
using Barnabas.Protocol.Schedules;
using Barnabas.Shared;

namespace Barnabas.Client.Tests.Administering;

[Collection(BrokersCollection.Name)]
public sealed class ScheduleAdminTests(BrokersFixture brokers) : IDisposable
{
    private readonly Admin _admin = Admins.To(brokers.Port(BrokerKind.Barnabas));
    private readonly string _name = $"later-{Guid.NewGuid():N}",
        _missing = $"missing-{Guid.NewGuid():N}";

    public void Dispose() => _admin.Dispose();

    [Fact]
    public async Task Schedule_topic_and_check_topic_get_the_partition_count_of_the_target()
    {
        var schedule = new ScheduleTopic(_name, brokers.NewTopic(BrokerKind.Barnabas, partitions: 3))
        {
            Delay = TimeSpan.FromMinutes(30),
            MaxDelay = TimeSpan.FromDays(2),
            CheckTopic = _missing,
            CheckAfter = TimeSpan.FromSeconds(1),
            CheckInterval = TimeSpan.FromSeconds(2),
            CheckAttempts = 3,
        };
        Assert.Equal([_missing, _name], await _admin.Schedules.CreateAsync(schedule));
        Assert.Equal((3, 3), (await CountPartitionsAsync(_name), await CountPartitionsAsync(_missing)));
        Assert.Equal(schedule, await _admin.Schedules.DescribeAsync(_name));
        Assert.Contains(schedule, await _admin.Schedules.ListAsync());
        Assert.DoesNotContain(await _admin.Schedules.ListAsync(), listed => listed.Name == schedule.Target);
    }

    [Fact]
    public async Task Concurrent_calls_create_each_topic_once()
    {
        var created = await Task.WhenAll(Enumerable.Range(0, 3).Select(_ => _admin.Schedules.CreateAsync(new(_name, _missing))));
        Assert.Equal([_name, _missing], created.SelectMany(names => names).Order());
    }

    [Fact]
    public async Task Lost_settings_are_restored_and_the_records_stay_listed_meanwhile()
    {
        await _admin.Schedules.CreateAsync(new(_name, _missing));
        await SendAsync(_name, new KeyValuePair<string, byte[]?>(ScheduleHeaders.DelayLevel, "18"u8.ToArray()));
        await _admin.Configs.SetAsync(ConfigResource.Topic(_name), new Dictionary<string, string?> { [ScheduleSettings.TargetKey] = null });
        var isListed = true;
        await Polling.Until(
            () => !isListed,
            async Task () => isListed = (await _admin.Schedules.ListAsync()).Any(topic => topic.Name == _name)
        );
        Assert.Single(await _admin.Schedules.ListRecordsAsync(_name).ToListAsync());

        Assert.Empty(await _admin.Schedules.CreateAsync(new(_name, _missing)));
        Assert.Equal(_missing, (await _admin.Schedules.DescribeAsync(_name)).Target);
        Assert.Single(await _admin.Schedules.ListRecordsAsync(_name).ToListAsync());
    }

    [Fact]
    public async Task Ordinary_topic_is_converted_only_if_it_is_empty()
    {
        var target = brokers.NewTopic(BrokerKind.Barnabas, partitions: 2);
        var (empty, used) = (brokers.NewTopic(BrokerKind.Barnabas), brokers.NewTopic(BrokerKind.Barnabas));
        await SendAsync(used);
        await AssertRejectedAsync(new(used, target), ErrorCode.TopicAlreadyExists, "is an ordinary topic with records");
        var error = await Assert.ThrowsAsync<BarnabasException>(async () => await _admin.Schedules.ListRecordsAsync(used).ToListAsync());
        Assert.Contains("is not a schedule topic", error.Message);

        Assert.Empty(await _admin.Schedules.CreateAsync(new(empty, target)));
        Assert.Equal((target, 2), ((await _admin.Schedules.DescribeAsync(empty)).Target, await CountPartitionsAsync(empty)));
    }

    [Fact]
    public async Task Ordinary_topic_that_appears_during_a_retry_is_converted()
    {
        var (port, target) = (brokers.Port(BrokerKind.Barnabas), brokers.NewTopic(BrokerKind.Barnabas));
        var attempts = 0;
        using var proxy = new ProtocolProxy(port);
        proxy.Intercept = exchange =>
        {
            if (exchange.Api == ApiKey.CreateTopics && !exchange.GetRequest<CreateTopicsRequest>().ValidateOnly && attempts++ == 0)
            {
                BrokersFixture.CreateTopic(port, _name);
                exchange.ClosesConnection = true;
            }
        };
        await using var admin = Admins.To(proxy.Port);
        await admin.Schedules.CreateAsync(new(_name, target));
        Assert.Equal((2, target), (attempts, (await _admin.Schedules.DescribeAsync(_name)).Target));
    }

    [Fact]
    public async Task Rejected_request_changes_nothing_and_creates_no_target()
    {
        var target = brokers.NewTopic(BrokerKind.Barnabas);
        await AssertRejectedAsync(new(_name, _missing) { Delay = TimeSpan.FromDays(400) }, ErrorCode.InvalidConfig, "must not exceed");
        await Assert.ThrowsAsync<ArgumentException>(() => _admin.Schedules.CreateAsync(new(_missing, _missing)));
        await _admin.Schedules.CreateAsync(new(_name, target));
        await AssertRejectedAsync(new(_name, _missing), ErrorCode.TopicAlreadyExists, $"already has the target '{target}'");
        Assert.DoesNotContain(await _admin.Topics.ListAsync(), topic => topic.Name == _missing);
    }

    [Theory, OnKafka]
    public async Task Apache_Kafka_is_named_as_the_cause_and_gets_no_topic(BrokerKind kind)
    {
        await using var admin = Admins.To(brokers.Port(kind));
        foreach (var name in new[] { _name, brokers.NewTopic(kind) })
        {
            var error = await Assert.ThrowsAsync<BarnabasException>(() => admin.Schedules.CreateAsync(new(name, _missing)));
            Assert.Contains("so it is Apache Kafka", error.Message);
        }

        Assert.DoesNotContain(await admin.Topics.ListAsync(), topic => topic.Name == _missing);
        Assert.Empty(await admin.Schedules.ListAsync());
    }

    [Theory, OnKafka]
    public async Task Records_are_listed_after_Apache_Kafka_has_taken_over_the_topic(BrokerKind kind)
    {
        var topic = brokers.NewTopic(kind, config: new(ScheduleSettings.LockedValues));
        await using var producer = Producers.To(brokers.Port(kind));
        foreach (var (name, action) in new[] { ("kept", "replace"), ("canceled", "replace"), ("canceled", "cancel") })
        {
            await producer.SendAsync(
                new ProduceRecord<string?, string?>(topic, name, "v")
                {
                    Headers = [new(ScheduleHeaders.Action, Encoding.UTF8.GetBytes(action))],
                }
            );
        }

        await using var admin = Admins.To(brokers.Port(kind));
        Assert.Equal("kept"u8.ToArray(), Assert.Single(await admin.Schedules.ListRecordsAsync(topic).ToListAsync()).Name);
    }

    private async Task<int> CountPartitionsAsync(string topic) => (await _admin.Topics.DescribeAsync(topic)).Partitions.Count;

    private async Task SendAsync(string topic, params KeyValuePair<string, byte[]?>[] headers)
    {
        await using var producer = Producers.To(brokers.Port(BrokerKind.Barnabas));
        await producer.SendAsync(new ProduceRecord<string?, string?>(topic, "key", "value") { Headers = headers });
    }

    private async Task AssertRejectedAsync(ScheduleTopic topic, ErrorCode code, string message)
    {
        var error = await Assert.ThrowsAnyAsync<BarnabasException>(() => _admin.Schedules.CreateAsync(topic));
        Assert.Equal(code, error.Error);
        Assert.Contains(message, error.Message);
    }
}
