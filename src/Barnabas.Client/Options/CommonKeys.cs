namespace Barnabas.Client.Options;

/// <summary>The configuration keys that all types of client share. Stateless.</summary>
internal static class CommonKeys
{
    /// <summary>The shortest interval between two periodic metadata requests.</summary>
    private const int MinMetadataAgeMs = 100;

    /// <summary>Creates a table that contains the common keys.</summary>
    public static ClientKeyTable CreateTable() =>
        SaslKeys
            .AddTo(OAuthKeys.AddTo(TlsKeys.AddTo(new ClientKeyTable())))
            .Add<ClientOptions>("bootstrap.servers metadata.broker.list", (options, value) => options.BootstrapServers = value.Text)
            .Add<ClientOptions>("client.id", (options, value) => options.ClientId = value.Text)
            .Add<ClientOptions>("request.timeout.ms socket.timeout.ms", (options, value) => options.RequestTimeoutMs = value.Int(1))
            .Add<ClientOptions>("socket.connection.setup.timeout.ms", (options, value) => options.ConnectTimeoutMs = value.Milliseconds(1))
            .Add<ClientOptions>("connections.max.idle.ms", (options, value) => options.MaxConnectionIdleMs = ParseIdleMs(value))
            .Add<ClientOptions>("reconnect.backoff.ms", (options, value) => options.ReconnectBackoffMs = value.Milliseconds(0))
            .Add<ClientOptions>("reconnect.backoff.max.ms retry.backoff.max.ms", (options, value) =>
                options.MaxBackoffMs = value.Milliseconds(0)
            )
            .Add<ClientOptions>("retry.backoff.ms", (options, value) => options.RetryBackoffMs = value.Milliseconds(0))
            .Add<ClientOptions>("metadata.max.age.ms topic.metadata.refresh.interval.ms", (options, value) =>
                options.MaxMetadataAgeMs = ParseAgeMs(value)
            )
            .Add<ClientOptions>("metadata.recovery.strategy", (options, value) =>
                options.AllowsRebootstrap = value.OneOf(("rebootstrap", true), ("none", false))
            )
            .IgnoreWithWarning("interceptor.classes")
            .IgnoreWithWarning("send.buffer.bytes receive.buffer.bytes socket.send.buffer.bytes socket.receive.buffer.bytes", "-1", "0")
            .IgnoreWithWarning("socket.keepalive.enable socket.nagle.disable api.version.request", "true")
            .IgnoreWithWarning("client.dns.lookup", "use_all_dns_ips")
            .IgnoreWithWarning("broker.address.family", "any")
            .IgnoreWithWarning("enable.metrics.push auto.include.jmx.reporter", "false", "0")
            .IgnoreWithWarning("socket.connection.setup.timeout.max.ms metadata.recovery.rebootstrap.trigger.ms metric.reporters debug")
            .IgnoreWithAdvice("statistics.interval.ms", "in this client: read lag and other metrics from the meter Barnabas.Client", "0")
            .IgnoreWithAdvice("topic.blacklist", "in this client: exclude those topics in the subscription's pattern")
            .IgnoreWithAdvice("dotnet.cancellation.delay.max.ms", "in this client, where cancellation is immediate")
            .IgnoreWithWarning(
                "message.copy.max.bytes receive.message.max.bytes topic.metadata.refresh.fast.interval.ms topic.metadata.refresh.sparse "
                    + "topic.metadata.propagation.max.ms socket.max.fails broker.address.ttl enable.random.seed "
                    + "internal.termination.signal plugin.library.paths builtin.features log.connection.close log.queue log.thread.name "
                    + "api.version.request.timeout.ms api.version.fallback.ms broker.version.fallback"
            )
            .Ignore("metrics.num.samples metrics.recording.level metrics.sample.window.ms log_level");

    private static int ParseIdleMs(ClientSetting value) => value.Milliseconds(-1) is > 0 and var ms ? ms : int.MaxValue;

    /// <summary>
    /// Parses the metadata refresh interval. In librdkafka, -1 disables the refresh. In the Java client, 0 refreshes as often as possible.
    /// </summary>
    private static int ParseAgeMs(ClientSetting value) =>
        value.Milliseconds(-1) switch
        {
            -1 => int.MaxValue,
            0 => MinMetadataAgeMs,
            var ms => ms,
        };
}
