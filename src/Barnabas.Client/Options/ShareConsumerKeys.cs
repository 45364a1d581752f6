namespace Barnabas.Client.Options;

/// <summary>The configuration keys of a share consumer. Stateless.</summary>
internal static class ShareConsumerKeys
{
    /// <summary>The keys that a user may expect on the consumer, and the group configurations that replace them.</summary>
    private static readonly (string Names, string GroupKey)[] GroupKeys =
    [
        ("auto.offset.reset share.auto.offset.reset", "share.auto.offset.reset"),
        ("isolation.level share.isolation.level", "share.isolation.level"),
        ("session.timeout.ms share.session.timeout.ms", "share.session.timeout.ms"),
        ("heartbeat.interval.ms share.heartbeat.interval.ms", "share.heartbeat.interval.ms"),
        ("share.record.lock.duration.ms", "share.record.lock.duration.ms"),
        ("share.delivery.count.limit", "share.delivery.count.limit"),
    ];

    public static ClientKeyTable CreateTable() =>
        GroupKeys.Aggregate(CreateEffectiveKeys(), (table, each) =>
            table.IgnoreWithAdvice(each.Names, $"on a share consumer: set the group's configuration {each.GroupKey} instead")
        );

    private static ClientKeyTable CreateEffectiveKeys() =>
        CommonKeys
            .CreateTable()
            .Add<ShareConsumerOptions>("group.id", (options, value) => options.GroupId = value.Text)
            .Add<ShareConsumerOptions>(
                "share.acknowledgement.mode",
                (options, value) =>
                    options.AcknowledgementMode = value.OneOf(
                        ("implicit", ShareAcknowledgementMode.Implicit),
                        ("explicit", ShareAcknowledgementMode.Explicit)
                    ),
                isCritical: true
            )
            .Add<ShareConsumerOptions>("share.acquire.mode", (options, value) =>
                options.AcquireMode = value.OneOf(
                    ("batch_optimized", ShareAcquireMode.BatchOptimized),
                    ("record_limit", ShareAcquireMode.RecordLimit)
                )
            )
            .Add<ShareConsumerOptions>("max.poll.records", (options, value) => options.MaxPollRecords = value.Int(1))
            .Add<ShareConsumerOptions>("max.poll.interval.ms", (options, value) => options.MaxPollIntervalMs = value.Int(1))
            .Add<ShareConsumerOptions>("fetch.max.wait.ms fetch.wait.max.ms", (options, value) => options.MaxFetchWaitMs = value.Int(0))
            .Add<ShareConsumerOptions>("fetch.min.bytes", (options, value) => options.MinFetchBytes = value.Int(0))
            .Add<ShareConsumerOptions>("fetch.max.bytes", (options, value) => options.MaxFetchBytes = value.Int(0))
            .Add<ShareConsumerOptions>("check.crcs", (options, value) => options.CheckCrcs = value.Bool())
            .Add<ShareConsumerOptions>("client.rack", (options, value) => options.Rack = value.Text)
            // Ignoring enable.auto.commit=false would accept records that the application means to confirm itself.
            .Reject("enable.auto.commit", "a share consumer has no offsets to commit; set share.acknowledgement.mode=explicit", "true")
            .Ignore("key.deserializer value.deserializer");
}
