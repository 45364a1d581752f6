using Barnabas.Broker.Network;
using Barnabas.Cluster.Shares.Delivery;
using Barnabas.Cluster.ShareState;
using Barnabas.Messages;
using Barnabas.Simulation.Faults;

namespace Barnabas.Simulation.Shares;

/// <summary>A bug planted in the share groups of a cluster, by rewriting requests or by withholding a setting.</summary>
internal enum ShareBug
{
    None,

    /// <summary>The share coordinator confirms an acknowledgement without storing it.</summary>
    AcknowledgementNotStored,

    /// <summary>The stored start offset passes records that were only acquired.</summary>
    StartOffsetPassesHoles,

    /// <summary>A released record is treated as accepted.</summary>
    ReleaseAccepts,

    /// <summary>A lock ends before its duration.</summary>
    LockEndsEarly,

    /// <summary>Aborted records are delivered to a <c>read_committed</c> group.</summary>
    IsolationIgnored,

    /// <summary>A rejected record is archived without its dead letter.</summary>
    DeadLetterSkipped,
}

/// <summary>Plants the <see cref="ShareBug"/> bugs that affect a handler. Stateless.</summary>
internal static class ShareBugs
{
    public static IRequestHandler Wrap(ShareBug bug, IRequestHandler handler) =>
        (bug, handler.Key) switch
        {
            (ShareBug.AcknowledgementNotStored, ApiKey.WriteShareGroupState) => RewriteWrite(handler, partition =>
            {
                partition.StartOffset = -1;
                partition.StateBatches.ForEach(batch => batch.DeliveryState = (sbyte)DeliveryState.Available);
            }),
            (ShareBug.StartOffsetPassesHoles, ApiKey.WriteShareGroupState) => RewriteWrite(handler, partition =>
                partition.StartOffset = partition.StateBatches.LastOrDefault()?.FirstOffset ?? partition.StartOffset
            ),
            (ShareBug.ReleaseAccepts, ApiKey.ShareAcknowledge) => RewriteType(handler, AcknowledgeType.Release, AcknowledgeType.Accept),
            (ShareBug.DeadLetterSkipped, ApiKey.ShareAcknowledge) => RewriteType(handler, AcknowledgeType.Reject, AcknowledgeType.Gap),
            _ => handler,
        };

    private static RewritingHandler<WriteShareGroupStateRequest> RewriteWrite(
        IRequestHandler handler,
        Action<WriteShareGroupStateRequest.PartitionData> rewrite
    ) => new(handler, message => message.Topics.ForEach(topic => topic.Partitions.ForEach(rewrite)));

    private static RewritingHandler<ShareAcknowledgeRequest> RewriteType(
        IRequestHandler handler,
        AcknowledgeType from,
        AcknowledgeType to
    ) =>
        new(handler, message =>
            message
                .Topics[0]
                .Partitions[0]
                .AcknowledgementBatches.ForEach(batch =>
                    batch.AcknowledgeTypes = batch.AcknowledgeTypes.ConvertAll(type => type == (sbyte)from ? (sbyte)to : type)
                )
        );
}
