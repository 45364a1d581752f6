using Barnabas.Broker.Metrics.Lag;
using Barnabas.Cluster.Metadata;

namespace Barnabas.Broker.Node;

/// <summary>
/// Determines whether a started node has restored the redundancy that the cluster lost when it stopped, so that the next node may stop.
/// Success is permanent, because one failed peer would otherwise make every node unready. Thread-safe.
/// </summary>
/// <param name="core">The node.</param>
/// <param name="getNotReadyReason">Returns why the node does not serve clients, or null.</param>
internal sealed class SyncCheck(NodeCore core, Func<string?> getNotReadyReason)
{
    private const int MaxNames = 5;
    private volatile bool _isSynced;

    /// <summary>Returns what the node waits for, or null if it has been in sync at any check.</summary>
    public async Task<string?> CheckAsync()
    {
        if (_isSynced && core.Failure is null)
        {
            return null;
        }

        var problem = getNotReadyReason() ?? CheckQuorum();
        if (problem is null && core.Broker is { } broker)
        {
            var metadata = core.Metadata;
            var image = metadata.Driver.Publisher.Image;
            problem = CheckBroker(broker)
                ?? CheckDirectories(image, broker)
                ?? CheckIsrs(image, metadata.Config.NodeId, metadata.Lifecycle.BrokerEpoch)
                ?? await CheckLeadersAsync(image, broker.Statistics.Sources.Leaders).ConfigureAwait(false);
        }

        if (problem is null)
        {
            _isSynced = true;
        }

        return problem;
    }

    /// <summary>Returns what an incarnation of a broker waits for according to an image, or null.</summary>
    internal static string? CheckIsrs(MetadataImage image, int brokerId, long brokerEpoch)
    {
        // The ISRs of an image from before the registration describe the previous incarnation.
        if (!image.IsActive(brokerId, brokerEpoch))
        {
            return "waiting for the controller to unfence this broker";
        }

        var missing = GetRequired(image, brokerId).Where(each => !each.State.Isr.Contains(brokerId)).ToList();
        return missing.Count == 0
            ? null
            : $"waiting to join the ISR of {string.Join(", ", missing.Take(MaxNames).Select(each => $"{each.Topic}-{each.Index}"))}"
                + (missing.Count > MaxNames ? $" and {missing.Count - MaxNames} more" : "");
    }

    // A partition without a leader may need a node that starts later.
    private static IEnumerable<(string Topic, int Index, PartitionImage State)> GetRequired(MetadataImage image, int brokerId) =>
        image
            .Topics.All.SelectMany(topic => topic.Partitions.Select((state, index) => (topic.Name, index, state)))
            .Where(each => each.state.Leader != PartitionImage.NoLeader && IsAssigned(each.state, brokerId));

    // A replica that a reassignment adds is extra redundancy, and a throttle may delay it for hours.
    private static bool IsAssigned(PartitionImage state, int brokerId) =>
        state.Replicas.Contains(brokerId) && !state.AddingReplicas.Contains(brokerId);

    // The startup has already waited for the metadata log to reach the leader's high watermark.
    private string? CheckQuorum()
    {
        var driver = core.Metadata.Driver;
        var status = driver.Status;
        var self = driver.Dependencies.Node.Raft.Self.Key;
        if (!core.Metadata.Config.HasController)
        {
            return null;
        }

        if (status.Voters.Find(self) is not null)
        {
            return status.HasUncommittedVoterChange ? "waiting for the quorum to commit a change of its voters" : null;
        }

        var waiting = $"waiting to become a voter with directory ID {self.DirectoryId}";
        if (status.KRaftVersion > 0 && driver.Dependencies.Peers is { AutoJoin: true } or { JoinsOnce: true })
        {
            return waiting;
        }

        return status.Voters.Voters.Any(voter => voter.Key.Id == self.Id)
            ? $"{waiting}; replace voter {self.Id}, which has a previous directory ID, or set controller.quorum.auto.join.enable=true"
            : null;
    }

    private string? CheckBroker(BrokerStage broker)
    {
        if (!core.Metadata.Lifecycle.HasValidSession)
        {
            return "waiting for the controller to respond to a heartbeat";
        }

        return broker.Logs.RecoveringCount is > 0 and var count ? $"waiting for log recovery; logs remaining: {count}" : null;
    }

    // The ISRs do not show the loss of a partition's last replica.
    private string? CheckDirectories(MetadataImage image, BrokerStage broker)
    {
        if (broker.Logs.Directories.All.All(directory => directory.IsOnline))
        {
            return null;
        }

        var count = image.Topics.All.Sum(topic =>
            topic
                .Partitions.Index()
                .Count(each =>
                    IsAssigned(each.Item, core.Metadata.Config.NodeId)
                    && broker.Logs.Replicas.Table.Find(topic.Id, each.Index) is not { Failure: null }
                )
        );
        return count == 0 ? null : $"a log directory has failed; replace the disk or reassign its replicas; offline replicas: {count}";
    }

    // Either this node or a leader may lag behind the controller, and the leader's ISR is the one that decides about writes.
    private async Task<string?> CheckLeadersAsync(MetadataImage image, RemoteLeaders leaders)
    {
        var self = core.Metadata.Config.NodeId;
        var followed = GetRequired(image, self)
            .Where(each => each.State.Leader != self)
            .GroupBy(each => each.State.Leader, each => (each.Topic, each.Index));
        return Array.Find(await Task.WhenAll(followed.Select(ConfirmAsync)).ConfigureAwait(false), problem => problem is not null);

        async Task<string?> ConfirmAsync(IGrouping<int, (string Topic, int Index)> led) =>
            await leaders.FindIsrsWithoutAsync(led.Key, self).ConfigureAwait(false) is { } missing && !missing.Overlaps(led)
                ? null
                : $"waiting for broker {led.Key} to confirm that this broker is in the ISRs of the partitions that it leads";
    }
}
