using System.Text;
using Barnabas.Base;
using Barnabas.Broker;
using Barnabas.Messages;
using Barnabas.Shared;

namespace Barnabas.Tests.Embedded;

/// <summary>Tests the log message for an internal topic that cannot be created. Clients only see a retriable error.</summary>
public sealed class TopicCreationWarningsTests
{
    [Theory]
    [InlineData(0, "offsets.topic.replication.factor", "cannot create topic __consumer_offsets, and consumer groups are waiting for it")]
    [InlineData(
        1,
        "transaction.state.log.replication.factor",
        "cannot create topic __transaction_state, and transactions are waiting for it"
    )]
    public async Task Reason_is_logged_once(sbyte kind, string key, string expected)
    {
        using var log = new MemoryStream();
        var broker = await EmbeddedBroker.StartAsync(
            new EmbeddedBrokerOptions
            {
                LogOutput = log,
                Config = new Dictionary<string, string> { [key] = "3" },
            }
        );
        await using (broker)
        {
            using var client = new WireClient(broker.Port);
            Polling.Retry(() => Find(client, kind), _ => !Text(log).Contains(expected));
            for (var i = 0; i < 5; i++)
            {
                Assert.Equal(ErrorCode.CoordinatorNotAvailable, Find(client, kind));
            }
        }

        var line = Assert.Single(Text(log).Split('\n'), entry => entry.Contains(expected));
        Assert.EndsWith($"{key} is 3, which exceeds the number of brokers; set it to 1 and restart", line.TrimEnd());
    }

    private static ErrorCode Find(WireClient client, sbyte kind) =>
        client
            .Call<FindCoordinatorResponse>(new FindCoordinatorRequest { KeyType = kind, CoordinatorKeys = ["a"] }, 4)
            .Coordinators[0]
            .ErrorCode;

    private static string Text(MemoryStream log) => Encoding.UTF8.GetString(log.ToArray());
}
