using System.Diagnostics;
using System.Net;
using System.Net.Sockets;
using Barnabas.Shared;

namespace Barnabas.Conformance.Support;

/// <summary>The broker implementation that a test runs.</summary>
internal enum BrokerKind
{
    Barnabas,

    /// <summary>Apache Kafka 4.3.1.</summary>
    Kafka,

    /// <summary>Apache Kafka 4.4.0.</summary>
    Kafka44,
}

/// <summary>
/// A Barnabas or Apache Kafka broker in a child process, on free loopback ports. It either includes a controller or joins another
/// broker's cluster. Owned by the test or fixture that started it.
/// </summary>
internal sealed class BrokerProcess : IDisposable
{
    private readonly TempFolder? _tempFolder;
    private readonly Dictionary<string, string> _settings;
    private readonly string _extraListeners;
    private ChildProcess? process;
    private BrokerProcess? controller;

    // The cluster ID, if several controllers bootstrap the cluster together.
    private string? _quorumClusterId;
    private int? _ioThreads;

    // The arguments that format a node of a cluster that several Kafka controllers bootstrap together.
    private string[]? _kafkaQuorumArguments;

    // The virtual host on which the broker runs, or null for the local host.
    private (VirtualHosts All, int Number)? _host;

    private BrokerProcess(BrokerKind kind, string? dataFolder, int controllerPort, IReadOnlyDictionary<string, string>? changes)
    {
        Kind = kind;
        ControllerPort = controllerPort;
        _tempFolder = new TempFolder();
        DataFolder = dataFolder ?? _tempFolder.At("data");
        _settings = Defaults();
        foreach (var setting in kind == BrokerKind.Barnabas ? Target.Settings : [])
        {
            _settings[setting[0]] = setting[1];
        }

        foreach (var (key, value) in changes ?? new Dictionary<string, string>())
        {
            _settings[key] = value;
        }

        _extraListeners = _settings.Remove("listeners", out var more) ? "," + more : "";
    }

    /// <summary>The implementation for the next start.</summary>
    public BrokerKind Kind { get; set; }

    public string DataFolder { get; }

    public int Port { get; } = Ports.Take();

    public int ControllerPort { get; }

    /// <summary>HOST:PORT of the broker's listener.</summary>
    public string Bootstrap => $"{Address}:{Port}";

    /// <summary>The executable for the next start of a Barnabas broker.</summary>
    public string Program { get; set; } = Checkout.Program;

    /// <summary>The cluster ID from meta.properties.</summary>
    public string ClusterId =>
        File.ReadLines(Path.Combine(DataFolder, "meta.properties")).First(line => line.StartsWith("cluster.id=", StringComparison.Ordinal))[
            "cluster.id=".Length..
        ];

    /// <summary>Additional arguments for formatting a Kafka cluster.</summary>
    public string[] KafkaFormatArguments { get; private init; } = [];

    /// <summary>HOST:PORT of the controller's listener.</summary>
    public string BootstrapController => $"{Address}:{ControllerPort}";

    /// <summary>The broker's configuration file, which is written when the broker starts.</summary>
    public string PropertiesFile => _tempFolder!.At("server.properties");

    public ChildProcess Process => process ?? throw new InvalidOperationException("the broker is not running");

    /// <summary>Starts the broker under test, on an empty folder or on <paramref name="dataFolder"/>.</summary>
    public static BrokerProcess Start(IReadOnlyDictionary<string, string>? changes = null, string? dataFolder = null) =>
        Start(Target.Kind, changes, dataFolder);

    /// <summary>
    /// Starts a broker of the given kind. <paramref name="changes"/> override the default settings, except that a <c>listeners</c> entry
    /// adds to the default listeners. To reuse another broker's data folder, pass that broker's <paramref name="controllerPort"/>, because
    /// the stored voter set includes the port; 0 selects a free port.
    /// </summary>
    public static BrokerProcess Start(
        BrokerKind kind,
        IReadOnlyDictionary<string, string>? changes = null,
        string? dataFolder = null,
        int controllerPort = 0,
        string[]? kafkaFormatArguments = null,
        string? program = null
    )
    {
        var port = controllerPort == 0 ? Ports.Take() : controllerPort;
        var broker = new BrokerProcess(kind, dataFolder, port, changes)
        {
            KafkaFormatArguments = kafkaFormatArguments ?? [],
            Program = program ?? Checkout.Program,
        };
        try
        {
            broker.Start();
            return broker;
        }
        catch
        {
            broker.Dispose();
            throw;
        }
    }

    /// <summary>Starts a cluster of combined nodes, each on a separate virtual host if hosts are given.</summary>
    public static BrokerProcess[] StartQuorum(
        int count,
        IReadOnlyDictionary<string, string>? changes = null,
        string? program = null,
        VirtualHosts? hosts = null,
        Func<int, string>? getDataFolder = null,
        string? clusterId = null,
        Func<int, IReadOnlyDictionary<string, string>>? getNodeSettings = null,
        int? ioThreads = null
    )
    {
        var cluster = clusterId ?? NewClusterId();
        BrokerProcess[] brokers =
        [
            .. Enumerable
                .Range(1, count)
                .Select(id => new BrokerProcess(BrokerKind.Barnabas, getDataFolder?.Invoke(id), Ports.Take(), changes)
                {
                    _quorumClusterId = cluster,
                    _ioThreads = ioThreads,
                    Program = program ?? Checkout.Program,
                    _host = hosts is null ? null : (hosts, id),
                }),
        ];
        var voters = string.Join(',', brokers.Select((broker, index) => $"{index + 1}@{broker.BootstrapController}"));
        for (var i = 0; i < count; i++)
        {
            brokers[i]._settings["node.id"] = $"{i + 1}";
            brokers[i]._settings["controller.quorum.voters"] = voters;
            foreach (var (key, value) in getNodeSettings?.Invoke(i + 1) ?? new Dictionary<string, string>())
            {
                brokers[i]._settings[key] = value;
            }
        }

        return StartTogether(brokers);
    }

    /// <summary>Starts a cluster of combined Kafka 4.4 nodes with Kafka's default features and a dynamic controller quorum.</summary>
    public static BrokerProcess[] StartKafkaQuorum(int count, IReadOnlyDictionary<string, string> changes)
    {
        BrokerProcess[] brokers =
        [
            .. Enumerable.Range(0, count).Select(_ => new BrokerProcess(BrokerKind.Kafka44, null, Ports.Take(), changes)),
        ];
        var voters = brokers.Select((broker, index) => $"{index + 1}@{broker.BootstrapController}:{NewClusterId()}");
        string[] arguments = ["-t", NewClusterId(), "--initial-controllers", string.Join(',', voters)];
        foreach (var (index, broker) in brokers.Index())
        {
            broker._kafkaQuorumArguments = arguments;
            broker._settings["node.id"] = $"{index + 1}";
            broker._settings["controller.quorum.bootstrap.servers"] = string.Join(',', brokers.Select(each => each.BootstrapController));
        }

        return StartTogether(brokers);
    }

    /// <summary>Starts a broker of the given kind that joins the cluster of a combined node.</summary>
    public static BrokerProcess Join(
        BrokerProcess controller,
        int nodeId,
        BrokerKind kind = BrokerKind.Barnabas,
        IReadOnlyDictionary<string, string>? changes = null
    )
    {
        var broker = new BrokerProcess(kind, null, controller.ControllerPort, changes) { controller = controller };
        broker._settings["process.roles"] = "broker";
        broker._settings["node.id"] = $"{nodeId}";
        try
        {
            broker.Start();
            return broker;
        }
        catch
        {
            broker.Dispose();
            throw;
        }
    }

    /// <summary>Starts the process with the same folder and ports, and waits until it responds to ApiVersions.</summary>
    public void Start()
    {
        Launch();
        WaitUntilReady();
    }

    /// <summary>Starts the process with the same folder and ports, and kills it after the given time, whether or not it is ready.</summary>
    public void StartAndKill(TimeSpan after)
    {
        Launch();
        Thread.Sleep(after);
        Kill();
    }

    private static BrokerProcess[] StartTogether(BrokerProcess[] brokers)
    {
        try
        {
            Array.ForEach(brokers, broker => broker.Launch());
            Array.ForEach(brokers, broker => broker.WaitUntilReady());
            return brokers;
        }
        catch
        {
            Array.ForEach(brokers, broker => broker.Dispose());
            throw;
        }
    }

    private void Launch()
    {
        _settings["listeners"] =
            $"PLAINTEXT://{Bootstrap}{(controller is null ? $",CONTROLLER://{BootstrapController}" : "")}{_extraListeners}";
        _settings.TryAdd("advertised.listeners", $"PLAINTEXT://{Bootstrap}{_extraListeners}");
        if (_quorumClusterId is null && _kafkaQuorumArguments is null)
        {
            _settings["controller.quorum.bootstrap.servers"] = BootstrapController;
        }

        _settings.TryAdd("log.dirs", DataFolder);
        File.WriteAllLines(PropertiesFile, _settings.Select(setting => $"{setting.Key}={setting.Value}"));
        if (Kind != BrokerKind.Barnabas && !File.Exists(Path.Combine(DataFolder, "meta.properties")))
        {
            var cluster = _kafkaQuorumArguments
                ?? (controller is null ? ["--standalone", "-t", NewClusterId()] : ["-t", controller.ClusterId]);
            using var tools = new KafkaTools { IsKafka44 = Kind == BrokerKind.Kafka44 };
            tools.Run("storage", ["format", .. cluster, "-c", PropertiesFile, .. KafkaFormatArguments]);
        }

        process?.Dispose();
        process =
            Kind != BrokerKind.Barnabas
                ? ChildProcess.Start(ApacheKafka.GetLauncher(KafkaVersion), ["server", PropertiesFile], _tempFolder!.Path, KafkaEnvironment)
            : _host is { } at
                ? at.All.Start(
                    at.Number,
                    Program,
                    ["start", PropertiesFile, "--insecure-allow-public", "--verbose"],
                    _tempFolder!.Path,
                    QuorumEnvironment
                )
            : ChildProcess.Start(Program, ["start", PropertiesFile], _tempFolder!.Path, QuorumEnvironment);
    }

    /// <summary>Kills the process with SIGKILL.</summary>
    public void Kill()
    {
        Process.Signal(ChildProcess.SigKill);
        Process.WaitForExit();
    }

    /// <summary>Kills the process, and replays a shared journal, so that the other implementation can recover the directory.</summary>
    public void KillForExchange()
    {
        Kill();
        if (Kind == BrokerKind.Barnabas)
        {
            Command.Run(Checkout.Program, ["log", "replay", DataFolder]).Succeeded();
        }
    }

    /// <summary>Suspends the process, leaving its connections open.</summary>
    public void Freeze() => Process.Signal(ChildProcess.SigStop);

    /// <summary>Sends SIGTERM, and returns the exit code.</summary>
    public int Terminate()
    {
        Process.Signal(ChildProcess.SigTerm);
        return Process.WaitForExit();
    }

    /// <summary>Returns the partition directories of a topic, in order.</summary>
    public IEnumerable<string> PartitionFolders(string topic) =>
        Directory.EnumerateDirectories(DataFolder, $"{topic}-*").Where(folder => int.TryParse(folder.Split('-')[^1], out _)).Order();

    /// <summary>Returns the CPU time that the process has used, in seconds.</summary>
    public double GetCpuSeconds()
    {
        using var seen = System.Diagnostics.Process.GetProcessById(Process.Id);
        return seen.TotalProcessorTime.TotalSeconds;
    }

    public void Dispose()
    {
        process?.Dispose();
        _tempFolder?.Dispose();
    }

    private IPAddress Address => _host is { } at ? at.All.GetAddress(at.Number) : IPAddress.Loopback;

    private string KafkaVersion => Kind == BrokerKind.Kafka44 ? "4.4.0" : "4.3.1";

    private Dictionary<string, string> KafkaEnvironment => new() { ["KAFKA_VERSION"] = KafkaVersion };

    private Dictionary<string, string> QuorumEnvironment =>
        new Dictionary<string, string> { ["CLUSTER_ID"] = $"{_quorumClusterId}", ["DOTNET_PROCESSOR_COUNT"] = $"{_ioThreads}" }
            .Where(variable => variable.Value.Length > 0)
            .ToDictionary();

    private static Dictionary<string, string> Defaults() =>
        new()
        {
            ["process.roles"] = "broker,controller",
            ["node.id"] = "1",
            ["controller.listener.names"] = "CONTROLLER",
            ["inter.broker.listener.name"] = "PLAINTEXT",
            ["listener.security.protocol.map"] = "PLAINTEXT:PLAINTEXT,CONTROLLER:PLAINTEXT",
            ["offsets.topic.replication.factor"] = "1",
            ["offsets.topic.num.partitions"] = "5",
            ["transaction.state.log.replication.factor"] = "1",
            ["transaction.state.log.min.isr"] = "1",
            ["transaction.state.log.num.partitions"] = "5",
            ["share.coordinator.state.topic.replication.factor"] = "1",
            ["share.coordinator.state.topic.min.isr"] = "1",
            ["group.initial.rebalance.delay.ms"] = "0",
        };

    /// <summary>
    /// Returns a random UUID in Kafka's format. It never starts with a hyphen, which Kafka's tools would parse as an option.
    /// </summary>
    private static string NewClusterId() =>
        $"C{Convert.ToBase64String(Guid.NewGuid().ToByteArray()).Replace('+', 'a').Replace('/', 'b')[..20]}A";

    private void WaitUntilReady()
    {
        var watch = Stopwatch.StartNew();
        while (true)
        {
            if (Process.HasExited)
            {
                var code = Process.WaitForExit();
                throw new InvalidOperationException($"the broker exited with {code}\n{Process.Output}\n{Process.Errors}");
            }

            try
            {
                RawConnection.ApiVersions(Port, timeoutMs: 2000, Address);
                return;
            }
            catch (Exception error) when (error is SocketException or EndOfStreamException)
            {
                Assert.True(
                    watch.Elapsed < Polling.Limit,
                    $"no response within {Polling.Limit.TotalSeconds} s\n{Process.Output}\n{Process.Errors}"
                );
                Thread.Sleep(20);
            }
        }
    }
}
