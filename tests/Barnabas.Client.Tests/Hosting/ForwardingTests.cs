using Barnabas.Base;
using Barnabas.Broker;
using Barnabas.Broker.Faults;
using Barnabas.Client.Tests.Consuming;
using Barnabas.Client.Tests.Support;
using Barnabas.Messages;
using Barnabas.Operations.Mirroring;
using Barnabas.Shared;
using Microsoft.Extensions.Hosting;

namespace Barnabas.Client.Tests.Hosting;

/// <summary>Tests the settings of the producer that forwards failed records.</summary>
public sealed class ForwardingTests
{
    [Fact]
    public async Task Rejected_dead_letter_is_sent_again_although_the_application_produces_without_acknowledgements()
    {
        await using var broker = await EmbeddedBroker.StartAsync();
        await Hosts.WriteAsync(broker.Port, "input", ("k", "bad"));
        broker.Faults.Add(ApiKey.Produce, new RequestFault { Error = ErrorCode.NotEnoughReplicas });
        var host = await Hosts.StartAsync(
            broker.Port,
            (_, barnabas) =>
                barnabas.AddConsumer<string, string>(
                    "g",
                    "input",
                    (_, _) => throw new InvalidDataException(),
                    options => (options.MaxAttempts, options.DeadLetterTopic) = (1, "dead")
                ),
            ("Producer:Acks", "None"),
            ("Consumer:auto.commit.interval.ms", "10")
        );
        await Polling.Until(async () => await Hosts.GetCommittedOffsetAsync(broker.Port, "g", "input") == 1);
        await Hosts.StopAsync(host);
        Assert.Equal("bad", Assert.Single(TopicReader.ReadAll(broker.Port, "dead")).Value);
    }

    [Fact]
    public async Task Retry_stays_in_the_cluster_of_the_consumer_and_the_dead_letter_goes_to_that_of_the_producer()
    {
        await using EmbeddedBroker home = await Consumers.StartBrokerAsync(),
            other = await EmbeddedBroker.StartAsync();
        BrokersFixture.CreateTopic(home.Port, "retry");
        var host = await ForwardAsync(home.Port, other.Port);
        Assert.Equal("bad", Assert.Single(TopicReader.ReadAll(home.Port, "retry")).Value);
        Polling.Until(() => TopicReader.ReadAll(other.Port, "dead").Count == 1);
        await Hosts.StopAsync(host);
    }

    [Fact]
    public async Task Retry_uses_the_producer_section_if_that_has_another_address_of_the_same_cluster()
    {
        await using var broker = await Consumers.StartBrokerAsync();
        var produceRequests = 0;
        using var proxy = new ProtocolProxy(broker.Port);
        proxy.Intercept = exchange => Interlocked.Add(ref produceRequests, exchange.Api == ApiKey.Produce ? 1 : 0);
        BrokersFixture.CreateTopic(broker.Port, "retry");
        var host = await ForwardAsync(broker.Port, proxy.Port);
        Polling.Until(() => TopicReader.ReadAll(broker.Port, "dead").Count == 1);
        await Hosts.StopAsync(host);
        Assert.InRange(produceRequests, 2, int.MaxValue);
    }

    [Fact]
    public async Task Retry_goes_to_the_cluster_of_the_producer_if_the_consumer_reads_a_mirror_of_the_retry_topic()
    {
        await using EmbeddedBroker home = await Consumers.StartBrokerAsync(),
            source = await EmbeddedBroker.StartAsync();
        BrokersFixture.CreateTopic(source.Port, "retry");
        await using var admin = Admins.To(home.Port);
        var mirror = new Dictionary<string, string?> { ["bootstrap.servers"] = $"127.0.0.1:{source.Port}", ["topics"] = "retry" };
        await new MirrorAdmin(admin).SetAsync("m", mirror, default);
        Polling.Until(() => TopicReader.TryGetEnds(home.Port, "retry", 0) is not null);
        var host = await ForwardAsync(home.Port, source.Port);
        Polling.Until(() => TopicReader.ReadAll(source.Port, "dead").Count == 1);
        await Hosts.StopAsync(host);
    }

    /// <summary>Starts a consumer whose handler always fails, and waits until it has forwarded and committed one record.</summary>
    private static async Task<IHost> ForwardAsync(int consumerPort, int producerPort)
    {
        await Hosts.WriteAsync(consumerPort, "input", ("k", "bad"));
        BrokersFixture.CreateTopic(producerPort, "dead");
        var host = await Hosts.StartAsync(
            consumerPort,
            (_, barnabas) =>
                barnabas.AddConsumer<string, string>(
                    "g",
                    "input",
                    (_, _) => throw new InvalidDataException(),
                    options =>
                    {
                        (options.MaxAttempts, options.DeadLetterTopic) = (1, "dead");
                        options.RetryTopics.Add(new("retry", TimeSpan.Zero));
                    }
                ),
            ("Producer:BootstrapServers", $"127.0.0.1:{producerPort}"),
            ("Consumer:heartbeat.interval.ms", "50"),
            ("Consumer:auto.commit.interval.ms", "10")
        );
        await Polling.Until(async () => await Hosts.GetCommittedOffsetAsync(consumerPort, "g", "input") == 1);
        return host;
    }
}
