using Barnabas.Protocol.Records;

namespace Barnabas.Protocol.Mirroring;

/// <summary>Compares the batches of a mirror topic with those of its source. Stateless.</summary>
public static class MirrorBatches
{
    /// <summary>
    /// Returns whether a local batch is a copy of the source's batch. Each cluster compacts on its own, which changes a batch's checksum
    /// but not its offsets and producer.
    /// </summary>
    public static bool AreSame(in RecordBatchHeader local, in RecordBatchHeader source) =>
        (local.BaseOffset, local.LastOffset) == (source.BaseOffset, source.LastOffset)
        && (
            local.Crc == source.Crc
            || (
                (IsRewritten(local) || IsRewritten(source))
                && (local.ProducerId, local.ProducerEpoch, local.BaseSequence, local.IsControl)
                    == (source.ProducerId, source.ProducerEpoch, source.BaseSequence, source.IsControl)
            )
        );

    private static bool IsRewritten(in RecordBatchHeader header) => header.RecordCount <= header.LastOffsetDelta || header.HasDeleteHorizon;
}
