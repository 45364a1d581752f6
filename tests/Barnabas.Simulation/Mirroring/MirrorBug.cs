using Barnabas.Broker.Network;
using Barnabas.Messages;
using Barnabas.Simulation.Faults;

namespace Barnabas.Simulation.Mirroring;

/// <summary>A bug planted in a mirror, by rewriting requests or by changing a step of the operator.</summary>
internal enum MirrorBug
{
    None,

    /// <summary>A leader skips a batch of the source.</summary>
    BatchSkipped,

    /// <summary>The synchronizer does not copy the group's offsets.</summary>
    OffsetsNotCopied,

    /// <summary>A copied offset is not limited to the mirrored records.</summary>
    OffsetBeyondEnd,

    /// <summary>A planned promotion does not wait for the source.</summary>
    PromotionDoesNotWait,

    /// <summary>A failback keeps the records that were never mirrored.</summary>
    TailKept,
}

/// <summary>Plants the <see cref="MirrorBug"/> bugs that affect a handler. Stateless.</summary>
internal static class MirrorBugs
{
    private const int SkippedEvery = 7,
        Excess = 100_000;

    public static IRequestHandler WrapSource(MirrorBug bug, IRequestHandler handler) =>
        (bug, handler.Key) is (MirrorBug.BatchSkipped, ApiKey.Fetch) ? new RewritingHandler<FetchRequest>(handler, SkipOffset) : handler;

    public static IRequestHandler WrapTarget(MirrorBug bug, IRequestHandler handler) =>
        (bug, handler.Key) is (MirrorBug.OffsetBeyondEnd, ApiKey.OffsetCommit)
            ? new RewritingHandler<OffsetCommitRequest>(handler, message =>
                message.Topics.ForEach(topic => topic.Partitions.ForEach(each => each.CommittedOffset += Excess))
            )
            : handler;

    // The mirror is the only consumer with a fetch session.
    private static void SkipOffset(FetchRequest message)
    {
        foreach (var partition in message.Topics.SelectMany(topic => topic.Partitions))
        {
            var isSkipped =
                message is { ReplicaState.ReplicaId: < 0, SessionEpoch: >= 0 } && partition.FetchOffset % SkippedEvery == SkippedEvery - 1;
            partition.FetchOffset += isSkipped ? 1 : 0;
        }
    }
}
