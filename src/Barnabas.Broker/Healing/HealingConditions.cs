using Barnabas.Broker.Features;
using Barnabas.Cluster.LogManagement;
using Barnabas.Cluster.Partitions.DiskHealth;
using Barnabas.Messages;

namespace Barnabas.Broker.Healing;

/// <summary>
/// Describes failing disks and links for the operator. The action taken is read from the metadata, because a demotion moves only what
/// other replicas can take over. Immutable.
/// </summary>
internal sealed class HealingConditions(BrokerContext broker)
{
    public const string Disabled = "none, because barnabas.healing.enable is false";

    private int Id => broker.Config.NodeId;

    private bool IsEnabled => broker.Live.Broker.IsHealingEnabled;

    /// <summary>Describes an impaired directory. <paramref name="isHeld"/> means that only the demotion outlasts the fault.</summary>
    public Condition DescribeDirectory(ReplicaDirectory directory, Impairment cause, bool isHeld = false)
    {
        const string AddSpace = "add disk space, delete topics, or lower their retention.ms";
        const string CheckDisk = "check the disk and the kernel log; the broker needs no restart";
        var free = $"has {directory.Health.FreeSpace.FreeBytes >> 20} MiB free";
        var (kind, present, past, remedy) = cause switch
        {
            Impairment.LowSpace => (ConditionKind.DiskLowSpace, $"{free} and is down to its reserve", "was down to its reserve", AddSpace),
            Impairment.Full => (ConditionKind.DiskFull, $"{free}, so it is full", "was full", AddSpace),
            Impairment.Slow => (ConditionKind.DiskSlow, "is slow: most writes take over 250 ms", "was slow", CheckDisk),
            _ => (
                ConditionKind.DiskHung,
                "hangs, or one of the broker's threads does",
                "hung, or one of the broker's threads did",
                CheckDisk
            ),
        };
        var image = broker.Metadata.Image;
        var leads = broker
            .Replicas.Table.Snapshot(directory.Health)
            .Any(replica =>
                cause.Affects(replica.Partition.Topic)
                && image.Topics.Find(replica.TopicId)?.Find(replica.Partition.Partition)?.Leader == Id
            );
        var name = $"log directory {directory.Files.Path} of broker {Id}";
        return new(kind, directory.Files.Path)
        {
            Severity = leads && !isHeld ? ConditionSeverity.Critical : ConditionSeverity.Warning,
            Cause = $"{name} {(isHeld ? past : present)}",
            PastCause = $"{name} {past}",
            Action = (IsDemoted: directory.Health.Demotion != Impairment.None, leads) switch
            {
                _ when image.Brokers.Count < 2 => "none, because the cluster has no other broker",
                _ when !IsEnabled => Disabled,
                (true, false) => "the controller demoted the directory, so other brokers took over",
                (true, true) => "the controller demoted the directory, but partitions without another healthy in-sync replica stayed",
                _ => "none, because other brokers shared the fault, or no controller confirmed the demotion",
            },
            Remedy = isHeld ? "wait, because the fault has ended, and the demotion ends within ten minutes" : remedy,
            FollowUp = cause.IsStall() ? "find the cause in the kernel log or in the volume's metrics" : "nothing",
        };
    }

    /// <summary>Describes a follower that has stopped fetching from this broker.</summary>
    public Condition DescribeLink(int followerId)
    {
        var isAwaited = broker.Metadata.Image.Topics.All.Any(topic =>
            topic.Partitions.Any(partition => partition.Leader == Id && partition.Isr.Contains(followerId))
        );
        return new(ConditionKind.LinkBroken, $"broker {followerId}")
        {
            PeerId = followerId,
            Severity = isAwaited ? ConditionSeverity.Critical : ConditionSeverity.Warning,
            Cause = $"broker {followerId} has stopped fetching from broker {Id}",
            PastCause = $"broker {followerId} did not fetch from broker {Id}",
            Action =
                !IsEnabled ? Disabled
                : isAwaited ? "none for some partitions, whose ISR had to keep the follower until replica.lag.time.max.ms"
                : "leaders moved or ISRs shrank, so that no partition depended on this connection",
            Remedy = $"check the network and the firewall from broker {followerId} to broker {Id}, and the latter's advertised.listeners",
        };
    }

    /// <summary>Describes this broker while it has no session.</summary>
    public Condition DescribeLostSession(bool isIsolated) =>
        new(ConditionKind.NoController, "")
        {
            Severity = ConditionSeverity.Critical,
            Cause = $"broker {Id} is running, but reaches no active controller",
            PastCause = $"broker {Id} reached no active controller",
            Action =
                !IsEnabled ? Disabled
                : isIsolated ? "the broker closed its client connections, so that clients use other brokers"
                : "none on this broker; an active controller moves its partitions to other brokers",
            Remedy = "check that most controllers run, and repair this broker's connections to them; the broker needs no restart",
        };

    /// <summary>Describes this broker while it refuses connections, or stays out of the quorum.</summary>
    public Condition DescribeDisconnection(bool refusesClients) =>
        new(ConditionKind.Disconnected, "")
        {
            Cause = $"broker {Id} has disconnected itself, because a disk operation or a thread hangs",
            PastCause = $"broker {Id} disconnected itself, because a disk operation or a thread hung",
            Action = refusesClients ? "the broker refused connections, so that clients use other brokers" : "the node left the quorum",
            Remedy = "check the node's disks; it reconnects when the operation returns",
        };
}
