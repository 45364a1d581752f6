using Barnabas.Broker.Config;

namespace Barnabas.Tests.Broker.Config;

/// <summary>No listener is more open than its operator has been told. Only configurations are made: nothing listens.</summary>
public sealed class ListenerProtectionTests
{
    private const string Allowed = BrokerConfig.AllowPublicKey + "=true", Tokens = "listener.name.sasl_ssl.sasl.enabled.mechanisms=SCRAM-SHA-512,oauthbearer",
        Unsigned = "listener.name.sasl_ssl.oauthbearer.sasl.jaas.config=OAuthBearerLoginModule required unsecuredLoginStringClaim_sub=node;";

    [Theory]
    [InlineData(Unsigned)]
    [InlineData("sasl.server.callback.handler.class=unsecured.OAuthBearerUnsecuredValidatorCallbackHandler")]
    public void Tokens_without_a_signature_are_no_authentication(string how)
    {
        const string Public = "listeners=SASL_SSL://0.0.0.0:9092";
        Assert.Contains("it takes tokens without a signature", Assert.Throws<StartupException>(() => Of(Public, Tokens, how)).Message);
        Assert.True(Of("listeners=SASL_SSL://:9092", Tokens, how).Listeners[0].IsNarrowed);
        Assert.All(
            [Of(Public, Tokens, how, Allowed), Of(Public, how), Of(Public, Tokens, how, "sasl.oauthbearer.jwks.endpoint.url=file:///keys.json")],
            config => Assert.Equal("0.0.0.0:9092", config.Listeners[0].Bind.ToString()));
    }

    private static BrokerConfig Of(params string[] settings) => BrokerConfig.Of(Pairs(settings));

    private static Dictionary<string, string> Pairs(params string[] settings) =>
        settings.Select(setting => setting.Split('=', 2)).ToDictionary(parts => parts[0], parts => parts[1]);
}
