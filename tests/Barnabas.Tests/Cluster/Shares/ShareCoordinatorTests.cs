using Barnabas.Base;
using Barnabas.Base.Seams;
using Barnabas.Cluster.Metadata;
using Barnabas.Cluster.ShareState;
using Barnabas.Messages;

namespace Barnabas.Tests.Cluster.Shares;

/// <summary>The share coordinator's merging, snapshots and trimming. The conformance tests compare its responses with Kafka's.</summary>
public sealed class ShareCoordinatorTests
{
    private const int IntervalMs = 300_000;

    [Fact]
    public void Merged_ranges_equal_a_model_of_single_offsets()
    {
        var random = new Randomness(1);
        for (var round = 0; round < 2_000; round++)
        {
            var ranges = Enumerable
                .Range(0, random.Next(8))
                .Select(_ => random.Next(30))
                .Select(first => new StoredRange(first, first + random.Next(12) - 1, (DeliveryState)random.Next(5), (short)random.Next(3)))
                .ToList();
            var (split, start) = (random.Next(ranges.Count + 1), random.Next(10));
            var expected = new List<StoredRange>();
            for (var offset = start; offset < 50; offset++)
            {
                foreach (
                    var winner in ranges
                        .Where(range => range.FirstOffset <= offset && offset <= range.LastOffset)
                        .OrderBy(range => (range.DeliveryCount, range.State))
                        .TakeLast(1)
                )
                {
                    StoredRanges.Append(expected, winner with { FirstOffset = offset, LastOffset = offset });
                }
            }

            Assert.Equal(expected, StoredRanges.Merge(ranges[..split], ranges[split..], start));
        }
    }

    [Fact]
    public void Delayed_write_undoes_neither_a_later_state_nor_the_start_offset()
    {
        using var share = new ShareFixture();
        Write(share, 2, new StoredRange(2, 3, DeliveryState.Acknowledged, 2));
        Write(share, 0, new StoredRange(0, 3, DeliveryState.Available, 1));
        Assert.Equal("2: 2-3 Acknowledged#2", share.Stored);
    }

    [Fact]
    public void Higher_state_epoch_survives_a_reload()
    {
        using var share = new ShareFixture();
        share.Call(ShareStateRequest.Initialize(share.Key, stateEpoch: 7, startOffset: 0));
        share.ChangeLeader(share.StateLog, isLeader: true);
        Assert.Equal(7, share.Call(ShareStateRequest.ReadSummary(share.Key)).StateEpoch);
    }

    [Fact]
    public void Trimming_keeps_every_state_and_stops_when_nothing_changes()
    {
        using var share = new ShareFixture(config: new ShareCoordinatorConfig(UpdatesPerSnapshot: 3));
        var idle = share.Key with { GroupId = "idle" };
        share.Call(ShareStateRequest.Initialize(idle, stateEpoch: 1, startOffset: 42));
        for (var offset = 0; offset < 10; offset++)
        {
            Write(share, 0, new StoredRange(2 * offset, 2 * offset, DeliveryState.Archived, 1));
        }

        var (before, endOffset) = (share.Stored, share.StateLog.View.LogEndOffset);
        for (var round = 0; round < 4; round++)
        {
            share.Host.Advance(IntervalMs);
        }

        Assert.Equal((endOffset, endOffset + 2), (share.StateLog.View.LogStartOffset, share.StateLog.View.LogEndOffset));
        share.ChangeLeader(share.StateLog, isLeader: true);
        Assert.Equal((before, 42), (share.Stored, share.Call(ShareStateRequest.ReadSummary(idle)).StartOffset));
    }

    [Fact]
    public void Log_is_not_trimmed_and_requests_time_out_while_the_new_snapshot_is_uncommitted()
    {
        using var share = new ShareFixture();
        share.Logs.OnShard(() =>
            share.StateLog.UpdateState(share.StateLog.State with { Isr = [1, 2], ReplicaCount = 2, PartitionEpoch = 1 })
        );
        share.Host.Advance(IntervalMs);
        ShareStateResult? result = null;
        share.Submit(ShareStateRequest.ReadSummary(share.Key), response => result = response);
        share.Host.Pump();
        share.Host.Advance(5_000);
        Assert.Equal((ErrorCode.CoordinatorNotAvailable, 0), (result?.Error, share.StateLog.View.LogStartOffset));
        share.Logs.OnShard(() => share.StateLog.UpdateState(share.StateLog.State with { Isr = [1], PartitionEpoch = 2 }));
        share.Host.Advance(1_000);
        share.Host.Advance(1_000);
        Assert.Equal(1, share.StateLog.View.LogStartOffset);
        Assert.Equal(2, share.StateLog.Log.RecoveryPoint);
    }

    [Fact]
    public void State_of_a_deleted_topic_is_removed_with_its_records()
    {
        using var share = new ShareFixture();
        share.Publish(new MetadataRecord(RemoveTopicRecord.RecordType, 0, new RemoveTopicRecord { TopicId = share.Key.TopicId }));
        share.Host.Advance(IntervalMs);
        share.Host.Advance(1_000);
        share.Host.Advance(1_000);
        Assert.Equal(("none", 2, 2), (share.Stored, share.StateLog.View.LogStartOffset, share.StateLog.View.LogEndOffset));
    }

    [Fact]
    public void Coordinator_key_may_have_colons_in_its_group_ID()
    {
        var key = new SharePartitionKey("a:b:", new Uuid(1, 2), 3);
        Assert.True(SharePartitionKey.TryParse(key.ToString(), out var parsed));
        Assert.Equal(key, parsed);
    }

    private static void Write(ShareFixture share, long startOffset, StoredRange range) =>
        Assert.Equal(
            ErrorCode.None,
            share
                .Call(
                    new ShareStateRequest(ApiKey.WriteShareGroupState, share.Key)
                    {
                        StateEpoch = 1,
                        StartOffset = startOffset,
                        Ranges = [range],
                    }
                )
                .Error
        );
}
