using Barnabas.Broker.Security.Authorization;
using Barnabas.Messages;

namespace Barnabas.Tests.Broker.Security.Authorization;

/// <summary>Checks that every served API has an authorization rule and a recorded response.</summary>
public sealed class ApiRulesTests
{
    [Fact]
    public void Every_API_has_an_authorization_rule() => Assert.All(Enum.GetValues<ApiKey>(), api => Assert.NotNull(ApiRules.Find(api)));

    [Fact]
    public void Every_client_API_is_covered_by_the_recorded_responses()
    {
        // These APIs need no ACL, or apply only to the caller.
        ApiKey[] exempt =
        [
            ApiKey.ApiVersions,
            ApiKey.SaslHandshake,
            ApiKey.SaslAuthenticate,
            ApiKey.GetTelemetrySubscriptions,
            ApiKey.PushTelemetry,
            ApiKey.CreateDelegationToken,
            ApiKey.RenewDelegationToken,
            ApiKey.ExpireDelegationToken,
            ApiKey.UnregisterController,
        ];
        var recorded = AuthorizationReplay.ReadLines().Select(line => Enum.Parse<ApiKey>((string)line["api"]!)).ToHashSet();
        var missing = Enum.GetValues<ApiKey>()
            .Where(api => ApiTable.Get(api).Listeners.HasFlag(ApiListeners.Broker))
            .Where(api => !ApiTable.Get(api).IsPrivate)
            .Except(recorded)
            .Except(exempt);
        Assert.Empty(missing);
    }

    [Fact]
    public void Every_request_has_a_recorded_response_for_each_user()
    {
        Assert.All(AuthorizationReplay.ReadLines(), line =>
            Assert.True(AuthorizationReplay.Users.All(line.ContainsKey), $"{line["api"]}: record Kafka's response")
        );
    }
}
