using Barnabas.Base.Seams;
using Barnabas.Conformance.Support;
using Barnabas.Messages;
using Barnabas.Shared;

namespace Barnabas.Conformance.Faults.Load;

/// <summary>Repeatedly deletes a leading part of a partition's records.</summary>
internal sealed class RecordDeleter(PartitionModel partition, Randomness random) : LoadActor($"deleter of {partition}", random)
{
    /// <inheritdoc/>
    public override void Verify(WireClient connection, DurabilityGuarantee promise)
    {
        // As in Kafka, a deletion that was not checkpointed may be undone. The partition model detects deletions that were never requested.
    }

    /// <inheritdoc/>
    protected override void RunLoop(WireClient connection)
    {
        while (true)
        {
            var (start, end) = LogReader.GetBounds(connection, partition.Topic, partition.Number);
            var offset = start + ((end - start) / (2 + Random.Next(8)));
            partition.MaxDeletedOffset = Math.Max(partition.MaxDeletedOffset, offset);
            var request = new DeleteRecordsRequest
            {
                TimeoutMs = 30_000,
                Topics = [new() { Name = partition.Topic, Partitions = [new() { PartitionIndex = partition.Number, Offset = offset }] }],
            };
            OnRequestSent();
            var response = connection.Call<DeleteRecordsResponse>(request, 2).Topics[0].Partitions[0];
            CheckSuccess(response.ErrorCode, $"deleting below {offset}");
            OnResponseReceived();
            DataLossException.ThrowUnless(
                response.LowWatermark >= offset,
                $"{Name}: starts at {response.LowWatermark} after deleting below {offset}"
            );
        }
    }
}
