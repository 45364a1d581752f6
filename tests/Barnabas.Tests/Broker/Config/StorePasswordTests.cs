using Barnabas.Broker.Config;
using Barnabas.Broker.Config.Security;
using Barnabas.Broker.Logging;
using Barnabas.Broker.Security.Tls;
using Barnabas.Shared;

namespace Barnabas.Tests.Broker.Config;

/// <summary>Checks that each configured password is used for the correct store.</summary>
public sealed class StorePasswordTests
{
    [Theory]
    [InlineData("ssl.keystore.location", "store.p12", "ssl.keystore.password")]
    [InlineData("ssl.keystore.location", "ec-aes256.pem", "ssl.key.password")]
    [InlineData("ssl.truststore.location", "store.p12", "ssl.truststore.password")]
    [InlineData("barnabas.ssl.client.keystore.location", "store.p12", "barnabas.ssl.client.keystore.password")]
    [InlineData("barnabas.ssl.client.keystore.location", "ec-aes256.pem", "barnabas.ssl.client.key.password")]
    [ConfigKey("ssl.keystore.password"), ConfigKey("ssl.key.password"), ConfigKey("ssl.truststore.password")]
    [ConfigKey("barnabas.ssl.client.keystore.password"), ConfigKey("barnabas.ssl.client.key.password")]
    public void Store_opens_only_with_its_password(string locationKey, string file, string passwordKey)
    {
        var location = KeyValuePair.Create(locationKey, Checkout.At($"tests/Barnabas.Tests/Protocol/Certificates/Stores/{file}"));
        void Open(string password) =>
            new TlsSource("links", null, config => TlsSettings.ForPeerConnections(config, "SSL"), OperatorLog.None).Open(
                BrokerConfig.FromSettings(location, KeyValuePair.Create(passwordKey, password)),
                DateTimeOffset.UtcNow
            );

        Open("s3cret");
        Assert.Contains(file, Assert.Throws<StartupException>(() => Open("wrong")).Message);
    }
}
