using System.Collections.Concurrent;
using System.ComponentModel;
using System.Diagnostics;
using System.Net;
using System.Net.Sockets;

namespace Orders.Tour.Hosting;

/// <summary>
/// Three <c>barnabas start</c> processes on free loopback ports, with their data in a temporary folder. The tour starts each node itself
/// in order to kill and restart it; otherwise, <c>barnabas start --nodes 3</c> is simpler. Any thread may use it.
/// </summary>
internal sealed class LocalCluster : IDisposable
{
    /// <summary>The node that serves the web console.</summary>
    public const int ConsoleNode = 1;

    // Each node has a client port and a controller port, and the web console has the last port.
    private const int PortCount = 7;
    private const int LogLinesInError = 10;
    private static readonly int[] NodeIds = [1, 2, 3];

    private readonly Lock _lock = new();
    private readonly Dictionary<int, Process> _running = [];
    private readonly int _firstPort = FindFreePorts();
    private readonly string _program;
    private readonly string _folder;
    private readonly Watchdog _watchdog;
    private bool _isDisposed;

    public LocalCluster(string program)
    {
        _program = Path.GetFullPath(program);
        _folder = Directory.CreateTempSubdirectory("barnabas-tour-").FullName;
        _watchdog = new Watchdog(_folder);
    }

    public string BootstrapServers => string.Join(',', NodeIds.Select(id => $"127.0.0.1:{GetClientPort(id)}"));

    public string ConsoleUrl => $"http://{ConsoleAddress}";

    private string ConsoleAddress => $"127.0.0.1:{_firstPort + PortCount - 1}";

    /// <summary>Starts all nodes, and returns when they are ready.</summary>
    public async Task StartAsync(CancellationToken cancellationToken)
    {
        var voters = NodeIds.Select(id => $"{id}@127.0.0.1:{GetClientPort(id) + 1}");
        var settings = $"""
            controller.quorum.voters={string.Join(',', voters)}
            default.replication.factor=3
            min.insync.replicas=2

            # A small cluster starts its groups sooner with these values.
            group.initial.rebalance.delay.ms=0
            offsets.topic.num.partitions=3
            share.coordinator.state.topic.num.partitions=3

            # A tour that is left running must not fill the disk.
            log.retention.ms=3600000
            log.roll.ms=600000
            """;
        await File.WriteAllTextAsync(Path.Join(_folder, "cluster.properties"), settings, cancellationToken);

        // The nodes wait for each other, so the first failure must end the wait.
        await foreach (var start in Task.WhenEach(NodeIds.Select(id => StartNodeAsync(id, cancellationToken))))
        {
            await start;
        }

        Narrator.Say($"The brokers listen on {BootstrapServers}, and the web console is at {ConsoleUrl}");
        Narrator.Say($"Their data is in {_folder}. Every topic has replication factor 3 and min.insync.replicas=2.");
    }

    /// <summary>Starts or restarts a node, and returns when it is ready.</summary>
    public async Task StartNodeAsync(int id, CancellationToken cancellationToken)
    {
        var process = Launch(id);
        var ready = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        var lastLines = new ConcurrentQueue<string>();
        process.OutputDataReceived += OnLine;
        process.ErrorDataReceived += OnLine;
        process.BeginOutputReadLine();
        process.BeginErrorReadLine();
        await Task.WhenAny(ready.Task, ForgetOnExitAsync(id, process)).WaitAsync(cancellationToken);
        if (!ready.Task.IsCompleted)
        {
            throw new TourException($"node {id} exited with code {process.ExitCode} before it was ready.\n{string.Join('\n', lastLines)}");
        }

        void OnLine(object sender, DataReceivedEventArgs output)
        {
            if (output.Data is not { } line)
            {
                return;
            }

            lastLines.Enqueue(line);
            if (lastLines.Count > LogLinesInError)
            {
                lastLines.TryDequeue(out _);
            }

            if (line.Contains("\"message\":\"ready\"", StringComparison.Ordinal))
            {
                ready.TrySetResult();
            }
        }
    }

    /// <summary>Sends SIGKILL to a node, which therefore cannot hand over its partitions or flush its files.</summary>
    public void KillNode(int id)
    {
        lock (_lock)
        {
            if (_running.Remove(id, out var process))
            {
                process.Kill();
                _watchdog.Watch(_running.Values.Select(running => running.Id));
                process.WaitForExit(TimeSpan.FromSeconds(30));
            }
        }
    }

    /// <summary>Kills the nodes, and deletes their data.</summary>
    public void Dispose()
    {
        lock (_lock)
        {
            _isDisposed = true;
            Array.ForEach(NodeIds, KillNode);
            Directory.Delete(_folder, recursive: true);
            _watchdog.Dispose();
        }
    }

    // The range is below the ephemeral ports, so that no outgoing connection takes the port of the killed node.
    private static int FindFreePorts()
    {
        for (var attempt = 0; attempt < 100; attempt++)
        {
            var first = Random.Shared.Next(1_000, 2_000) * 10;
            if (Enumerable.Range(first, PortCount).All(IsFree))
            {
                return first;
            }
        }

        throw new TourException($"the tour needs {PortCount} consecutive free ports from 10000 to 20000 on 127.0.0.1, and found none.");
    }

    private static bool IsFree(int port)
    {
        using var socket = new Socket(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp);
        try
        {
            socket.Bind(new IPEndPoint(IPAddress.Loopback, port));
            return true;
        }
        catch (SocketException)
        {
            return false;
        }
    }

    private int GetClientPort(int id) => _firstPort + (2 * (id - 1));

    private Process Launch(int id)
    {
        string[] arguments =
        [
            .. $"start cluster.properties --config node.id={id} --listen {GetClientPort(id)} --data node-{id}".Split(' '),
            "--config",
            $"barnabas.console.listen={(id == ConsoleNode ? ConsoleAddress : "off")}",
        ];
        var start = new ProcessStartInfo(_program, arguments)
        {
            WorkingDirectory = _folder,
            RedirectStandardInput = true,
            RedirectStandardOutput = true,
            RedirectStandardError = true,
        };

        // Variables such as KAFKA_LOG_DIRS are meant for another broker, and would override the settings.
        foreach (var name in start.Environment.Keys.Where(name => name.StartsWith("KAFKA_", StringComparison.Ordinal)).ToList())
        {
            start.Environment.Remove(name);
        }

        start.Environment.Remove("CLUSTER_ID");

        // A killed .NET process leaves its diagnostic sockets in the temporary directory.
        start.Environment["DOTNET_EnableDiagnostics"] = "0";
        lock (_lock)
        {
            ObjectDisposedException.ThrowIf(_isDisposed, this);
            try
            {
                _running[id] = Process.Start(start)!;
            }
            catch (Win32Exception error)
            {
                throw new TourException($"cannot start node {id}: {error.Message}");
            }

            _watchdog.Watch(_running.Values.Select(running => running.Id));
            return _running[id];
        }
    }

    // The watchdog must forget a node that was stopped from outside, because another process can get its ID.
    private async Task ForgetOnExitAsync(int id, Process process)
    {
        await process.WaitForExitAsync();
        lock (_lock)
        {
            if (_running.GetValueOrDefault(id) == process)
            {
                _running.Remove(id);
                _watchdog.Watch(_running.Values.Select(running => running.Id));
            }
        }
    }
}
