using System.Security.Cryptography.X509Certificates;
using System.Text;
using Barnabas.Broker;
using Barnabas.Client;
using Barnabas.Client.Administering;
using Barnabas.Operations.Mirroring;
using Barnabas.Shared;

namespace Barnabas.Tests.App.Commands.Mirroring;

/// <summary>Creates mirrors of a source that requires a client certificate and a password, from files in different formats.</summary>
[Trait("Category", "Slow")]
public sealed class SourceCredentialsTests : IDisposable
{
    private const string Password = "pa\"ss\\word",
        Module = "org.apache.kafka.common.security.scram.ScramLoginModule";
    private const string Provider = "org.apache.kafka.common.config.provider.FileConfigProvider";

    private readonly TempFolder _folder = new();

    public void Dispose() => _folder.Dispose();

    [Fact]
    public async Task Brokers_connect_as_the_command_does_and_no_secret_is_shown()
    {
        var (authority, port) = (new TestCertificateAuthority(), Ports.Take());
        var client = authority.Issue();
        var ca = Save("ca.pem", authority.Pem);
        await using var source = await EmbeddedBroker.StartAsync(
            new EmbeddedBrokerOptions
            {
                Config = new Dictionary<string, string>
                {
                    ["listeners"] = $"PLAINTEXT://127.0.0.1:0,SASL_SSL://127.0.0.1:{port},CONTROLLER://127.0.0.1:0",
                    ["advertised.listeners"] = $"PLAINTEXT://127.0.0.1:0,SASL_SSL://127.0.0.1:{port}",
                    ["sasl.enabled.mechanisms"] = "SCRAM-SHA-512",
                    ["listener.name.sasl_ssl.ssl.client.auth"] = "required",
                    ["ssl.keystore.type"] = "PEM",
                    ["ssl.keystore.location"] = Save("node.pem", authority.IssueKeystore()),
                    ["ssl.truststore.type"] = "PEM",
                    ["ssl.truststore.location"] = ca,
                    ["connection.failed.authentication.delay.ms"] = "0",
                },
            }
        );
        await using var admin = new Admin(new AdminOptions { BootstrapServers = source.BootstrapServers });
        await admin.Users.SetPasswordAsync("mirror", Password);
        await admin.Topics.CreateAsync([new NewTopic("librdkafka"), new NewTopic("java"), new NewTopic("provided")]);
        await using var target = await Site.StartAsync(
            new("config.providers", "file"),
            new("config.providers.file.class", Provider),
            new("config.providers.file.param.allowed.paths", _folder.Path)
        );
        var store = Path.Join(_folder.Path, "client.p12");
        File.WriteAllBytes(store, client.Export(X509ContentType.Pkcs12, "store-secret"));
        var common = "security.protocol=SASL_SSL\nsasl.mechanism=SCRAM-SHA-512\n";
        var jaas = $"""{Module} required username="mirror" password="pa\\"ss\\\\word";""";
        var java =
            $"{common}ssl.truststore.type=PEM\nssl.truststore.location={ca}\n"
            + $"ssl.keystore.type=PKCS12\nssl.keystore.location={store}\n";
        var secrets = Save("secrets.properties", $"jaas={jaas}\nstore=store-secret\n");
        var librdkafka =
            $"{common}ssl.ca.location={ca}\nssl.certificate.location={Save("client.pem", client.ExportCertificatePem())}\n"
            + $"ssl.key.location={Save("key.pem", TestCertificateAuthority.GetPrivateKey(client).ExportPkcs8PrivateKeyPem())}\n"
            + "sasl.username=mirror\nsasl.password=pa\"ss\\\\word";
        string Create(string name, string file) =>
            $"mirror create {name} --from 127.0.0.1:{port} --topics {name} --from-config {Save($"{name}.properties", file)}";

        var shown =
            await target.AssertAsync(Create("wrong", librdkafka + "s"), "Check --from and --from-config", code: 1)
            + await target.ExpectAsync(Create("librdkafka", $"\uFEFF{librdkafka.ReplaceLineEndings("\r\n")}"), "created mirror")
            + await target.AssertAsync(
                Create("java", $"{java}ssl.keystore.password=store-secret\nsasl.jaas.config={jaas}"),
                "created mirror"
            )
            + await target.AssertAsync(
                Create(
                    "provided",
                    $$"""
                    {{java}}config.providers=file
                    config.providers.file.class={{Provider}}
                    ssl.keystore.password=${file:{{secrets}}:store}
                    sasl.jaas.config=${file:{{secrets}}:jaas}
                    """
                ),
                "created mirror"
            );

        var mirrors = await new MirrorAdmin(target.Admin).ListAsync(default);
        Assert.Equal([null, null, store], mirrors.Select(mirror => mirror.Find("ssl.keystore.location")));
        Assert.DoesNotMatch(
            "word|store-secret|PRIVATE KEY",
            shown.Replace("password", "") + string.Concat(mirrors.SelectMany(mirror => mirror.Keys.Values))
        );
        Assert.All(await target.QueryAsync("mirror status"), row => Assert.Equal("mirroring", $"{row.GetProperty("state")}"));
    }

    private string Save(string name, string text)
    {
        File.WriteAllBytes(Path.Join(_folder.Path, name), Encoding.UTF8.GetBytes(text));
        return Path.Join(_folder.Path, name);
    }
}
