using Barnabas.Base;
using Barnabas.Protocol.Records;
using Barnabas.Shared;
using static Barnabas.Conformance.Tiering.TieredTopic;

namespace Barnabas.Conformance.Tiering;

/// <summary>Sends a fixed sequence of requests to a broker with tiered storage, and records the results. Owned by its test.</summary>
internal sealed class TieringScript(WireClient client, long nowMs, bool isKafka)
{
    public const string RemoteMaximumStep = "offset of a remote maximum timestamp";
    public const long HourMs = 3_600_000;

    private const int BatchCount = 11;

    // Batches are an hour apart and have about 1,100 bytes, so each segment has two batches and ten records.
    private const string Rolling = "segment.ms=5400000 retention.ms=-1",
        Tiered = "remote.storage.enable=true",
        Disabled = "remote.storage.enable=false remote.log.delete.on.disable=true";

    private readonly RemoteMetadataDump _metadata = new(client);
    private readonly Dictionary<string, string> _steps = [];

    public Dictionary<string, string> Run()
    {
        var delayed = CreateDelayedTopics();
        ValidateLimits();
        ValidateChanges();
        UploadAndDelete();
        Disable();
        FindRemoteMaximum();
        ExpireActiveSegment();

        // These topics are checked last, so that a premature upload has had time to happen.
        foreach (var (settings, topic, dueCount) in delayed)
        {
            topic.AwaitOffset(LatestTiered, (dueCount * 10) - 1);
            Record($"uploads with {settings}", topic.ListOffset(LatestTiered));
        }

        return _steps;
    }

    // Each limit is paired with the number of segments that exceed it. A lag of -1 uses the local retention.
    private List<(string Settings, TieredTopic Topic, int DueCount)> CreateDelayedTopics()
    {
        (string Limit, int ByAge, int BySize)[] retentions = [("ms=-2", 0, 0), ($"ms={9 * HourMs}", 1, 0), ("bytes=5000", 0, 3)];
        var combinations =
            from local in retentions
            from ms in ((long Lag, int Due)[])[(-1, local.ByAge), (0, 5), (7 * HourMs, 2)]
            from bytes in ((long Lag, int Due)[])[(-1, local.BySize), (0, 5), (3000, 4)]
            let lags = $"remote.copy.lag.ms={ms.Lag} remote.copy.lag.bytes={bytes.Lag}"
            select ($"local.retention.{local.Limit} {lags}", Math.Max(ms.Due, bytes.Due));
        var topics = new List<(string, TieredTopic, int)>();
        foreach (var (settings, dueCount) in combinations)
        {
            // Tiering starts after the last batch, because local retention could otherwise roll a segment early.
            var topic = Fill(Create($"lag{topics.Count}", $"{Rolling} {settings}"));
            Assert.Equal(ErrorCode.None, topic.Alter(Tiered));
            topics.Add((settings, topic, dueCount));
        }

        return topics;
    }

    private void ValidateLimits()
    {
        var combinations =
            from mode in (string[])["", Tiered, $"{Tiered} remote.log.copy.disable=true"]
            from unit in (string[])["ms", "bytes"]
            from total in (long[])[-1, 0, 100]
            from local in (long[])[-2, -1, 0, 50, 100, 101]
            from lag in (long[])[-1, 0, 50, 101]
            select $"{mode} retention.{unit}={total} local.retention.{unit}={local} remote.copy.lag.{unit}={lag}";
        foreach (var settings in combinations)
        {
            Record($"create with {settings}", new TieredTopic(client, "new").Create(settings, validateOnly: true).ErrorCode);
        }
    }

    private void ValidateChanges()
    {
        TieredTopic[] topics = [Create("plain", ""), Create("compacted", "cleanup.policy=compact"), Create("tiered", Tiered)];
        string[] changes =
        [
            Tiered,
            Disabled,
            $"{Disabled} cleanup.policy=compact",
            $"{Tiered} cleanup.policy=delete",
            "remote.storage.enable",
            "remote.storage.enable remote.log.delete.on.disable=true",
            "remote.storage.enable=false",
            "remote.log.copy.disable=true",
            "remote.log.copy.disable=true local.retention.ms=1",
            "cleanup.policy=compact",
            "cleanup.policy=compact,delete",
            "cleanup.policy=",
            "local.retention.ms=-1",
            "local.retention.ms=-3",
            "retention.bytes=-2 local.retention.bytes=1",
            "remote.copy.lag.ms=-2",
            "remote.copy.lag.bytes=-2",
            "remote.copy.lag.ms=999999999999",
        ];
        foreach (var change in changes)
        {
            Array.ForEach(topics, topic => Record($"alter {topic.Name} with {change}", topic.Alter(change, validateOnly: true)));
        }

        Observe("not tiered", Fill(topics[0]));
        Fill(topics[2]).DeleteRecords(13);
        Observe("deleted before an upload", topics[2]);
    }

    private void UploadAndDelete()
    {
        var topic = Create("history", $"{Tiered} {Rolling} local.retention.bytes=5000");
        Observe("empty", topic);
        topic.Produce(GetTimestamp(0));
        Observe("nothing uploaded", topic);
        Fill(topic, firstBatch: 1).AwaitOffset(LatestTiered, 49);
        topic.AwaitOffset(EarliestLocal, 30);
        Observe("uploaded", topic);
        foreach (var offset in (int[])[13, 33, 52])
        {
            topic.DeleteRecords(offset);

            // A timestamp lookup can find nothing until retention has removed the local segments below the log start offset.
            topic.AwaitOffset(GetTimestamp(0), offset);
            RecordSegments($"deleted below {offset}", topic, deletedCount: offset / 10);
            Observe($"deleted below {offset}", topic);
        }
    }

    private void Disable()
    {
        var topic = Fill(Create("disabled", $"{Rolling} local.retention.bytes=5000", partitions: 3));
        var other = Fill(new TieredTopic(client, topic.Name, partition: 2) { IsOnKafka = isKafka });
        Record("enable", topic.Alter(Tiered));
        other.AwaitOffset(LatestTiered, 49);
        topic.AwaitOffset(LatestTiered, 49);
        topic.AwaitOffset(EarliestLocal, 30);
        Record("stop uploads", topic.Alter("remote.log.copy.disable=true local.retention.bytes=-2"));
        Observe("uploads stopped", topic);
        Record("disable", topic.Alter(Disabled));
        topic.AwaitOffset(Earliest, 30);
        Observe("disabled", topic);

        // Barnabas keeps the copies of local segments until their records are deleted.
        topic.DeleteRecords(50);
        other.DeleteRecords(50);
        RecordSegments("disabled", topic, deletedCount: 10);
    }

    private void FindRemoteMaximum()
    {
        var topic = Create("maximum", $"{Tiered} segment.bytes=1048576 local.retention.bytes=1");
        topic.Produce(GetTimestamp(1), valueBytes: 120_000);
        topic.Produce(GetTimestamp(0), valueBytes: 120_000);
        topic.AwaitOffset(EarliestLocal, 5);
        Record(RemoteMaximumStep, topic.ListOffset(MaxTimestamp).Offset);
    }

    private void ExpireActiveSegment()
    {
        var topic = Fill(Create("idle", $"{Rolling} local.retention.ms=1 remote.copy.lag.ms=-1"));
        Assert.Equal(ErrorCode.None, topic.Alter(Tiered));
        topic.AwaitOffset(EarliestLocal, 55);
        Observe("nothing local", topic);
    }

    private void RecordSegments(string state, TieredTopic topic, int deletedCount)
    {
        var segments = Polling.Retry(
            () => _metadata.Read(topic.Name),
            lines => lines.Count(line => line.EndsWith("state=3", StringComparison.Ordinal)) < deletedCount
        );
        Record($"{state}: metadata", string.Join('\n', segments));
    }

    private void Observe(string state, TieredTopic topic)
    {
        for (var special = Latest; special >= EarliestPendingUpload; special--)
        {
            Record($"{state}: ListOffsets {special}", topic.ListOffset(special));
        }

        foreach (var offset in (int[])[0, 12, 13, 29, 30, 54, 55, 56])
        {
            Record($"{state}: timestamp of {offset}", topic.ListOffset(GetTimestamp(offset / 5) + (offset % 5)));
            Record($"{state}: fetch at {offset}", topic.DescribeFetch(offset));
        }
    }

    private TieredTopic Create(string name, string settings, int partitions = 1)
    {
        var topic = new TieredTopic(client, name) { IsOnKafka = isKafka };
        var result = topic.Create(settings, partitions);
        Assert.True(result.ErrorCode == ErrorCode.None, $"{settings}: {result.ErrorMessage}");
        topic.AwaitOffset(Latest, 0);
        return topic;
    }

    private TieredTopic Fill(TieredTopic topic, int firstBatch = 0)
    {
        for (var batch = firstBatch; batch < BatchCount; batch++)
        {
            topic.Produce(GetTimestamp(batch));
        }

        return topic;
    }

    private long GetTimestamp(int batch) => nowMs - ((BatchCount - batch) * HourMs);

    private void Record(string step, object result) => _steps.Add(step, $"{result}");
}
