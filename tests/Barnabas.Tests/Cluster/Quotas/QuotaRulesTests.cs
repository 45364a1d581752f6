using System.Net;
using Barnabas.Cluster.Quotas;
using Barnabas.Messages;

namespace Barnabas.Tests.Cluster.Quotas;

/// <summary>Tests which of the quotas in the metadata applies to a client.</summary>
public sealed class QuotaRulesTests
{
    private const string Any = "*";

    /// <summary>Kafka's order of precedence, highest first. A star is the default entity, and null omits that part.</summary>
    private static readonly (string? User, string? ClientId)[] Order =
    [
        ("alice", "app"),
        ("alice", Any),
        ("alice", null),
        (Any, "app"),
        (Any, Any),
        (Any, null),
        (null, "app"),
        (null, Any),
    ];

    [Fact]
    public void Specific_user_takes_precedence_and_then_specific_client_id()
    {
        for (var first = 0; first < Order.Length; first++)
        {
            var rules = new QuotaRules(Order.Select((entity, i) => Record(entity.User, entity.ClientId, i)).Skip(first).Reverse());
            Assert.Equal(first, rules.Find(QuotaKind.Produced, "alice", "app")!.Value.PerSecond);
            Assert.Null(rules.Find(QuotaKind.Fetched, "alice", "app"));
        }
    }

    [Theory]
    [InlineData("alice", null, "alice", null)]
    [InlineData(Any, null, "alice", null)]
    [InlineData(null, "app", null, "app")]
    [InlineData(null, Any, null, "app")]
    [InlineData("alice", Any, "alice", "app")]
    [InlineData(Any, Any, "alice", "app")]
    public void Default_quota_applies_per_entity_and_an_omitted_part_is_shared(
        string? user,
        string? clientId,
        string? expectedUser,
        string? expectedClientId
    ) =>
        Assert.Equal(
            new QuotaRule(5, expectedUser, expectedClientId),
            new QuotaRules([Record(user, clientId, 5)]).Find(QuotaKind.Produced, "alice", "app")
        );

    [Fact]
    public void Clients_without_a_matching_quota_are_unlimited()
    {
        var rules = new QuotaRules([Record("alice", null, 1), Record("bob", "app", 2), Record(null, "tool", 3)]);
        Assert.True(rules.HasClientQuotas);
        Assert.False(rules.HasAddressQuotas);
        Assert.Null(rules.Find(QuotaKind.Produced, "bob", "other"));
        Assert.Null(rules.Find(QuotaKind.Produced, "carol", "app"));
        Assert.Null(rules.Find(QuotaKind.Produced, "", ""));
        Assert.Equal(2, rules.Find(QuotaKind.Produced, "bob", "app")!.Value.PerSecond);
    }

    [Fact]
    public void Address_gets_its_own_quota_or_the_default()
    {
        var rules = new QuotaRules([IpRecord("10.0.0.1", 5), IpRecord(null, 7), IpRecord("::1", 9), IpRecord("a.host", 11)]);
        Assert.True(rules.HasAddressQuotas);
        Assert.False(rules.HasClientQuotas);
        Assert.Equal(5, rules.GetConnectionRate(IPAddress.Parse("10.0.0.1")));
        Assert.Equal(7, rules.GetConnectionRate(IPAddress.Parse("10.0.0.2")));
        Assert.Equal(9, rules.GetConnectionRate(IPAddress.IPv6Loopback));
        Assert.Equal(double.PositiveInfinity, new QuotaRules([IpRecord("::1", 9)]).GetConnectionRate(IPAddress.Loopback));
    }

    private static ClientQuotaRecord Record(string? user, string? clientId, double value) =>
        new()
        {
            Entity =
            [
                .. new[] { ("user", user), ("client-id", clientId) }
                    .Where(part => part.Item2 is not null)
                    .Select(part => new ClientQuotaRecord.EntityData
                    {
                        EntityType = part.Item1,
                        EntityName = part.Item2 == Any ? null : part.Item2,
                    }),
            ],
            Key = "producer_byte_rate",
            Value = value,
        };

    private static ClientQuotaRecord IpRecord(string? address, double value) =>
        new()
        {
            Entity = [new() { EntityType = "ip", EntityName = address }],
            Key = "connection_creation_rate",
            Value = value,
        };
}
