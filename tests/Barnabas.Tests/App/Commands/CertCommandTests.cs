using System.Security.Cryptography.X509Certificates;
using Barnabas.Shared;

namespace Barnabas.Tests.App.Commands;

[Collection(CommandsCollection.Name)]
public sealed class CertCommandTests(CommandShell shell)
{
    [PeerFact(Need.Linux)]
    public async Task One_CA_signs_node_and_user_certificates_and_keys_are_private()
    {
        var result = await shell.RunAsync(
            """
            barnabas cert node localhost kafka.example.org 10.0.0.7 --folder certificates --days 7
            barnabas cert user alice --folder certificates
            barnabas cert user alice --folder certificates && exit 1
            barnabas cert user alice --folder certificates --replace
            stat -c '%a %n' certificates/*
            """
        );
        Assert.Equal(
            [
                "600 certificates/alice.pem",
                "600 certificates/authority.key",
                "644 certificates/authority.pem",
                "600 certificates/localhost.pem",
            ],
            result.Lines
        );
        Assert.Contains("alice.pem already exists; use --replace", result.Errors);
        using var authority = X509CertificateLoader.LoadCertificateFromFile(GetPath("authority.pem"));
        using var node = X509Certificate2.CreateFromPemFile(GetPath("localhost.pem"));
        using var alice = X509Certificate2.CreateFromPemFile(GetPath("alice.pem"));
        Assert.True(
            node.MatchesHostname("localhost")
                && node.MatchesHostname("kafka.example.org")
                && node.MatchesHostname("10.0.0.7")
                && node.MatchesHostname("127.0.0.1")
        );
        Assert.Equal(("CN=alice", DateTime.UtcNow.AddDays(7).Date), (alice.Subject, node.NotAfter.ToUniversalTime().Date));
        foreach (var certificate in (X509Certificate2[])[node, alice])
        {
            using var chain = new X509Chain
            {
                ChainPolicy = { TrustMode = X509ChainTrustMode.CustomRootTrust, RevocationMode = X509RevocationMode.NoCheck },
            };
            chain.ChainPolicy.CustomTrustStore.Add(authority);
            Assert.True(chain.Build(certificate) && certificate.HasPrivateKey);
        }

        string GetPath(string name) => Path.Join(shell.Folder, "certificates", name);
    }

    /// <summary>
    /// A mistake in a mapping rule can silently produce the wrong principal, which is otherwise noticed only when access is denied.
    /// </summary>
    [PeerFact(Need.Linux)]
    [Trait("Category", "Slow")]
    public async Task Cert_show_prints_the_mapped_principal()
    {
        var result = await shell.RunAsync(
            """
            barnabas cert user Alice --folder shown --days 7
            cd shown
            echo 'ssl.principal.mapping.rules=RULE:^CN=([^,]+)$/$1/L,DEFAULT' > all.properties
            echo 'listener.name.ssl.ssl.principal.mapping.rules=RULE:^CN=([a-z]+)$/$1/' > one.properties
            barnabas cert show Alice.pem --rules all.properties -o jsonl
            barnabas cert show Alice.pem --brokers "$KAFKA_BOOTSTRAP_SERVERS" -o jsonl
            barnabas cert show Alice.pem --rules one.properties && exit 1
            barnabas cert show Alice.pem --rules one.properties --listener SSL && exit 1
            """ + "\ntrue"
        );
        var until = DateTime.UtcNow.AddDays(7).ToString("yyyy-MM-dd", System.Globalization.CultureInfo.InvariantCulture);
        Assert.Equal(["User:alice", "User:CN=Alice"], result.Lines.Select(line => line.Split('"')[3]));
        Assert.All(result.Lines, line => Assert.Contains($"\"subject\":\"CN=Alice\",\"signedBy\":\"CN=Authority ", line));
        Assert.All(result.Lines, line => Assert.Contains($"\"until\":\"{until}\",\"hosts\":null", line));
        Assert.Contains("one.properties sets listener.name.ssl.ssl.principal.mapping.rules; specify the listener", result.Errors);
        Assert.Contains("no rule of ssl.principal.mapping.rules matches the certificate subject CN=Alice", result.Errors);
    }

    [PeerTheory(Need.Linux)]
    [InlineData("cert node localhost:9092", "'localhost:9092' is not a host name or an IP address; write it without a port")]
    [InlineData("cert node 10.0.0.300", "'10.0.0.300' is not a host name")]
    [InlineData("cert node localhost 10.1", "'10.1' is not a host name")]
    [InlineData("cert node localhost --days 0", "--days 0: expected 1 to 3650")]
    [InlineData("cert user authority --replace", "'authority' is reserved for the CA certificate authority.pem; choose another user name")]
    [InlineData("cert node Authority", "'Authority' is reserved for the CA certificate authority.pem; list another host name")]
    [InlineData("cert user ../alice", "'../alice' is not a valid user and file name")]
    [InlineData("user add alice --save f --password-file p", "--save generates a password, so it cannot be combined with --password-file")]
    [InlineData("user add al\\\"ice --save f", "write the file yourself")]
    [Trait("Category", "Slow")]
    public async Task Invalid_arguments_are_rejected_before_files_are_created(string arguments, string reason)
    {
        var result = await shell.RunAsync($"mkdir -p none; cd none; barnabas {arguments} || ls; cd ..; rmdir none");
        Assert.Contains(reason, result.Errors);
        Assert.Empty(result.Lines);
    }
}
