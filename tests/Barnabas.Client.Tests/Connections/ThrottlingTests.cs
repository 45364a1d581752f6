using System.Diagnostics;
using Barnabas.Base;
using Barnabas.Broker;
using Barnabas.Client.Administering;
using Barnabas.Client.Connections;
using Barnabas.Client.Producing;
using Barnabas.Client.Tests.Support;
using Barnabas.Messages;

namespace Barnabas.Client.Tests.Connections;

/// <summary>The client obeys throttle times (KIP-219).</summary>
public sealed class ThrottlingTests
{
    private const int ThrottleMs = 200;

    /// <summary>The test asserts only a lower bound on time, so it cannot fail on a slow host.</summary>
    [Theory]
    [InlineData(ApiKey.Produce)]
    [InlineData(ApiKey.DescribeCluster)]
    [InlineData(ApiKey.OffsetDelete)]
    [Trait("Category", "Slow")]
    public async Task No_request_is_sent_before_the_throttle_time_has_passed(ApiKey api)
    {
        await using var broker = await EmbeddedBroker.StartAsync();
        using var proxy = new ProtocolProxy(broker.Port);
        await using var producer = Producers.To(proxy.Port);
        await using var client = new ClientCore(BrokersFixture.CreateSettings(proxy.Port));
        var times = new List<long>();
        proxy.Intercept = exchange =>
        {
            if (exchange.Api == api)
            {
                times.Add(Stopwatch.GetTimestamp());
                exchange.Throttle(ThrottleMs);
                if (api == ApiKey.OffsetDelete)
                {
                    exchange.EditResponse<OffsetDeleteResponse>(response => response.ThrottleTimeMs = ThrottleMs);
                }
            }
        };

        await SendAsync();
        await SendAsync();

        Assert.True(Stopwatch.GetElapsedTime(times[^2], times[^1]).TotalMilliseconds >= ThrottleMs - 1);

        Task SendAsync() =>
            api switch
            {
                ApiKey.Produce => producer.SendAsync("orders", null, "x").AsTask(),
                ApiKey.DescribeCluster => client.SendAsync<DescribeClusterResponse>(
                    RequestTarget.AnyWithoutHedging,
                    _ => new DescribeClusterRequest(),
                    _ => ErrorCode.None,
                    60_000,
                    default
                ),
                _ => client.SendAsync<OffsetDeleteResponse>(
                    RequestTarget.AnyWithoutHedging,
                    _ => new OffsetDeleteRequest { GroupId = "g" },
                    _ => ErrorCode.None,
                    60_000,
                    default
                ),
            };
    }

    [Fact]
    [Trait("Category", "Slow")]
    public async Task Throttle_longer_than_the_request_timeout_causes_no_disconnect_or_duplicate()
    {
        await using var broker = await EmbeddedBroker.StartAsync(
            new EmbeddedBrokerOptions { Config = new Dictionary<string, string> { ["quota.window.num"] = "2" } }
        );
        await using var admin = Admins.To(broker.Port);
        await admin.Quotas.SetAsync(
            new QuotaEntity(null, "tests", null),
            new Dictionary<string, double?> { ["producer_byte_rate"] = 10_000 }
        );
        BrokersFixture.CreateTopic(broker.Port, "orders");
        var warnings = new List<string>();
        var connections = BrokersFixture.CreateSettings(broker.Port) with { RequestTimeoutMs = 4000, OnWarning = warnings.Add };
        await using var producer = Producers.To(
            connections,
            new ProducerSettings
            {
                Acks = 1,
                IsIdempotent = false,
                BatchBytes = 1,
            }
        );

        string[] values = [new string('x', 80_000), "second", "third"];
        await Task.WhenAll(values.Select(value => producer.SendAsync("orders", null, value).AsTask()));

        Assert.Empty(warnings);
        Assert.Equal(values, TopicReader.ReadAll(broker.Port, "orders").Select(record => record.Value));
    }
}
