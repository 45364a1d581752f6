using Barnabas.Broker.Config;
using Barnabas.Shared;
using Barnabas.Tests.Broker.Handlers;

namespace Barnabas.Tests.Broker.Config;

/// <summary>Brokers and dedicated controllers often share a file, which holds settings that only one role uses.</summary>
public sealed class SharedRoleSettingsTests
{
    private const string Inside = "inter.broker.listener.name=INSIDE",
        Map = "listener.security.protocol.map=CONTROLLER:PLAINTEXT,INSIDE:";

    [Theory]
    [InlineData(Inside, Map + "SASL_PLAINTEXT", "sasl.mechanism.inter.broker.protocol=PLAIN")]
    [InlineData(Inside, Map + "SASL_SSL", "sasl.mechanism.inter.broker.protocol=OAUTHBEARER")]
    [InlineData(Inside, Map + "SSL", "ssl.keystore.location=/only/on/brokers.jks", "ssl.client.auth=required")]
    [InlineData(Inside, "listener.name.outside.ssl.client.auth=required", "advertised.listeners=INSIDE://localhost:9092")]
    [InlineData("replica.selector.class=com.example.Selector", "cordoned.log.dirs=/only/on/brokers")]
    public async Task Controller_starts_without_what_only_brokers_use(params string[] settings)
    {
        await using var node = Controller(settings);
        await node.Start();
        Assert.False(node.Failed.IsCompleted);
    }

    [Fact]
    public async Task Controller_still_refuses_client_authentication_for_its_own_plaintext_listener()
    {
        await using var node = Controller("listener.name.controller.ssl.client.auth=required");
        Assert.Contains("no TLS listener with that name", await node.AssertStartupFails());
    }

    [Fact]
    public void Broker_accepts_what_only_controllers_use()
    {
        var config = BrokerConfig.FromSettings(
            new("process.roles", "broker"),
            new("listeners", "PLAINTEXT://127.0.0.1:0"),
            new("ssl.client.auth", "required"),
            new("advertised.listeners", "PLAINTEXT://localhost:9092,CONTROLLER://localhost:9093"),
            new("listener.security.protocol.map", "PLAINTEXT:PLAINTEXT,CONTROLLER:SSL"),
            new("controller.quorum.voters", "2@localhost:9093")
        );
        Assert.Equal("PLAINTEXT", Assert.Single(config.Listeners).Name);
    }

    private static TestNode Controller(params string[] settings)
    {
        var node = TestNode.With(["data"], ["process.roles=controller", $"listeners=CONTROLLER://127.0.0.1:{Ports.Take()}", .. settings]);
        node.OpensController = true;
        return node;
    }
}
