using Barnabas.Base;
using Barnabas.Base.Seams;
using Barnabas.Log;
using Barnabas.Log.Tiering;
using Barnabas.Tests.Log.Compaction;

namespace Barnabas.Tests.Log;

/// <summary>Tests the upload of a segment that contains the log start offset.</summary>
public sealed class TrimmedUploadTests
{
    [Fact]
    public void Batch_whose_corrupt_base_offset_falls_into_a_trimmed_gap_blocks_the_upload()
    {
        using var log = new CompactedLog(
            config: LogConfig.Default with
            {
                Cleanup = CleanupPolicy.Compact,
                SegmentBytes = 100_000,
                RetentionMs = -1,
            }
        );
        foreach (var key in "axxcd")
        {
            log.Append($"{key}=1");
        }

        log.Roll();
        log.Append("e=1");
        log.Clean();
        log.Roll();
        log.Flush();
        Assert.Equal(ErrorCode.None, log.Log.AdvanceLogStart(2));
        log.Log.Publish(log.View.HighWatermark);

        using (var file = File.Open(log.Fixture.GetPath(0, ".log"), FileMode.Open, FileAccess.ReadWrite, FileShare.ReadWrite))
        {
            var bytes = new byte[file.Length];
            file.ReadExactly(bytes);
            file.Position = LogFixture.ParseHeaders(bytes).TakeWhile(batch => batch.BaseOffset < 3).Sum(batch => batch.SizeBytes) + 7;
            file.WriteByte(1);
        }

        Assert.Throws<CorruptLogException>(() => SegmentUpload.Prepare(log.Log, log.View, log.View.LogStartOffset, 4096));
    }
}
