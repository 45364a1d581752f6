using Barnabas.Base;

namespace Barnabas.Cluster.ShareState;

/// <summary>Merges the stored ranges of a share partition with an update. Stateless.</summary>
public static class StoredRanges
{
    /// <summary>
    /// Returns sorted, disjoint ranges at or above <paramref name="startOffset"/>. The inputs may overlap and be in any order. As in Kafka,
    /// the higher delivery count wins an overlap, and then the higher state, so a delayed or repeated write cannot undo a later one.
    /// </summary>
    public static IReadOnlyList<StoredRange> Merge(IReadOnlyList<StoredRange> stored, IReadOnlyList<StoredRange> update, long startOffset)
    {
        var all = new List<StoredRange>(stored.Count + update.Count);
        AddFrom(all, stored, startOffset);
        AddFrom(all, update, startOffset);
        if (all.Count < 2)
        {
            return all;
        }

        all.Sort(static (left, right) => left.FirstOffset.CompareTo(right.FirstOffset));
        var merged = new List<StoredRange>(all.Count);
        var covering = new PriorityQueue<StoredRange, int>();
        var offset = 0L;
        var next = 0;
        while (next < all.Count || covering.Count > 0)
        {
            offset = covering.Count == 0 ? all[next].FirstOffset : offset;
            for (; next < all.Count && all[next].FirstOffset <= offset; next++)
            {
                covering.Enqueue(all[next], -((all[next].DeliveryCount << 8) + (int)all[next].State));
            }

            var winner = covering.Peek();
            var last = next < all.Count ? Math.Min(winner.LastOffset, all[next].FirstOffset - 1) : winner.LastOffset;
            Append(merged, winner with { FirstOffset = offset, LastOffset = last });
            offset = last + 1;
            while (covering.Count > 0 && covering.Peek().LastOffset <= last)
            {
                covering.Dequeue();
            }
        }

        return merged;
    }

    /// <summary>Adds a range after the last one, and joins the two if they are adjacent and have the same state.</summary>
    public static void Append(List<StoredRange> ranges, StoredRange range)
    {
        Check.That(range.FirstOffset <= range.LastOffset && (ranges.Count == 0 || ranges[^1].LastOffset < range.FirstOffset));
        if (
            ranges is [.., var last]
            && last.LastOffset + 1 == range.FirstOffset
            && last.State == range.State
            && last.DeliveryCount == range.DeliveryCount
        )
        {
            ranges[^1] = last with { LastOffset = range.LastOffset };
        }
        else
        {
            ranges.Add(range);
        }
    }

    private static void AddFrom(List<StoredRange> all, IReadOnlyList<StoredRange> ranges, long startOffset)
    {
        for (var i = 0; i < ranges.Count; i++)
        {
            var first = Math.Max(ranges[i].FirstOffset, startOffset);
            if (first <= ranges[i].LastOffset)
            {
                all.Add(ranges[i] with { FirstOffset = first });
            }
        }
    }
}
