using System.Net;
using System.Text;
using Barnabas.Broker.Config;
using Barnabas.Broker.Quotas;
using Barnabas.Messages;

namespace Barnabas.Tests.Broker.Quotas;

/// <summary>Checks how clients map to quota accounts, and when accounts are evicted.</summary>
public sealed class ClientQuotasTests
{
    private const long Second = 1_000_000,
        Start = 77 * Second;

    [Fact]
    public void Connections_with_the_same_client_id_share_an_account()
    {
        var quotas = CreateQuotas(("producer_byte_rate", 1000, [("client-id", null)]));
        var (app, again, other) = (GetAccounts(quotas, "app"), GetAccounts(quotas, "app", user: "bob"), GetAccounts(quotas, "other"));
        Assert.Same(app.Produced, again.Produced);
        Assert.NotSame(app.Produced, other.Produced);
        Assert.Null(app.Fetched);
        Assert.Equal(1 * Second, app.ChargeProduced(11_000, Start));
        Assert.Equal(2 * Second, again.ChargeProduced(1_000, Start));
        Assert.Equal(0, other.ChargeProduced(10_000, Start));
    }

    [Fact]
    public void Cached_accounts_are_valid_until_the_client_or_the_quotas_change()
    {
        var quotas = CreateQuotas(("producer_byte_rate", 1000, [("user", "alice")]));
        var first = quotas.GetAccounts(null, "alice", "app"u8, Start)!;
        Assert.Same(first, quotas.GetAccounts(first, "alice", "app"u8, Start));
        Assert.NotSame(first, quotas.GetAccounts(first, "alice", "apq"u8, Start));
        Assert.Null(quotas.GetAccounts(first, "bob", "app"u8, Start)!.Produced);

        first.ChargeProduced(20_000, Start);
        Change(quotas, ("producer_byte_rate", 5000, [("user", "alice")]));
        var now = quotas.GetAccounts(first, "alice", "app"u8, Start)!;
        Assert.Equal(0, now.Produced!.GetWaitUs(Start));
        Assert.Equal(50_000, now.Produced.MaxBurst);

        Change(quotas);
        Assert.False(quotas.HasClientQuotas);
        Assert.Null(quotas.GetAccounts(now, "alice", "app"u8, Start));
    }

    [Fact]
    public void Request_time_is_a_percentage_of_a_thread_and_throttles_at_most_one_sample()
    {
        var client = GetAccounts(CreateQuotas(("request_percentage", 50, [("user", "alice")])), "app");
        Assert.Equal(0, client.Charge(ApiKey.Metadata, 100, threadUs: 5 * Second, Start));
        Assert.Equal(2_000, client.Charge(ApiKey.Metadata, 100, threadUs: 1_000, Start));
        Assert.Equal(1 * Second, client.Charge(ApiKey.Metadata, 100, threadUs: 60 * Second, Start));
    }

    /// <summary>Some clients use a new random client ID for each connection.</summary>
    [Fact]
    [Trait("Category", "Slow")]
    public void Idle_client_ids_are_evicted()
    {
        var quotas = CreateQuotas(("producer_byte_rate", 1000, [("client-id", null)]));
        for (var i = 0; i < 40_000; i++)
        {
            // A hundred IDs arrive per second, and none needs an account for more than ten seconds.
            var now = Start + (i * (Second / 100));
            GetAccounts(quotas, $"client-{i}", now: now).ChargeProduced(10_000, now);
            Assert.True(i % 10_000 != 0 || quotas.Accounts.Count() <= 3_000, $"{quotas.Accounts.Count()} accounts after {i}");
        }
    }

    [Fact]
    public void Clients_above_the_account_limit_share_an_account()
    {
        var quotas = CreateQuotas(("producer_byte_rate", 1000, [("client-id", null)]));
        for (var i = 0; i < ClientQuotas.MaxAccounts; i++)
        {
            GetAccounts(quotas, $"client-{i}").ChargeProduced(10_000, Start);
        }

        Assert.Same(GetAccounts(quotas, "late").Produced, GetAccounts(quotas, "later").Produced);
        Assert.Same(GetAccounts(quotas, "client-7").Produced, GetAccounts(quotas, "client-7").Produced);
        Assert.InRange(quotas.Accounts.Count(), 1, ClientQuotas.MaxAccounts + 1);

        // Evicting idle accounts frees capacity.
        var afterwards = Start + (60 * Second);
        Assert.NotSame(GetAccounts(quotas, "a", now: afterwards).Produced, GetAccounts(quotas, "b", now: afterwards).Produced);
        Assert.InRange(quotas.Accounts.Count(), 1, 10);
    }

    /// <summary>Using an evicted account as well as its replacement would double the quota.</summary>
    [Fact]
    public void Idle_connection_switches_from_its_evicted_account_to_the_shared_one()
    {
        var quotas = CreateQuotas(("producer_byte_rate", 1000, [("client-id", null)]));
        var idle = GetAccounts(quotas, "app");
        idle.ChargeProduced(10_000, Start);
        var later = Start + (60 * Second);
        for (var i = 0; i < 1_001; i++)
        {
            GetAccounts(quotas, $"client-{i}", now: later).ChargeProduced(10_000, later);
        }

        var other = GetAccounts(quotas, "app", now: later);
        Assert.NotSame(idle.Produced, other.Produced);
        Assert.Same(other.Produced, quotas.GetAccounts(idle, "alice", "app"u8, later)!.Produced);
    }

    [Fact]
    public void Each_address_has_a_separate_account()
    {
        var quotas = CreateQuotas(("connection_creation_rate", 2, [("ip", null)]), ("connection_creation_rate", 5, [("ip", "127.0.0.1")]));
        Assert.False(quotas.HasClientQuotas);
        Assert.Equal(50, quotas.GetConnectionAccount(IPAddress.Loopback, Start)!.MaxBurst);
        Assert.Equal(20, quotas.GetConnectionAccount(IPAddress.Parse("10.0.0.1"), Start)!.MaxBurst);
        Assert.NotSame(
            quotas.GetConnectionAccount(IPAddress.Parse("10.0.0.1"), Start),
            quotas.GetConnectionAccount(IPAddress.Parse("10.0.0.2"), Start)
        );
        Assert.Null(CreateQuotas(("producer_byte_rate", 1, [("user", "a")])).GetConnectionAccount(IPAddress.Loopback, Start));
    }

    [Fact]
    public void Clients_share_an_account_while_the_memory_for_accounts_is_used()
    {
        var quotas = new ClientQuotas(new QuotaWindow(11, 1), new QuotaWindow(11, 1), maxBytes: 100_000);
        Change(quotas, ("producer_byte_rate", 1000, [("client-id", null)]));
        var prefix = new string('x', 10_000);
        for (var i = 0; i < 50; i++)
        {
            GetAccounts(quotas, $"{prefix}{i}").ChargeProduced(1000, Start);
        }

        Assert.Equal(5, quotas.Accounts.Count());
        var later = Start + (3600 * Second);
        Assert.NotSame(GetAccounts(quotas, $"{prefix}a", now: later).Produced, GetAccounts(quotas, $"{prefix}b", now: later).Produced);
    }

    private static ClientQuotaAccounts GetAccounts(ClientQuotas quotas, string clientId, string user = "alice", long now = Start) =>
        quotas.GetAccounts(null, user, Encoding.UTF8.GetBytes(clientId), now)!;

    private static ClientQuotas CreateQuotas(params (string Key, double Value, (string Type, string? Name)[] Entity)[] rules)
    {
        var quotas = new ClientQuotas(new QuotaWindow(11, 1), new QuotaWindow(11, 1));
        Change(quotas, rules);
        return quotas;
    }

    private static void Change(ClientQuotas quotas, params (string Key, double Value, (string Type, string? Name)[] Entity)[] rules) =>
        quotas.OnMetadata(QuotaRecords.Change(rules));
}
