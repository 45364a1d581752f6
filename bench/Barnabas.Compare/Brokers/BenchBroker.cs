using System.Diagnostics;
using System.Net.Sockets;

namespace Barnabas.Compare.Brokers;

/// <summary>A separate host for a node, on which it may exit without failing the workload. Immutable.</summary>
/// <param name="Host">The address of the listeners.</param>
/// <param name="Data">The log directory.</param>
/// <param name="Launcher">The words before a command that run it on the host, under the same process ID.</param>
internal sealed record NodePlace(string Host, string Data, string[] Launcher);

/// <summary>
/// A combined broker and controller on free ports. Barnabas and Apache Kafka get the same properties. Owned by the main thread.
/// </summary>
internal sealed class BenchBroker : IDisposable
{
    private readonly BrokerProgram _program;
    private readonly BrokerSetup _setup;
    private readonly (string Name, string Protocol, int Port)[] _listeners;
    private readonly string _path;
    private readonly NodePlace? _place;
    private ChildProcess? _process;

    private BenchBroker(BrokerProgram program, BrokerSetup setup, string path, int id, NodePlace? place)
    {
        (_program, _setup, _path, Id, _place) = (program, setup, path, id, place);
        var listeners = Split($"PLAINTEXT:PLAINTEXT CONTROLLER:PLAINTEXT {(setup.UsesTls ? "SSL:SSL" : "")} {setup.Listeners}");
        _listeners = [.. listeners.Select(listener => listener.Split(':')).Select(parts => (parts[0], parts[1], FreePorts.Take()))];
    }

    public int Id { get; }

    public string Host => _place?.Host ?? "127.0.0.1";

    /// <summary>The port of the plaintext listener.</summary>
    public int Port => _listeners[0].Port;

    /// <summary>The address of the plaintext listener.</summary>
    public string Address => $"{Host}:{Port}";

    /// <summary>The log directory.</summary>
    public string Data => _place?.Data ?? _path;

    /// <summary>The working directory.</summary>
    public string Folder => Path.GetDirectoryName(_path)!;

    public bool IsRunning => _process is { IsRunning: true };

    /// <summary>The process that was started last.</summary>
    public ChildProcess Process => _process ?? throw new InvalidOperationException("the broker has not been started");

    /// <summary>The time of the last start, on the clock of <see cref="Linux.NowNs"/>.</summary>
    public long LaunchedNs { get; private set; }

    /// <summary>The file that receives the output from the next start, or null for none.</summary>
    public string? LogFile { get; set; }

    /// <summary>The last lines that the broker has printed.</summary>
    public string RecentOutput => _process?.RecentOutput ?? "";

    private string Properties => $"{_path}.properties";

    /// <summary>Configures the nodes of one cluster, whose files start with the path <paramref name="data"/>.</summary>
    public static BenchBroker[] CreateCluster(BrokerProgram program, BrokerSetup setup, string data, NodePlace[]? places = null)
    {
        var nodes = Enumerable
            .Range(1, setup.Nodes)
            .Select(id => new BenchBroker(program, setup, id == 1 ? data : $"{data}-{id}", id, places?[id - 1]))
            .ToArray();
        Array.ForEach(nodes, node => node.WriteProperties(nodes));
        return nodes;
    }

    public int GetPort(string listener) => _listeners.Single(candidate => candidate.Name == listener).Port;

    /// <summary>Overrides space-separated KEY=VALUE settings from the next start.</summary>
    public void Configure(string settings) => File.AppendAllLines(Properties, Split(settings));

    /// <summary>Starts or restarts the broker. Returns the time until its first response, excluding Kafka's format step.</summary>
    public TimeSpan Start()
    {
        Format();
        var watch = Stopwatch.StartNew();
        Launch();
        WaitUntilResponding();
        return watch.Elapsed;
    }

    /// <summary>Shuts the broker down cleanly, and starts it with changed settings.</summary>
    public void Restart(string settings)
    {
        Process.Stop();
        Configure(settings);
        Start();
    }

    /// <summary>Formats a new log directory, if the program needs that.</summary>
    public void Format()
    {
        if (_program.Format is { } format && !Directory.Exists(Data))
        {
            ChildProcess.Run(_setup.Nodes == 1 ? [.. format, Properties, "--standalone"] : [.. format, Properties], Folder);
        }
    }

    /// <summary>Starts the process without waiting, because a node responds only when a majority is up.</summary>
    public void Launch()
    {
        _process?.Dispose();

        // If the start fails, the field must not keep the disposed process.
        _process = null;
        LaunchedNs = Linux.NowNs;
        string[] command = [.. _place?.Launcher ?? [], .. _program.Server, Properties];
        _process = new ChildProcess(command, Folder, mayExit: _place is not null, logFile: LogFile);
    }

    /// <exception cref="InvalidOperationException">The broker did not start.</exception>
    public void WaitUntilResponding()
    {
        // Frequent polling would take CPU time from a slow start.
        for (var watch = Stopwatch.StartNew(); !Responds(); Wait.For(watch.Elapsed.TotalSeconds / 200))
        {
            if (!IsRunning || watch.Elapsed.TotalSeconds > Wait.LimitSeconds)
            {
                Process.Kill();
                throw new InvalidOperationException($"the broker did not start on port {Port}");
            }
        }
    }

    /// <summary>Returns whether the broker responds to ApiVersions. It waits if the broker listens but is still starting.</summary>
    public bool Responds()
    {
        try
        {
            using var client = new LoadClient(Port, Host);
            client.ApiVersions();
            return true;
        }
        catch (Exception error) when (error is SocketException or EndOfStreamException)
        {
            return false;
        }
    }

    /// <summary>Kills the broker and deletes its data. It can then start again.</summary>
    public void Reset()
    {
        _process?.Dispose();
        _process = null;
        if (Directory.Exists(Data))
        {
            Directory.Delete(Data, recursive: true);
        }
    }

    public void Dispose() => Reset();

    private static string[] Split(string words) => words.Split(' ', StringSplitOptions.RemoveEmptyEntries);

    private void WriteProperties(BenchBroker[] nodes)
    {
        var minIsr = (nodes.Length / 2) + 1;
        var voters = string.Join(',', nodes.Select(node => $"{node.Id}@{node.Host}:{node.GetPort("CONTROLLER")}"));
        File.WriteAllLines(
            Properties,
            [
                "process.roles=broker,controller",
                $"node.id={Id}",
                "controller.listener.names=CONTROLLER",
                $"inter.broker.listener.name={(_setup.UsesTls ? "SSL" : "PLAINTEXT")}",
                $"listener.security.protocol.map={string.Join(',', _listeners.Select(each => $"{each.Name}:{each.Protocol}"))}",
                $"listeners={string.Join(',', _listeners.Select(each => $"{each.Name}://{Host}:{each.Port}"))}",
                nodes.Length == 1
                    ? $"controller.quorum.bootstrap.servers=127.0.0.1:{GetPort("CONTROLLER")}"
                    : $"controller.quorum.voters={voters}",
                $"log.dirs={Data}",
                $"default.replication.factor={nodes.Length}",
                $"min.insync.replicas={minIsr}",
                $"offsets.topic.replication.factor={nodes.Length}",
                $"transaction.state.log.replication.factor={nodes.Length}",
                $"transaction.state.log.min.isr={minIsr}",
                $"share.coordinator.state.topic.replication.factor={nodes.Length}",
                $"share.coordinator.state.topic.min.isr={minIsr}",
                "group.initial.rebalance.delay.ms=0",
                "auto.create.topics.enable=false",
                // Deleted topics must not fill the disk, or be removed during a later measurement.
                "log.segment.delete.delay.ms=500",
                "log.initial.task.delay.ms=0",
            ]
        );
        if (_listeners.Any(listener => listener.Protocol == "SSL"))
        {
            Certificates.Create(Folder);
            Configure($"ssl.keystore.type=PEM ssl.keystore.location={Certificates.EcKeyStore} {Certificates.TrustSettings}");
        }

        Configure($"{_setup.Settings} {(_program.Format is null ? _setup.BarnabasSettings : _setup.KafkaSettings)}");
    }
}
