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
    public void A_handler_of_an_API_without_a_line_is_not_taken()
    {
        var forgotten = Enum.GetValues<ApiKey>().First(api => ApiRules.Find(api) is null && ApiTable.Get(api).Listeners.HasFlag(ApiListeners.Broker));
        Check.OnFailure = _ => { };
        try
        {
            Assert.Contains("ApiRules", Assert.Throws<CheckFailedException>(
                () => new HandlerTable(ApiListeners.Broker).Add(new EchoHandler(forgotten))).Message);
        }
        finally
        {
            Check.OnFailure = null;
        }
    }

    [Fact]
    public void Every_API_that_clients_are_served_was_played_by_users_with_other_rights()
    {
        // These APIs need no ACL, or apply only to the caller.
        ApiKey[] free = [ApiKey.ApiVersions, ApiKey.SaslHandshake, ApiKey.SaslAuthenticate, ApiKey.GetTelemetrySubscriptions, ApiKey.PushTelemetry,
            ApiKey.CreateDelegationToken, ApiKey.RenewDelegationToken, ApiKey.ExpireDelegationToken, ApiKey.UnregisterController];
        var played = AccessPlay.Lines().Select(line => Enum.Parse<ApiKey>((string)line["api"]!)).ToHashSet();
        var missing = Enum.GetValues<ApiKey>().Where(api => ApiRules.Find(api) is not null && ApiTable.Get(api).Listeners.HasFlag(ApiListeners.Broker))
            .Except(played).Except(free);
        Assert.Empty(missing);
    }

    [Fact]
    public void Every_answer_was_written_down()
    {
        Assert.All(AccessPlay.Lines(), line => Assert.True(AccessPlay.Users.All(line.ContainsKey), $"{line["api"]}: record Kafka's response"));
    }
}
