using Barnabas.Base.Loops;
using Barnabas.Broker.Raft;
using Barnabas.Cluster.Metadata;

namespace Barnabas.Broker.Metrics.Prometheus;

/// <summary>The active controller's metrics of conditions that weaken the cluster without failing a request. Stateless.</summary>
internal static class ControllerFamilies
{
    /// <summary>Limits the wait for the metadata loop, so that a hung disk does not block all other metrics.</summary>
    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(2);

    private static readonly string[] ThrottleKeys = ["leader.replication.throttled.replicas", "follower.replication.throttled.replicas"];

    private static readonly MetricFamily<double> UnavailableVoters = new(
        "barnabas_quorum_unavailable_voters",
        MetricKind.Gauge,
        count => count,
        "Number of voters that do not replicate the metadata log"
    );

    private static readonly MetricFamily<int> IdleThrottles = new(
        "barnabas_idle_throttled_topics",
        MetricKind.Gauge,
        count => count,
        "Number of topics with throttled replicas but no reassignment"
    );

    /// <summary>Returns one writer per metric family. There are none on other nodes.</summary>
    public static async Task<Action<PrometheusText>[]> ReadAsync(QuorumDriver quorum, MetadataImage image)
    {
        if (!quorum.Status.IsLeader)
        {
            return [];
        }

        var counted = new TaskCompletionSource<int?>(TaskCreationOptions.RunContinuationsAsynchronously);
        quorum.Loop.Post(new ActionTask(() => counted.SetResult(QuorumDescription.CountUnavailableVoters(quorum))));
        await ((Task)counted.Task).WaitAsync(Timeout).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        var voters = counted.Task.IsCompleted ? await counted.Task.ConfigureAwait(false) : null;
        return
        [
            text => UnavailableVoters.Write(text, [voters ?? double.NaN], _ => MetricLabels.None),
            text => IdleThrottles.Write(text, [image.Topics.All.Count(topic => HasIdleThrottle(image, topic))], _ => MetricLabels.None),
        ];
    }

    private static bool HasIdleThrottle(MetadataImage image, TopicImage topic) =>
        ThrottleKeys.Any(key => !string.IsNullOrWhiteSpace(image.Configs.Find(new ConfigResource(ConfigKind.Topic, topic.Name), key)))
        && topic.Partitions.All(partition => partition.AddingReplicas.IsEmpty && partition.RemovingReplicas.IsEmpty);
}
