using Barnabas.Log;
using Barnabas.Protocol.Records;

namespace Barnabas.Tests.Log;

/// <summary>Tests that a log forgets the producers below the promoted end, whichever way it reaches that offset.</summary>
public sealed class PromotedLogTests : IDisposable
{
    private const long PromotedEnd = 2,
        SourceProducer = 1,
        LocalProducer = 2;

    private static readonly LogConfig Promoted = LogConfig.Default with { ProducerResetOffsets = [PromotedEnd] };

    private readonly LogFixture _fixture = new();

    private IEnumerable<long> Producers => _fixture.Log.DescribeProducers().Select(producer => producer.ProducerId);

    public void Dispose() => _fixture.Dispose();

    [Fact]
    public void Follower_forgets_in_the_middle_of_a_response_and_again_after_a_truncation()
    {
        _fixture.Config = Promoted;
        _fixture.AppendVerbatim([.. CreateBatch(0), .. CreateBatch(1), .. CreateBatch(2)]);
        Assert.Equal([LocalProducer], Producers);
        Assert.Equal(PromotedEnd, _fixture.Log.View.ActiveSegmentOffset);

        _fixture.Log.TruncateTo(1);
        Assert.Equal([SourceProducer], Producers);
        _fixture.AppendVerbatim([.. CreateBatch(1), .. CreateBatch(2)]);
        Assert.Equal([LocalProducer], Producers);
    }

    [Theory, InlineData(2, false), InlineData(2, true), InlineData(3, false)]
    public void Recovery_forgets_without_an_empty_snapshot(int end, bool isClean)
    {
        _fixture.AppendVerbatim([.. Enumerable.Range(0, end).SelectMany(CreateBatch)]);
        _fixture.Config = Promoted;
        _ = isClean ? _fixture.ReopenClean() : _fixture.ReopenAfterCrash();
        Assert.Equal(end > PromotedEnd ? [LocalProducer] : [], Producers);
    }

    [Fact]
    public void Log_that_was_opened_with_outdated_settings_forgets_when_they_arrive()
    {
        _fixture.AppendVerbatim([.. CreateBatch(0), .. CreateBatch(1), .. CreateBatch(2)]);
        _fixture.Log.Config = Promoted;
        _fixture.Log.ApplyProducerReset(_fixture.NowMs);
        Assert.Equal([LocalProducer], Producers);
    }

    // Kafka does not know the promoted end, and relies on the snapshot alone.
    [Theory, InlineData(false), InlineData(true)]
    public void Empty_snapshot_applies_without_the_settings_and_replaces_an_older_one(bool hasRolled)
    {
        _fixture.AppendVerbatim([.. CreateBatch(0), .. CreateBatch(1)]);
        if (hasRolled)
        {
            _fixture.Log.Roll(_fixture.NowMs);
            _fixture.Log.BeginFlush(includeActive: false).Run();
        }

        _fixture.Log.Config = Promoted;
        _fixture.Log.ApplyProducerReset(_fixture.NowMs);
        _fixture.Log.BeginFlush(includeActive: false).Run();
        _fixture.ReopenAfterCrash(PromotedEnd);
        Assert.Empty(Producers);
    }

    private static byte[] CreateBatch(int offset) =>
        LogFixture.Batch(
            1,
            new BatchOptions
            {
                BaseOffset = offset,
                PartitionLeaderEpoch = 0,
                ProducerId = offset < PromotedEnd ? SourceProducer : LocalProducer,
                ProducerEpoch = 0,
                BaseSequence = offset,
            }
        );
}
