using Barnabas.Base;
using Barnabas.Broker.Handlers.Partitions;
using Barnabas.Broker.Platform.Disk;
using Barnabas.Cluster.Partitions;
using Barnabas.Log;
using Barnabas.Messages;
using Barnabas.Tests.Cluster.Partitions;
using Barnabas.Tests.Log;
using Barnabas.Tests.Log.Compaction;

namespace Barnabas.Tests.Broker.Handlers.Partitions;

public sealed class OffsetQuestionTests
{
    [Fact]
    public void Log_closed_during_a_lookup_returns_an_error_instead_of_no_match()
    {
        using var fixture = new ReplicaFixture(inSync: [1]);
        fixture.Append();
        Assert.Equal((ErrorCode.None, 0), Ask(fixture, 0));
        Assert.Equal((ErrorCode.None, -1), Ask(fixture, long.MaxValue));
        fixture.Turn(() => fixture.Replica.Fail(new ReplicaFailure(ErrorCode.KafkaStorageError, "test")));
        fixture.Replica.Log.Abandon();
        Assert.Equal(ErrorCode.KafkaStorageError, Ask(fixture, 0).Error);
    }

    [Fact]
    public void Segment_compacted_during_a_lookup_does_not_hide_its_records()
    {
        var disk = new FailingDisk(new FileDisk());
        var log = new CompactedLog(disk);
        log.Append("only once=0");
        for (var i = 0; i < 30; i++)
        {
            log.Append($"key{i % 3}={i}");
        }

        log.ForgetCheckpoint(); // This forces the lookup to open the time index.
        log.Log.Publish(log.Log.LogEndOffset);
        using var fixture = new ReplicaFixture(log.Fixture, inSync: [1]);
        var isCleaned = false;
        disk.Opening = _ =>
        {
            disk.Opening = null;
            isCleaned = log.Clean();
        };
        Assert.Equal((ErrorCode.None, 0), Ask(fixture, 0));
        Assert.True(isCleaned);
    }

    private static (ErrorCode Error, long Offset) Ask(ReplicaFixture fixture, long timestamp)
    {
        var asked = new ListOffsetsRequest.ListOffsetsPartition { Timestamp = timestamp };
        var answer = new ListOffsetsResponse.ListOffsetsPartitionResponse();
        new OffsetQuestion("t", asked, answer) { Replica = fixture.Replica }.LookUp(ReadLimit.HighWatermark);
        return (answer.ErrorCode, answer.Offset);
    }
}
