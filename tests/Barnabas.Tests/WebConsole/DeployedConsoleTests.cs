using System.Net;
using System.Net.Security;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;

namespace Barnabas.Tests.WebConsole;

/// <summary>Tests the console with the settings of the Compose file and of the chart.</summary>
[Trait("Category", "Slow")]
public sealed class DeployedConsoleTests
{
    [Fact]
    public async Task Console_serves_the_names_of_its_node_and_of_its_certificate()
    {
        using var key = ECDsa.Create(ECCurve.NamedCurves.nistP256);
        using var certificate = new CertificateRequest("CN=kafka-console", key, HashAlgorithmName.SHA256).CreateSelfSigned(
            DateTimeOffset.UtcNow.AddDays(-1),
            DateTimeOffset.UtcNow.AddDays(1)
        );
        var context = SslStreamCertificateContext.Create(certificate, null, offline: true);
        await using var console = await TestConsole.StartAsync(
            [
                "listeners=PLAINTEXT://127.0.0.1:0,INSIDE://127.0.0.1:0,CONTROLLER://127.0.0.1:0",
                "advertised.listeners=INSIDE://kafka1:29092",
                "listener.security.protocol.map=INSIDE:PLAINTEXT",
            ],
            options => options with { GetCertificate = () => context }
        );
        using var http = new HttpClient(
            new HttpClientHandler
            {
                UseProxy = false,
                ServerCertificateCustomValidationCallback = (_, presented, _, _) => certificate.Equals(presented),
            }
        );
        foreach (var (host, isServed) in ((string, bool)[])[("kafka1", true), ("kafka-console", true), ("kafka-console.example", false)])
        {
            http.DefaultRequestHeaders.Host = $"{host}:9070";
            using var response = await http.GetAsync(new Uri(console.Url, "topics"));
            Assert.Equal((host, isServed ? HttpStatusCode.OK : HttpStatusCode.MisdirectedRequest), (host, response.StatusCode));
        }
    }

    [Fact]
    public async Task Schemas_topic_is_not_an_application_topic()
    {
        await using var console = await TestConsole.StartAsync([]);
        await console.Admin.Topics.CreateAsync(new Barnabas.Client.Administering.NewTopic("_schemas"));
        using var browser = console.CreateBrowser();
        await browser.GetUntilAsync("topics?internal=1", "_schemas");
        Assert.DoesNotContain("_schemas", (await browser.GetAsync("topics")).Text);
    }
}
