using Barnabas.Cluster.Groups.Share;
using Barnabas.Cluster.Shares.Sessions;
using Barnabas.Log.Segments;

namespace Barnabas.Cluster.Shares.Delivery;

/// <summary>Consecutive offsets that a fetch has acquired, with the number of this delivery. Both ends are inclusive. Immutable.</summary>
public readonly record struct AcquiredRange(long FirstOffset, long LastOffset, short DeliveryCount);

/// <summary>What a fetch may still acquire. Owned by its <see cref="ShareCall"/>.</summary>
/// <param name="Records">The number of records.</param>
/// <param name="Bytes">The number of bytes. The first batch of a response may exceed it.</param>
/// <param name="BatchSize">The number of new records after which another acquired range starts at the next batch.</param>
/// <param name="IsExact">Whether the record limit is strict. Otherwise, it is rounded up to the end of a batch.</param>
public record struct FetchBudget(long Records, long Bytes, int BatchSize, bool IsExact)
{
    /// <summary>Whether the fetch has acquired anything.</summary>
    public bool IsUsed { get; set; }
}

/// <summary>The records that one fetch acquires from one share partition, and the batches that contain them. Owned by the fetch.</summary>
public sealed class Acquisition
{
    public List<AcquiredRange> Ranges { get; } = [];

    /// <summary>Whole batches in offset order. Each slice holds a reference to its file, which the response takes over.</summary>
    public List<FileSlice> Slices { get; } = [];

    public int SizeBytes { get; private set; }

    /// <summary>
    /// Returns the maximum number of these records to deliver without any others, or null if they need no isolation. From half of the
    /// delivery limit on, each attempt halves the number, and the last attempt has one record, so that a record that crashes its consumer
    /// does not take its neighbors to the limit.
    /// </summary>
    internal static int? GetNarrowedSize(in InFlightRange range, ShareGroupSettings settings)
    {
        var steps = range.DeliveryCount - Math.Max(2, (settings.DeliveryCountLimit + 1) / 2) + 1;
        return steps <= 0 ? null
            : range.DeliveryCount >= settings.DeliveryCountLimit - 1 ? 1
            : Math.Max(1, range.FirstDeliverySize >> steps);
    }

    /// <summary>Adds a batch unless it is already the last one. Returns false if it does not fit.</summary>
    internal static bool TryAddBatch(ref Acquisition? acquisition, FileSlice batch, ref FetchBudget budget)
    {
        var last = acquisition?.Slices[^1] ?? default;
        var isSameFile = !last.IsEmpty && last.Lease == batch.Lease;
        if (isSameFile && last.End == batch.End)
        {
            return true;
        }

        if (budget.IsUsed && batch.Length > budget.Bytes)
        {
            return false;
        }

        acquisition ??= new Acquisition();
        budget.Bytes = budget.Bytes - batch.Length;
        budget.IsUsed = true;
        acquisition.SizeBytes = acquisition.SizeBytes + batch.Length;
        if (isSameFile && last.End == batch.Position)
        {
            acquisition.Slices[^1] = new FileSlice(last.Lease, last.Position, last.Length + batch.Length);
        }
        else
        {
            batch.Retain();
            acquisition.Slices.Add(batch);
        }

        return true;
    }

    internal void AddRange(AcquiredRange range, ref FetchBudget budget)
    {
        budget.Records -= range.LastOffset - range.FirstOffset + 1;
        if (
            Ranges is [.., var last]
            && last.LastOffset + 1 == range.FirstOffset
            && last.DeliveryCount == range.DeliveryCount
            && (budget.IsExact || range.DeliveryCount > 1 || range.FirstOffset - last.FirstOffset < budget.BatchSize)
        )
        {
            Ranges[^1] = last with { LastOffset = range.LastOffset };
        }
        else
        {
            Ranges.Add(range);
        }
    }
}
