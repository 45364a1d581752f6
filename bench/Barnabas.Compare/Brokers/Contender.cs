using Barnabas.Messages;

namespace Barnabas.Compare.Brokers;

/// <summary>One of the compared programs, with its brokers. Owned by the <see cref="Comparison"/>.</summary>
/// <param name="name">The name in the results.</param>
/// <param name="nodes">The brokers.</param>
internal sealed class Contender(string name, BenchBroker[] nodes) : IDisposable
{
    /// <summary>The names of the contenders. The results list any <see cref="BrokerSetup.Peer"/> under Kafka's name.</summary>
    public const string Barnabas = "barnabas",
        Baseline = "baseline",
        Kafka = "kafka";

    private readonly List<object> _state = [];

    public string Name => name;

    public bool IsPeer => name == Kafka;

    public BenchBroker[] Nodes => nodes;

    /// <summary>The first broker.</summary>
    public BenchBroker Broker => nodes[0];

    public int Port => Broker.Port;

    public int[] Ports => [.. nodes.Select(node => node.Port)];

    /// <summary>The Barnabas executable.</summary>
    public required string Program { get; init; }

    /// <summary>The commands of the brokers.</summary>
    public required BrokerProgram Commands { get; init; }

    /// <summary>The space-separated settings that the command line adds to all brokers.</summary>
    public required string Settings { get; init; }

    /// <summary>The build of this program that runs the .NET client.</summary>
    public required string ClientDriver { get; init; }

    /// <summary>The client JVM. The contenders share it, so that it is equally warm for all.</summary>
    public required JavaClients Clients { get; init; }

    /// <summary>The factor for amounts of data, numbers of topics and the rates of the Java clients.</summary>
    public required double Scale { get; init; }

    /// <summary>The heap of a peer that runs in a JVM.</summary>
    public required int HeapMiB { get; init; }

    /// <summary>The broker's memory limit, including its page cache, or 0 for none.</summary>
    public required long MemoryLimitBytes { get; init; }

    /// <summary>The duration of the current run.</summary>
    public double Seconds { get; set; }

    /// <summary>Whether the results of the current run are discarded.</summary>
    public bool IsWarmingUp { get; set; }

    /// <summary>Returns a scaled amount, which is at least 1.</summary>
    public long Scaled(long amount) => Math.Max(1, (long)(amount * Scale));

    /// <inheritdoc cref="Scaled(long)"/>
    public int Scaled(int amount) => (int)Scaled((long)amount);

    /// <summary>Starts the brokers, and waits until each knows all others.</summary>
    public void Start()
    {
        Array.ForEach(nodes, node => node.Format());
        Array.ForEach(nodes, node => node.Launch());
        foreach (var node in nodes)
        {
            node.WaitUntilResponding();
            using var client = new LoadClient(node.Port);
            Wait.Until("all brokers are registered", () =>
                client.Call<MetadataResponse>(new MetadataRequest { Topics = [] }, 12).Brokers.Count == nodes.Length
            );
        }
    }

    /// <summary>Selects the active controller for a fault, or else the other node that has been up longest and so is warmest.</summary>
    public (BenchBroker Victim, BenchBroker Survivor) SelectVictim(bool isController)
    {
        var controller = ClusterState.FindController(Broker);
        var victim = nodes.Where(node => (node.Id == controller) == isController).MinBy(node => node.LaunchedNs)!;
        return (victim, nodes.First(node => node != victim));
    }

    /// <summary>Returns the total CPU time of the running brokers, in seconds.</summary>
    public double CpuSeconds() => nodes.Where(node => node.IsRunning).Sum(node => node.Process.CpuSeconds());

    /// <summary>Returns the total memory of the brokers.</summary>
    public (Metric, double)[] MeasureMemory() =>
        [
            (Metric.Memory, nodes.Sum(node => node.Process.ResidentMiB())),
            (Metric.PrivateMemory, nodes.Sum(node => node.Process.PrivateMiB())),
        ];

    /// <summary>Runs a command of Barnabas with space-separated arguments against the broker, and fails unless it succeeds.</summary>
    public void RunCommand(string arguments, string input = "", Action<string>? onLine = null) =>
        ChildProcess.Run([Program, .. arguments.Split(' '), "--brokers", Broker.Address], Broker.Folder, input, onLine);

    /// <summary>Writes space-separated KEY=VALUE settings for another process, and returns the file's path.</summary>
    public string WriteProperties(string purpose, string settings)
    {
        var path = $"{Broker.Data}-{purpose}.properties";
        File.WriteAllLines(path, settings.Split(' '));
        return path;
    }

    /// <summary>Keeps an object until the end of the workload, and then disposes it if it is disposable.</summary>
    public T Keep<T>(T state)
        where T : class
    {
        _state.Add(state);
        return state;
    }

    /// <summary>Returns the object of a type that the workload has kept.</summary>
    public T Get<T>() => _state.OfType<T>().Single();

    /// <summary>Disposes what the workload has kept, in reverse order.</summary>
    public void EndWorkload()
    {
        _state.OfType<IDisposable>().Reverse().ToList().ForEach(state => state.Dispose());
        _state.Clear();
    }

    public void Dispose()
    {
        EndWorkload();
        Array.ForEach(nodes, node => node.Dispose());
    }
}
