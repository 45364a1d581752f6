using Barnabas.Base.Seams;
using Barnabas.Client;
using Barnabas.Conformance.Histories.Mixed;
using Barnabas.Conformance.Histories.Mixed.Checks;
using Barnabas.Conformance.Histories.Mixed.Clients;
using Barnabas.Conformance.Histories.Mixed.Nodes;
using Barnabas.Histories.Model;

namespace Barnabas.Conformance.Faults.PowerCuts;

/// <summary>Records and checks the history of all clients through the power cuts of one cluster. Owned by the test's thread.</summary>
internal sealed class PowerCutHistory
{
    private readonly RoundTopics _topics = new(1);
    private readonly PowerCutCluster _power;
    private readonly RunMonitor _monitor;
    private readonly Randomness _random;
    private readonly OperationLog _log;
    private readonly DelayedWorkload _delayed;
    private readonly ShareWorkload _shares;
    private readonly SteadyWriter _writer;
    private readonly RotatingCommitter _committer;

    public PowerCutHistory(PowerCutCluster power, RunMonitor monitor, Randomness random)
    {
        (_power, _monitor, _random) = (power, monitor, random);
        _log = new OperationLog(monitor);
        _delayed = new DelayedWorkload(Cluster.Bootstrap, _topics, monitor, random.Split());
        _shares = new ShareWorkload(Cluster, _topics, monitor);
        _writer = new SteadyWriter(_log, Cluster.Bootstrap, _topics.Copies, random.Split());
        _committer = new RotatingCommitter(_log, Cluster, new TopicPartition(_topics.Events, 0));
    }

    private MixedCluster Cluster => _power.Cluster;

    /// <summary>Runs this many scenarios, and returns the figures of the history. A failed history is saved in the file.</summary>
    public string Run(int rounds, string file)
    {
        CreateTopics();
        _shares.Configure();
        using var shareClient = new ClientThread("share consumer", _monitor, _shares.Consume);
        using var clients = new RoundClients(_log, Cluster.Bootstrap, _topics);
        try
        {
            _delayed.SendDistantRecords();
            clients.Start(_random, _delayed);
            clients.Add("steady", _writer.Write);
            clients.Add("committer", _committer.Commit);
            foreach (var scenario in new PowerCutScenarios(_power, _monitor, _random, WaitForClients).Create().Take(rounds))
            {
                WaitForClients();
                Thread.Sleep(_random.Next(500));
                scenario();
            }

            WaitForClients();
            clients.Stop();
            _delayed.CancelDistantRecords(Cluster);
            _delayed.WaitUntilReleased(Cluster);
            _monitor.Note("waiting for the share group");
            _shares.WaitUntilFinished();
            ClientThread.Stop(shareClient);
            return Check();
        }
        catch
        {
            clients.Dispose();
            _log.Save(file);
            throw;
        }
    }

    // No topic has a setting about syncs, because that would also change how the internal topics are synced.
    private void CreateTopics()
    {
        Cluster.WaitUntilReplicated();
        Cluster.CreateTopics([
            RoundTopics.Define(_topics.Events, ("internal.segment.bytes", "300000")),
            RoundTopics.Define(_topics.Copies, ("internal.segment.bytes", "1000000")),
            RoundTopics.Define(_topics.Keyed, ("internal.segment.bytes", "30000"), ("cleanup.policy", "compact")),
            RoundTopics.Define(_topics.Aged),
            RoundTopics.Define(_topics.Later, ("barnabas.schedule.target", _topics.Events)),
        ]);
    }

    // Each cut then follows recent acknowledgements of every kind. The committer also reads every group once after the previous cut.
    private void WaitForClients()
    {
        (string Name, Func<int> Count, int Increase)[] counters =
        [
            ("idempotent writes", () => _writer.Flushes, 2),
            ("committed transactions", () => _log.Count(Operation.Commit), 3),
            ("offsets in transactions", () => _log.Count(Operation.Offsets), 1),
            ("offset commits", () => _committer.Commits, RotatingCommitter.GroupCount + 1),
            ("share acknowledgements", () => _shares.ConfirmedCount, 1),
            ("delayed records", () => _delayed.Flushes, 1),
        ];
        foreach (var (name, count, target) in counters.Select(each => (each.Name, each.Count, each.Count() + each.Increase)).ToList())
        {
            _monitor.Until(() => count() >= target, $"new {name}");
            _monitor.Note($"  new {name}");
        }
    }

    private string Check()
    {
        _monitor.Note("checking");
        Cluster.WaitUntilReplicated();
        var coverage = HistoryCheck.Run(_log, Cluster, _topics);
        DeletionCheck.Run(_log, Cluster, _topics, trimmed: new Dictionary<TopicPartition, long>());
        ReplicaCheck.CompareAll(Cluster, _topics);
        var events = FinalRead.Read(Cluster, isCommitted: true, _topics.Events);
        var (released, shared) = (_delayed.Check(events), _shares.Check(events));
        _shares.AssertNotRepeated();
        Assert.True(coverage is { Copies: > 0, Read: > 0 } && released > 0, $"insufficient coverage: {coverage}; {released} releases");
        Array.ForEach(Cluster.Nodes, node => node.AssertHealthy());
        return $"{coverage}; {released} delayed records released; {shared} records finished by the share group";
    }
}
