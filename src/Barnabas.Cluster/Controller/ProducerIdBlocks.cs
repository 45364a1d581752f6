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

    /// <summary>Allocates the next block to a broker.</summary>
    public static AllocateProducerIdsResponse Decide(
        ControllerStateMachine stateMachine, AllocateProducerIdsRequest request, Decision<MetadataRecord> decision)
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

        decision.Add(new MetadataRecord(ProducerIdsRecord.RecordType, 0, new ProducerIdsRecord
        {
            BrokerId = request.BrokerId, BrokerEpoch = request.BrokerEpoch, NextProducerId = first + BlockLength,
        }));
        return new AllocateProducerIdsResponse { ProducerIdStart = first, ProducerIdLen = BlockLength };
    }
}
