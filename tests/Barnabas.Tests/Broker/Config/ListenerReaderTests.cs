using System.Net;
using System.Net.Sockets;
using Barnabas.Broker.Config;
using Barnabas.Broker.Config.Loading;
using Barnabas.Shared;

namespace Barnabas.Tests.Broker.Config;

/// <summary>Tests the bind and advertised addresses of listeners without a host.</summary>
public sealed class ListenerReaderTests
{
    [Theory]
    [InlineData("PLAINTEXT://:9092")]
    [InlineData("PLAINTEXT://0.0.0.0:9092")]
    [InlineData("PLAINTEXT://[::]:9092")]
    public void Fully_qualified_host_name_is_advertised(string listener)
    {
        var names = new HostResolver { ShortName = "kafka-0", ResolveFullName = host => host + ".kafka.default.svc" };
        Assert.Equal("kafka-0.kafka.default.svc:9092", GetAdvertised(listener, names));
    }

    [Fact]
    public void Short_host_name_is_advertised_if_no_qualified_name_resolves()
    {
        var unknown = new HostResolver
        {
            ShortName = "box",
            ResolveFullName = _ => throw new SocketException((int)SocketError.HostNotFound),
        };
        Assert.Equal("box:9092", GetAdvertised("PLAINTEXT://:9092", unknown));
        Assert.Equal(
            "box:9092",
            GetAdvertised("PLAINTEXT://:9092", new HostResolver { ShortName = "box", ResolveFullName = _ => "localhost.localdomain" })
        );
    }

    [Fact]
    public void Listener_without_a_host_binds_to_loopback_by_default()
    {
        var listener = ListenerReader.Read(BrokerConfig.FromSettings([new("listeners", "PLAINTEXT://:9092")]), HostResolver.System)[0];
        Assert.Equal(
            ("127.0.0.1:9092", "localhost:9092", true),
            (listener.Bind.ToString(), listener.Advertised.ToString(), listener.IsRestrictedToLoopback)
        );
    }

    [Theory]
    [InlineData("9080", false, "127.0.0.1:9080")]
    [InlineData("9080", true, "127.0.0.1:9080")]
    [InlineData(":9080", false, "127.0.0.1:9080")]
    [InlineData(":9080", true, "0.0.0.0:9080")]
    [InlineData("0.0.0.0:9080", true, "0.0.0.0:9080")]
    [InlineData("[::1]:0", false, "[::1]:0")]
    public void HTTP_binds_to_loopback_unless_public_access_is_allowed_and_requested(string listen, bool allowPublic, string bound) =>
        Assert.Equal(bound, Http(listen, allowPublic)?.ToString());

    [Theory]
    [InlineData("0.0.0.0:9080", "barnabas.http.listen on 0.0.0.0:9080 would be reachable from other hosts without authentication")]
    [InlineData(
        "0.0.0.0:9080",
        "; use a loopback address, barnabas.http.allow.public=true for this port alone, or --insecure-allow-public"
    )]
    [InlineData("localhost", "'localhost' is not PORT or HOST:PORT")]
    [InlineData("70000", "'70000' is not PORT or HOST:PORT")]
    public void Invalid_HTTP_address_is_rejected(string listen, string reason) =>
        Assert.Contains(reason, Assert.Throws<StartupException>(() => Http(listen, allowPublic: false)).Message);

    [Fact]
    [ConfigKey("barnabas.http.allow.public")]
    public void Permission_for_public_HTTP_applies_to_no_other_port()
    {
        static BrokerConfig With(string key, string value) =>
            BrokerConfig.FromSettings([new("barnabas.http.allow.public", "true"), new(key, value)]);
        static void AssertRejected(Func<object?> read) =>
            Assert.Contains("without authentication", Assert.Throws<StartupException>(read).Message);

        Assert.Equal("0.0.0.0:9080", With("barnabas.http.listen", "0.0.0.0:9080").HttpListen?.ToString());
        AssertRejected(() => With("listeners", "PLAINTEXT://0.0.0.0:9092").Listeners);
        AssertRejected(() => WebServiceConfig.Read(WebService.Console, With("barnabas.console.listen", "0.0.0.0:8080")));
        AssertRejected(() => WebServiceConfig.Read(WebService.Registry, With("barnabas.registry.listen", "0.0.0.0:8081")));
    }

    [Fact]
    public void HTTP_is_disabled_by_default() => Assert.Null(BrokerConfig.FromSettings([]).HttpListen);

    private static IPEndPoint? Http(string listen, bool allowPublic) =>
        BrokerConfig
            .FromSettings([new("barnabas.http.listen", listen), new(BrokerConfig.AllowPublicKey, allowPublic ? "true" : "false")])
            .HttpListen;

    private static string GetAdvertised(string listeners, HostResolver names) =>
        ListenerReader
            .Read(BrokerConfig.FromSettings([new("listeners", listeners), new(BrokerConfig.AllowPublicKey, "true")]), names)[0]
            .Advertised.ToString();
}
