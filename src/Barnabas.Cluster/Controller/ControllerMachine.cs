using Barnabas.Base;
using Barnabas.Cluster.Controller.Brokers;
using Barnabas.Cluster.Controller.Topics;
using Barnabas.Cluster.Metadata;
using Barnabas.Cluster.StateMachines;

namespace Barnabas.Cluster.Controller;

/// <summary>
/// The controller's state is the newest metadata image, which every node keeps whether it leads or not, and when it has heard each broker; its
/// decisions are functions of that, one file per concern. Owned by the metadata loop.
/// </summary>
public sealed class ControllerMachine(ControllerSettings settings, ImageHistory history) : IMachine<MetadataRecord>
{
    /// <summary>What the controller decides by; replaced when the broker's configuration changes.</summary>
    public ControllerSettings Settings { get; set; } = settings;

    /// <summary>Tells the level of the quorum's own records.</summary>
    public required Func<short> KRaftVersion { get; init; }

    /// <summary>Why the voters cannot go from the configuration into the log, which is kraft.version 1.</summary>
    public required Func<Refusal> JudgeVoterLog { get; init; }

    /// <summary>The newest image, uncommitted records included.</summary>
    public MetadataImage Image => history.Latest;

    /// <summary>Monotonic microseconds of the loop's turn; who runs the machine sets it before each decision.</summary>
    public long NowUs { get; set; }

    /// <summary>What whoever asks for the decision that is being made may create and delete.</summary>
    internal PartitionQuota PartitionQuota { get; set; } = PartitionQuota.None;

    /// <summary>Wall-clock milliseconds of the decision that is being made.</summary>
    public long NowWallMs { get; internal set; }

    /// <summary>When each broker was heard last, while this controller leads.</summary>
    public BrokerSessions Sessions { get; } = new();

    /// <summary>True when the log ends within a change of several batches that a former leader did not finish.</summary>
    public bool IsInTransaction => history.IsInTransaction;

    /// <inheritdoc/>
    public void Replay(in MetadataRecord record, long offset)
    {
        // The journal's append has put it into the image.
    }

    /// <inheritdoc/>
    public void Reset()
    {
    }

    /// <inheritdoc/>
    public void Loaded(long nowMs)
    {
        // Nobody knows when the former leader heard them last.
        foreach (var broker in Image.Brokers.Values)
        {
            if (!broker.IsFenced)
            {
                Hear(broker, -1);
            }
        }
    }

    /// <inheritdoc/>
    public void Unloaded(ErrorCode error) => Sessions.Clear();

    /// <summary>
    /// True for the broker of this very process, which lives as long as the controller does: it has no session, and sends no beats to keep one.
    /// </summary>
    public bool IsHere(int brokerId, Uuid incarnationId) => brokerId == Settings.NodeId && incarnationId == Settings.IncarnationId;

    /// <summary>A broker has said something, and that it knows the metadata up to this offset.</summary>
    public void Hear(BrokerImage broker, long metadataOffset)
    {
        if (!IsHere(broker.Id, broker.IncarnationId))
        {
            Sessions.Hear(broker.Id, NowUs, metadataOffset);
        }
    }

    /// <summary>True when every broker that may lead knows the metadata up to this offset.</summary>
    public bool IsKnownToAll(long offset)
    {
        foreach (var broker in Image.Brokers.Values)
        {
            if (broker.IsActive && !IsHere(broker.Id, broker.IncarnationId) && !Sessions.Knows(broker.Id, offset))
            {
                return false;
            }
        }

        return true;
    }

    /// <summary>Who was not heard after this time has no session any more.</summary>
    public long SessionsSinceUs => NowUs - (Settings.BrokerSessionTimeoutMs * 1000L);
}
