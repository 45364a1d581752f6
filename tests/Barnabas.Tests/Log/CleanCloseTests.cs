using Barnabas.Log;

namespace Barnabas.Tests.Log;

/// <summary>Tests the files that a clean close leaves in place or omits.</summary>
public sealed class CleanCloseTests : IDisposable
{
    private readonly LogFixture _fixture = new();

    public void Dispose() => _fixture.Dispose();

    [Fact]
    public void Indexes_of_a_clean_close_are_not_trusted_after_the_segment_grew_and_was_flushed()
    {
        _fixture.Append();
        var log = _fixture.ReopenClean().Log;
        _fixture.Append(timestampMs: _fixture.NowMs + 1);
        var flush = log.BeginFlush(includeActive: true);
        flush.Run();
        log.CompleteFlush(flush);
        log.Roll(_fixture.NowMs);

        // The sealed segment is below the recovery point, and only its missing indexes make recovery scan it.
        Assert.Equal(2, _fixture.ReopenAfterCrash(recoveryPoint: log.RecoveryPoint).Report.SegmentsScanned);
    }

    [Fact]
    public void Log_without_indexes_keeps_its_leader_epochs()
    {
        _fixture.Append(epoch: 1);
        _fixture.Append(epoch: 3);
        PartitionLog.CloseAll([_fixture.Log], omitsSmallIndexes: true);
        Assert.Single(Directory.GetFiles(_fixture.Directory));
        var opened = _fixture.Open(clean: true, recoveryPoint: 2);
        Assert.Empty(opened.Report.Rebuilt);
        Assert.Equal([new(1, 0), new(3, 1)], opened.Log.Epochs.Entries);
    }
}
