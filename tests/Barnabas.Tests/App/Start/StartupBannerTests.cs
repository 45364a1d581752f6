using System.Net;
using Barnabas.App;
using Barnabas.App.Start;
using Barnabas.Broker.Config;
using Barnabas.Broker.Config.Loading;

namespace Barnabas.Tests.App.Start;

public sealed class StartupBannerTests
{
    [Fact]
    public void Banner_shows_address_data_directory_and_durability()
    {
        var config = ConfigLoader.Load(new ConfigInputs { Data = "/d" });
        var banner = StartupBanner.Format(config, CreateBroker(new HostAndPort("127.0.0.1", 9092)), 98);
        Assert.Equal(
            $"""
            Barnabas {ProgramVersion.Text}
              node        1
              clients     127.0.0.1:9092
              data        /d
              durability  disk: acknowledged when flushed
              ready in    98 ms

            """,
            banner
        );
    }

    [Fact]
    public void Banner_shows_whether_a_listener_is_local_or_public()
    {
        var narrowed = BrokerConfig.FromSettings(new KeyValuePair<string, string>("listeners", "PLAINTEXT://:9092"));
        Assert.Contains(
            "only local connections; to accept remote ones, pass --insecure-allow-public",
            StartupBanner.Format(narrowed, CreateBroker(), 1)
        );
        var open = ConfigLoader.Load(new ConfigInputs { AllowPublic = true });
        Assert.Contains("without authentication", StartupBanner.Format(open, CreateBroker(), 1));
    }

    [Fact]
    public void Banner_shows_the_metrics_address_when_enabled()
    {
        var config = ConfigLoader.Load(new ConfigInputs());
        Assert.Contains(
            "  metrics     http://127.0.0.1:9080/metrics\n",
            StartupBanner.Format(config, CreateBroker() with { Http = [IPEndPoint.Parse("127.0.0.1:9080")] }, 1)
        );
        Assert.DoesNotContain("metrics", StartupBanner.Format(config, CreateBroker(), 1));
    }

    [Fact]
    public void Banner_shows_that_syncing_is_off()
    {
        var config = BrokerConfig.FromSettings(new KeyValuePair<string, string>("barnabas.flush.on.ack", "false"));
        Assert.Contains("page cache: acknowledged when written", StartupBanner.Format(config, CreateBroker(), 1));
    }

    [Fact]
    public void Banner_of_a_local_cluster_shows_every_address()
    {
        var three = CreateBroker(
            new HostAndPort("127.0.0.1", 9092),
            new HostAndPort("127.0.0.1", 9093),
            new HostAndPort("127.0.0.1", 9094)
        );
        Assert.Contains(
            "  nodes       1 to 3\n  clients     127.0.0.1:9092, 127.0.0.1:9093, 127.0.0.1:9094\n",
            StartupBanner.Format(BrokerConfig.FromSettings(), three with { Nodes = 3 }, 1)
        );
    }

    private static StartedBroker CreateBroker(params HostAndPort[] clients) =>
        new(clients, () => Task.CompletedTask, new TaskCompletionSource<Exception>().Task);
}
