using System.IO.Hashing;
using System.Text;
using Barnabas.Base;
using Barnabas.Cluster.Metadata;
using Barnabas.Cluster.StateMachines;
using Barnabas.Messages;

namespace Barnabas.Cluster.Controller;

/// <summary>Decides AllocateProducerIds. No block is allocated twice. Stateless.</summary>
public static class ProducerIdBlocks
{
    /// <summary>The number of producer IDs per block.</summary>
    public const int BlockLength = 1000;

    /// <summary>A cluster's range has 2^32 IDs. All ranges end below 2^53, so that programs that read JSON keep every digit.</summary>
    private const int RangeBits = 32,
        RangeCount = (1 << 21) - 1;

    /// <summary>Returns whether the cluster has left the range of an ID, which must then not be assigned.</summary>
    public static bool IsInEarlierRange(long producerId, MetadataImage image) =>
        producerId >> RangeBits < image.NextProducerId >> RangeBits;

    /// <summary>Allocates the next block to a broker.</summary>
    public static AllocateProducerIdsResponse Decide(
        ControllerStateMachine stateMachine,
        AllocateProducerIdsRequest request,
        Decision<MetadataRecord> decision
    )
    {
        if (stateMachine.Image.Brokers.Find(request.BrokerId) is not { } broker || broker.Epoch != request.BrokerEpoch)
        {
            return new AllocateProducerIdsResponse { ErrorCode = ErrorCode.StaleBrokerEpoch };
        }

        var first = stateMachine.Image.NextProducerId;
        if (first > long.MaxValue - BlockLength)
        {
            return new AllocateProducerIdsResponse { ErrorCode = ErrorCode.UnknownServerError };
        }

        decision.Add(
            new MetadataRecord(
                ProducerIdsRecord.RecordType,
                0,
                new ProducerIdsRecord
                {
                    BrokerId = request.BrokerId,
                    BrokerEpoch = request.BrokerEpoch,
                    NextProducerId = first + BlockLength,
                }
            )
        );
        return new AllocateProducerIdsResponse { ProducerIdStart = first, ProducerIdLen = BlockLength };
    }

    /// <summary>
    /// Advances the next producer ID to a range that is derived from the cluster ID. Every cluster numbers its producers from zero, so a
    /// replica that rebuilds its producer state from mirrored batches would acknowledge a local producer's batch as a duplicate.
    /// </summary>
    internal static void EnterClusterRange(MetadataImage image, string clusterId, Decision<MetadataRecord> decision)
    {
        var first = (1 + (long)(XxHash64.HashToUInt64(Encoding.UTF8.GetBytes(clusterId)) % RangeCount)) << RangeBits;
        if (image.NextProducerId < first)
        {
            decision.Add(
                new MetadataRecord(
                    ProducerIdsRecord.RecordType,
                    0,
                    new ProducerIdsRecord
                    {
                        BrokerId = -1,
                        BrokerEpoch = -1,
                        NextProducerId = first,
                    }
                )
            );
        }
    }
}
