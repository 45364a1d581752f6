using Barnabas.Base;
using Barnabas.Cluster.Tiering.Segments;
using Barnabas.Log.Epochs;

namespace Barnabas.Tests.Cluster.Tiering;

/// <summary>The rules that turn the records of the metadata topic into the remote part of a log.</summary>
public sealed class RemoteSegmentsTests
{
    private static readonly RemotePartition Partition = new("t", new Uuid(1, 1), 0);

    private readonly RemoteMetadataState _state = new(new Uuid(2, 2));
    private ulong _lastId;

    private RemoteSegments Segments => _state.GetSegments(Partition);

    [Fact]
    public void Later_segment_wins_an_overlap_and_holes_end_the_coverage()
    {
        RemoteSegment outer = Finish(0, 300),
            inner = Finish(100, 200),
            apart = Finish(400, 500);
        Start(300, 400);
        var ranges = new RemoteRanges(Segments.All, LeaderEpochs.Empty.With(0, 0));

        Assert.Equal(
            [(outer.Id, 0, 100), (inner.Id, 100, 200), (outer.Id, 200, 300), (apart.Id, 400, 500)],
            ranges.Between(0, 1000).ToArray().Select(range => (range.Segment.Id, range.Start, range.End))
        );
        Assert.Equal((300, 300, 500), (ranges.GetCoveredEnd(0), ranges.GetCoveredEnd(300), ranges.GetCoveredEnd(400)));
        Assert.Equal((400, 350, 1000), (ranges.GetHoleEnd(300, 1000), ranges.GetHoleEnd(300, 350), ranges.GetHoleEnd(500, 1000)));
    }

    [Fact]
    public void Segment_counts_only_up_to_an_unclean_election_and_is_no_restart_point()
    {
        Finish(0, 100);
        Finish(100, 200);
        Finish(200, 300);
        var ranges = new RemoteRanges(Segments.All, LeaderEpochs.Empty.With(0, 0).With(1, 150));

        Assert.Equal((150, 150, 100), (ranges.GetCoveredEnd(0), ranges.EndOffset, ranges.LastRestartOffset));
    }

    [Fact]
    public void Late_and_repeated_records_do_not_revive_a_segment()
    {
        Write(Start(0, 100), RemoteSegmentState.DeleteStarted, RemoteSegmentState.CopyFinished, RemoteSegmentState.CopyStarted);

        Assert.Equal(RemoteSegmentState.DeleteStarted, Assert.Single(Segments.All).State);
    }

    [Fact]
    public void Only_a_finished_copy_without_a_replacement_explains_missing_offsets()
    {
        RemoteSegment[] deleted = [Finish(0, 100), Finish(200, 300), Start(300, 400)];
        Finish(150, 250);
        Finish(250, 350);
        Array.ForEach(deleted, segment => Write(segment, RemoteSegmentState.DeleteStarted, RemoteSegmentState.DeleteFinished));

        Assert.Equal(100, Segments.DeletedEnd);
        Assert.Equal(100, RemoteMetadataState.FromSnapshot(_state.CreateSnapshot()).GetSegments(Partition).DeletedEnd);
    }

    [Fact]
    public void Time_of_a_deletion_outlasts_a_repeated_record_and_a_snapshot()
    {
        var deleted = Finish(0, 100) with { State = RemoteSegmentState.DeleteStarted };
        Array.ForEach([5, 9], ms => _state.Replay(RemoteSegmentCodec.CreateBatch([deleted], 1, ms), (_, error) => throw error));

        Assert.Equal(5, RemoteMetadataState.FromSnapshot(_state.CreateSnapshot()).GetSegments(Partition).All[0].ChangedMs);
    }

    private RemoteSegment Start(long start, long end) =>
        Write(
            new(Partition, new Uuid(3, ++_lastId), start, end, [new(0, start)]) { SizeBytes = 1, MaxTimestampMs = 1 },
            RemoteSegmentState.CopyStarted
        );

    private RemoteSegment Finish(long start, long end) => Write(Start(start, end), RemoteSegmentState.CopyFinished);

    private RemoteSegment Write(RemoteSegment segment, params RemoteSegmentState[] states)
    {
        _state.Replay(RemoteSegmentCodec.CreateBatch(states.Select(state => segment with { State = state }), 1, 1), (_, error) =>
            throw error
        );
        return segment;
    }
}
