namespace Barnabas.Broker.Config.Tables;

/// <summary>The broker keys for group coordinators, offsets and share state, in the row format of <see cref="ConfigTable"/>.</summary>
internal static class GroupKeys
{
    public static ReadOnlySpan<byte> Rows =>
        """
        errors.deadletterqueue.auto.create.topics.enable | boolean | false | cluster-wide
            Whether a missing dead-letter topic is created automatically.
        errors.deadletterqueue.topic.name.prefix | string | dlq. | cluster-wide
            The required prefix of dead-letter topic names.
        group.coordinator.append.linger.ms | int | -1 | read-only | [-1,...]
            How long a group coordinator batches records before appending them; -1 adapts to the load.
        group.coordinator.background.threads | int | 2 | read-only | [1,...]
            The number of threads for slow group coordinator tasks.
        group.coordinator.cached.buffer.max.bytes | int | 1048588 | cluster-wide | [524288,...]
            The maximum size of an append buffer that a group coordinator keeps for reuse.
        group.coordinator.rebalance.protocols | list | classic,consumer,streams | read-only | [consumer, classic, share, streams]
            The rebalance protocols that groups may use. Share groups depend only on the feature share.version.
        group.coordinator.threads | int | 4 | read-only | [1,...]
            The number of threads that run group coordinators.
        group.initial.rebalance.delay.ms | int | 3000 | read-only
            How long the first rebalance of a classic group waits for more members to join.
        group.max.session.timeout.ms | int | 1800000 | read-only
            The maximum session timeout that a member of a classic group may request.
        group.max.size | int | 2147483647 | read-only | [1,...]
            The maximum number of members in a classic group.
        group.min.session.timeout.ms | int | 6000 | read-only
            The minimum session timeout that a member of a classic group may request.
        group.consumer.assignment.interval.ms | int | 1000 | cluster-wide | [0,...]
            The minimum time between two assignment computations for a consumer group.
        group.consumer.assignor.offload.enable | boolean | true | cluster-wide internal
            Whether assignments for a consumer group are computed on a background thread.
        group.consumer.assignors | list | uniform,range | read-only
            The server-side assignors available to consumer groups. The first is the default.
        group.consumer.heartbeat.interval.ms | int | 5000 | read-only | [1,...]
            The heartbeat interval that the coordinator assigns to members of a consumer group.
        group.consumer.max.assignment.interval.ms | int | 15000 | read-only | [0,...]
            The upper bound for a group's consumer.assignment.interval.ms.
        group.consumer.max.heartbeat.interval.ms | int | 15000 | read-only | [1,...]
            The upper bound for a group's consumer.heartbeat.interval.ms.
        group.consumer.max.session.timeout.ms | int | 60000 | read-only | [1,...]
            The upper bound for a group's consumer.session.timeout.ms.
        group.consumer.max.size | int | 2147483647 | read-only | [1,...]
            The maximum number of members in a consumer group.
        group.consumer.migration.policy | string | bidirectional | read-only | any case [DISABLED, DOWNGRADE, UPGRADE, BIDIRECTIONAL]
            The directions in which a live group may migrate between the classic and consumer protocols.
        group.consumer.min.assignment.interval.ms | int | 0 | read-only | [0,...]
            The lower bound for a group's consumer.assignment.interval.ms.
        group.consumer.min.heartbeat.interval.ms | int | 5000 | read-only | [1,...]
            The lower bound for a group's consumer.heartbeat.interval.ms.
        group.consumer.min.session.timeout.ms | int | 45000 | read-only | [1,...]
            The lower bound for a group's consumer.session.timeout.ms.
        group.consumer.regex.refresh.interval.ms | int | 600000 | read-only internal | [10000,...]
            The interval at which regular expression subscriptions are matched against the topics again.
        group.consumer.session.timeout.ms | int | 45000 | read-only | [1,...]
            The time without a heartbeat after which a member is removed from a consumer group.
        group.share.assignment.interval.ms | int | 1000 | cluster-wide | [0,...]
            The minimum time between two assignment computations for a share group.
        group.share.assignor.offload.enable | boolean | true | cluster-wide internal
            Whether assignments for a share group are computed on a background thread.
        group.share.assignors | list | simple | read-only
            The assignors available to share groups.
        group.share.delivery.count.limit | int | 5 | read-only | [2,...,10]
            The maximum number of times that a record is delivered to a share group.
        group.share.dlq.manager.class.name | string | org.apache.kafka.server.share.dlq.DefaultShareGroupDLQManager | read-only internal
            The class that writes rejected records to their dead-letter topic.
        group.share.heartbeat.interval.ms | int | 5000 | read-only | [1,...]
            The heartbeat interval that the coordinator assigns to members of a share group.
        group.share.initialize.retry.interval.ms | int | 30000 | read-only internal | [1,...]
            The delay before a failed initialization of share state is retried.
        group.share.max.assignment.interval.ms | int | 15000 | read-only | [0,...]
            The upper bound for a group's share.assignment.interval.ms.
        group.share.max.delivery.count.limit | int | 10 | read-only | [5,...,25]
            The upper bound for a group's share.delivery.count.limit.
        group.share.max.heartbeat.interval.ms | int | 15000 | read-only | [1,...]
            The upper bound for a group's share.heartbeat.interval.ms.
        group.share.max.partition.max.record.locks | int | 4000 | read-only | [2000,...,10000]
            The upper bound for a group's share.partition.max.record.locks.
        group.share.max.record.lock.duration.ms | int | 60000 | read-only | [30000,...,3600000]
            The upper bound for a group's share.record.lock.duration.ms.
        group.share.max.release.backoff.ms | int | 60000 | read-only when-set | [0,...]
            The upper bound for a group's share.release.backoff.ms and share.release.backoff.max.ms. Kafka 4.4 does not have this key.
        group.share.max.session.timeout.ms | int | 60000 | read-only | [1,...]
            The upper bound for a group's share.session.timeout.ms.
        group.share.max.share.sessions | int | 2000 | read-only | [1,...]
            The maximum number of share sessions on this broker.
        group.share.max.size | int | 200 | read-only | [1,...,1000]
            The maximum number of members in a share group.
        group.share.min.assignment.interval.ms | int | 0 | read-only | [0,...]
            The lower bound for a group's share.assignment.interval.ms.
        group.share.min.delivery.count.limit | int | 2 | read-only | [2,...,5]
            The lower bound for a group's share.delivery.count.limit.
        group.share.min.heartbeat.interval.ms | int | 5000 | read-only | [1,...]
            The lower bound for a group's share.heartbeat.interval.ms.
        group.share.min.partition.max.record.locks | int | 100 | read-only | [100,...,2000]
            The lower bound for a group's share.partition.max.record.locks.
        group.share.min.record.lock.duration.ms | int | 15000 | read-only | [1000,...,30000]
            The lower bound for a group's share.record.lock.duration.ms.
        group.share.min.session.timeout.ms | int | 45000 | read-only | [1,...]
            The lower bound for a group's share.session.timeout.ms.
        group.share.partition.max.record.locks | int | 2000 | read-only | [100,...,10000]
            The maximum number of records that a share group can hold locked in one partition.
        group.share.persister.class.name | string | org.apache.kafka.server.share.persister.DefaultStatePersister | read-only internal
            The class that persists the state of share partitions.
        group.share.record.lock.duration.ms | int | 30000 | read-only | [1000,...,3600000]
            How long a delivered record stays locked for its consumer.
        group.share.session.timeout.ms | int | 45000 | read-only | [1,...]
            The time without a heartbeat after which a member is removed from a share group.
        group.streams.acceptable.recovery.lag | long | 10000 | read-only internal | [0,...]
            The maximum lag, in records, at which a task counts as caught up.
        group.streams.assignment.interval.ms | int | 1000 | cluster-wide | [0,...]
            The minimum time between two assignment computations for a streams group.
        group.streams.assignor.offload.enable | boolean | true | cluster-wide internal
            Whether assignments for a streams group are computed on a background thread.
        group.streams.assignors | list | sticky | read-only
            The task assignors available to streams groups. The first is the default.
        group.streams.heartbeat.interval.ms | int | 5000 | read-only | [1,...]
            The heartbeat interval that the coordinator assigns to members of a streams group.
        group.streams.initial.rebalance.delay.ms | int | 3000 | read-only | [0,...]
            How long the first rebalance of a streams group waits for more members to join.
        group.streams.max.assignment.interval.ms | int | 15000 | read-only | [0,...]
            The upper bound for a group's streams.assignment.interval.ms.
        group.streams.max.heartbeat.interval.ms | int | 15000 | read-only | [1,...]
            The upper bound for a group's streams.heartbeat.interval.ms.
        group.streams.max.session.timeout.ms | int | 60000 | read-only | [1,...]
            The upper bound for a group's streams.session.timeout.ms.
        group.streams.max.size | int | 2147483647 | read-only | [1,...]
            The maximum number of members in a streams group.
        group.streams.max.standby.replicas | int | 2 | read-only | [0,...]
            The upper bound for a group's streams.num.standby.replicas.
        group.streams.max.warmup.replicas | int | 20 | read-only internal | [0,...]
            The upper bound for a group's streams.num.warmup.replicas.
        group.streams.min.assignment.interval.ms | int | 0 | read-only | [0,...]
            The lower bound for a group's streams.assignment.interval.ms.
        group.streams.min.heartbeat.interval.ms | int | 5000 | read-only | [1,...]
            The lower bound for a group's streams.heartbeat.interval.ms.
        group.streams.min.session.timeout.ms | int | 45000 | read-only | [1,...]
            The lower bound for a group's streams.session.timeout.ms.
        group.streams.min.task.offset.interval.ms | int | 15000 | read-only internal | [1,...]
            The lower bound for a group's streams.task.offset.interval.ms.
        group.streams.num.standby.replicas | int | 0 | read-only | [0,...]
            How many standby replicas a streams group keeps per task.
        group.streams.num.warmup.replicas | int | 2 | read-only internal | [0,...]
            The number of warm-up replicas for a streams group.
        group.streams.rack.aware.assignment.tags | list | "" | read-only
            The client tags across which standby replicas are distributed.
        group.streams.session.timeout.ms | int | 45000 | read-only | [1,...]
            The time without a heartbeat after which a member is removed from a streams group.
        group.streams.task.offset.interval.ms | int | 60000 | read-only internal | [1,...]
            The interval at which members of streams groups report their task offsets.
        group.streams.topology.description.plugin.class | class | null | read-only
            The class that stores the topology descriptions of streams groups.
        offset.metadata.max.bytes | int | 4096 | read-only
            The maximum size of the metadata string committed with an offset.
        offsets.commit.timeout.ms | int | 5000 | read-only | [1,...]
            How long an offset commit waits for replication.
        offsets.load.buffer.size | int | 5242880 | read-only | [1,...]
            The read size used when a coordinator loads committed offsets.
        offsets.retention.check.interval.ms | long | 600000 | read-only | [1,...]
            The interval between checks for expired offsets.
        offsets.retention.minutes | int | 10080 | read-only | [1,...]
            How long committed offsets are retained after a group becomes empty.
        offsets.topic.compression.codec | int | 0 | read-only
            The numeric ID of the compression codec for __consumer_offsets; 0 disables compression.
        offsets.topic.num.partitions | int | 50 | read-only | [1,...]
            The number of partitions that __consumer_offsets is created with.
        offsets.topic.replication.factor | short | 3 | read-only | [1,...]
            The replication factor that __consumer_offsets is created with.
        offsets.topic.segment.bytes | int | 104857600 | read-only | [1,...]
            The segment size that __consumer_offsets is created with.
        share.coordinator.append.linger.ms | int | -1 | read-only | [-1,...]
            How long a share coordinator batches records before appending them; -1 adapts to the load.
        share.coordinator.cached.buffer.max.bytes | int | 1048588 | cluster-wide | [524288,...]
            The maximum size of an append buffer that a share coordinator keeps for reuse.
        share.coordinator.cold.partition.snapshot.interval.ms | int | 300000 | read-only internal | [1,...]
            The interval between state snapshots of idle share partitions.
        share.coordinator.load.buffer.size | int | 5242880 | read-only | [1,...]
            The read size used when a coordinator loads share state.
        share.coordinator.snapshot.update.records.per.snapshot | int | 500 | read-only | [0,...,500]
            The number of updates to a share partition between two snapshots of its state.
        share.coordinator.state.topic.compression.codec | int | 0 | read-only
            The numeric ID of the compression codec for __share_group_state; 0 disables compression.
        share.coordinator.state.topic.min.isr | short | 2 | read-only | [1,...]
            The min.insync.replicas that __share_group_state is created with.
        share.coordinator.state.topic.num.partitions | int | 50 | read-only | [1,...]
            The number of partitions that __share_group_state is created with.
        share.coordinator.state.topic.prune.interval.ms | int | 300000 | read-only internal | [1,...]
            The interval at which obsolete records are deleted from __share_group_state.
        share.coordinator.state.topic.replication.factor | short | 3 | read-only | [1,...]
            The replication factor that __share_group_state is created with.
        share.coordinator.state.topic.segment.bytes | int | 104857600 | read-only | [1,...]
            The segment size that __share_group_state is created with.
        share.coordinator.threads | int | 1 | read-only | [1,...]
            The number of threads that run share coordinators.
        share.coordinator.write.timeout.ms | int | 5000 | read-only | [1,...]
            How long a write of share state waits for replication.
        """u8;
}
