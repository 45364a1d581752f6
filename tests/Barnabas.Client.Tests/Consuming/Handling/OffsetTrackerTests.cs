using Barnabas.Base.Seams;
using Barnabas.Client.Consuming.Handling;
using Barnabas.Client.Consuming.Offsets;

namespace Barnabas.Client.Tests.Consuming.Handling;

public sealed class OffsetTrackerTests
{
    private readonly PartitionRun _run = new(new TopicPartition("t", 0), 100, 3);

    [Fact]
    public void First_unfinished_record_holds_back_the_offset()
    {
        var open = new OffsetTracker(_run);
        for (var offset = 100; offset < 105; offset++)
        {
            open.Add(offset, 4);
        }

        open.Complete(103);
        open.Complete(101);
        Assert.Equal((100, 3), (_run.ProcessedTo, _run.ProcessedEpoch));
        open.Complete(100);
        Assert.Equal((102, 4), (_run.ProcessedTo, _run.ProcessedEpoch));
        open.Complete(102);
        open.Complete(104);
        Assert.Equal((105, 0), (_run.ProcessedTo, open.Count));
    }

    [Fact]
    public void Offset_after_a_gap_does_not_get_the_epoch_from_before_the_gap()
    {
        var open = new OffsetTracker(_run);
        open.Add(100, 3);
        open.Add(110, 4);
        open.Complete(100);
        Assert.Equal((110, 4), (_run.ProcessedTo, _run.ProcessedEpoch));
    }

    [Fact]
    public void Offset_gaps_do_not_hold_back_the_offset()
    {
        var open = new OffsetTracker(_run);
        open.Add(110, 4); // Compaction removed the earlier offsets.
        open.Add(120, 4);
        open.AdvanceTo(131, 5); // The last offset is a transaction marker.
        open.Complete(110);
        Assert.Equal(120, _run.ProcessedTo);
        open.Complete(120);
        Assert.Equal((131, 5), (_run.ProcessedTo, _run.ProcessedEpoch));
        open.AdvanceTo(140, 5);
        Assert.Equal(140, _run.ProcessedTo);
    }

    [Fact]
    public void Offset_never_passes_an_unfinished_record_in_any_completion_order()
    {
        var random = new Randomness(35);
        var open = new OffsetTracker(_run);
        var working = new List<long>();
        for (long next = 100; next < 20_000; )
        {
            if (working.Count < 50 && random.Chance(0.6))
            {
                next += 1 + random.Next(3);
                open.Add(next, 1);
                working.Add(next++);
            }
            else if (working.Count > 0)
            {
                var i = random.Next(working.Count);
                open.Complete(working[i]);
                working.RemoveAt(i);
            }

            Assert.True(working.Count == 0 ? _run.ProcessedTo == next : _run.ProcessedTo <= working.Min());
        }

        var last = working.Max();
        working.ForEach(open.Complete);
        Assert.Equal(last + 1, _run.ProcessedTo);
    }
}
