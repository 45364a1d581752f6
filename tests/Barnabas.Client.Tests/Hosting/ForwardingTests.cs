using Barnabas.Base;
using Barnabas.Broker;
using Barnabas.Broker.Faults;
using Barnabas.Client.Tests.Support;
using Barnabas.Messages;
using Barnabas.Shared;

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
}
