using System.Text;
using Barnabas.Base.Bytes;
using Barnabas.Protocol.Records;
using Barnabas.Protocol.Schedules;

namespace Barnabas.Tests.Protocol.Schedules;

/// <summary>Tests the stored format of progress records, which every later version must read.</summary>
public sealed class ProgressRecordsTests
{
    private const string Release =
        "01"
        + "00"
        + "04"
        + "0E"
        + "12"
        + "C801"
        + "06"
        + "00"
        + "02"
        + "64"
        + "00"
        + "00"
        + "01020304"
        + "00"
        + "02"
        + "02"
        + "0A"
        + "28"
        + "0A0B0C0D"
        + "04";

    private const string Done = "0201",
        Carry = "03" + "02" + "C801" + "0A" + "9003" + "06" + "01";

    [Fact]
    public void Release_has_the_documented_layout()
    {
        var identity = new ReleaseIdentity(IsCheck: false, Partition: 2, ProducerId: 7, BaseSequence: 9);
        ScheduleEntry[] entries =
        [
            new()
            {
                OriginalOffset = 1,
                DueMs = 50,
                Location = new(1, 0, 0x01020304),
            },
            new()
            {
                OriginalOffset = 2,
                DueMs = 51,
                Location = new(7, 20, 0x0A0B0C0D),
                Attempts = 2,
            },
        ];
        using var bytes = new ByteWriter();
        ScheduleRelease.Write(bytes, identity, new ScheduleKey(100, 3), defaultDelayMs: 0, entries);
        Assert.Equal(Release, Convert.ToHexString(bytes.Written));

        var release = ScheduleRelease.TryRead(bytes.Written, offset: 8)!;
        Assert.Equal((identity, new ScheduleKey(100, 3), 2), (release.Identity, release.FirstWaitingKey, release.Count));
        ScheduleEntry[] decoded = [.. release];
        Assert.Equal(entries, decoded);
    }

    [Fact]
    public void Done_and_carry_have_the_documented_layout()
    {
        var carried = new CarriedRecord(1, AppendMs: 100, NotBeforeMs: 105, NextCheckMs: 200, Attempts: 3, ScheduleTraits.Held);
        using var bytes = new ByteWriter();
        ProgressRecords.WriteDone(bytes, ReleaseOutcome.Rejected);
        ProgressRecords.WriteCarry(bytes, carried);
        Assert.Equal(Done + Carry, Convert.ToHexString(bytes.Written));

        Assert.True(ProgressRecords.TryReadDone(Convert.FromHexString(Done), out var outcome));
        Assert.True(ProgressRecords.TryReadCarry(Convert.FromHexString(Carry), out var decoded));
        Assert.Equal((ReleaseOutcome.Rejected, carried), (outcome, decoded));
    }

    // A Kafka leader stores any header that a client sends.
    [Fact]
    public void Damaged_progress_records_are_applied_or_become_undeliverable_records()
    {
        var random = new Random(1);
        using var state = new ScheduleState(new ScheduleSettings("target"), logStartOffset: 10, nameSeed: 1);
        var undecodable = 0;
        for (var offset = 10; offset < 5000; offset++)
        {
            var progress = Convert.FromHexString(new[] { Release, Done, Carry }[random.Next(3)]);
            progress[random.Next(progress.Length)] = (byte)random.Next(256);
            progress = progress[..(progress.Length - random.Next(2))];
            state.Apply(CreateBatch(offset, progress));

            var isDecodable =
                ScheduleRelease.TryRead(progress, offset) is not null
                || ProgressRecords.TryReadDone(progress, out _)
                || (ProgressRecords.TryReadCarry(progress, out var carried) && carried.OriginalOffset < offset);
            undecodable += isDecodable ? 0 : 1;
            Assert.Equal(!isDecodable, state.TryFind(offset, out var entry) && entry.Traits == ScheduleTraits.Undeliverable);
        }

        Assert.InRange(undecodable, 1000, 4000);
    }

    private static byte[] CreateBatch(long offset, byte[] progress)
    {
        using var headers = new ByteWriter();
        RecordHeaders.Write(headers, Encoding.UTF8.GetBytes(ScheduleHeaders.Journal), progress);
        using var bytes = new ByteWriter();
        using var batch = new RecordBatchBuilder(bytes);
        batch.Begin(new BatchOptions { BaseOffset = offset, LogAppendTimeMs = 1000 });
        batch.Append(0, 1000, OptionalBytes.Null, OptionalBytes.Null, 1, headers.Written);
        batch.End();
        return bytes.Written.ToArray();
    }
}
