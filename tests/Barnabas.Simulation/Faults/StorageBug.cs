using Barnabas.Broker.Network;
using Barnabas.Messages;
using Barnabas.Protocol.Records;

namespace Barnabas.Simulation.Faults;

/// <summary>A bug in storing, rejecting or deleting records.</summary>
internal enum StorageBug
{
    None,

    /// <summary>A write of records to a full disk stores a part of its bytes, and counts as complete.</summary>
    ShortWriteIgnored,

    /// <summary>A lack of file descriptors counts as a failure of the disk.</summary>
    ShortageFailsDisk,

    /// <summary>A broker rejects a producer's first batch without remembering it, so that the second one overtakes it.</summary>
    RejectedBatchForgotten,

    /// <summary>The brokers keep only half of <c>retention.bytes</c>.</summary>
    SizeLimitHalved,

    /// <summary>The brokers keep records for only half of <c>retention.ms</c>.</summary>
    TimeLimitHalved,

    /// <summary>Like <see cref="SizeLimitHalved"/>, for records that are only in tiered storage.</summary>
    RemoteSizeLimitHalved,

    /// <summary>Like <see cref="TimeLimitHalved"/>, for records that are only in tiered storage.</summary>
    RemoteTimeLimitHalved,
}

/// <summary>Plants the <see cref="StorageBug"/> bugs that affect requests. Stateless.</summary>
internal static class StorageBugs
{
    /// <summary>Wraps a handler of the broker listener if the bug affects it.</summary>
    public static IRequestHandler Wrap(StorageBug bug, IRequestHandler handler)
    {
        if (bug != StorageBug.RejectedBatchForgotten || handler.Key != ApiKey.Produce)
        {
            return handler;
        }

        var rejectedProducers = new HashSet<long>();
        return new RewritingHandler<ProduceRequest>(handler, message =>
        {
            var data = message.TopicData[0].PartitionData[0];
            if (
                RecordBatchHeader.TryRead(data.Records, out var header)
                && header.BaseSequence == 0
                && rejectedProducers.Add(header.ProducerId)
            )
            {
                // The broker remembers the error for a partition that does not exist.
                data.Index = int.MaxValue;
            }
        });
    }
}
