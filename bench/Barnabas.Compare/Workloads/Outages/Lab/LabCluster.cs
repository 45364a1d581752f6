using System.Net.Sockets;
using Barnabas.Client;
using Barnabas.Client.Administering;
using Barnabas.Compare.Workloads.Outages.Probes;
using Barnabas.Messages;

namespace Barnabas.Compare.Workloads.Outages.Lab;

/// <summary>Three nodes, each with its own network namespace and disk, and a supervisor that restarts them. Owned by the round.</summary>
internal sealed class LabCluster
{
    private const long RestartDelayNs = 5_000_000_000;

    private readonly OutagePlan _plan;
    private readonly bool _usesTls;
    private readonly Dictionary<BenchBroker, long> _restarts = [];

    public LabCluster(OutagePlan plan, Outage outage)
    {
        _plan = plan;
        Network = new LabNetwork(plan.Folder);
        var places = plan.Disks.Select((disk, index) => Network.AddHost(index + 1, Path.Combine(disk.Folder, "data")));
        Nodes = BenchBroker.CreateCluster(plan.Commands, outage.Setup, Path.Combine(plan.Folder, "node"), [.. places]);
        foreach (var node in Nodes)
        {
            node.Configure($"{(outage.HasMetadataDisk ? $"metadata.log.dir={plan.Folder}/metadata-{node.Id}" : "")} {plan.Settings}");
            node.LogFile = LogFolder is null ? null : Path.Combine(LogFolder, $"node-{node.Id}.log");
        }

        _usesTls = outage.Setup.UsesTls;
        Admin = new Admin(new AdminOptions { BootstrapServers = Servers, OnWarning = _ => { } });
    }

    public LabNetwork Network { get; }

    public BenchBroker[] Nodes { get; }

    public Admin Admin { get; }

    public string Servers => string.Join(',', Nodes.Select(node => node.Address));

    /// <summary>The certificate of the replication and of the probes, or null if they use plaintext.</summary>
    public ExpiringCertificate? Certificate { get; private set; }

    /// <summary>The listeners of the probes. Everything else uses the plaintext ones.</summary>
    public Endpoint ProbeEndpoint =>
        Certificate is null
            ? new(Servers)
            : new(string.Join(',', Nodes.Select(node => $"{node.Host}:{node.GetPort("SSL")}")), Certificate.CaFile);

    /// <summary>The node that was the active controller before the fault.</summary>
    public BenchBroker Controller { get; private set; } = null!;

    /// <summary>The node that has the fault.</summary>
    public BenchBroker Victim { get; private set; } = null!;

    public BenchBroker[] Others => Array.FindAll(Nodes, node => node != Victim);

    /// <summary>The disk of the victim.</summary>
    public LoopDisk Disk => Disks[Victim.Id - 1];

    public LoopDisk[] Disks => _plan.Disks;

    /// <summary>The folder for the output of the nodes, or null if it is discarded.</summary>
    public string? LogFolder => _plan.LogFolder;

    /// <summary>The time at which the victim started with damaged files.</summary>
    public DateTime DamagedAt { get; private set; }

    /// <summary>How often a node has exited without being stopped.</summary>
    public int Exits { get; private set; }

    /// <summary>Starts the nodes, and selects the victim.</summary>
    public async Task StartAsync(VictimRole role)
    {
        Array.ForEach(Nodes, node => node.Format());

        // The observation begins at the expiry, so a longer lifetime only gives Kafka the time that it needs to start.
        Certificate = _usesTls ? new ExpiringCertificate(Nodes, lifetimeSeconds: _plan.Barnabas is null ? 200 : 100) : null;
        Array.ForEach(Nodes, node => node.Launch());
        Array.ForEach(Nodes, node => node.WaitUntilResponding());
        await RetryAsync("all brokers are registered", async () => (await Admin.Cluster.DescribeAsync()).Brokers.Count == Nodes.Length);
        Controller = Nodes[(await Admin.Quorum.DescribeAsync()).Leader!.Value - 1];
        Victim = role == VictimRole.Controller ? Controller : Nodes.First(node => node != Controller);
    }

    /// <summary>Creates a topic whose partitions have all nodes as their replicas.</summary>
    public Task CreateTopicAsync(string name, IEnumerable<BenchBroker> leaders, Dictionary<string, string>? configs = null) =>
        Admin.Topics.CreateAsync(
            new NewTopic(name)
            {
                ReplicaAssignment =
                [
                    .. leaders.Select(leader => Nodes.Select((_, i) => ((leader.Id - 1 + i) % Nodes.Length) + 1).ToList()),
                ],
                Configs = configs ?? [],
            }
        );

    /// <summary>Returns a group ID whose coordinator is this node.</summary>
    public async Task<string> FindGroupAsync(string prefix, BenchBroker coordinator)
    {
        var number = 0;
        await RetryAsync("the node coordinates a group", async () =>
            (await Admin.Groups.FindCoordinatorAsync($"{prefix}-{++number}")).Id == coordinator.Id
        );
        return $"{prefix}-{number}";
    }

    /// <summary>Fails if the active controller or a leader has moved, because a fault would then hit a node in another role.</summary>
    public async Task RequireRolesAsync()
    {
        var partitions = (await Admin.Topics.ListAsync()).SelectMany(topic => topic.Partitions);
        if ((await Admin.Quorum.DescribeAsync()).Leader != Controller.Id || partitions.Any(each => each.Leader != each.Replicas[0]))
        {
            throw new InvalidOperationException("the active controller or a leader has moved before the fault. Lower --parallel");
        }
    }

    /// <summary>Stops the victim, changes its files, and starts it.</summary>
    public void RestartVictim(Action<string> changeData, bool crashes)
    {
        if (crashes)
        {
            Victim.Process.Kill();
        }
        else
        {
            Victim.Process.Stop();
        }

        changeData(Victim.Data);
        Victim.Format();
        DamagedAt = DateTime.UtcNow;
        Victim.Launch();
    }

    /// <summary>Returns whether the victim responds, and another node reports that all ISRs are full.</summary>
    public bool IsFullyReplicated()
    {
        try
        {
            using var client = new LoadClient(Others[0].Port, Others[0].Host);
            var topics = client.Call<MetadataResponse>(new MetadataRequest { Topics = null }, 12).Topics;
            return topics.SelectMany(topic => topic.Partitions).All(each => each.IsrNodes.Count == Nodes.Length) && Victim.Responds();
        }
        catch (Exception error) when (error is SocketException or EndOfStreamException)
        {
            return false;
        }
    }

    /// <summary>Cuts the power of all nodes, and starts them again.</summary>
    public void CutPower()
    {
        Array.ForEach(Nodes, node => node.Process.Suspend());
        Array.ForEach(Disks, disk => disk.CutPower());
        Array.ForEach(Nodes, node => node.Process.Kill());
        Array.ForEach(Disks, disk => disk.Remount());
        Array.ForEach(Nodes, node => node.Launch());
    }

    /// <summary>Elects the preferred leaders that are available, as the controller does every five minutes.</summary>
    public async Task ElectPreferredLeadersAsync()
    {
        try
        {
            await Admin.Replicas.ElectPreferredLeadersAsync();
        }
        catch (BarnabasException)
        {
            // A preferred replica may be outside the ISR.
        }
    }

    /// <summary>Restarts the nodes that exited some seconds ago. Call it regularly.</summary>
    public void Supervise()
    {
        foreach (var node in Nodes.Where(node => !node.IsRunning))
        {
            if (_restarts.TryAdd(node, Linux.NowNs + RestartDelayNs))
            {
                Exits++;
            }
            else if (Linux.NowNs >= _restarts[node])
            {
                _restarts.Remove(node);
                node.Launch();
            }
        }
    }

    private static async Task RetryAsync(string condition, Func<Task<bool>> isMet)
    {
        for (var endNs = Linux.NowNs + 120_000_000_000; !await isMet(); await Task.Delay(20))
        {
            if (Linux.NowNs > endNs)
            {
                throw new InvalidOperationException($"timed out while waiting until {condition}");
            }
        }
    }
}
