using System.Net;
using Barnabas.Base;
using Barnabas.Broker;
using Barnabas.Messages;
using Barnabas.Shared;
using Barnabas.Tests.Broker.Network;
using Barnabas.Tests.Broker.Platform;
using Barnabas.Tests.Broker.Security.Tls;

namespace Barnabas.Tests.Embedded;

/// <summary>Tests certificate changes on a running broker with TLS clients, using a manual clock.</summary>
public sealed class TlsKeyTests : IAsyncLifetime
{
    private const string KeyStore = "listener.name.ssl.ssl.keystore.location";

    private readonly TempFolder _folder = new();
    private readonly TestCertificateAuthority _authority = new();
    private readonly ManualTime _time = new();
    private readonly MemoryStream _log = new();
    private EmbeddedBroker? _broker;

    /// <summary>Kubernetes updates a secret this way: the file is a link through a directory link, which is swapped.</summary>
    [Fact]
    public async Task Certificate_files_are_reloaded_through_symbolic_links()
    {
        foreach (var version in (string[])["old", "new"])
        {
            Directory.CreateDirectory(_folder.At(version));
            Write($"{version}/node.pem", new TestCertificateOptions { Subject = $"CN={version}" });
        }

        Directory.CreateSymbolicLink(_folder.At("data"), "old");
        File.CreateSymbolicLink(_folder.At("node.pem"), "data/node.pem");
        await Start();
        using var before = Connect();
        Assert.Equal("CN=old", before.Server);
        Directory.Delete(_folder.At("data"));
        Directory.CreateSymbolicLink(_folder.At("data"), "new");
        await Polling.Until(() => GetServerSubject() == "CN=new", () => _time.Advance(TimeSpan.FromSeconds(10)));
        Assert.NotEmpty(before.Call<MetadataResponse>(new MetadataRequest { Topics = [] }, 12).Brokers);
    }

    [Fact]
    [ConfigKey("ssl.allow.dn.changes")]
    [ConfigKey("ssl.allow.san.changes")]
    public async Task Dynamic_keystore_is_accepted_only_for_the_same_identity()
    {
        Write("node.pem", new TestCertificateOptions());
        Write("renewed.pem", new TestCertificateOptions { Subject = "CN=NODE", AdditionalHosts = ["added"] });
        Write("strange.pem", new TestCertificateOptions { Subject = "CN=strange" });
        Write("moved.pem", new TestCertificateOptions { Host = "elsewhere" });
        await Start();
        using var client = Connect();
        var first = client.Thumbprint;
        AssertRejected("strange.pem", "has the subject CN=strange instead of CN=node; set ssl.allow.dn.changes=true");
        AssertRejected("moved.pem", "lacks host names of the previous certificate; set ssl.allow.san.changes=true");
        AssertRejected("none.pem", "cannot be read");
        File.WriteAllText(_folder.At("half.pem"), "hello");
        AssertRejected("half.pem", "half.pem");
        Assert.Equal(first, Thumbprint());
        SetKeystore(client, "renewed.pem");
        await TestServer.Until(() => Thumbprint() != first);
        AssertRejected("node.pem", "lacks host names");
        await _broker!.DisposeAsync();
        await Start(("ssl.allow.dn.changes", "true"), ("ssl.allow.san.changes", "true"));
        using var later = Connect();
        SetKeystore(later, "strange.pem");
        await TestServer.Until(() => GetServerSubject() == "CN=strange");

        void AssertRejected(string file, string cause)
        {
            var (result, older) = (Alter(client, file), Replace(client, file));
            Assert.Equal((ErrorCode.InvalidRequest, ErrorCode.InvalidRequest), (result.ErrorCode, older.ErrorCode));
            Assert.Contains("The new TLS settings cannot be used (", result.ErrorMessage);
            Assert.Contains(cause, result.ErrorMessage);
            Assert.Equal(result.ErrorMessage, older.ErrorMessage);
        }
    }

    /// <summary>Otherwise one entry could be validated and the other applied.</summary>
    [Fact]
    public async Task Duplicate_resource_in_a_request_is_rejected_in_both_entries()
    {
        Write("node.pem", new TestCertificateOptions());
        await Start();
        using var client = Connect();
        var twice = client
            .Call<IncrementalAlterConfigsResponse>(
                new IncrementalAlterConfigsRequest { Resources = [CreateResource("none.pem"), CreateResource("none.pem")] },
                1
            )
            .Responses;
        Assert.All(twice, result =>
            Assert.Equal(
                (ErrorCode.InvalidRequest, "The request repeats this resource. Merge its changes."),
                (result.ErrorCode, result.ErrorMessage)
            )
        );
    }

    /// <summary>An operator needs this metric before removing a CA.</summary>
    [Fact]
    public async Task Metrics_report_which_subject_uses_which_CA()
    {
        Write("node.pem", new TestCertificateOptions());
        File.WriteAllText(_folder.At("trusted.pem"), _authority.Pem);
        await Start(("ssl.client.auth", "required"), ("ssl.truststore.location", _folder.At("trusted.pem")), ("barnabas.http.listen", "0"));
        using var alice = new TlsClient(
            new IPEndPoint(IPAddress.Loopback, _broker!.Port),
            _authority.Issue(new TestCertificateOptions { Subject = "CN=alice" })
        );
        alice.Call<MetadataResponse>(new MetadataRequest { Topics = [] }, 12);
        using var http = new HttpClient();
        var line = (await http.GetStringAsync(new Uri(_broker.HttpAddress!, "/metrics")))
            .Split('\n')
            .Single(line => line.Contains("subject=\"CN=alice\"", StringComparison.Ordinal));
        var until = DateTime.UtcNow.AddDays(300).ToString("yyyy-MM-dd", System.Globalization.CultureInfo.InvariantCulture);
        Assert.Equal(
            $"barnabas_tls_authority_last_used_timestamp_seconds{{authority=\"CN=authority\",until=\"{until}\",subject=\"CN=alice\"}} "
                + $"{_time.GetUtcNow().ToUnixTimeSeconds()}",
            line
        );
    }

    public ValueTask InitializeAsync() => ValueTask.CompletedTask;

    public async ValueTask DisposeAsync()
    {
        if (_broker is not null)
        {
            await _broker.DisposeAsync();
        }

        _folder.Dispose();
    }

    private void Write(string file, TestCertificateOptions certificate) =>
        File.WriteAllText(_folder.At(file), _authority.IssueKeystore(certificate));

    private async Task Start(params (string Key, string Value)[] settings)
    {
        var config = new Dictionary<string, string>
        {
            ["listeners"] = "SSL://127.0.0.1:0,CONTROLLER://127.0.0.1:0",
            ["advertised.listeners"] = "SSL://localhost:0",
            ["security.inter.broker.protocol"] = "SSL",
            ["ssl.keystore.location"] = _folder.At("node.pem"),
            ["connections.max.idle.ms"] = "-1",
        };
        foreach (var (key, value) in settings)
        {
            config[key] = value;
        }

        _broker = await EmbeddedBroker.StartAsync(
            new EmbeddedBrokerOptions
            {
                Config = config,
                TimeProvider = _time,
                LogOutput = _log,
            }
        );
    }

    private TlsClient Connect() => new(new IPEndPoint(IPAddress.Loopback, _broker!.Port));

    private string GetServerSubject()
    {
        using var client = Connect();
        return client.Server;
    }

    private string Thumbprint()
    {
        using var client = Connect();
        return client.Thumbprint;
    }

    private void SetKeystore(TlsClient client, string file) => Assert.Equal(ErrorCode.None, Alter(client, file).ErrorCode);

    private IncrementalAlterConfigsResponse.AlterConfigsResourceResponse Alter(TlsClient client, string file) =>
        client
            .Call<IncrementalAlterConfigsResponse>(new IncrementalAlterConfigsRequest { Resources = [CreateResource(file)] }, 1)
            .Responses[0];

    private IncrementalAlterConfigsRequest.AlterConfigsResource CreateResource(string file) =>
        new()
        {
            ResourceType = 4,
            ResourceName = "1",
            Configs = [new() { Name = KeyStore, Value = _folder.At(file) }],
        };

    private AlterConfigsResponse.AlterConfigsResourceResponse Replace(TlsClient client, string file) =>
        client
            .Call<AlterConfigsResponse>(
                new AlterConfigsRequest
                {
                    Resources =
                    [
                        new()
                        {
                            ResourceType = 4,
                            ResourceName = "1",
                            Configs = [new() { Name = KeyStore, Value = _folder.At(file) }],
                        },
                    ],
                },
                2
            )
            .Responses[0];
}
