using System.Buffers.Binary;
using Barnabas.Base;
using Barnabas.Base.Bytes;
using Barnabas.Protocol.Records;
using Barnabas.Protocol.Schedules;
using Barnabas.Tests.Embedded.Schedules;

namespace Barnabas.Tests.Protocol.Schedules;

/// <summary>A Kafka leader stores any record in a schedule topic, so no log content may fail a check of the state.</summary>
public sealed class ScheduleStateTests
{
    [Fact]
    public void Batch_with_more_records_than_offsets_is_malformed()
    {
        using var state = new ScheduleState(new("target"), logStartOffset: 0, nameSeed: 1);
        var batch = TextRecord.Encode([TextRecord.Delayed("a", 1), TextRecord.Delayed("b", 1)], 0, new BatchOptions());
        BinaryPrimitives.WriteInt32BigEndian(batch.AsSpan(RecordBatchHeader.LastOffsetDeltaAt), 0);
        Assert.Throws<MalformedException>(() => state.Apply(batch));
    }

    [Fact]
    public void Random_progress_records_keep_the_state_consistent()
    {
        var random = new Random(1);
        using var state = new ScheduleState(new("target"), logStartOffset: 0, nameSeed: 1);
        state.Waiting.Limit = 16;
        string[] actions = ["hold", "commit", "rollback", "cancel", "replace"];
        for (var offset = 0; offset < 5_000; offset++)
        {
            var header = random.Next(3) == 0 ? $"barnabas.action={actions[random.Next(actions.Length)]}" : CreateProgress(random, offset);
            var batch = TextRecord.Encode([new($"k{random.Next(50)}", "v", header)], offset, new BatchOptions());
            BatchStamp.SetBaseOffset(batch, offset);
            state.Apply(batch);
            Assert.Equal(Enumerable.Range(0, state.Held.Count).Count(i => state.Held[i].IsParked), state.ParkedCount);
        }
    }

    private static string CreateProgress(Random random, long offset)
    {
        long[] times = [long.MinValue, -1, 0, offset, long.MaxValue];
        long Time() => times[random.Next(times.Length)];
        long Earlier() => offset - random.Next(20);
        using var progress = new ByteWriter();
        switch (random.Next(4))
        {
            case 0:
                ProgressRecords.WriteDone(progress, (ReleaseOutcome)random.Next(4));
                break;
            case 1:
                var entry = new ScheduleEntry
                {
                    OriginalOffset = Earlier(),
                    DueMs = Time(),
                    Location = new(Earlier(), 0, 0),
                };
                ScheduleRelease.Write(progress, new(random.Next(2) == 0, 0, 0, 0), new(Time(), Time()), 0, [entry, entry]);
                break;
            default:
                var traits = (ScheduleTraits)random.Next(256);
                ProgressRecords.WriteCarry(progress, new(Earlier(), Time(), Time(), Time(), short.MaxValue, traits));
                break;
        }

        return $"barnabas.journal={System.Text.Encoding.Latin1.GetString(progress.Written)}";
    }
}
