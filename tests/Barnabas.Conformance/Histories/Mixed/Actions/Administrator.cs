using System.Text.Json;
using Barnabas.Base.Seams;
using Barnabas.Client;
using Barnabas.Client.Administering;
using Barnabas.Conformance.Histories.Mixed.Nodes;

namespace Barnabas.Conformance.Histories.Mixed.Actions;

/// <summary>
/// Administers the topics of a round while faults occur. An action returns only after its effect is visible. One thread at a time uses it.
/// </summary>
internal sealed class Administrator(
    RoundTopics topics,
    MixedCluster primary,
    MixedCluster standby,
    RunMonitor monitor,
    Randomness random,
    string planFile
)
{
    private readonly Dictionary<TopicPartition, long> _trimmed = [];

    /// <summary>The offset before which DeleteRecords was requested, by partition.</summary>
    public IReadOnlyDictionary<TopicPartition, long> Trimmed => _trimmed;

    /// <summary>Returns a cycle of all actions.</summary>
    public ShuffledCycle<Action> CreateCycle() =>
        new(random, MoveBetweenDirectories, Reassign, DeleteRecords, ElectLeaders, ReopenJournal, PauseMirror);

    private void MoveBetweenDirectories()
    {
        var node = primary.Nodes[random.Next(primary.Nodes.Length)];
        var targets = topics.Partitions.ToLookup(partition => node.LogDirectories[IsIn(node.LogDirectories[0], partition) ? 1 : 0]);
        monitor.Note($"moving the replicas of {node.Name} to their other log directory");

        // A node that is killed immediately after the request may not have begun the move, so the request is repeated.
        monitor.Until(
            () =>
            {
                var pending = targets.Where(target => !target.All(partition => IsIn(target.Key, partition))).ToList();
                pending.ForEach(target => primary.Change(admin => admin.Replicas.MoveToLogDirAsync(node.Id, target.Key, [.. target])));
                return pending.Count == 0;
            },
            $"the moves on {node.Name}"
        );
        monitor.Count("move between log directories");

        static bool IsIn(string directory, TopicPartition partition) => Directory.Exists(Path.Combine(directory, $"{partition}"));
    }

    // Every node has a replica, so one replica is removed first. It then returns as the preferred leader, and copies the whole log.
    private void Reassign()
    {
        var (partition, first) = (random.Next(RoundTopics.PartitionCount), random.Next(primary.Nodes.Length));
        int[] replicas = [.. primary.Nodes[first..].Concat(primary.Nodes[..first]).Select(node => node.Id)];
        Reassign(partition, replicas[1..]);
        Reassign(partition, replicas);
        monitor.Count("reassignment");
    }

    private void Reassign(int partition, int[] replicas)
    {
        monitor.Note($"reassigning partition {partition} of each topic to {string.Join(',', replicas)}");
        File.WriteAllText(
            planFile,
            JsonSerializer.Serialize(
                new
                {
                    version = 1,
                    partitions = topics.Names.Select(topic => new
                    {
                        topic,
                        partition,
                        replicas,
                    }),
                }
            )
        );
        monitor.Until(() =>
            primary.TryRun("cluster", "reassign", "--file", planFile, "--execute").ExitCode == 0
            && topics.Names.All(topic =>
                primary.Call(admin => admin.Topics.DescribeAsync(topic)).Partitions[partition].Replicas.SequenceEqual(replicas)
            )
        );
    }

    // The mirror fails if it misses a record, so only mirrored records are deleted.
    private void DeleteRecords()
    {
        var partition = new TopicPartition(topics.Keyed, random.Next(RoundTopics.PartitionCount));
        var before = 0L;
        monitor.Until(() => (before = standby.GetEndOffset(partition) / 2) > _trimmed.GetValueOrDefault(partition));
        _trimmed[partition] = before;
        string[] command = ["topic", "trim", partition.Topic, "-p", $"{partition.Partition}", "--before", $"{before}", "--execute"];
        monitor.Until(() => primary.TryRun(command).ExitCode == 0 && primary.GetStartOffset(partition) == before);
        monitor.Count("DeleteRecords");
    }

    private void ElectLeaders()
    {
        monitor.Until(() =>
            primary.TryRun("cluster", "elect", "--execute").ExitCode == 0
            && primary
                .Call(admin => admin.Topics.ListAsync())
                .SelectMany(topic => topic.Partitions)
                .All(partition => partition.Leader == partition.Replicas[0])
        );
        monitor.Count("preferred leader election");
    }

    private void ReopenJournal()
    {
        SetJournal("off");
        Thread.Sleep(random.Next(2_000));
        SetJournal("on");
        monitor.Count("journal switched off and on");
    }

    private void SetJournal(string mode)
    {
        monitor.Note($"switching the journal {mode}");
        primary.Change(admin =>
            admin.Configs.SetAsync(ConfigResource.AllBrokers, new Dictionary<string, string?> { ["barnabas.log.journal"] = mode })
        );
    }

    private void PauseMirror()
    {
        standby.Run("mirror", "pause", topics.Mirror);
        Thread.Sleep(random.Next(2_000));
        standby.Run("mirror", "resume", topics.Mirror);
        monitor.Count("mirror paused and resumed");
    }
}
