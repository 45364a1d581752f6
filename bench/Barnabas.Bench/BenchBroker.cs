using System.Diagnostics;
using System.Globalization;
using System.Net;
using System.Net.Sockets;
using System.Runtime.InteropServices;

namespace Barnabas.Bench;

/// <summary>
/// A combined broker and controller in a child process, on free loopback ports. Barnabas and Apache Kafka get the same properties. Owned by
/// the benchmark; any thread may call <see cref="Kill"/>.
/// </summary>
internal sealed partial class BenchBroker : IDisposable
{
    private const int MaxOutputLines = 12,
        StartSeconds = 120,
        StopSeconds = 300,
        Terminate = 15;

    private readonly BrokerProgram _program;
    private readonly string _properties;
    private readonly Queue<string> _output = new();
    private readonly Lock _gate = new();
    private Process? _process;
    private bool _isKilled;

    /// <summary>Starts the built Barnabas with space-separated KEY=VALUE settings, and waits until it responds.</summary>
    public BenchBroker(string data, string settings)
        : this(BrokerProgram.Barnabas(), data, settings) => Start();

    /// <summary>Writes the broker's properties next to its data directory. <see cref="Start"/> starts it.</summary>
    public BenchBroker(BrokerProgram program, string data, string settings)
    {
        (_program, _properties, Data) = (program, $"{data}.properties", data);
        (Port, var controllerPort) = FindFreePorts();
        var changes = settings.Split(' ', StringSplitOptions.RemoveEmptyEntries);
        File.WriteAllLines(_properties, [.. Defaults(data, Port, controllerPort), .. changes]);
    }

    /// <summary>The loopback port of the client listener.</summary>
    public int Port { get; }

    /// <summary>The log directory.</summary>
    public string Data { get; }

    /// <summary>Whether the process has been started and has not exited.</summary>
    public bool IsRunning => _process is { HasExited: false };

    /// <summary>The last lines that the broker has printed.</summary>
    public string RecentOutput
    {
        get
        {
            lock (_output)
            {
                return string.Join('\n', _output);
            }
        }
    }

    /// <summary>Starts or restarts the broker. Returns the time until its first response, excluding Kafka's format step.</summary>
    /// <exception cref="InvalidOperationException">The broker did not start.</exception>
    public TimeSpan Start()
    {
        if (_program.Format is { } format && !Directory.Exists(Data))
        {
            Launch([.. format, _properties]).WaitForExit();
        }

        var watch = Stopwatch.StartNew();
        var process = Launch([.. _program.Server, _properties]);
        while (!Responds())
        {
            if (process.HasExited || watch.Elapsed.TotalSeconds > StartSeconds)
            {
                Kill();
                throw new InvalidOperationException($"the broker did not start on port {Port}");
            }

            // Frequent polling would take CPU time from a slow start.
            Thread.Sleep(1 + (int)(watch.ElapsedMilliseconds / 200));
        }

        return watch.Elapsed;
    }

    /// <summary>Returns the user and system CPU time that the broker has used, in seconds.</summary>
    public double CpuSeconds() =>
        GetCpuClock(_process!.Id, out var clock) == 0 && GetTime(clock, out var time) == 0
            ? time.Seconds + (time.Nanoseconds / 1e9)
            : throw new InvalidOperationException("the broker has exited");

    /// <summary>Returns the broker's resident memory in MiB.</summary>
    public long ResidentMiB() => ReadStatusMiB("VmRSS:");

    /// <summary>Returns the part of the resident memory that no file backs, in MiB.</summary>
    public long PrivateMiB() => ReadStatusMiB("RssAnon:");

    /// <summary>Returns the highest resident memory since the broker started, in MiB.</summary>
    public long PeakResidentMiB() => ReadStatusMiB("VmHWM:");

    /// <summary>Shuts the broker down cleanly.</summary>
    /// <exception cref="InvalidOperationException">The broker did not exit in time.</exception>
    public void Stop()
    {
        if (IsRunning && Signal(_process!.Id, Terminate) == 0 && !_process.WaitForExit(TimeSpan.FromSeconds(StopSeconds)))
        {
            throw new InvalidOperationException($"the broker did not stop within {StopSeconds} s");
        }
    }

    /// <summary>Ends the process immediately, and prevents further starts.</summary>
    public void Kill()
    {
        lock (_gate)
        {
            _isKilled = true;
            _process?.Kill(entireProcessTree: true);
            _process?.WaitForExit();
        }
    }

    public void Dispose()
    {
        lock (_gate)
        {
            Kill();
            _process?.Dispose();
            _process = null;
        }
    }

    private static string[] Defaults(string data, int port, int controllerPort) =>
        [
            "process.roles=broker,controller",
            "node.id=1",
            "controller.listener.names=CONTROLLER",
            "inter.broker.listener.name=PLAINTEXT",
            "listener.security.protocol.map=PLAINTEXT:PLAINTEXT,CONTROLLER:PLAINTEXT",
            $"listeners=PLAINTEXT://127.0.0.1:{port},CONTROLLER://127.0.0.1:{controllerPort}",
            $"advertised.listeners=PLAINTEXT://127.0.0.1:{port}",
            $"controller.quorum.bootstrap.servers=127.0.0.1:{controllerPort}",
            $"log.dirs={data}",
            "offsets.topic.replication.factor=1",
            "transaction.state.log.replication.factor=1",
            "transaction.state.log.min.isr=1",
            "share.coordinator.state.topic.replication.factor=1",
            "share.coordinator.state.topic.min.isr=1",
            "group.initial.rebalance.delay.ms=0",
        ];

    private Process Launch(string[] command)
    {
        var start = new ProcessStartInfo(command[0], command[1..])
        {
            RedirectStandardOutput = true,
            RedirectStandardError = true,
            WorkingDirectory = Path.GetDirectoryName(Data),
        };

        // Barnabas would read its settings from these variables.
        foreach (var name in start.Environment.Keys.Where(name => name.StartsWith("KAFKA_", StringComparison.Ordinal)).ToList())
        {
            start.Environment.Remove(name);
        }

        lock (_gate)
        {
            if (_isKilled)
            {
                throw new InvalidOperationException("the broker was killed");
            }

            var process = Process.Start(start)!;
            process.OutputDataReceived += OnOutput;
            process.ErrorDataReceived += OnOutput;
            process.BeginOutputReadLine();
            process.BeginErrorReadLine();
            _process?.Dispose();
            return _process = process;
        }
    }

    private void OnOutput(object sender, DataReceivedEventArgs line)
    {
        lock (_output)
        {
            if (line.Data is { Length: > 0 } text && !text.StartsWith("\tat ", StringComparison.Ordinal))
            {
                _output.Enqueue(text);
            }

            if (_output.Count > MaxOutputLines)
            {
                _output.Dequeue();
            }
        }
    }

    private long ReadStatusMiB(string field) =>
        (long)
            Math.Round(
                long.Parse(
                    File.ReadLines($"/proc/{_process!.Id}/status")
                        .First(line => line.StartsWith(field, StringComparison.Ordinal))
                        .Split([' ', '\t'], StringSplitOptions.RemoveEmptyEntries)[1],
                    CultureInfo.InvariantCulture
                ) / 1024.0
            );

    private bool Responds()
    {
        try
        {
            using var client = new LoadClient(Port);
            client.ApiVersions();
            return true;
        }
        catch (Exception e) when (e is SocketException or EndOfStreamException)
        {
            return false;
        }
    }

    private static (int, int) FindFreePorts()
    {
        using TcpListener first = new(IPAddress.Loopback, 0),
            second = new(IPAddress.Loopback, 0);
        first.Start();
        second.Start();
        return (((IPEndPoint)first.LocalEndpoint).Port, ((IPEndPoint)second.LocalEndpoint).Port);
    }

    [LibraryImport("libc", EntryPoint = "kill")]
    private static partial int Signal(int process, int signal);

    [LibraryImport("libc", EntryPoint = "clock_getcpuclockid")]
    private static partial int GetCpuClock(int process, out int clock);

    [LibraryImport("libc", EntryPoint = "clock_gettime")]
    private static partial int GetTime(int clock, out TimeSpec time);
}

/// <summary>struct timespec on 64-bit Linux.</summary>
internal readonly record struct TimeSpec(long Seconds, long Nanoseconds);
