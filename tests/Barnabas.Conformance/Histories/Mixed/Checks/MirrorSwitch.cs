using Barnabas.Client;
using Barnabas.Client.Administering;
using Barnabas.Conformance.Histories.Mixed.Clients;
using Barnabas.Conformance.Histories.Mixed.Nodes;

namespace Barnabas.Conformance.Histories.Mixed.Checks;

/// <summary>Promotes the standby, fails back, and switches to the primary again, and checks each step. Owned by one round.</summary>
internal sealed class MirrorSwitch(RoundTopics topics, MixedCluster primary, MixedCluster standby, RunMonitor monitor, string savedFile)
{
    private static readonly string[] Execute = ["--idle-seconds", "1", "--execute"];

    /// <summary>Runs all steps. The primary's clients must have stopped, and <paramref name="logs"/> are its partitions.</summary>
    public void Run(IReadOnlyDictionary<TopicPartition, ReplicaLog> logs, DelayedWorkload delayed)
    {
        // The mirror lacks these waiting records when the promotion starts, so the promotion has to wait for them.
        var positions = GetGroupPositions(primary);
        standby.Run("mirror", "pause", topics.Mirror);
        delayed.SendWaitingRecords();
        standby.Run("mirror", "resume", topics.Mirror);
        standby.Run(["mirror", "promote", topics.Mirror, .. Execute]);
        AssertHas(standby, logs);
        Assert.Equal(positions, GetGroupPositions(standby));
        monitor.Count("promotion");

        // On a slow host, the primary releases the waiting records too. The failback then removes those releases.
        File.Delete(savedFile);
        monitor.Until(
            () =>
            {
                var result = primary.TryRun([
                    "mirror",
                    "failback",
                    topics.Mirror,
                    "--from",
                    standby.Bootstrap,
                    "--save",
                    savedFile,
                    .. Execute,
                ]);
                if (File.Exists(savedFile))
                {
                    Assert.All(File.ReadLines(savedFile), line => Assert.Contains(DelayedWorkload.WaitingPrefix, line));
                    File.Delete(savedFile);
                }

                return result.ExitCode == 0;
            },
            "the failback"
        );
        delayed.WaitUntilReleased(standby);
        delayed.Check(FinalRead.Read(standby, isCommitted: true, topics.Events));

        var promoted = topics.Partitions.ToDictionary(each => each, each => standby.ReadReplica(standby.Nodes[0], each));
        primary.Run(["mirror", "promote", topics.Mirror, .. Execute]);
        AssertHas(primary, logs);
        AssertHas(primary, promoted);
        monitor.Count("failback");
    }

    private void AssertHas(MixedCluster cluster, IReadOnlyDictionary<TopicPartition, ReplicaLog> logs)
    {
        foreach (var (partition, expected) in logs)
        {
            foreach (var actual in cluster.Nodes.Select(node => cluster.ReadReplica(node, partition)))
            {
                ReplicaCheck.AssertIdentical(expected, actual, isCompacted: partition.Topic == topics.Keyed);
                Assert.True(
                    actual.Start == 0 || (partition.Topic != topics.Events && partition.Topic != topics.Copies),
                    $"{actual.Name} starts at {actual.Start}"
                );
            }
        }
    }

    private List<string> GetGroupPositions(MixedCluster cluster)
    {
        var committed = cluster.Call(admin => admin.Groups.GetOffsetsAsync(Copier.Group));
        var shared = cluster.Call(admin => admin.ShareGroups.GetOffsetsAsync(ShareWorkload.Group));
        return
        [
            .. RoundTopics
                .GetPartitions(topics.Events)
                .Select(partition =>
                    $"{partition}: committed "
                    + $"{string.Concat(committed.Where(each => each.Key == partition).Select(each => each.Value.Offset))}, "
                    + $"share start {shared.GetValueOrDefault(partition, new ShareGroupOffset(null, null)).StartOffset}"
                ),
        ];
    }
}
