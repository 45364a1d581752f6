using System.Runtime.CompilerServices;
using Barnabas.Log;
using Barnabas.Log.Epochs;

namespace Barnabas.Tests.Log;

public sealed class PublishedViewTests
{
    private static readonly LogLayout[] Layouts =
    [
        .. Enumerable.Range(0, 3).Select(start => new LogLayout([], LeaderEpochs.Empty, new(), start, -1)),
    ];

    [Fact]
    public async Task Reader_never_sees_parts_of_different_views_or_an_earlier_one()
    {
        const long Last = 20_000_000;
        var published = new StrongBox<PublishedView>();
        published.Value.Write(CreateView(0));
        var writing = Task.Run(
            () =>
            {
                for (var end = 1L; end <= Last; end++)
                {
                    published.Value.Write(CreateView(end));
                }
            },
            TestContext.Current.CancellationToken
        );

        for (var end = 0L; end < Last; )
        {
            var view = published.Value.Read();
            Assert.True(view.LogEndOffset >= end);
            end = view.LogEndOffset;
            Assert.True((view.HighWatermark, view.LastStableOffset, view.LogStartOffset, view.Number) == (end, end, end % 3, (int)end + 1));
        }

        await writing;
    }

    [Fact]
    public void Views_are_equal_only_if_they_come_from_one_publication()
    {
        var published = default(PublishedView);
        published.Write(CreateView(5));
        var first = published.Read();
        Assert.True(first == published.Read());
        published.Write(first);
        Assert.True(first != published.Read());
    }

    private static LogView CreateView(long end) => new(Layouts[end % 3], new LogOffsets(end, end, end), default);
}
