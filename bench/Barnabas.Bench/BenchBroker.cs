using System.Diagnostics;
using System.Globalization;
using System.Net;
using System.Net.Sockets;

namespace Barnabas.Bench;

/// <summary>The broker implementation that a benchmark runs.</summary>
internal enum BenchKind
{
    Barnabas,
    Kafka,
}

/// <summary>
/// A combined broker and controller in a child process, on loopback ports. Runs the built Barnabas, or Apache Kafka from a folder next to
/// the repository, with the same properties. Owned by the benchmark.
/// </summary>
internal sealed class BenchBroker : IDisposable
{
    private const double TicksPerSecond = 100; // The unit of CPU time in /proc on Linux.

    private readonly Process _process;

    /// <summary>Starts Barnabas with space-separated KEY=VALUE settings, and waits until it responds.</summary>
    public BenchBroker(string data, string settings)
        : this(BenchKind.Barnabas, data, settings)
    {
    }

    /// <summary>Starts a broker of the given kind, and waits until it responds.</summary>
    public BenchBroker(BenchKind kind, string data, string settings)
    {
        (Port, var controllerPort) = (FindFreePort(), FindFreePort());
        var properties = $"{data}.properties";
        var changes = settings.Split(' ', StringSplitOptions.RemoveEmptyEntries);
        File.WriteAllLines(properties, [.. Defaults(data, Port, controllerPort), .. changes]);
        if (kind == BenchKind.Kafka && !Directory.Exists(data))
        {
            var clusterId = $"C{Convert.ToBase64String(Guid.NewGuid().ToByteArray()).Replace('+', 'a').Replace('/', 'b')[..20]}A";
            using var format = Start(KafkaLauncher, "storage", "format", "--standalone", "-t", clusterId, "-c", properties);
            format.WaitForExit();
        }

        _process = kind == BenchKind.Kafka
            ? Start(KafkaLauncher, "server", properties)
            : Start(Path.Combine(FindRepositoryRoot(), "artifacts/barnabas/barnabas"), "start", properties);
        WaitUntilReady(data);
    }

    /// <summary>The loopback port of the client listener.</summary>
    public int Port { get; }

    /// <summary>Whether Kafka is available for comparison.</summary>
    public static bool HasKafka => File.Exists(KafkaLauncher);

    private static string KafkaLauncher => Path.Combine(FindRepositoryRoot(), "../shared/peers/kafka/bin/kafka");

    /// <summary>Returns the user and system CPU time that the broker has used, in seconds.</summary>
    public double CpuSeconds()
    {
        var stat = File.ReadAllText($"/proc/{_process.Id}/stat");
        var fields = stat[(stat.LastIndexOf(')') + 2)..].Split(' ');
        long At(int field) => long.Parse(fields[field - 3], CultureInfo.InvariantCulture);
        return (At(14) + At(15)) / TicksPerSecond;
    }

    /// <summary>Returns the broker's resident memory in MiB.</summary>
    public long ResidentMiB() => ReadStatusMiB("VmRSS:");

    /// <summary>Returns the highest resident memory since the broker started, in MiB.</summary>
    public long PeakResidentMiB() => ReadStatusMiB("VmHWM:");

    /// <summary>Shuts the broker down cleanly.</summary>
    public void Stop()
    {
        using var kill = Process.Start("kill", ["-TERM", $"{_process.Id}"]);
        _process.WaitForExit();
    }

    public void Dispose()
    {
        if (!_process.HasExited)
        {
            _process.Kill();
            _process.WaitForExit();
        }

        _process.Dispose();
    }

    private static string[] Defaults(string data, int port, int controllerPort) =>
    [
        "process.roles=broker,controller", "node.id=1", "controller.listener.names=CONTROLLER", "inter.broker.listener.name=PLAINTEXT",
        "listener.security.protocol.map=PLAINTEXT:PLAINTEXT,CONTROLLER:PLAINTEXT",
        $"listeners=PLAINTEXT://127.0.0.1:{port},CONTROLLER://127.0.0.1:{controllerPort}",
        $"advertised.listeners=PLAINTEXT://127.0.0.1:{port}", $"controller.quorum.bootstrap.servers=127.0.0.1:{controllerPort}",
        $"log.dirs={data}", "offsets.topic.replication.factor=1", "transaction.state.log.replication.factor=1",
        "transaction.state.log.min.isr=1", "share.coordinator.state.topic.replication.factor=1",
        "share.coordinator.state.topic.min.isr=1", "group.initial.rebalance.delay.ms=0",
    ];

    private static Process Start(string program, params string[] arguments)
    {
        var start = new ProcessStartInfo(program, arguments)
        {
            RedirectStandardOutput = true, RedirectStandardError = true, WorkingDirectory = Path.GetTempPath(),
        };
        var process = new Process { StartInfo = start };
        process.Start();
        process.BeginOutputReadLine(); // Drain the pipes so that they do not fill up.
        process.BeginErrorReadLine();
        return process;
    }

    private long ReadStatusMiB(string field) => long.Parse(
        File.ReadLines($"/proc/{_process.Id}/status").First(line => line.StartsWith(field, StringComparison.Ordinal))
            .Split(' ', StringSplitOptions.RemoveEmptyEntries)[1],
        CultureInfo.InvariantCulture) / 1024;

    private void WaitUntilReady(string data)
    {
        for (var attempts = 0; ; attempts++)
        {
            try
            {
                using var client = new LoadClient(Port);
                client.ApiVersions();
                return;
            }
            catch (Exception e) when (e is SocketException or EndOfStreamException)
            {
                if (_process.HasExited || attempts == 1200)
                {
                    throw new InvalidOperationException($"the broker did not start on the data directory {data}", e);
                }

                Thread.Sleep(50);
            }
        }
    }

    private static int FindFreePort()
    {
        using var listener = new TcpListener(IPAddress.Loopback, 0);
        listener.Start();
        return ((IPEndPoint)listener.LocalEndpoint).Port;
    }

    private static string FindRepositoryRoot()
    {
        var folder = AppContext.BaseDirectory;
        while (!File.Exists(Path.Combine(folder, "Barnabas.slnx")))
        {
            folder = Path.GetDirectoryName(folder)
                ?? throw new InvalidOperationException("the benchmark must run inside the Barnabas repository");
        }

        return folder;
    }
}
