using System.Buffers.Binary;
using Barnabas.Broker.Mirroring.Fetching;
using Barnabas.Protocol.Records;
using Barnabas.Tests.Log.Compaction;

namespace Barnabas.Tests.Broker.Mirroring;

/// <summary>Tests what a check costs in an intact log whose batches all follow a gap and exceed an ordinary response.</summary>
public sealed class GapCheckTests
{
    private const int ResponseBytes = 2000;

    [Fact]
    public void Check_mirrors_most_of_the_batches_that_it_fetches()
    {
        var (responses, mirrored) = CheckFirstBatch(20, MirrorFetchers.MaxResponseBytes);
        Assert.InRange(responses.Sum(), mirrored, (2 * mirrored) - 1);
    }

    [Fact]
    public void Last_batch_of_a_log_is_fetched_only_twice_more() =>
        Assert.Equal([1, 0, 1, 1], CheckFirstBatch(1, MirrorFetchers.MaxResponseBytes).Responses);

    [Fact]
    public void Check_on_a_slow_network_fetches_only_the_batches_that_it_compares() =>
        Assert.Equal([1, 1, 2], CheckFirstBatch(20, ResponseBytes).Responses);

    // A lower limit could hide the batch that this one overlaps, and would not make the response of an intact log smaller.
    [Fact]
    public void Last_batch_of_a_log_gets_the_full_check_in_single_batches_on_a_slow_network() =>
        Assert.Equal([1, 0, 1, 1], CheckFirstBatch(1, ResponseBytes).Responses);

    // Both results count batches. The first response is the one that starts the check.
    private static (List<int> Responses, int Mirrored) CheckFirstBatch(int count, int networkBytes)
    {
        var offsets = Enumerable.Range(0, count).Select(index => (2 * index) + 1).ToList();
        var first = CreateBatch(offsets[0]);
        var check = new GapCheck(FetchedBatches.Read(first, 0).Last!.Value, ResponseBytes, networkBytes);
        List<int> responses = [1];
        while (true)
        {
            var records = offsets
                .Where(offset => offset >= check.Offset)
                .Take(Math.Max(1, check.MaxBytes / first.Length))
                .SelectMany(CreateBatch)
                .ToArray();
            responses.Add(records.Length / first.Length);
            var batches = FetchedBatches.Read(records, 0);
            if (check.OnResponse(records, batches.IsSingle) is not GapCheckResult.Pending and var result)
            {
                Assert.Equal(GapCheckResult.Confirmed, result);
                return (responses, batches.Length / first.Length);
            }
        }
    }

    private static byte[] CreateBatch(int offset)
    {
        var batch = CompactedLog.Batch(new BatchOptions(), 0, $"a={new string('v', ResponseBytes)}");
        BinaryPrimitives.WriteInt64BigEndian(batch, offset);
        return batch;
    }
}
