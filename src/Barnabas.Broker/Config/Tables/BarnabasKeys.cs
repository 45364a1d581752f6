namespace Barnabas.Broker.Config.Tables;

/// <summary>The keys that are specific to Barnabas, in the row format of <see cref="ConfigTable"/>.</summary>
internal static class BarnabasKeys
{
    /// <summary>The broker keys.</summary>
    public static ReadOnlySpan<byte> BrokerRows =>
        """
        barnabas.produce.check | string | records | cluster-wide | [header, records]
            How compressed batches are validated: 'records' decompresses them, as Kafka does; 'header' checks only the header.
        barnabas.flush.on.ack | boolean | false | cluster-wide
            Whether records are flushed to disk before a produce request is acknowledged. Concurrent batches share one flush.
        barnabas.disk.reserve.bytes | long | -1 | cluster-wide | [-1,...]
            The free space below which a log directory rejects produce requests; -1 is 1% of the disk, at most 1 GiB; 0 disables it.
        barnabas.replica.catchup.max.partitions | int | 4 | read-only | [1,...]
            The maximum number of lagging partitions that catch up concurrently from one leader. Internal topics are exempt.
        barnabas.replica.catchup.backoff.ratio | int | 2 | read-only | [0,...,100]
            While producers write, a lagging partition backs off for this multiple of its last fetch time; 0 disables the backoff.
        barnabas.replica.catchup.backoff.max.ms | int | 200 | read-only | [0,...]
            The maximum backoff between two fetches of a lagging partition while producers write to the leader.
        barnabas.http.listen | string | null | read-only
            The HTTP address for health checks and metrics, as PORT (on loopback) or HOST:PORT. HTTP is disabled by default.
        barnabas.insecure.allow.public | boolean | false | read-only
            Whether a listener without authentication may bind to an address other than loopback.
        barnabas.ssl.client.keystore.location | string | null | read-only
            The keystore for connections to other nodes, if the listener's certificate is not valid for client authentication.
        barnabas.ssl.client.keystore.password | password | null | read-only
            The password of the client keystore.
        barnabas.ssl.client.key.password | password | null | read-only
            The password of the private key in the client keystore, if it differs from the keystore password.
        barnabas.authorizer.shadow | boolean | false | read-only
            Whether ACLs run in shadow mode: operations that they would deny are logged and counted, but allowed.
        barnabas.audit | string | denied | read-only | [none, denied, all]
            The events in the audit log: denied records denials and failed authentications; all adds allowed operations.
        barnabas.audit.file | string | null | read-only
            The file for audit events, one JSON object per line. By default, audit events go to the broker's log.
        barnabas.jaas.file | string | null | read-only
            The JAAS configuration file. Defaults to -Djava.security.auth.login.config in KAFKA_OPTS.
        barnabas.oauth.allowed.urls | string | null | read-only
            The allowed token and JWKS endpoint URLs. Defaults to -Dorg.apache.kafka.sasl.oauthbearer.allowed.urls in KAFKA_OPTS.
        barnabas.network.transport | string | auto | read-only | [auto, epoll, sockets]
            The socket implementation: epoll (Linux only), sockets (portable .NET sockets), or auto, which prefers epoll.
        barnabas.wire | string | auto | read-only | [auto, epoll, sockets]
            An older name for barnabas.network.transport.
        """u8;

    /// <summary>The topic keys. The fourth column is the broker key that supplies the default.</summary>
    public static ReadOnlySpan<byte> TopicRows =>
        """
        barnabas.flush.on.ack | boolean | false | barnabas.flush.on.ack
            Whether records are flushed to disk before a produce request is acknowledged. Concurrent batches share one flush.
        """u8;
}
