using Barnabas.Base.Seams;
using Barnabas.Broker.Config.Loading;
using Barnabas.Simulation.Checkers;

namespace Barnabas.Simulation.Operators;

/// <summary>The mistake that the operator makes.</summary>
internal enum Mistake
{
    /// <summary>One node starts with all directories empty, or with one of them.</summary>
    WipeOne,

    /// <summary>All controllers start with empty metadata directories, or all but one.</summary>
    WipeControllers,

    /// <summary>One node starts from an old copy of all its directories, or of one of them.</summary>
    RestoreOne,

    /// <summary>Most controllers start from old copies.</summary>
    RestoreControllers,

    /// <summary>Two nodes get each other's directories, or a node's two directories are swapped.</summary>
    Swap,

    /// <summary>A wiped node starts with another CLUSTER_ID.</summary>
    WrongClusterId,

    /// <summary>A controller of another cluster runs at a voter's address.</summary>
    ForeignNode,

    /// <summary>Like <see cref="ForeignNode"/>, but with this cluster's CLUSTER_ID.</summary>
    ReusedClusterId,
}

/// <summary>
/// One run: a cluster collects data and backups, the operator makes a mistake, and nodes restart repeatedly while a client creates topics
/// and writes. <see cref="OperatedHost.Check"/> must hold throughout. If the other nodes have all data, the cluster must also recover.
/// Owned by its test.
/// </summary>
internal sealed class OperatorHistory(OperatorWorld world, Mistake mistake)
{
    private const string OtherClusterId = "MkU3OEVBNTcwNTJENDM2Qk";
    private const int Rounds = 3;

    private readonly Dictionary<OperatedHost, DirectoryCopy[]> _backups = [];

    // Reverses a mistake that has destroyed nothing; null if the cluster cannot be expected to recover.
    private Action? _repair;

    // The node that was down while the newest records were written.
    private OperatedHost? _lagging;

    private Randomness Random => world.Random;

    public void Run()
    {
        Prepare();
        world.Log($"the mistake is {mistake}");
        world.Faults.Add($"{mistake}");
        MakeMistake();
        for (var round = 0; round < Rounds; round++)
        {
            RestartAndWork(round);
        }

        if (mistake == Mistake.ForeignNode && world.Controllers.Length > 1)
        {
            RequireHealthyNodesToWork();
        }

        if (_repair is not null)
        {
            _repair();
            RequireRecovery();
        }

        Array.ForEach(world.Hosts, host => host.Check());
    }

    private void Prepare()
    {
        world.StartAll();
        world.AddTopic("old");
        world.AddTopic("single", maxReplicas: 1);
        foreach (var host in mistake is Mistake.RestoreOne or Mistake.RestoreControllers ? world.Hosts : [])
        {
            // A restart follows each copy. A copy of the last process's files looks like a power cut, which replication alone must cover.
            var running = Random.Chance(0.5) ? host.Copy() : null;
            host.Stop(isClean: running is null);
            _backups[host] = running ?? host.Copy();
            world.StartAll();
        }

        // A voter that lacks the newest metadata can form a majority with one that has lost it.
        if (world.Controllers.Length > 1 && Random.Chance(0.5))
        {
            _lagging = Pick(world.Controllers);
            _lagging.Stop(isClean: true);
        }

        world.AddTopic("new");
        world.Retry(() => world.TryWrite(world.Topics[0]), "a healthy cluster accepts records");
        world.RunFor(Random.Next(300));
        if (Random.Chance(0.6))
        {
            var isClean = Random.Chance(0.3);
            Array.ForEach(Shuffle(world.Hosts), host => host.Stop(isClean));
        }
    }

    private void MakeMistake()
    {
        var (target, controller) = (Pick(world.Hosts), Pick(world.Controllers));
        var isRedundant = !target.IsController || world.Controllers.Length > 1;
        var most = Shuffle(world.Controllers)[..Math.Max(1, world.Controllers.Length - Random.Next(2))];
        var empty = Array.ConvertAll(target.Directories, _ => DirectoryCopy.Empty);
        switch (mistake)
        {
            case Mistake.WipeOne:
                Replace(target, KeepSome(empty));
                _repair = isRedundant ? () => { } : null;
                break;
            case Mistake.WipeControllers:
                Array.ForEach(most, host => host.Stop(Random.Chance(0.5)));
                Array.ForEach(most, host => Replace(host, Random.Chance(0.5) ? empty : empty[..1]));
                break;
            case Mistake.RestoreOne:
                Replace(target, KeepSome(_backups[target]));
                _repair = target.IsController ? null : () => { };
                break;
            case Mistake.RestoreControllers:
                Array.ForEach(most, host => host.Stop(Random.Chance(0.5)));
                Array.ForEach(most, host => Replace(host, _backups[host]));
                break;
            case Mistake.Swap:
                var other = Pick(world.Hosts.Where(host => host != target || target.Directories.Length > 1).ToArray());
                Swap(target, other);
                _repair = () => Swap(target, other);
                break;
            case Mistake.WrongClusterId:
                var id = target.ClusterId;
                Replace(target, empty);
                target.ClusterId = OtherClusterId;
                _repair = isRedundant
                    ? () =>
                    {
                        target.Stop(isClean: false);
                        target.ClusterId = id;
                    }
                    : null;
                break;
            default:
                PlaceForeignNode(controller, empty);
                break;
        }
    }

    private void PlaceForeignNode(OperatedHost host, DirectoryCopy[] empty)
    {
        host.Stop(Random.Chance(0.5));
        var (original, settings, id) = (host.Copy(), host.Settings, host.ClusterId);
        host.Replace(empty);
        host.ClusterId = mistake == Mistake.ForeignNode ? OtherClusterId : OperatorWorld.ClusterId;
        host.Settings = new(settings) { [QuorumServers.VotersKey] = $"{host.Id}@{host.Host}:9093" };
        host.Settings.Remove(QuorumServers.Key);
        if (mistake == Mistake.ForeignNode)
        {
            _repair = () =>
            {
                Replace(host, original);
                (host.Settings, host.ClusterId) = (settings, id);
            };
        }
    }

    private void RestartAndWork(int round)
    {
        foreach (var host in Shuffle(world.Hosts))
        {
            if (round > 0 && Random.Chance(0.6))
            {
                host.Stop(isClean: Random.Chance(0.3));
            }

            // One node may start late, so that the others decide without it.
            if (round > 0 || Random.Chance(0.8))
            {
                host.Start();
                world.RunFor(Random.Next(Random.Chance(0.5) ? 100 : 2000));
            }
        }

        world.RunFor(Random.Chance(0.2) ? Random.Next(1000) : 5000, () => world.Hosts.All(host => host.Node is null || host.IsOpen));

        // A second history grows past the original one and reuses its topic names. The client does not write to a foreign cluster.
        if (mistake != Mistake.ForeignNode)
        {
            world.TryAddTopic("new");
            for (var i = Random.Next(12); i > 0 && world.TryAddTopic($"later{round}x{i}"); i--)
            {
                world.TryWrite(world.Topics[0]);
            }
        }

        Array.ForEach(world.Hosts, host => host.Check());
    }

    private void RequireHealthyNodesToWork()
    {
        var healthy = Array.FindAll(world.Hosts, host => host.ClusterId != OtherClusterId);
        world.Require(() => healthy.All(host => host.IsOpen), "the healthy nodes start despite a foreign node");
        Invariant.NodeHealthy.Require(healthy.All(host => host.Exits.Count == 0), $"a foreign node has stopped a healthy one");
    }

    // An empty or outdated broker that was the last leader needs an unclean election. As the manual advises, the operator first stops the
    // broker that is known to lack records. Among the others, the controller must prefer those that have their data.
    private void RequireRecovery()
    {
        world.OpenAll();
        if (_lagging is { IsBroker: true } lagging)
        {
            // The broker may have caught up since, so only the partitions that stay offline while it runs get an unclean election.
            world.RunFor(1000);
            var offline = world.ListOffline();
            lagging.Stop(isClean: true);
            world.Retry(() => world.TryElectUnclean(offline), "an unclean election");
            world.OpenAll();
        }

        foreach (var topic in world.Topics)
        {
            world.Retry(
                () => world.TryWrite(topic) || (world.TryElectUnclean() && world.TryWrite(topic)),
                $"{topic} accepts records after the repair"
            );
        }

        world.StartAll();
        Array.ForEach(world.Hosts, host => host.Check());
        foreach (var record in world.Acknowledged.Where(record => record.Replicas > 1))
        {
            var copies = world.Brokers.Count(host => host.Holds(record.Value));
            Invariant.AcknowledgedRecordsPresent.Require(
                copies == record.Replicas,
                $"{record.Value} is on {copies} of {record.Replicas} replicas after the repair"
            );
        }
    }

    private void Replace(OperatedHost host, DirectoryCopy?[] copies)
    {
        host.Stop(isClean: Random.Chance(0.5));
        world.Log($"directories of {host.Id} are replaced: {string.Join(' ', copies.Select(copy => copy is not null))}");
        host.Replace(copies);
    }

    private void Swap(OperatedHost first, OperatedHost second)
    {
        first.Stop(isClean: false);
        second.Stop(isClean: false);
        var (firstCopy, secondCopy) = (first.Copy(), second.Copy());
        Replace(first, secondCopy);
        Replace(second, first == second ? [firstCopy[1], firstCopy[0]] : firstCopy);
    }

    private DirectoryCopy?[] KeepSome(DirectoryCopy[] copies) =>
        copies.Length == 1
            ? copies
            : Random.Next(3) switch
            {
                0 => (DirectoryCopy?[])[copies[0], null],
                1 => [null, copies[1]],
                _ => copies,
            };

    private OperatedHost Pick(OperatedHost[] hosts) => hosts[Random.Next(hosts.Length)];

    private OperatedHost[] Shuffle(OperatedHost[] hosts) => [.. hosts.OrderBy(_ => Random.NextUInt64())];
}
