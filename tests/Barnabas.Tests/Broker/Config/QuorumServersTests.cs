using System.Net;
using System.Net.Sockets;
using Barnabas.Broker.Config;
using Barnabas.Broker.Config.Loading;

namespace Barnabas.Tests.Broker.Config;

/// <summary>Tests which bootstrap servers are other nodes. A single node must find none, whichever name it uses for itself.</summary>
public sealed class QuorumServersTests
{
    private const string Listeners = "PLAINTEXT://127.0.0.1:9092,CONTROLLER://127.0.0.1:9093";

    /// <summary>
    /// Simulates DNS in a container network: one name resolves to this host, one to another host, and the rest do not resolve.
    /// </summary>
    private static readonly HostResolver Names = new()
    {
        Resolve = host =>
            host switch
            {
                "kafka" => [IPAddress.Parse("192.0.2.7"), IPAddress.Loopback],
                "other" => [IPAddress.Parse("192.0.2.8")],
                _ => throw new SocketException((int)SocketError.HostNotFound),
            },
    };

    [Theory]
    [InlineData("127.0.0.1:9093")]
    [InlineData("localhost:9093")]
    [InlineData("LOCALHOST:9093,[::1]:9093")]
    [InlineData("kafka:9093")]
    [InlineData("nowhere:9093")]
    public void Address_of_the_local_controller_is_excluded(string servers) => Assert.Equal("", GetOthers(servers));

    [Theory]
    [InlineData("kafka:9093,nowhere:9093", "nowhere:9093")]
    [InlineData("127.0.0.1:9093,127.0.0.2:9093,127.0.0.3:9093", "127.0.0.2:9093,127.0.0.3:9093")]
    [InlineData("other:9093", "other:9093")]
    [InlineData("192.0.2.8:9093", "192.0.2.8:9093")]
    [InlineData("kafka:9093,other:9093", "other:9093")]
    [InlineData("localhost:9093,localhost:9095,localhost:9097", "localhost:9095,localhost:9097")]
    [InlineData("nowhere1:9093,nowhere2:9093,nowhere3:9093", "nowhere1:9093,nowhere2:9093,nowhere3:9093")]
    public void Remote_controllers_are_distinguished_from_the_local_one(string servers, string others) =>
        Assert.Equal(others, GetOthers(servers));

    [Fact]
    public void Unresponsive_resolver_does_not_block_startup()
    {
        var never = new ManualResetEventSlim(); // Not disposed, because other threads can still wait after the test.
        var silent = new HostResolver
        {
            TimeoutMs = 50,
            Resolve = _ =>
            {
                never.Wait(TimeSpan.FromMinutes(1));
                return [IPAddress.Parse("192.0.2.8")];
            },
        };
        Assert.Empty(QuorumServers.GetOtherControllers(["slow:9093"], CreateConfig("127.0.0.1:9093"), silent));
        never.Set();
    }

    [Theory]
    [InlineData("9093"), InlineData(":9093")]
    public void Invalid_address_is_reported(string server) =>
        Assert.Contains($"'{server}' is not host:port", Assert.Throws<StartupException>(() => GetOthers(server)).Message);

    [Fact]
    public void Ephemeral_controller_port_matches_only_one_listed_port()
    {
        var config = BrokerConfig.FromSettings([new("listeners", "PLAINTEXT://127.0.0.1:0,CONTROLLER://127.0.0.1:0")]);
        Assert.Empty(QuorumServers.GetOtherControllers(["127.0.0.1:9093", "kafka:9093"], config, Names));
        Assert.Equal(
            [new HostAndPort("127.0.0.1", 9095)],
            QuorumServers.GetOtherControllers(["127.0.0.1:9093", "127.0.0.1:9095"], config, Names)
        );
    }

    [Fact]
    public void Controllers_are_derived_from_the_bootstrap_servers() =>
        Assert.Equal([new HostAndPort("127.0.0.1", 9095)], CreateConfig("127.0.0.1:9093,127.0.0.1:9095").Controllers);

    [Fact]
    public void Controller_uses_the_port_from_the_bootstrap_servers_flag()
    {
        var config = ConfigLoader.Load(
            new ConfigInputs { Listen = "127.0.0.1:5000", Flags = [new("controller.quorum.bootstrap.servers", "127.0.0.1:6000")] }
        );
        Assert.Equal([5000, 6000], config.Listeners.Select(listener => listener.Bind.Port));
    }

    // The configuration lists only its own address, so loading it does not use the system resolver.
    private static string GetOthers(string servers) =>
        string.Join(',', QuorumServers.GetOtherControllers(ConfigRules.Items(servers), CreateConfig("127.0.0.1:9093"), Names));

    private static BrokerConfig CreateConfig(string servers) =>
        BrokerConfig.FromSettings([new("listeners", Listeners), new(QuorumServers.Key, servers)]);
}
