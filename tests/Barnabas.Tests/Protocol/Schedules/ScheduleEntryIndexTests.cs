using Barnabas.Protocol.Schedules;

namespace Barnabas.Tests.Protocol.Schedules;

/// <summary>Compares the index with a plain list, through growth and shrinking.</summary>
public sealed class ScheduleEntryIndexTests
{
    [Theory, InlineData(1, 1), InlineData(40, 1), InlineData(5000, 1024), InlineData(40, 1 << 24)]
    public void Random_operations_match_a_list(int names, int offsetStride)
    {
        var random = new Random(names);
        using var index = new ScheduleEntryIndex();
        var model = new List<ScheduleEntry>();
        var found = new List<long>();
        for (var step = 0; step < 6000; step++)
        {
            var isGrowing = step / 1500 % 2 == 0;
            if (model.Count == 0 || random.Next(10) < (isGrowing ? 8 : 2))
            {
                var name = random.Next(names + 1);
                model.Add(
                    new ScheduleEntry
                    {
                        OriginalOffset = (long)step * offsetStride,
                        TimeMs = random.Next(50),
                        Name = new UInt128((ulong)name, (ulong)name),
                    }
                );
                index.Add(model[^1]);
                continue;
            }

            var other = model[random.Next(model.Count)];
            index.FindByName(other.Name, other.OriginalOffset, found);
            Assert.Equal(
                model
                    .Where(e => e.Name != 0 && e.Name == other.Name && e.OriginalOffset < other.OriginalOffset)
                    .Select(e => e.OriginalOffset),
                found.Order()
            );
            if (random.Next(300) == 0)
            {
                var median = index.EstimateMedian();
                index.RemoveFrom(median);
                Assert.InRange(model.RemoveAll(e => !e.Key.IsBefore(median)), 1, int.MaxValue);
            }
            else if (random.Next(2) == 0)
            {
                var first = model.MinBy(e => (e.TimeMs, e.OriginalOffset));
                Assert.Equal(first, index.RemoveFirst());
                model.Remove(first);
            }
            else
            {
                Assert.True(index.TryRemove(other.OriginalOffset, out var removed));
                Assert.Equal(other, removed);
                Assert.False(index.TryFind(other.OriginalOffset, out _));
                model.Remove(other);
            }

            Assert.Equal(model.Count, index.Count);
        }
    }
}
