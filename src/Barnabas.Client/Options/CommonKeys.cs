namespace Barnabas.Client.Options;

/// <summary>The keys that every kind of client has. Stateless.</summary>
internal static class CommonKeys
{
    /// <summary>A table that begins with them.</summary>
    public static KeyTable NewTable() => Security(new KeyTable())
        .Add<ClientOptions>("bootstrap.servers metadata.broker.list", (options, value) => options.BootstrapServers = value.Text)
        .Add<ClientOptions>("client.id", (options, value) => options.ClientId = value.Text)
        .Add<ClientOptions>("request.timeout.ms socket.timeout.ms", (options, value) => options.RequestTimeoutMs = value.Int(1))
        .Add<ClientOptions>("socket.connection.setup.timeout.ms", (options, value) => options.ConnectTimeoutMs = value.Int(1))
        .Add<ClientOptions>("connections.max.idle.ms", (options, value) => options.ConnectionIdleMsMax = IdleMs(value))
        .Add<ClientOptions>("reconnect.backoff.ms", (options, value) => options.ReconnectBackoffMs = value.Int(0))
        .Add<ClientOptions>("reconnect.backoff.max.ms retry.backoff.max.ms", (options, value) => options.BackoffMsMax = value.Int(0))
        .Add<ClientOptions>("retry.backoff.ms", (options, value) => options.RetryBackoffMs = value.Int(0))
        .Add<ClientOptions>("metadata.max.age.ms topic.metadata.refresh.interval.ms", (options, value) => options.MetadataAgeMsMax = value.Int(1))
        .Ignore("socket.connection.setup.timeout.max.ms send.buffer.bytes receive.buffer.bytes socket.send.buffer.bytes "
            + "socket.receive.buffer.bytes socket.keepalive.enable socket.nagle.disable client.dns.lookup metric.reporters metrics.num.samples "
            + "metrics.recording.level metrics.sample.window.ms enable.metrics.push auto.include.jmx.reporter statistics.interval.ms log_level "
            + "log.connection.close api.version.request api.version.request.timeout.ms broker.version.fallback broker.address.family "
            + "metadata.recovery.strategy metadata.recovery.rebootstrap.trigger.ms debug log.queue log.thread.name interceptor.classes");

    private static int IdleMs(KeyText value) => value.Int(-1) is > 0 and var ms ? ms : int.MaxValue;

    /// <summary>Read for each login: something else renews it.</summary>
    private static Func<string> TokenFile(KeyText value) => Uri.TryCreate(value.Text.Trim(), UriKind.Absolute, out var at) && at.IsFile
        ? () => File.ReadAllText(at.LocalPath).Trim()
        : throw new ArgumentException($"{value.Key}: this client asks no provider itself; name a file that holds a token, as file:///…");

    private static KeyTable Security(KeyTable table) => table
        .Add<ClientOptions>("security.protocol", (options, value) => SecurityProtocol.Set(options.Security, value), protects: true)
        .Add<ClientOptions>("sasl.mechanism sasl.mechanisms", (options, value) => SecurityProtocol.SetMechanism(options.Security, value), protects: true)
        .Add<ClientOptions>("sasl.username", (options, value) => options.Security.Username = value.Text, protects: true)
        .Add<ClientOptions>("sasl.password", (options, value) => options.Security.Password = value.Text, protects: true)
        .Add<ClientOptions>("sasl.jaas.config", (options, value) => JaasLine.Set(options.Security, value), protects: true)
        .Add<ClientOptions>("sasl.oauthbearer.token.endpoint.url", (options, value) => options.Security.Token = TokenFile(value), protects: true)
        .Add<ClientOptions>("ssl.ca.location ssl.truststore.location", (options, value) => options.Security.AuthorityFile = value.Text, protects: true)
        .Add<ClientOptions>("ssl.truststore.password", (options, value) => options.Security.AuthorityPassword = value.Text, protects: true)
        .Add<ClientOptions>("ssl.certificate.location ssl.keystore.location", (options, value) => options.Security.CertificateFile = value.Text, protects: true)
        .Add<ClientOptions>("ssl.key.location", (options, value) => options.Security.KeyFile = value.Text, protects: true)
        .Add<ClientOptions>("ssl.key.password ssl.keystore.password", (options, value) => options.Security.KeyPassword = value.Text, protects: true)
        .Add<ClientOptions>(
            "ssl.endpoint.identification.algorithm",
            (options, value) => options.Security.ChecksHostName = value.OneOf(("https", true), ("", false), ("none", false)), protects: true)
        .Add<ClientOptions>("enable.ssl.certificate.verification", (options, value) => options.Security.ChecksCertificate = value.Bool(), protects: true)
        .Add<ClientOptions>("ssl.truststore.type ssl.keystore.type", (_, value) => value.OneOf(("PEM", 0), ("PKCS12", 0), ("JKS", 0)), protects: true);
}
