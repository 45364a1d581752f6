using Barnabas.Cluster.Raft;
using Barnabas.Log;
using Barnabas.Log.Epochs;

namespace Barnabas.Tests.Cluster.Raft;

/// <summary>Tests the leader's response to a fetch of the metadata log. The expected results are those of Kafka 4.3.1.</summary>
public sealed class LogFetchTests
{
    // Epoch 1 starts at offset 0, epoch 2 at 75 and epoch 4 at 87. The log ends at 118.
    private static readonly LeaderEpochs Epochs = LeaderEpochs.Empty.With(1, 0).With(2, 75).With(4, 87);

    [Theory]
    [InlineData(0, 0, "records")]
    [InlineData(5, 1, "records")]
    [InlineData(75, 1, "records")]
    [InlineData(76, 1, "diverges in 1 at 75")]
    [InlineData(80, 3, "diverges in 2 at 87")]
    [InlineData(118, 4, "records")]
    [InlineData(119, 4, "diverges in 4 at 118")]
    [InlineData(5, 0, "diverges in 0 at 0")]
    public void Fetch_returns_records_unless_the_follower_has_diverged(long offset, int lastEpoch, string expected) =>
        Assert.Equal(expected, Evaluate(offset, lastEpoch, 0, SnapshotId.Bootstrap));

    [Theory]
    [InlineData(0, 0, 0, "snapshot 100-4")] // The snapshot is faster than the log, even though the log is complete.
    [InlineData(0, 0, 90, "snapshot 100-4")]
    [InlineData(1, 1, 0, "records")]
    [InlineData(89, 4, 90, "snapshot 100-4")]
    [InlineData(90, 4, 90, "snapshot 100-4")] // The epoch before the log start is no longer known.
    [InlineData(91, 4, 90, "records")]
    [InlineData(91, 2, 90, "diverges in 2 at 90")]
    [InlineData(100, 4, 90, "records")]
    [InlineData(100, 4, 100, "records")] // The follower has just loaded the snapshot.
    [InlineData(100, 2, 100, "snapshot 100-4")]
    public void Fetch_below_the_log_start_is_redirected_to_the_snapshot(long offset, int lastEpoch, long logStart, string expected) =>
        Assert.Equal(expected, Evaluate(offset, lastEpoch, logStart, new SnapshotId(100, 4)));

    [Theory]
    [InlineData(4, 0, 0, true)]
    [InlineData(4, 7, 4, true)]
    [InlineData(4, -1, 0, false)]
    [InlineData(4, 7, -1, false)]
    [InlineData(4, 7, 5, false)]
    public void Negative_offset_or_future_epoch_is_invalid(int epoch, long offset, int lastEpoch, bool isPossible) =>
        Assert.Equal(isPossible, new LogFetch(epoch, offset, lastEpoch).IsValid);

    private static string Evaluate(long offset, int lastEpoch, long logStart, SnapshotId newest)
    {
        var log = new LogView(new LogLayout([], Epochs.StartingAt(logStart), new(), logStart, -1), new LogOffsets(118, 118, 118), default);
        var result = LogFetchValidation.Validate(new LogFetch(4, offset, lastEpoch), log, newest);
        Assert.Equal(result.Continues, result is { Diverging: null, Snapshot: null });
        return result.Diverging is { } end ? $"diverges in {end.Epoch} at {end.StartOffset}"
            : result.Snapshot is { } snapshot ? $"snapshot {snapshot.EndOffset}-{snapshot.Epoch}"
            : "records";
    }
}
