using System.Net;
using System.Text;
using Barnabas.Broker.Quotas;
using Barnabas.Cluster.Metadata;
using Barnabas.Cluster.Quotas;
using Barnabas.Messages;

namespace Barnabas.Tests.Broker.Quotas;

/// <summary>Checks how clients map to quota accounts, and when accounts are evicted.</summary>
public sealed class ClientQuotasTests
{
    private const long Second = 1_000_000, Start = 77 * Second;

    [Fact]
    public void Connections_with_the_same_client_id_share_an_account()
    {
        var quotas = With(("producer_byte_rate", 1000, [("client-id", null)]));
        var (app, again, other) = (Of(quotas, "app"), Of(quotas, "app", user: "bob"), Of(quotas, "other"));
        Assert.Same(app.Produced, again.Produced);
        Assert.NotSame(app.Produced, other.Produced);
        Assert.Null(app.Fetched);
        Assert.Equal(1 * Second, app.Charge(ApiKey.Produce, 11_000, 50, 0, Start));
        Assert.Equal(2 * Second, again.Charge(ApiKey.Produce, 1_000, 50, 0, Start));
        Assert.Equal(0, other.Charge(ApiKey.Produce, 10_000, 50, 0, Start));
    }

    [Fact]
    public void Cached_accounts_are_valid_until_the_client_or_the_quotas_change()
    {
        var quotas = With(("producer_byte_rate", 1000, [("user", "alice")]));
        var first = quotas.AllowanceOf(null, "alice", "app"u8, Start)!;
        Assert.Same(first, quotas.AllowanceOf(first, "alice", "app"u8, Start));
        Assert.NotSame(first, quotas.AllowanceOf(first, "alice", "apq"u8, Start));
        Assert.Null(quotas.AllowanceOf(first, "bob", "app"u8, Start)!.Produced);

        first.Charge(ApiKey.Produce, 20_000, 50, 0, Start);
        Change(quotas, ("producer_byte_rate", 5000, [("user", "alice")]));
        var now = quotas.AllowanceOf(first, "alice", "app"u8, Start)!;
        Assert.Equal(0, now.Produced!.WaitUs(Start));
        Assert.Equal(50_000, now.Produced.AtOnceMax);

        Change(quotas);
        Assert.False(quotas.HoldClients);
        Assert.Null(quotas.AllowanceOf(now, "alice", "app"u8, Start));
    }

    [Fact]
    public void Request_time_is_a_percentage_of_a_thread_and_throttles_at_most_one_sample()
    {
        var client = Of(With(("request_percentage", 50, [("user", "alice")])), "app");
        Assert.Equal(0, client.Charge(ApiKey.Metadata, 100, 100, threadUs: 5 * Second, Start));
        Assert.Equal(2_000, client.Charge(ApiKey.Metadata, 100, 100, threadUs: 1_000, Start));
        Assert.Equal(1 * Second, client.Charge(ApiKey.Metadata, 100, 100, threadUs: 60 * Second, Start));
    }

    /// <summary>Some clients use a new random client ID for each connection.</summary>
    [Fact]
    [Trait("Category", "Slow")]
    public void Idle_client_ids_are_evicted()
    {
        var quotas = With(("producer_byte_rate", 1000, [("client-id", null)]));
        for (var i = 0; i < 300_000; i++)
        {
            // A hundred IDs arrive per second, and none needs an account for more than ten seconds.
            var now = Start + (i * (Second / 100));
            Of(quotas, $"client-{i}", now: now).Charge(ApiKey.Produce, 10_000, 50, 0, now);
            Assert.True(i % 10_000 != 0 || quotas.Accounts.Count() <= 3_000, $"{quotas.Accounts.Count()} accounts after {i}");
        }
    }

    [Fact]
    public void Clients_above_the_account_limit_share_an_account()
    {
        var quotas = With(("producer_byte_rate", 1000, [("client-id", null)]));
        for (var i = 0; i < ClientQuotas.AccountsMax; i++)
        {
            Of(quotas, $"client-{i}").Charge(ApiKey.Produce, 10_000, 50, 0, Start);
        }

        Assert.Same(Of(quotas, "late").Produced, Of(quotas, "later").Produced);
        Assert.Same(Of(quotas, "client-7").Produced, Of(quotas, "client-7").Produced);
        Assert.InRange(quotas.Accounts.Count(), 1, ClientQuotas.AccountsMax + 1);

        // Evicting idle accounts frees capacity.
        var afterwards = Start + (60 * Second);
        Assert.NotSame(Of(quotas, "a", now: afterwards).Produced, Of(quotas, "b", now: afterwards).Produced);
        Assert.InRange(quotas.Accounts.Count(), 1, 10);
    }

    /// <summary>Using an evicted account as well as its replacement would double the quota.</summary>
    [Fact]
    public void Idle_connection_switches_from_its_evicted_account_to_the_shared_one()
    {
        var quotas = With(("producer_byte_rate", 1000, [("client-id", null)]));
        var idle = Of(quotas, "app");
        idle.Charge(ApiKey.Produce, 10_000, 50, 0, Start);
        var later = Start + (60 * Second);
        for (var i = 0; i < 1_001; i++)
        {
            Of(quotas, $"client-{i}", now: later).Charge(ApiKey.Produce, 10_000, 50, 0, later);
        }

        var other = Of(quotas, "app", now: later);
        Assert.NotSame(idle.Produced, other.Produced);
        Assert.Same(other.Produced, quotas.AllowanceOf(idle, "alice", "app"u8, later)!.Produced);
    }

    [Fact]
    public void Each_address_has_a_separate_account()
    {
        var quotas = With(("connection_creation_rate", 2, [("ip", null)]), ("connection_creation_rate", 5, [("ip", "127.0.0.1")]));
        Assert.False(quotas.HoldClients);
        Assert.Equal(50, quotas.ConnectionsOf(IPAddress.Loopback, Start)!.AtOnceMax);
        Assert.Equal(20, quotas.ConnectionsOf(IPAddress.Parse("10.0.0.1"), Start)!.AtOnceMax);
        Assert.NotSame(quotas.ConnectionsOf(IPAddress.Parse("10.0.0.1"), Start), quotas.ConnectionsOf(IPAddress.Parse("10.0.0.2"), Start));
        Assert.Null(With(("producer_byte_rate", 1, [("user", "a")])).ConnectionsOf(IPAddress.Loopback, Start));
    }

    private static ClientAllowance Of(ClientQuotas quotas, string clientId, string user = "alice", long now = Start) =>
        quotas.AllowanceOf(null, user, Encoding.UTF8.GetBytes(clientId), now)!;

    private static ClientQuotas With(params (string Key, double Value, (string Type, string? Name)[] Entity)[] rules)
    {
        var quotas = new ClientQuotas(new QuotaWindow(11, 1), new QuotaWindow(11, 1));
        Change(quotas, rules);
        return quotas;
    }

    private static void Change(ClientQuotas quotas, params (string Key, double Value, (string Type, string? Name)[] Entity)[] rules) =>
        quotas.OnMetadata(QuotaRecords.Change(rules));
}
