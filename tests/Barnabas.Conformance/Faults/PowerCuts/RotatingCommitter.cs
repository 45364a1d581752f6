using Barnabas.Client;
using Barnabas.Client.Administering;
using Barnabas.Conformance.Histories.Mixed.Clients;
using Barnabas.Conformance.Histories.Mixed.Nodes;
using Barnabas.Histories.Model;

namespace Barnabas.Conformance.Faults.PowerCuts;

/// <summary>
/// Reads and then raises the committed offset of several groups in turn, and records both in the history. The commit that is retried after
/// a power cut hides a loss only in its own group. Owned by its client thread.
/// </summary>
internal sealed class RotatingCommitter(OperationLog log, MixedCluster cluster, TopicPartition partition)
{
    public const int GroupCount = 8;

    private int _commits;

    /// <summary>The number of acknowledged commits. Any thread may read it.</summary>
    public int Commits => Volatile.Read(ref _commits);

    public void Commit(ClientThread thread)
    {
        var who = log.CreateName("committer");
        log.Add(new Entry { Op = Operation.Client, Who = who });
        while (thread.Pause(20))
        {
            var (group, offset) = ($"committers-{_commits % GroupCount}", _commits + 1L);
            var fromUs = log.NowUs;
            var committed = cluster.Call(admin => admin.Groups.GetOffsetsAsync(group));
            if (_commits >= GroupCount)
            {
                Record(Operation.Committed, committed.TryGetValue(partition, out var found) ? found.Offset : -1);
            }

            fromUs = log.NowUs;
            cluster.Change(admin =>
                admin.Groups.SetOffsetsAsync(group, new Dictionary<TopicPartition, GroupOffset> { [partition] = new(offset) })
            );
            Record(Operation.CommitOffsets, offset);
            Interlocked.Increment(ref _commits);

            void Record(Operation operation, long value) =>
                log.Add(
                    new Entry
                    {
                        Op = operation,
                        Who = who,
                        From = fromUs,
                        Group = group,
                        Offsets = new Dictionary<string, long> { [$"{partition}"] = value },
                    }
                );
        }
    }
}
