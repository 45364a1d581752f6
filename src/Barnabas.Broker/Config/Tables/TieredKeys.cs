namespace Barnabas.Broker.Config.Tables;

/// <summary>The broker keys for tiered storage, in the row format of <see cref="ConfigTable"/>.</summary>
internal static class TieredKeys
{
    public static ReadOnlySpan<byte> Rows =>
        """
        barnabas.tier.credentials | string | static | read-only | [static, aws]
            The source of the bucket's credentials: the two configured keys, or the AWS SDK's chain, which ends at the instance metadata.
        barnabas.tier.deleted.topic.retention.ms | long | 604800000 | cluster-wide | [0,...]
            How long the remote segments of a deleted topic stay in the store, and deleted segments from before the leader's election.
        barnabas.tier.leader.recovery.enable | boolean | true | cluster-wide
            Whether a leader that has lost records continues after the uploaded ones. If false, it discards them, and reuses their offsets.
        barnabas.tier.leader.recovery.timeout.ms | int | 5000 | cluster-wide | [-1,...]
            How long a leader that appears to have only crashed searches the store for later uploads before it serves; -1 means no limit.
        follower.fetch.last.tiered.offset.enable | boolean | false | cluster-wide
            Whether an empty follower starts replicating after the last offset in remote storage.
        remote.fetch.max.wait.ms | int | 500 | cluster-wide | [1,...]
            How long a fetch waits for remote storage if its request asks for no wait.
        remote.list.offsets.request.timeout.ms | long | 30000 | cluster-wide | [1,...]
            The maximum time that a ListOffsets request waits for remote storage.
        remote.log.index.file.cache.total.size.bytes | long | 1073741824 | cluster-wide | [1,...]
            The disk space for caching the indexes of remote segments.
        remote.log.index.file.cache.ttl.ms | long | 900000 | read-only internal | [-1,...]
            How long an unused index of a remote segment stays cached; -1 means no limit.
        remote.log.manager.copier.thread.pool.size | int | 10 | cluster-wide | [1,...]
            The number of threads that upload segments to remote storage.
        remote.log.manager.copy.max.bytes.per.second | long | 9223372036854775807 | cluster-wide | [1,...]
            The maximum rate of uploads to remote storage.
        remote.log.manager.copy.quota.window.num | int | 11 | read-only | [1,...]
            The number of samples in the measurement window of the remote storage upload quota.
        remote.log.manager.copy.quota.window.size.seconds | int | 1 | read-only | [1,...]
            The duration of each sample in the measurement window of the remote storage upload quota.
        remote.log.manager.expiration.thread.pool.size | int | 10 | cluster-wide | [1,...]
            The number of threads that delete expired segments from remote storage.
        remote.log.manager.fetch.max.bytes.per.second | long | 9223372036854775807 | cluster-wide | [1,...]
            The maximum rate of fetches from remote storage.
        remote.log.manager.fetch.quota.window.num | int | 11 | read-only | [1,...]
            The number of samples in the measurement window of the remote storage fetch quota.
        remote.log.manager.fetch.quota.window.size.seconds | int | 1 | read-only | [1,...]
            The duration of each sample in the measurement window of the remote storage fetch quota.
        remote.log.manager.follower.thread.pool.size | int | 2 | cluster-wide | [1,...]
            The number of threads for the follower tasks of tiered partitions.
        remote.log.manager.task.interval.ms | long | 30000 | read-only | [1,...]
            The interval between runs of tiered storage tasks.
        remote.log.manager.task.retry.backoff.max.ms | long | 30000 | read-only internal | [1,...]
            The maximum backoff before a failed tiered storage task is retried.
        remote.log.manager.task.retry.backoff.ms | long | 500 | read-only internal | [1,...]
            The initial backoff before a failed tiered storage task is retried.
        remote.log.manager.task.retry.jitter | double | 0.2 | read-only internal | [0,...,0.5]
            The maximum random fraction applied to the backoff of a tiered storage task.
        remote.log.manager.thread.pool.size | int | 2 | read-only | [1,...]
            The number of threads that schedule tiered storage tasks.
        remote.log.metadata.custom.metadata.max.bytes | int | 128 | read-only | [0,...]
            The maximum size of the custom metadata that a storage plugin may attach to a segment.
        remote.log.metadata.manager.class.name | string
            | org.apache.kafka.server.log.remote.metadata.storage.TopicBasedRemoteLogMetadataManager | read-only | non-empty
            The plugin class that stores the metadata of remote segments.
        remote.log.metadata.manager.class.path | string | null | read-only
            The class path of the remote metadata plugin.
        remote.log.metadata.manager.impl.prefix | string | rlmm.config. | read-only | non-empty
            The prefix of the keys that are passed to the remote metadata plugin.
        remote.log.metadata.manager.listener.name | string | null | read-only | non-empty
            The listener that the remote metadata plugin uses to connect to brokers.
        remote.log.reader.max.pending.tasks | int | 100 | read-only | [1,...]
            The maximum number of queued reads from remote storage.
        remote.log.reader.threads | int | 10 | cluster-wide | [1,...]
            The number of threads that read from remote storage.
        remote.log.storage.manager.class.name | string | null | read-only | non-empty
            The plugin class that stores remote segments.
        remote.log.storage.manager.class.path | string | null | read-only
            The class path of the remote storage plugin.
        remote.log.storage.manager.impl.prefix | string | rsm.config. | read-only | non-empty
            The prefix of the keys that are passed to the remote storage plugin.
        remote.log.storage.system.enable | boolean | false | read-only
            Whether tiered storage is enabled on the broker.
        rlmm.config.remote.log.metadata.topic.min.isr | short | 2 | read-only when-set | [1,...]
            The min.insync.replicas with which __remote_log_metadata is created; if unset, 1 with fewer than three replicas.
        rlmm.config.remote.log.metadata.topic.num.partitions | int | 50 | read-only when-set | [1,...]
            The number of partitions with which __remote_log_metadata is created.
        rlmm.config.remote.log.metadata.topic.replication.factor | short | 3 | read-only when-set | [1,...]
            The replication factor of __remote_log_metadata; if unset, it grows with the cluster up to the default.
        rsm.config.fetch.chunk.cache.path | string | null | read-only when-set | non-empty
            The directory in which the broker creates its cache of downloads from a bucket; if unset, a log directory.
        rsm.config.fetch.chunk.cache.prefetch.max.size | int | 16777216 | read-only when-set | [0,...]
            The bytes that are downloaded from a bucket ahead of a sequential reader.
        rsm.config.fetch.chunk.cache.retention.ms | long | 600000 | read-only when-set | [-1,...]
            How long an unused download stays in the cache; -1 means no limit.
        rsm.config.fetch.chunk.cache.size | long | 536870912 | read-only when-set | [0,...]
            The disk space for downloads from a bucket, in bytes; 0 disables the cache and its read-ahead.
        rsm.config.key.prefix | string | "" | read-only when-set
            The text before the name of every object in tiered storage, such as production/. Each cluster needs a different one.
        rsm.config.storage.aws.access.key.id | password | null | read-only when-set
            The access key ID for the bucket.
        rsm.config.storage.aws.secret.access.key | password | null | read-only when-set
            The secret access key for the bucket.
        rsm.config.storage.root | string | null | read-only when-set | non-empty
            The existing directory that is the second storage tier. All brokers must see the same directory there.
        rsm.config.storage.s3.api.call.timeout | int | 30000 | read-only when-set | [1,...]
            How many milliseconds a request to the bucket may last without transferring a part of an object.
        rsm.config.storage.s3.bucket.name | string | null | read-only when-set | non-empty
            The existing S3 bucket that is the second storage tier.
        rsm.config.storage.s3.endpoint.url | string | null | read-only when-set | non-empty
            The URL of an S3-compatible server; if unset, the broker uses Amazon S3.
        rsm.config.storage.s3.path.style.access.enabled | boolean | null | read-only when-set
            Whether the bucket is named in the path instead of the host name; if unset, true with an endpoint URL.
        rsm.config.storage.s3.region | string | null | read-only when-set | non-empty
            The bucket's region. Most S3-compatible servers accept us-east-1.
        """u8;
}
