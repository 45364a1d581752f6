using Barnabas.Conformance.Support;
using Barnabas.Shared;

namespace Barnabas.Conformance.Security;

/// <summary>Logins inside of TLS.</summary>
public sealed class SaslOverTlsTests : IDisposable
{
    private readonly TemporaryFolder folder = new();
    private readonly TestAuthority authority = new();

    [BrokerFact(Need.Peer, Apis = [Api.CreateTopics])]
    public void Kafkas_tools_log_in()
    {
        File.WriteAllText(folder.At("authority.pem"), authority.Pem);
        File.WriteAllText(folder.At("broker.pem"), authority.Store(new TestCertificate { Subject = "CN=broker" }));
        var (port, settings) = (Ports.Take(), SaslSettings.Cluster());
        using var broker = BrokerProcess.Start(new Dictionary<string, string>(settings)
        {
            ["listeners"] = $"SASL_SSL://127.0.0.1:{port}",
            ["listener.security.protocol.map"] = "PLAINTEXT:SASL_PLAINTEXT,CONTROLLER:SASL_SSL,SASL_SSL:SASL_SSL",
            ["listener.name.sasl_ssl.sasl.enabled.mechanisms"] = "PLAIN",
            ["listener.name.sasl_ssl.plain.sasl.jaas.config"] = settings["listener.name.plaintext.plain.sasl.jaas.config"],
            ["ssl.keystore.type"] = "PEM", ["ssl.keystore.location"] = folder.At("broker.pem"),
            ["ssl.truststore.type"] = "PEM", ["ssl.truststore.location"] = folder.At("authority.pem"),
        });
        using var tools = new KafkaTools();
        string[] trust = ["security.protocol=SASL_SSL", "ssl.truststore.type=PEM", $"ssl.truststore.location={folder.At("authority.pem")}"];
        var alice = SaslSettings.Write(folder, "alice", [.. SaslSettings.Client("PLAIN"), .. trust]);
        tools.Run("topics", "--bootstrap-server", $"127.0.0.1:{port}", "--command-config", alice, "--create", "--topic", "t");
        var wrong = SaslSettings.Write(folder, "wrong", [.. SaslSettings.Client("PLAIN", password: "wrong"), .. trust]);
        var refused = tools.RunWithInput("", "topics", "--bootstrap-server", $"127.0.0.1:{port}", "--command-config", wrong, "--list");
        Assert.Contains("Invalid username or password", refused.Text + refused.Errors);
    }

    public void Dispose() => folder.Dispose();
}
