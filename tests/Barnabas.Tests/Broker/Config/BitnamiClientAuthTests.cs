using Barnabas.Broker.Config;
using Barnabas.Broker.Config.Loading;
using Barnabas.Broker.Config.Security;
using Barnabas.Shared;

namespace Barnabas.Tests.Broker.Config;

public sealed class BitnamiClientAuthTests
{
    private readonly List<string> _warnings = [];

    [Theory]
    [InlineData("KAFKA_TLS_CLIENT_AUTH=required", "Required Required None")]
    [InlineData("KAFKA_TLS_CLIENT_AUTH=Requested KAFKA_CFG_SSL_CLIENT_AUTH=required", "Required Requested None")]
    [InlineData("KAFKA_TLS_CLIENT_AUTH=required KAFKA_CFG_SSL_CLIENT_AUTH=none", "Required Required None")]
    [InlineData("KAFKA_TLS_CLIENT_AUTH=required KAFKA_TLS_OUTSIDE_CLIENT_AUTH=none", "Required None None")]
    [InlineData("KAFKA_TLS_OUTSIDE_CLIENT_AUTH=required", "None Required None")]
    public void Variables_apply_to_TLS_listeners_and_never_weaken_a_key(string variables, string modes)
    {
        var config = Load(variables);
        Assert.Equal(
            modes,
            string.Join(' ', config.Listeners.Select(each => ClientCertificates.GetMode(config, each.Name, each.Protocol)))
        );
    }

    [Fact]
    public void Invalid_value_is_rejected() =>
        Assert.Contains(
            "use required, requested or none",
            Assert.Throws<StartupException>(() => Load("KAFKA_TLS_CLIENT_AUTH=yes")).Message
        );

    [Fact]
    public void Different_default_is_reported()
    {
        Load("KAFKA_TLS_CLIENT_AUTH=");
        Assert.Contains("listener SSL accepts clients without a certificate", string.Concat(_warnings));
    }

    [Theory]
    [InlineData("false", ClientAuthMode.None, "without a certificate: replace 'false'")]
    [InlineData("required", ClientAuthMode.None, "without a certificate: set ssl.truststore.location")]
    [InlineData("required KAFKA_LISTENER_NAME_SSL_SSL_TRUSTSTORE_LOCATION=ca.pem", ClientAuthMode.Required, "listener OUTSIDE may accept")]
    [InlineData(
        "required KAFKA_SSL_TRUSTSTORE_LOCATION=ca.pem " + "KAFKA_BARNABAS_CONSOLE_LISTEN=0 KAFKA_BARNABAS_CONSOLE_LISTENER_NAME=SSL",
        ClientAuthMode.Required,
        "console is off"
    )]
    public void Variable_does_not_stop_a_node_with_data(string value, ClientAuthMode mode, string warning)
    {
        using var folder = new TempFolder();
        File.WriteAllText(folder.At("meta.properties"), "");
        var config = Load($"KAFKA_LOG_DIRS={folder.Path} KAFKA_TLS_CLIENT_AUTH={value}");
        Assert.Equal(mode, ClientCertificates.GetMode(config, "SSL", config.Listeners[0].Protocol));
        Assert.Contains(warning, string.Concat(_warnings));
    }

    private BrokerConfig Load(string variables) =>
        ConfigLoader.Load(
            new ConfigInputs
            {
                Environment =
                [
                    new("KAFKA_CFG_LISTENERS", "SSL://127.0.0.1:0,OUTSIDE://127.0.0.1:0,PLAINTEXT://127.0.0.1:0"),
                    new("KAFKA_CFG_LISTENER_SECURITY_PROTOCOL_MAP", "OUTSIDE:SASL_SSL"),
                    new("KAFKA_CFG_SASL_ENABLED_MECHANISMS", "SCRAM-SHA-512"),
                    .. variables.Split(' ').Select(each => each.Split('=')).Select(pair => KeyValuePair.Create(pair[0], pair[1])),
                ],
            },
            _warnings.Add
        );
}
