using Barnabas.Base;
using Barnabas.Cluster.Controller.Brokers;
using Barnabas.Cluster.Controller.Partitions;
using Barnabas.Cluster.Controller.Topics;
using Barnabas.Cluster.Metadata;
using Barnabas.Cluster.StateMachines;

namespace Barnabas.Cluster.Controller;

/// <summary>
/// The controller's state: the latest metadata image, which every node maintains, and the broker sessions. Each decision is a function of
/// this state and is implemented in a separate class. Owned by the metadata loop.
/// </summary>
public sealed class ControllerStateMachine(ControllerSettings settings, ImageHistory history) : IStateMachine<MetadataRecord>
{
    /// <summary>The current settings. Replaced when the node's configuration changes.</summary>
    public ControllerSettings Settings { get; set; } = settings;

    /// <summary>Returns the current kraft.version.</summary>
    public required Func<short> KRaftVersion { get; init; }

    /// <summary>Validates that the static voters can be moved into the log (the upgrade to kraft.version 1).</summary>
    public required Func<ApiError> ValidateKRaftUpgrade { get; init; }

    /// <summary>The latest image, including uncommitted records.</summary>
    public MetadataImage Image => history.Latest;

    /// <summary>The monotonic time of the current turn, in microseconds. The host sets it before each decision.</summary>
    public long NowUs { get; set; }

    /// <summary>Whether this controller is about to step down for lack of a majority. The host sets it before each decision.</summary>
    public bool HasLostQuorum { get; set; }

    /// <summary>The partition mutation quota of the current request's caller.</summary>
    internal ControllerMutationQuota PartitionQuota { get; set; } = ControllerMutationQuota.None;

    /// <summary>The wall-clock time of the current decision, in milliseconds.</summary>
    public long NowWallMs { get; internal set; }

    /// <summary>The timeline that this controller has tried to begin since it became active, or null.</summary>
    public Timeline? Timeline { get; internal set; }

    /// <summary>The broker sessions. Empty unless this controller is active.</summary>
    public BrokerSessions Sessions { get; } = new();

    /// <summary>The elections that wait for the replicas' logs. Empty unless this controller is active.</summary>
    internal LogComparisons LogComparisons { get; } = new();

    /// <summary>The impaired log directories. Empty unless this controller is active.</summary>
    internal Demotions Demotions { get; } = new();

    /// <summary>Whether the log ends inside a metadata transaction that a previous leader did not finish.</summary>
    public bool IsInTransaction => history.IsInTransaction;

    /// <inheritdoc/>
    public void Replay(in MetadataRecord record, long offset)
    {
        // The state log already applied the record to the image when it appended it.
    }

    /// <inheritdoc/>
    public void Reset() { }

    /// <inheritdoc/>
    public void OnLoaded(long nowMs)
    {
        Timeline = null;

        // The previous leader's heartbeat times are unknown, so every unfenced broker gets a full session.
        foreach (var broker in Image.Brokers.Values)
        {
            if (!broker.IsFenced && !IsLocalBroker(broker.Id, broker.IncarnationId))
            {
                Sessions.Inherit(broker.Id, NowUs);
            }
        }
    }

    /// <inheritdoc/>
    public void OnUnloaded(ErrorCode error)
    {
        Sessions.Clear();
        LogComparisons.Clear();
        Demotions.Clear();
    }

    /// <summary>Whether a broker has reported a lack of disk space.</summary>
    public bool LacksSpace(int brokerId) => Demotions.LacksSpace(brokerId);

    /// <summary>
    /// Whether the broker runs in this process. Such a broker lives as long as the controller, so it needs no session or periodic
    /// heartbeats.
    /// </summary>
    public bool IsLocalBroker(int brokerId, Uuid incarnationId) => brokerId == Settings.NodeId && incarnationId == Settings.IncarnationId;

    /// <summary>Records a heartbeat and the metadata offset that the broker has replayed.</summary>
    public void OnHeartbeat(BrokerImage broker, long metadataOffset)
    {
        if (!IsLocalBroker(broker.Id, broker.IncarnationId))
        {
            Sessions.OnHeartbeat(broker.Id, NowUs, metadataOffset);
        }
    }

    /// <summary>Whether every active broker has replayed the metadata up to <paramref name="offset"/>.</summary>
    public bool IsReplayedByAllBrokers(long offset)
    {
        foreach (var broker in Image.Brokers.Values)
        {
            if (broker.IsActive && !IsLocalBroker(broker.Id, broker.IncarnationId) && !Sessions.HasReplayed(broker.Id, offset))
            {
                return false;
            }
        }

        return true;
    }

    /// <summary>Sessions without a heartbeat after this time have expired.</summary>
    public long SessionCutoffUs => NowUs - (Settings.BrokerSessionTimeoutMs * 1000L);
}
