namespace Barnabas.Broker.Config.Tables;

/// <summary>The broker keys for replication, leader election and quotas, in the row format of <see cref="ConfigTable"/>.</summary>
internal static class ReplicationKeys
{
    public static ReadOnlySpan<byte> Rows =>
        """
        default.replication.factor | int | 1 | read-only
            The default replication factor for a new topic.
        min.insync.replicas | int | 1 | cluster-wide | [1,...]
            The minimum number of in-sync replicas (ISR) required to accept a produce request with acks=all.
        unclean.leader.election.enable | boolean | false | cluster-wide
            Whether a replica outside the ISR may become leader if no other replica can, at the risk of losing records.
        unclean.leader.election.interval.ms | long | 300000 | read-only internal | [1,...]
            The interval between checks for partitions that need an unclean leader election.
        auto.leader.rebalance.enable | boolean | true | read-only
            Whether leadership automatically returns to the preferred replica.
        leader.imbalance.check.interval.seconds | long | 300 | read-only | [1,...]
            The interval between checks for partitions that are not led by their preferred replica.
        num.replica.fetchers | int | 1 | cluster-wide | [1,...]
            The number of replica fetcher threads per source broker.
        replica.fetch.backoff.ms | int | 1000 | read-only | [0,...]
            The maximum backoff before a follower fetches a partition again after an error.
        replica.fetch.max.bytes | int | 1048576 | read-only | [0,...]
            The maximum number of bytes that a follower fetches per partition. A larger first batch is still returned.
        replica.fetch.min.bytes | int | 1 | read-only
            The minimum number of bytes that a follower's fetch waits for.
        replica.fetch.response.max.bytes | int | 10485760 | read-only | [0,...]
            The maximum size of a fetch response to a follower. A larger first batch is still returned.
        replica.fetch.wait.max.ms | int | 500 | read-only
            The maximum time that a follower's fetch waits for new records.
        replica.high.watermark.checkpoint.interval.ms | long | 5000 | read-only
            The interval between checkpoints of the high watermarks.
        replica.lag.time.max.ms | long | 30000 | read-only
            How long a follower may fail to catch up before it is removed from the ISR.
        replica.selector.class | string | null | read-only
            Selects the replica that a consumer fetches from. Kafka's RackAwareReplicaSelector and LeaderSelector are supported.
        replica.socket.receive.buffer.bytes | int | 65536 | read-only
            The receive buffer size of a follower's sockets.
        replica.socket.timeout.ms | int | 30000 | read-only
            How long a follower waits for a fetch response.
        alter.log.dirs.replication.quota.window.num | int | 11 | read-only | [1,...]
            The number of samples in the measurement window of the throttle on moves between log directories.
        alter.log.dirs.replication.quota.window.size.seconds | int | 1 | read-only | [1,...]
            The duration of each sample in the measurement window of the throttle on moves between log directories.
        controller.quota.window.num | int | 11 | read-only | [1,...]
            The number of samples in the measurement window of controller mutation quotas.
        controller.quota.window.size.seconds | int | 1 | read-only | [1,...]
            The duration of each sample in the measurement window of controller mutation quotas.
        quota.window.num | int | 11 | read-only | [1,...]
            The number of samples in the measurement window of client quotas.
        quota.window.size.seconds | int | 1 | read-only | [1,...]
            The duration of each sample in the measurement window of client quotas.
        replication.quota.window.num | int | 11 | read-only | [1,...]
            The number of samples in the measurement window of replication throttles.
        replication.quota.window.size.seconds | int | 1 | read-only | [1,...]
            The duration of each sample in the measurement window of replication throttles.
        leader.replication.throttled.rate | long | null | cluster-wide when-set | [0,...]
            The maximum bytes per second that leaders on this broker send for throttled replicas.
        follower.replication.throttled.rate | long | null | cluster-wide when-set | [0,...]
            The maximum bytes per second that throttled followers on this broker fetch.
        replica.alter.log.dirs.io.max.bytes.per.second | long | null | cluster-wide when-set | [0,...]
            The maximum rate of replica moves between log directories. Unlimited by default.
        client.quota.callback.class | class | null | read-only
            The class that determines client quotas instead of the built-in rules.
        """u8;
}
