namespace Barnabas.Broker.Config.Tables;

/// <summary>The broker keys for listeners, connections and requests, in the row format of <see cref="ConfigTable"/>.</summary>
internal static class NetworkKeys
{
    public static ReadOnlySpan<byte> Rows =>
        """
        listeners | list | PLAINTEXT://:9092 | read-only
            The listeners, as NAME://host:port. An empty host binds to loopback if the listener is not allowed to be public.
        advertised.listeners | list | null | read-only
            The address that clients should use for each listener, as NAME://host:port. Defaults to listeners.
        listener.security.protocol.map | string | SASL_SSL:SASL_SSL,PLAINTEXT:PLAINTEXT,SSL:SSL,SASL_PLAINTEXT:SASL_PLAINTEXT | read-only
            The security protocol of each listener, as NAME:PROTOCOL.
        inter.broker.listener.name | string | null | read-only
            The listener used for connections between brokers.
        security.inter.broker.protocol | string | PLAINTEXT | read-only | [PLAINTEXT, SSL, SASL_PLAINTEXT, SASL_SSL]
            The security protocol for connections between brokers, used if inter.broker.listener.name is not set.
        connections.max.idle.ms | long | 600000 | read-only
            The idle time after which a connection is closed; -1 means no limit.
        connections.max.reauth.ms | long | 0 | read-only
            The maximum lifetime of a SASL session before the client must reauthenticate; 0 means no limit.
        connection.failed.authentication.delay.ms | int | 100 | read-only | [0,...]
            The delay before a failed authentication is reported and its connection is closed.
        max.connection.creation.rate | int | 2147483647 | cluster-wide | [0,...]
            The maximum number of new connections per second, for the broker or, with a listener prefix, for one listener.
        max.connections | int | 2147483647 | cluster-wide | [0,...]
            The maximum number of connections, for the broker or, with a listener prefix, for one listener.
        max.connections.per.ip | int | 2147483647 | cluster-wide | [0,...]
            The maximum number of connections from one IP address.
        max.connections.per.ip.overrides | string | "" | cluster-wide
            Connection limits for individual IP addresses or host names, as host:limit.
        num.network.threads | int | 3 | cluster-wide | [1,...]
            The number of threads that read requests and write responses.
        num.io.threads | int | 8 | cluster-wide | [1,...]
            The number of threads that process requests, including disk I/O.
        background.threads | int | 10 | cluster-wide | [1,...]
            The number of threads for background tasks.
        queued.max.requests | int | 500 | read-only | [1,...]
            The number of queued requests at which the broker stops reading from sockets.
        queued.max.request.bytes | long | -1 | read-only
            The total size of requests in memory at which the broker stops reading from sockets; -1 means 512 MiB.
        request.timeout.ms | int | 30000 | read-only
            How long the broker waits for the response to a request that it sends.
        socket.connection.setup.timeout.max.ms | long | 30000 | read-only
            The maximum timeout for establishing a connection, after repeated failures.
        socket.connection.setup.timeout.ms | long | 10000 | read-only
            The initial timeout for establishing a connection.
        socket.listen.backlog.size | int | 50 | read-only | [1,...]
            The maximum number of connections waiting to be accepted.
        socket.receive.buffer.bytes | int | 102400 | read-only
            The receive buffer size of server sockets; -1 uses the operating system's default.
        socket.request.max.bytes | int | 104857600 | read-only | [1,...]
            The maximum size of a request. The broker closes a connection that sends a larger request.
        socket.send.buffer.bytes | int | 102400 | read-only
            The send buffer size of server sockets; -1 uses the operating system's default.
        max.request.partition.size.limit | int | 2000 | read-only | [1,...]
            The maximum number of partitions in one DescribeTopicPartitions response.
        fetch.max.bytes | int | 57671680 | read-only | [1024,...]
            The maximum size of a fetch response.
        max.incremental.fetch.session.cache.slots | int | 1000 | read-only | [0,...]
            The maximum number of incremental fetch sessions. At the limit, a follower evicts a consumer's session.
        fetch.purgatory.purge.interval.requests | int | 1000 | read-only
            The number of requests between purges of completed fetches from the purgatory.
        producer.purgatory.purge.interval.requests | int | 1000 | read-only
            The number of requests between purges of completed produce requests from the purgatory.
        delete.records.purgatory.purge.interval.requests | int | 1 | read-only
            The number of requests between purges of completed DeleteRecords requests from the purgatory.
        share.fetch.purgatory.purge.interval.requests | int | 1000 | read-only
            The number of requests between purges of completed share fetches from the purgatory.
        telemetry.max.bytes | int | 1048576 | read-only | [1,...]
            The maximum size of the metrics that a client may push in one request.
        """u8;
}
