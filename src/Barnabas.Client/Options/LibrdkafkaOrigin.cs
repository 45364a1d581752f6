namespace Barnabas.Client.Options;

/// <summary>Recognizes settings that were written for librdkafka or for Confluent's .NET client, which is built on it. Stateless.</summary>
internal static class LibrdkafkaOrigin
{
    /// <summary>The Java client lacks these keys too, but Barnabas's own tools and manual use them for every client.</summary>
    private static readonly string[] CredentialKeys =
    [
        "sasl.username",
        "sasl.password",
        "ssl.ca.location",
        "ssl.certificate.location",
        "ssl.key.location",
    ];

    /// <summary>The keys, and the prefixes of keys, that the Java client lacks.</summary>
    private static readonly string[] ExclusivePrefixes = (
        "api.version. batch.num.messages broker.address. broker.version.fallback builtin.features compression.codec compression.level "
        + "consume.callback. coordinator.query. debug delivery.report. dotnet. enable.auto.offset.store enable.gapless.guarantee "
        + "enable.partition.eof enable.random.seed enable.sasl. enable.ssl. fetch.error. fetch.message. fetch.queue. fetch.wait. "
        + "group.protocol.type https.ca. internal.termination. log.connection.close log.queue log.thread.name log_level message.copy. "
        + "message.max.bytes message.send. message.timeout.ms metadata.broker.list plugin.library. queue.buffering. queued. "
        + "receive.message. request.required.acks sasl.kerberos.keytab sasl.mechanisms sasl.oauthbearer.client.id "
        + "sasl.oauthbearer.client.secret sasl.oauthbearer.config sasl.oauthbearer.extensions sasl.oauthbearer.grant.type "
        + "sasl.oauthbearer.metadata. sasl.oauthbearer.method socket.keepalive. socket.max.fails socket.nagle. socket.receive. "
        + "socket.send. socket.timeout.ms ssl.ca.certificate.stores ssl.ca.pem ssl.certificate.pem ssl.key.pem statistics.interval.ms "
        + "sticky.partitioning. topic.blacklist topic.metadata."
    ).Split(' ');

    /// <summary>Whether only a client that is built on librdkafka would have this key.</summary>
    public static bool IsShownByKey(string key) =>
        key == "max.in.flight" || Array.Exists(ExclusivePrefixes, prefix => key.StartsWith(prefix, StringComparison.Ordinal));

    /// <summary>The same for a key that was written in Pascal case, which is the name of a property of Confluent's classes.</summary>
    public static bool IsShownByPropertyFor(string key) => IsShownByKey(key) || CredentialKeys.Contains(key);

    /// <summary>Whether an object is one of Confluent's configuration classes, or of a class that is derived from one.</summary>
    public static bool IsShownByType(object settings)
    {
        for (var type = settings.GetType(); type is not null; type = type.BaseType)
        {
            if (type.Namespace == "Confluent.Kafka")
            {
                return true;
            }
        }

        return false;
    }
}
