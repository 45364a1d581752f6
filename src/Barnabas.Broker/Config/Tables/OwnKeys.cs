namespace Barnabas.Broker.Config.Tables;

/// <summary>Keys that Kafka does not have: rows as <see cref="ConfigTable"/> reads them.</summary>
internal static class OwnKeys
{
    /// <summary>Keys of the broker.</summary>
    public static ReadOnlySpan<byte> BrokerRows =>
        """
        barnabas.produce.check | string | records | cluster-wide | [header, records]
            How compressed batches are checked: records opens them, as Kafka does; header believes them, readable or not.
        barnabas.flush.on.ack | boolean | false | cluster-wide
            Whether a produce is acknowledged only after its records are flushed to the disk, many batches to a flush.
        barnabas.disk.reserve.bytes | long | -1 | cluster-wide | [-1,...]
            Bytes kept free on the disk of each data directory: below, produce is refused; -1 is 1 % of the disk, at most 1 GiB, 0 none.
        barnabas.http.listen | string | null | read-only
            Where health and metrics are served over HTTP, as PORT or HOST:PORT; without a host on loopback. Not served when not set.
        barnabas.insecure.allow.public | boolean | false | read-only
            Whether a listener without authentication may be reached from other machines.
        barnabas.ssl.client.keystore.location | string | null | read-only
            A key store for this node's own connections to others, where that of its listeners is for servers only.
        barnabas.ssl.client.keystore.password | password | null | read-only
            The password of that key store.
        barnabas.ssl.client.key.password | password | null | read-only
            The password of its private key, where it has one of its own.
        barnabas.authorizer.shadow | boolean | false | read-only
            Whether rules are only tried out: what they would deny is told and counted, and done all the same.
        barnabas.audit | string | denied | read-only | [none, denied, all]
            What the audit tells: who was denied what and who could not log in, or also who was allowed what.
        barnabas.audit.file | string | null | read-only
            The file that the audit writes lines of JSON to; without one they are entries of the log.
        barnabas.jaas.file | string | null | read-only
            A file with JAAS entries for logins; the one that KAFKA_OPTS names with -Djava.security.auth.login.config without it.
        barnabas.oauth.allowed.urls | string | null | read-only
            The only addresses that tokens and the keys of their issuers may come from; those of -Dorg.apache.kafka.sasl.oauthbearer.allowed.urls in KAFKA_OPTS without it.
        barnabas.wire | string | auto | read-only | [auto, epoll, sockets]
            How bytes move: loops of our own over epoll (Linux), .NET sockets (everywhere), or what suits this machine best.
        """u8;

    /// <summary>Keys of a topic; the fourth column is the broker key that gives the default.</summary>
    public static ReadOnlySpan<byte> TopicRows =>
        """
        barnabas.flush.on.ack | boolean | false | barnabas.flush.on.ack
            Whether a produce is acknowledged only after its records are flushed to the disk, many batches to a flush.
        """u8;
}
