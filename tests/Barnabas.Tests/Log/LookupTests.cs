using Barnabas.Log;
using Barnabas.Log.Lookups;
using Barnabas.Protocol.Records;

namespace Barnabas.Tests.Log;

public sealed class LookupTests : IDisposable
{
    private readonly LogFixture _fixture = new() { Config = LogConfig.Default with { SegmentBytes = 3000, IndexIntervalBytes = 200 } };

    public void Dispose() => _fixture.Dispose();

    [Theory]
    [InlineData(CompressionType.None, false), InlineData(CompressionType.None, true)]
    [InlineData(CompressionType.Gzip, false), InlineData(CompressionType.Gzip, true)]
    public void Lookup_finds_the_first_record_at_or_after_a_timestamp(CompressionType codec, bool reopen)
    {
        // The batches are one second apart, and their three records 1 ms apart.
        for (var i = 0; i < 60; i++)
        {
            _fixture.Append(3, new BatchOptions { Compression = codec }, valueBytes: 40, epoch: i / 20, timestampMs: 1000L * i);
        }

        _ = reopen ? _fixture.ReopenClean() : null;
        var view = _fixture.Log.View;
        for (var i = 0; i < 60; i++)
        {
            Assert.Equal(new TimestampedOffset(i * 3, 1000L * i, i / 20), LogLookup.ByTimestamp(view, i == 0 ? 0 : (1000L * i) - 500));
            Assert.Equal(new TimestampedOffset((i * 3) + 1, (1000L * i) + 1, i / 20), LogLookup.ByTimestamp(view, (1000L * i) + 1));
        }

        Assert.Null(LogLookup.ByTimestamp(view, 59_003));
        Assert.Equal(new TimestampedOffset(179, 59_002, 2), LogLookup.MaxTimestamp(view));
        Assert.Equal(new TimestampedOffset(0, -1, 0), LogLookup.Earliest(view));
        Assert.Equal(new TimestampedOffset(180, -1, 2), LogLookup.Latest(view, ReadLimit.HighWatermark));
        _fixture.Log.AdvanceLogStart(70);

        // Kafka searches only the first segment with a late enough timestamp, even if the log starts after that segment.
        var isOneSegment = codec == CompressionType.Gzip;
        Assert.Equal(isOneSegment ? new TimestampedOffset(70, 23_001, 1) : null, LogLookup.ByTimestamp(_fixture.Log.View, 5));
        Assert.Equal(new TimestampedOffset(177, 59_000, 2), LogLookup.ByTimestamp(_fixture.Log.View, 58_500));
    }

    [Fact]
    public void Out_of_order_timestamps_return_the_first_matching_offset()
    {
        long[] times = [500, 100, 900, 300, 900, 200];
        foreach (var time in times)
        {
            _fixture.Append(1, timestampMs: time, valueBytes: 1200);
        }

        Assert.Equal(0, LogLookup.ByTimestamp(_fixture.Log.View, 400)!.Value.Offset);
        Assert.Equal(2, LogLookup.ByTimestamp(_fixture.Log.View, 501)!.Value.Offset);
        Assert.Equal(2, LogLookup.MaxTimestamp(_fixture.Log.View)!.Value.Offset);
        Assert.Null(LogLookup.ByTimestamp(_fixture.Log.View, 901));
    }

    [Theory]
    [InlineData(900, 900, 200, 0), InlineData(900, 900, 900, 0), InlineData(200, 900, 900, 1), InlineData(200, 200, 900, 2)]
    public void Max_timestamp_tie_returns_the_first_offset_in_an_outdated_view(long first, long second, long active, long offset)
    {
        // Each of these batches gets a separate segment.
        foreach (var time in (long[])[first, second, active])
        {
            _fixture.Append(timestampMs: time, valueBytes: 2000);
        }

        var view = _fixture.Log.View;
        Assert.Equal(offset, LogLookup.MaxTimestamp(view)?.Offset);
        _fixture.Append(timestampMs: 1000);
        Assert.Equal(offset, LogLookup.MaxTimestamp(view)?.Offset);
    }

    [Fact]
    public void Timestamp_of_an_offset_is_that_of_its_batch()
    {
        for (var i = 0; i < 60; i++)
        {
            _fixture.Append(3, valueBytes: 40, timestampMs: 1000L * i);
        }

        var view = _fixture.Log.View;
        Assert.True(view.FirstSegmentOffset == 0 && view.IsSegmentsBehind(0, ReadLimit.LogEnd));
        Assert.All(Enumerable.Range(0, 180), offset =>
            Assert.Equal(new UnreadRecord(offset, Exists: true, 1000L * (offset / 3)), LogLookup.FindUnread(view, offset))
        );
        Assert.Equal(UnreadRecord.NoneBefore(180), LogLookup.FindUnread(view, 180));
    }

    [Fact]
    public void Empty_log_has_no_timestamps() =>
        Assert.Equal((null, null), (LogLookup.ByTimestamp(_fixture.Log.View, 0), LogLookup.MaxTimestamp(_fixture.Log.View)));
}
