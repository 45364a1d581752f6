using System.Text;
using Barnabas.Broker;
using Barnabas.Messages;
using Barnabas.Shared;

namespace Barnabas.Client.Tests.Connections;

/// <summary>Tests the broker's warning about a connection that it closes because of what the client sent.</summary>
public sealed class DisconnectionLogTests
{
    [Theory]
    [InlineData(1, 3, "version 3 of Fetch is not supported, only versions 4 to 18; upgrade the client")]
    [InlineData(0, 2, "version 2 of Produce is not supported, only versions 3 to 13; upgrade the client")]
    [InlineData(52, 0, "API key 52 is not supported on this listener (version 0 of Vote)")]
    [InlineData(3, 1, "a request with version 1 of Metadata is malformed")]
    public async Task Repeated_request_is_logged_once_with_its_client_ID_made_harmless(byte api, byte version, string reason)
    {
        var id = Encoding.UTF8.GetBytes("old\n\u001b[2J\"\u2028é");
        var warning = await GetWarningAsync(broker =>
        {
            for (var i = 0; i < 3; i++)
            {
                using var connection = new RawConnection(broker.Port);
                connection.SendFrame([0, api, 0, version, 0, 0, 0, 7, 0, (byte)id.Length, .. id, 0]);
                Assert.True(connection.IsClosedByBroker());
            }
        });
        Assert.Matches(@"closed the connection from 127\.0\.0\.1:\d+ ", warning);
        Assert.Contains($"(client ID \"old??[2J??é\"): {reason}", warning);
    }

    [Fact]
    public async Task Oversized_request_is_logged() =>
        Assert.Contains(
            "(no client ID): invalid frame size",
            await GetWarningAsync(broker =>
            {
                using var connection = new RawConnection(broker.Port);
                connection.Send([0x7f, 0, 0, 0]);
                Assert.True(connection.IsClosedByBroker());
            })
        );

    [Fact]
    public async Task Failed_record_without_acknowledgements_is_logged() =>
        Assert.Contains(
            "a Produce request with acks=0 failed with UNKNOWN_TOPIC_OR_PARTITION",
            await GetWarningAsync(broker =>
            {
                var request = new ProduceRequest { Acks = 0, TopicData = [new() { Name = "missing", PartitionData = [new()] }] };
                using var connection = new RawConnection(broker.Port);
                connection.SendFrame([0, 0, 0, 3, 0, 0, 0, 7, 0, 0, .. MessageCodec.Encode(request, 3)]);
                Assert.True(connection.IsClosedByBroker());
            })
        );

    [Fact]
    public async Task Connection_beyond_the_limit_of_its_address_is_logged() =>
        Assert.Contains("has reached max.connections.per.ip", await GetWarningAsync(Connect, maxConnections: 3));

    private static void Connect(EmbeddedBroker broker)
    {
        var connections = Enumerable.Range(0, 10).Select(_ => new RawConnection(broker.Port)).ToList();
        Assert.Contains(Enumerable.Reverse(connections), connection => connection.IsClosedByBroker());
        connections.ForEach(connection => connection.Dispose());
    }

    /// <summary>Returns the only warning about a closed connection, after an ordinary client has also come and gone.</summary>
    private static async Task<string> GetWarningAsync(Action<EmbeddedBroker> send, int maxConnections = 100)
    {
        using var log = new MemoryStream();
        var config = new Dictionary<string, string> { ["max.connections.per.ip"] = $"{maxConnections}" };
        await using (var broker = await EmbeddedBroker.StartAsync(new() { LogOutput = log, Config = config }))
        {
            RawConnection.ApiVersions(broker.Port);
            send(broker);
        }

        var line = Assert.Single(Encoding.UTF8.GetString(log.ToArray()).Split('\n'), line => line.Contains("closed the connection"));
        Assert.Contains("WARN", line, StringComparison.OrdinalIgnoreCase);
        return line;
    }
}
