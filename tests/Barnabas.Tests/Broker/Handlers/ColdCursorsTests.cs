using Barnabas.Broker.ColdReading;
using Barnabas.Log.Segments;

namespace Barnabas.Tests.Broker.Handlers;

public sealed class ColdCursorsTests
{
    private readonly ColdCursors _cursors = new();

    [Fact]
    public void Least_recently_used_cursor_is_forgotten_at_the_limit()
    {
        var blocks = Enumerable.Range(0, 128).Select(ReadNewSegment).ToList();
        _cursors.Advance(blocks[0].Origin, 100, 200, nowUs: 128);
        blocks.Add(ReadNewSegment(nowUs: 129));
        Assert.Equal([300, int.MaxValue, .. Enumerable.Repeat(400, 127)], blocks.Select(_cursors.GetDistance));
    }

    [Fact]
    public void Only_unused_cursors_expire()
    {
        ColdBlock[] blocks = [ReadNewSegment(nowUs: 1), ReadNewSegment(nowUs: 3)];
        _cursors.Expire(usedBeforeUs: 2);
        Assert.Equal([int.MaxValue, 400], blocks.Select(_cursors.GetDistance));
    }

    /// <summary>Returns a block that starts 400 bytes after the read.</summary>
    private ColdBlock ReadNewSegment(int nowUs)
    {
        var origin = new SliceOrigin(new object(), 1000);
        _cursors.Advance(origin, 0, 100, nowUs);
        return new ColdBlock(null!, origin, 500, 600);
    }
}
