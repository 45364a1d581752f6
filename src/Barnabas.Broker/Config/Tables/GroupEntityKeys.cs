namespace Barnabas.Broker.Config.Tables;

/// <summary>
/// The keys of a group, in the row format of <see cref="ConfigTable"/>. The fourth column is the broker key that supplies the default.
/// </summary>
internal static class GroupEntityKeys
{
    public static ReadOnlySpan<byte> Rows =>
        """
        consumer.assignment.interval.ms | int | 1000 | group.consumer.assignment.interval.ms | [0,...]
            The minimum time between two assignment computations for the group.
        consumer.assignor.offload.enable | boolean | true | group.consumer.assignor.offload.enable internal
            Whether assignments for the group are computed on a background thread.
        consumer.heartbeat.interval.ms | int | 5000 | group.consumer.heartbeat.interval.ms | [1,...]
            The heartbeat interval that the coordinator assigns to members of the group.
        consumer.session.timeout.ms | int | 45000 | group.consumer.session.timeout.ms | [1,...]
            The time without a heartbeat after which a member is removed from the group.
        errors.deadletterqueue.copy.record.enable | boolean | false | -
            Whether the key and value of a rejected record are copied to the group's dead-letter topic.
        errors.deadletterqueue.topic.name | string | "" | -
            The dead-letter topic for records that the share group rejects; empty disables it.
        share.assignment.interval.ms | int | 1000 | group.share.assignment.interval.ms | [0,...]
            The minimum time between two assignment computations for the group.
        share.assignor.offload.enable | boolean | true | group.share.assignor.offload.enable internal
            Whether assignments for the group are computed on a background thread.
        share.auto.offset.reset | string | latest | - | [latest, earliest, by_duration:PnDTnHnMn.nS]
            The initial position of a share group: latest, earliest, or by_duration with an ISO 8601 duration.
        share.delivery.count.limit | int | 5 | group.share.delivery.count.limit | [2,...]
            The maximum number of times that a record is delivered to the group.
        share.heartbeat.interval.ms | int | 5000 | group.share.heartbeat.interval.ms | [1,...]
            The heartbeat interval that the coordinator assigns to members of the group.
        share.isolation.level | string | read_uncommitted | - | [read_committed, read_uncommitted]
            Whether the group reads records of open and aborted transactions.
        share.partition.max.record.locks | int | 2000 | group.share.partition.max.record.locks | [100,...]
            The maximum number of records that the group can hold locked in one partition.
        share.record.lock.duration.ms | int | 30000 | group.share.record.lock.duration.ms | [1000,...]
            How long a delivered record stays locked for its consumer.
        share.release.backoff.max.ms | int | 60000 | group.share.max.release.backoff.ms when-set | [0,...]
            The longest delay before a redelivery in exponential mode. Kafka 4.4 does not have this key.
        share.release.backoff.mode | string | off | - when-set | [off, fixed, exponential]
            Whether a released record is delayed before its redelivery, and how the delay grows. Kafka 4.4 does not have this key.
        share.release.backoff.ms | int | 2000 | - when-set | [0,...]
            The delay before a redelivery; in exponential mode, before the first redelivery. Kafka 4.4 does not have this key.
        share.renew.acknowledge.enable | boolean | true | -
            Whether consumers may renew the lock on a record.
        share.session.timeout.ms | int | 45000 | group.share.session.timeout.ms | [1,...]
            The time without a heartbeat after which a member is removed from the group.
        streams.acceptable.recovery.lag | long | 10000 | group.streams.acceptable.recovery.lag internal | [0,...]
            The maximum lag, in records, at which a task counts as caught up.
        streams.assignment.interval.ms | int | 1000 | group.streams.assignment.interval.ms | [0,...]
            The minimum time between two assignment computations for the group.
        streams.assignor.name | string | sticky | -
            The task assignor that the group uses.
        streams.assignor.offload.enable | boolean | true | group.streams.assignor.offload.enable internal
            Whether assignments for the group are computed on a background thread.
        streams.heartbeat.interval.ms | int | 5000 | group.streams.heartbeat.interval.ms | [1,...]
            The heartbeat interval that the coordinator assigns to members of the group.
        streams.initial.rebalance.delay.ms | int | 3000 | group.streams.initial.rebalance.delay.ms | [0,...]
            How long the group's first rebalance waits for more members to join.
        streams.num.standby.replicas | int | 0 | group.streams.num.standby.replicas | [0,...]
            How many standby replicas the group keeps per task.
        streams.num.warmup.replicas | int | 2 | group.streams.num.warmup.replicas internal | [0,...]
            The number of warm-up replicas for the group.
        streams.rack.aware.assignment.tags | list | "" | group.streams.rack.aware.assignment.tags
            The client tags across which standby replicas are distributed.
        streams.session.timeout.ms | int | 45000 | group.streams.session.timeout.ms | [1,...]
            The time without a heartbeat after which a member is removed from the group.
        streams.task.offset.interval.ms | int | 60000 | group.streams.task.offset.interval.ms internal | [1,...]
            The interval at which members report their task offsets.
        """u8;
}
