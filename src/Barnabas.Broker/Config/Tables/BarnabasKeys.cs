namespace Barnabas.Broker.Config.Tables;

/// <summary>The keys that are specific to Barnabas, in the row format of <see cref="ConfigTable"/>.</summary>
internal static class BarnabasKeys
{
    /// <summary>The broker keys.</summary>
    public static ReadOnlySpan<byte> BrokerRows =>
        """
        barnabas.produce.check | string | records | cluster-wide | [header, records]
            How compressed batches are validated: 'records' decompresses them, as Kafka does; 'header' checks only the header.
        barnabas.flush.on.ack | boolean | true | cluster-wide
            Whether each replica syncs records to disk before they are acknowledged. If false, a power failure can lose them, as in Kafka.
        barnabas.disk.reserve.bytes | long | -1 | cluster-wide | [-1,...]
            The free space below which a log directory rejects produce requests; -1 is 1% of the disk, at most 1 GiB; 0 disables it.
        barnabas.client.state.budget.percent | int | 100 | read-only | [1,...,10000]
            Scales the heap budgets for groups, producer IDs and other client state. If it is set, inherited state does not raise them.
        barnabas.producer.id.min.idle.ms | int | 900000 | read-only | [1,...]
            How long a producer must be idle before it is evicted for lack of memory. Keep it above the producers' delivery.timeout.ms.
        barnabas.healing.enable | boolean | true | cluster-wide
            Whether a broker gives up its partitions while its disk or its links fail, and repairs its logs. If false, it only reports.
        barnabas.healing.stall.timeout.ms | int | 7000 | cluster-wide | [1000,...]
            How long a disk operation or a thread may hang before a broker gives up its replicated partitions.
        barnabas.log.scrub.bytes.per.second | long | 4194304 | cluster-wide | [0,...]
            The rate at which each log directory verifies the checksums of its replicated partitions in the background; 0 disables that.
        barnabas.log.max.open.files | int | null | read-only | [1,...]
            The number of segment files that stay open; others are opened on demand. Defaults to half of the file descriptor limit.
        barnabas.log.recovery.background | string | auto | read-only | [auto, on, off]
            Whether partitions are served as they recover after a crash; auto does so above 1,000 logs or 1 GiB of unflushed segments.
        barnabas.log.journal | string | auto | cluster-wide | [auto, on, off]
            Whether small writes share one file per log directory. 'auto' uses it for topics that sync, and for others if that is faster.
        barnabas.log.journal.cache.bytes | int | 67108864 | read-only | [65536,...,1073741824]
            The memory per log directory for records that are in the shared journal and not yet in their segments.
        barnabas.log.journal.checkpoint.ms | int | 10000 | read-only | [10,...]
            The interval at which the shared journal's records are moved to their segments.
        barnabas.schedule.memory.bytes | long | 134217728 | cluster-wide | [1,...]
            The memory for the indexes of all schedule partitions on a broker. Records that do not fit are read from the log later.
        barnabas.schedule.trim.delay.ms | long | 900000 | cluster-wide | [0,...]
            How long a schedule topic keeps a record after its append, even if it was released. A mirror fails if it lags longer.
        barnabas.replica.catchup.max.partitions | int | 4 | read-only | [1,...]
            The maximum number of lagging partitions that catch up concurrently from one leader. Internal topics are exempt.
        barnabas.replica.catchup.backoff.ratio | int | 2 | read-only | [0,...,100]
            While producers write, a lagging partition backs off for this multiple of its last fetch time; 0 disables the backoff.
        barnabas.replica.catchup.backoff.max.ms | int | 200 | read-only | [0,...]
            The maximum backoff between two fetches of a lagging partition while producers write to the leader.
        barnabas.http.listen | string | null | read-only
            The HTTP address for health checks and metrics, as PORT (on loopback) or HOST:PORT. HTTP is disabled by default.
        barnabas.http.allow.public | boolean | false | read-only
            Whether barnabas.http.listen, which has no authentication, may be an address other than loopback. It affects no other port.
        barnabas.console.listen | string | null | read-only
            The address of the web console, as PORT (on loopback), HOST:PORT or off. Without a properties file, the default is 127.0.0.1:9070.
        barnabas.console.url | string | null | read-only
            The public URL of the web console behind a proxy, which sets its allowed host, its origin and its path prefix.
        barnabas.console.listener.name | string | null | read-only
            The listener through which the visitors of the web console act. Defaults to the first client listener that it can use.
        barnabas.console.tls | boolean | null | read-only
            Whether the web console uses HTTPS, with the keystore of its listener. Defaults to true if that listener uses TLS.
        barnabas.console.session.key.location | string | null | read-only
            A file with a random secret. Web consoles with the same secret accept each other's sign-ins, so a load balancer needs no affinity.
        barnabas.console.read.only | boolean | false | read-only
            Whether the web console rejects every change.
        barnabas.registry.listen | string | null | read-only
            The address of the schema registry, as PORT (on loopback), HOST:PORT or off. Without a properties file, it is 127.0.0.1:8081.
        barnabas.registry.listener.name | string | null | read-only
            The listener whose SASL mechanisms authenticate the registry's callers. Defaults to the first client listener that it can use.
        barnabas.registry.tls | boolean | null | read-only
            Whether the schema registry uses HTTPS, with the keystore of its listener. Defaults to true if that listener uses TLS.
        barnabas.registry.foreign.cluster | string | null | cluster-wide
            Names a cluster whose schema IDs may be in local records. After each change, the schema registry skips a range of IDs.
        barnabas.registry.timeout.ms | int | 10000 | read-only | [1,...]
            How long the schema registry retries reading or writing its topic before a request fails.
        barnabas.insecure.allow.public | boolean | false | read-only
            Whether a listener without authentication may bind to an address other than loopback.
        barnabas.ssl.keystore.key.location | string | null | per-broker
            The PEM file of the private key, if the keystore has only the certificate chain. Both files are reloaded when they change.
        barnabas.ssl.client.keystore.location | string | null | read-only
            The keystore for connections to other nodes, if the listener's certificate is not valid for client authentication.
        barnabas.ssl.client.keystore.password | password | null | read-only
            The password of the client keystore.
        barnabas.ssl.client.key.password | password | null | read-only
            The password that unlocks the client keystore's private key, if it differs from the keystore password.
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
        barnabas.flush.on.ack | boolean | true | barnabas.flush.on.ack
            Whether each replica syncs records to disk before they are acknowledged. If false, a power failure can lose them, as in Kafka.
        barnabas.schemas.protected | boolean | null | -
            Whether _schemas rejects its deletion, invalid records and changes that could lose schemas. It has no effect on other topics.
        barnabas.schema.validation.key | boolean | false | -
            Whether each key that is not null must have the ID of a schema that is registered under the subject TOPIC-key.
        barnabas.schema.validation.value | boolean | false | -
            Whether each value that is not null must have the ID of a schema that is registered under the subject TOPIC-value.
        barnabas.schema.validation.payload | boolean | false | -
            Whether the keys and values that need a schema ID must also match their Avro or Protobuf schema.
        barnabas.schema.strategy.key | string | null | - | [io.confluent.kafka.serializers.subject.TopicNameStrategy]
            How schema validation names the subject of the keys. Only TOPIC-key is supported.
        barnabas.schema.strategy.value | string | null | - | [io.confluent.kafka.serializers.subject.TopicNameStrategy]
            How schema validation names the subject of the values. Only TOPIC-value is supported.
        barnabas.tier.history | string | null | - internal | [ended, compacted]
            The controller's note on a topic that is no longer tiered. Clients cannot change it.
        barnabas.schedule.target | string | null | -
            The topic that receives this topic's records when they are due. Setting it turns this topic into a schedule topic.
        barnabas.schedule.delay.ms | long | 0 | - | [0,...,3155760000000]
            The delay of records that have no time header. A change also applies to the records that are waiting.
        barnabas.schedule.delay.max.ms | long | 31622400000 | - | [0,...,3155760000000]
            The longest delay that a record may request. The default is 366 days.
        barnabas.schedule.check.topic | string | null | -
            The topic that receives the checks of held records. Without it, records cannot be held.
        barnabas.schedule.check.after.ms | long | 6000 | - | [0,...,3155760000000]
            The time from the append of a held record to its first check.
        barnabas.schedule.check.interval.ms | long | 30000 | - | [1,...,3155760000000]
            The time between two checks of a held record, and between its last check and parking.
        barnabas.schedule.check.attempts | int | 15 | - | [1,...,32767]
            The number of checks after which a held record is parked.
        barnabas.mirror.name | string | null | -
            The mirror that the topic belongs to. The mirror and its commands set this key and the other mirror keys.
        barnabas.mirror.source | string | null | -
            The cluster ID and topic ID of a mirror topic's source, separated by a slash.
        barnabas.mirror.state | string | null | - | [mirroring, paused, failed, truncating, promoting, promoted]
            The state of a mirror topic. The topic is read-only until it is promoted.
        barnabas.mirror.reason | string | null | -
            Why a mirror topic has failed.
        barnabas.mirror.forced | boolean | false | -
            Whether a promotion proceeds if the source does not respond.
        barnabas.mirror.ends | string | null | -
            For each partition, the offset below which a promoted or truncating topic has the same records as its source.
        barnabas.mirror.promoted.ends | string | null | -
            For each partition of a promoted topic, the first offset that local producers write.
        barnabas.mirror.promoted.ms | long | 0 | - | [0,...]
            The time of a topic's promotion, in milliseconds since the Unix epoch.
        barnabas.mirror.options | string | null | -
            The options that a promoted topic's mirror had at the promotion. A failback inherits them.
        barnabas.mirror.last.lag | long | -1 | - | [-1,...]
            The last known lag of a mirror topic when its promotion began, or -1 if the lag was unknown.
        barnabas.mirror.last.contact.ms | long | -1 | - | [-1,...]
            The time from the source's last response to the start of a topic's promotion, or -1 if that time was unknown.
        barnabas.mirror.failbacks | int | 0 | - | [0,...]
            The number of failbacks of a mirror topic in both directions, which shows the cluster that was promoted last.
        barnabas.mirror.caught.up.ms | long | 0 | - | [0,...]
            A time at which a mirror topic had no lag, in milliseconds since the Unix epoch.
        """u8;
}
