using Barnabas.Base;
using Barnabas.Broker.Network;
using Barnabas.Broker.Security.Authorization;
using Barnabas.Messages;
using Barnabas.Tests.Broker.Network;

namespace Barnabas.Tests.Broker.Security.Authorization;

/// <summary>Checks that every served API has an authorization rule and a recorded response.</summary>
public sealed class ApiRulesTests
{
    [Fact]
    public void Handler_without_an_authorization_rule_cannot_be_registered()
    {
        var apiWithoutRule = Enum.GetValues<ApiKey>()
            .First(api => ApiRules.Find(api) is null && ApiTable.Get(api).Listeners.HasFlag(ApiListeners.Broker));
        Check.OnFailure = _ => { };
        try
        {
            Assert.Contains("ApiRules", Assert.Throws<CheckFailedException>(
                () => new HandlerTable(ApiListeners.Broker).Add(new EchoHandler(apiWithoutRule))).Message);
        }
        finally
        {
            Check.OnFailure = null;
        }
    }

    [Fact]
    public void Every_client_API_is_covered_by_the_recorded_responses()
    {
        // These APIs need no ACL, or apply only to the caller.
        ApiKey[] exempt =
            [ApiKey.ApiVersions, ApiKey.SaslHandshake, ApiKey.SaslAuthenticate, ApiKey.GetTelemetrySubscriptions, ApiKey.PushTelemetry,
            ApiKey.CreateDelegationToken, ApiKey.RenewDelegationToken, ApiKey.ExpireDelegationToken, ApiKey.UnregisterController];
        var recorded = AuthorizationReplay.ReadLines().Select(line => Enum.Parse<ApiKey>((string)line["api"]!)).ToHashSet();
        var missing = Enum.GetValues<ApiKey>()
            .Where(api => ApiRules.Find(api) is not null && ApiTable.Get(api).Listeners.HasFlag(ApiListeners.Broker))
            .Where(api => !ApiTable.Get(api).IsPrivate).Except(recorded).Except(exempt);
        Assert.Empty(missing);
    }

    [Fact]
    public void Every_request_has_a_recorded_response_for_each_user()
    {
        Assert.All(AuthorizationReplay.ReadLines(),
            line => Assert.True(AuthorizationReplay.Users.All(line.ContainsKey), $"{line["api"]}: record Kafka's response"));
    }
}
