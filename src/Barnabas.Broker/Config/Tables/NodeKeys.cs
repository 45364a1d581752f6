namespace Barnabas.Broker.Config.Tables;

/// <summary>
/// The keys for the node's identity, the controller quorum and the metadata log, in the row format of <see cref="ConfigTable"/>.
/// </summary>
internal static class NodeKeys
{
    public static ReadOnlySpan<byte> Rows =>
        """
        process.roles | list | null | read-only | [broker, controller]
            The roles of this node: broker, controller, or both.
        node.id | int | null | read-only | [0,...]
            The ID of this node, unique among the cluster's brokers and controllers.
        broker.id | int | -1 | read-only
            An older name for node.id. If both are set, they must be equal.
        broker.rack | string | null | read-only
            The rack or zone of this broker, used for replica placement and for fetching from the nearest replica.
        broker.heartbeat.interval.ms | int | 2000 | read-only
            The interval between a broker's heartbeats to the controller.
        broker.session.timeout.ms | int | 9000 | read-only
            The time without a heartbeat after which the controller fences a broker.
        barnabas.election.comparison.timeout.ms | int | 30000 | read-only | [0,...]
            How long the election after a crash of all replicas waits for stopped brokers. Those that recover logs get ten times as long.
        initial.broker.registration.timeout.ms | int | 60000 | read-only
            How long a starting broker retries its registration while another broker holds its ID.
        controlled.shutdown.enable | boolean | true | read-only
            Whether a broker transfers its partition leaderships before it shuts down.
        server.max.startup.time.ms | long | 9223372036854775807 | read-only internal | [0,...]
            The maximum startup time, after which the process exits.
        controller.listener.names | list | null | read-only
            The names of the controller listeners. Connections to controllers use the first name.
        controller.performance.always.log.threshold.ms | long | 2000 | read-only internal | [0,...]
            The duration above which a controller event is always logged.
        controller.performance.sample.period.ms | long | 60000 | read-only internal | [100,...]
            The interval between log summaries of controller event performance.
        controller.quorum.append.linger.ms | int | 25 | read-only | [0,...]
            How long the quorum leader batches metadata records before writing them.
        controller.quorum.auto.join.enable | boolean | false | read-only
            Whether a controller automatically adds itself to the quorum's voters.
        controller.quorum.bootstrap.servers | list | "" | read-only | non-empty
            The controller addresses used to discover a dynamic quorum, as host:port.
        controller.quorum.election.backoff.max.ms | int | 1000 | read-only | [0,...]
            The maximum random backoff before a candidate retries a lost election.
        controller.quorum.election.timeout.ms | int | 1000 | read-only | [0,...]
            How long a candidate waits for votes.
        controller.quorum.fetch.max.bytes | int | 1048576 | read-only | [1,...]
            The maximum size of the metadata records returned by one fetch.
        controller.quorum.fetch.snapshot.max.bytes | int | 1048576 | read-only | [1,...]
            The maximum size of the snapshot data returned by one fetch.
        controller.quorum.fetch.timeout.ms | int | 2000 | read-only | [0,...]
            The time without a successful fetch after which a voter starts an election.
        controller.quorum.request.timeout.ms | int | 2000 | read-only | [0,...]
            The timeout for requests within the controller quorum.
        controller.quorum.retry.backoff.ms | int | 20 | read-only | [0,...]
            The backoff before a failed request within the controller quorum is retried.
        controller.quorum.voters | list | "" | read-only | non-empty
            The voters of a static quorum, as id@host:port. Leave it empty for a dynamic quorum.
        controller.socket.timeout.ms | int | 30000 | read-only
            The socket timeout of a broker's connection to the controller.
        metadata.log.dir | string | null | read-only
            The directory of the metadata log. Defaults to the first entry of log.dirs.
        metadata.log.max.record.bytes.between.snapshots | long | 20971520 | read-only | [1,...]
            The size of new metadata records that triggers a snapshot.
        metadata.log.max.snapshot.interval.ms | long | 3600000 | read-only | [0,...]
            The maximum time between metadata snapshots; 0 disables time-based snapshots.
        metadata.log.segment.bytes | int | 1073741824 | read-only | [8388608,...]
            The size at which the active segment of the metadata log is rolled.
        metadata.log.segment.ms | long | 604800000 | read-only
            The age at which the active segment of the metadata log is rolled.
        metadata.max.idle.interval.ms | int | 500 | read-only | [0,...]
            The idle time after which the active controller writes a no-op record; 0 disables no-op records.
        metadata.max.retention.bytes | long | 104857600 | read-only
            The total size above which old metadata snapshots and segments are deleted; -1 means no limit.
        metadata.max.retention.ms | long | 604800000 | read-only
            The age after which old metadata snapshots and segments are deleted; -1 means no limit.
        internal.metadata.delete.delay.millis | long | 60000 | read-only internal
            How long deleted metadata files remain on disk.
        internal.metadata.log.segment.bytes | int | null | read-only internal
            The segment size of the metadata log, without a lower bound. Intended for tests.
        internal.metadata.max.batch.size.in.bytes | int | 8388608 | read-only internal
            The maximum size of a batch in the metadata log.
        unstable.api.versions.enable | boolean | false | read-only internal
            Whether API versions that are still in development are served.
        unstable.feature.versions.enable | boolean | false | read-only internal
            Whether feature levels that are still in development may be enabled.
        config.providers | list | "" | cluster-wide
            The names of the configuration providers that resolve placeholders in values.
        early.start.listeners | list | null | read-only
            The listeners that open before the authorizer has loaded its ACLs.
        """u8;
}
