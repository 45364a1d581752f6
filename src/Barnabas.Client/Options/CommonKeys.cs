namespace Barnabas.Client.Options;

/// <summary>The configuration keys that all types of client share. Stateless.</summary>
internal static class CommonKeys
{
    /// <summary>The shortest interval between two periodic metadata requests.</summary>
    private const int MinMetadataAgeMs = 100;

    /// <summary>Creates a table that contains the common keys.</summary>
    public static ClientKeyTable CreateTable() =>
        SaslKeys
            .AddTo(TlsKeys.AddTo(new ClientKeyTable()))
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
            .IgnoreWithWarning("enable.metrics.push auto.include.jmx.reporter statistics.interval.ms", "false", "0")
            .IgnoreWithWarning("socket.connection.setup.timeout.max.ms metadata.recovery.rebootstrap.trigger.ms metric.reporters debug")
            .Ignore(
                "metrics.num.samples metrics.recording.level metrics.sample.window.ms log_level log.connection.close log.queue "
                    + "log.thread.name api.version.request.timeout.ms api.version.fallback.ms broker.version.fallback"
            );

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
