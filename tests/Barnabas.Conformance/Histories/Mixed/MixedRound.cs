using Barnabas.Base.Seams;
using Barnabas.Client.Administering;
using Barnabas.Conformance.Histories.Mixed.Actions;
using Barnabas.Conformance.Histories.Mixed.Checks;
using Barnabas.Conformance.Histories.Mixed.Clients;
using Barnabas.Conformance.Histories.Mixed.Nodes;
using Barnabas.Histories.Model;

namespace Barnabas.Conformance.Histories.Mixed;

/// <summary>
/// One round: it creates its topics and their mirror, runs the clients under faults and administration, checks the results, switches
/// the clusters, and deletes the topics. Owned by the test's thread.
/// </summary>
internal sealed class MixedRound(RoundTopics topics, MixedCluster primary, MixedCluster standby, RunMonitor monitor, string folder)
{
    private readonly OperationLog _log = new(monitor);

    /// <summary>Runs the round, whose faults end at the given time of the run, and returns its figures.</summary>
    public string Run(FaultInjector faults, Randomness random, double endSeconds)
    {
        var delayed = new DelayedWorkload(primary.Bootstrap, topics, monitor, random.Split());
        var shares = new ShareWorkload(primary, topics, monitor);
        var administrator = new Administrator(topics, primary, standby, monitor, random.Split(), Path.Combine(folder, "plan.json"));
        CreateTopics();
        shares.Configure();
        using var shareClient = new ClientThread("share consumer", monitor, shares.Consume);
        using var clients = new RoundClients(_log, primary.Bootstrap, topics);
        try
        {
            delayed.SendDistantRecords();
            clients.Start(random, delayed);
            InjectFaults(faults.CreateCycle(), administrator.CreateCycle(), random, endSeconds);
            WaitForActivity(delayed);
            StopClients(clients);
            delayed.CancelDistantRecords(primary, standby);
            delayed.WaitUntilReleased(primary);
            monitor.Note("waiting for the share group");
            shares.WaitUntilFinished();
            ClientThread.Stop(shareClient);

            monitor.Note("checking");
            var logs = ReplicaCheck.CompareAll(primary, topics);
            var coverage = HistoryCheck.Run(_log, primary, topics);
            Assert.True(coverage is { Copies: > 0, Read: > 0, ReadAny: > 0 }, $"insufficient coverage: {coverage}");
            DeletionCheck.Run(_log, primary, topics, administrator.Trimmed);
            var events = FinalRead.Read(primary, isCommitted: true, topics.Events);
            var figures =
                $"{coverage}; {delayed.Check(events)} delayed records released, {delayed.TimelyCancels} cancelled; "
                + $"{shares.Check(events)} records finished by the share group";
            new MirrorSwitch(topics, primary, standby, monitor, Path.Combine(folder, "saved.jsonl")).Run(logs, delayed);
            DeleteTopics(primary);
            DeleteTopics(standby);
            return figures;
        }
        catch
        {
            clients.Dispose();
            _log.Save(Path.Combine(folder, "operations.jsonl"));
            throw;
        }
    }

    private void CreateTopics()
    {
        primary.WaitUntilReplicated();
        standby.WaitUntilReplicated();
        primary.CreateTopics(topics.Define());
        monitor.Until(() =>
            primary.Nodes.All(node =>
                topics.Partitions.All(partition =>
                    node.LogDirectories.Any(directory => Directory.Exists(Path.Combine(directory, $"{partition}")))
                )
            )
        );
        standby.Run("mirror", "create", topics.Mirror, "--from", primary.Bootstrap, "--topics", topics.Pattern, "--replace");
    }

    // Each step runs an administrative action concurrently with a fault. A slow host gets more time, so that each kind occurs.
    private void InjectFaults(ShuffledCycle<Action> faults, ShuffledCycle<Action> actions, Randomness random, double endSeconds)
    {
        var nodes = new ShuffledCycle<MixedNode>(random, primary.Nodes);
        var hasReadDisk = false;
        for (var step = 0; step < Math.Max(faults.Count, actions.Count) || monitor.Seconds < endSeconds; step++)
        {
            // The clients make progress between two faults, however long they need to recover.
            var commits = _log.Count(Operation.Commit);
            monitor.Until(() => _log.Count(Operation.Commit) >= commits + 8);
            var node = nodes.Next();
            monitor.Note($"evicting the segments of {node.Name}");
            if (ColdReader.EvictAndRead(primary, node, topics))
            {
                hasReadDisk = true;
                monitor.Count("cold read of all partitions");
            }

            var administration = Task.Factory.StartNew(actions.Next(), TaskCreationOptions.LongRunning);
            Thread.Sleep(random.Next(random.Chance(0.5) ? 100 : 1_000));
            faults.Next()();
            administration.GetAwaiter().GetResult();
            primary.WaitUntilReplicated();
            monitor.Note("all replicas are in sync");
            WaitUntilMirrored();
        }

        Assert.True(hasReadDisk || !ColdReader.IsObservable(folder), "no node has read an evicted segment from its disk");
    }

    // The mirror must recover from each fault. The wait also keeps consecutive outages from adding up to more than the retention.
    private void WaitUntilMirrored()
    {
        foreach (var (partition, end) in primary.Call(admin => admin.Topics.GetEndOffsetsAsync(topics.Partitions)))
        {
            monitor.Until(() => standby.GetEndOffset(partition) >= end, $"the mirror of {partition}");
        }

        monitor.Note("the mirror has caught up");
    }

    // A feature that never becomes active fails the round with a timeout.
    private void WaitForActivity(DelayedWorkload delayed)
    {
        monitor.Until(() => _log.Count(Operation.Abort) > 0 && _log.Count(Operation.Offsets) > 0 && delayed.TimelyCancels > 0);
        foreach (var node in primary.Nodes)
        {
            monitor.Until(() => node.AssertHealthy()["barnabas_log_journal_bytes"] > 1_000, $"records in the journal of {node.Name}");
            monitor.Until(() => node.AssertHealthy()["barnabas_log_file_reopens_total"] > 0, $"the descriptor limit of {node.Name}");
        }

        foreach (var partition in RoundTopics.GetPartitions(topics.Keyed))
        {
            monitor.Until(
                () => primary.ReadReplica(primary.Nodes[0], partition) is var log && log.RecordCount < log.End - log.Start,
                $"the compaction of {partition}"
            );
        }

        foreach (var partition in RoundTopics.GetPartitions(topics.Copies))
        {
            monitor.Until(
                () =>
                    !primary
                        .Nodes.SelectMany(node => node.LogDirectories)
                        .Any(path => File.Exists(Path.Combine(path, $"{partition}", $"{0:D20}.log"))),
                $"the tiering of {partition}"
            );
        }

        foreach (var partition in RoundTopics.GetPartitions(topics.Aged, topics.Later))
        {
            monitor.Until(() => primary.GetStartOffset(partition) > 0, $"the deletion of old records of {partition}");
        }
    }

    private void StopClients(RoundClients clients)
    {
        // Otherwise, a slow host would have no records left to compare.
        primary.Change(admin =>
            admin.Configs.SetAsync(ConfigResource.Topic(topics.Aged), new Dictionary<string, string?> { ["retention.ms"] = "-1" })
        );
        clients.Stop();
    }

    private void DeleteTopics(MixedCluster cluster)
    {
        cluster.Run("mirror", "delete", topics.Mirror, "--execute");
        cluster.Change(async admin =>
        {
            var existing = (await admin.Topics.ListAsync().ConfigureAwait(false)).Select(topic => topic.Name);
            foreach (var topic in topics.Names.Intersect(existing))
            {
                await admin.Topics.DeleteAsync(topic).ConfigureAwait(false);
            }
        });
        var directories = cluster.Nodes.SelectMany(node => node.LogDirectories).ToList();

        // A node that was down during a reassignment keeps the removed replica as a stray, which its operator deletes.
        foreach (var stray in directories.SelectMany(directory => Directory.GetDirectories(directory, "*-stray")))
        {
            Directory.Delete(stray, recursive: true);
        }

        WaitUntilDeleted(() =>
            directories.SelectMany(path => topics.Names.SelectMany(name => Directory.GetDirectories(path, $"{name}-*")))
        );
        WaitUntilDeleted(() => Directory.GetFiles(cluster.Store, "*.rsm-manifest", SearchOption.AllDirectories));
    }

    private void WaitUntilDeleted(Func<IEnumerable<string>> listPaths)
    {
        try
        {
            monitor.Until(() => !listPaths().Any());
        }
        catch (TimeoutException)
        {
            Assert.Fail($"these paths remain after the deletion of their topics: {string.Join(", ", listPaths())}");
        }
    }
}
