using System.Diagnostics;
using Barnabas.Conformance.Support;
using Barnabas.Shared;

namespace Barnabas.Tests.Cluster.Controller;

/// <summary>Runs Apache Kafka and its tools, to verify that they can read a data directory.</summary>
internal sealed class KafkaServerProcess : IDisposable
{
    private static readonly TimeSpan StartTimeout = TimeSpan.FromSeconds(240);
    private readonly Process _server;

    private KafkaServerProcess(Process server, int port)
    {
        _server = server;
        Address = $"127.0.0.1:{port}";
    }

    /// <summary>The address of the client listener.</summary>
    public string Address { get; }

    /// <summary>Writes the configuration of a combined node, and returns its path.</summary>
    public static string WriteProperties(string root, int port, int controllerPort)
    {
        var path = Path.Join(root, "server.properties");
        File.WriteAllText(path, $"""
            process.roles=broker,controller
            node.id=1
            listeners=PLAINTEXT://127.0.0.1:{port},CONTROLLER://127.0.0.1:{controllerPort}
            advertised.listeners=PLAINTEXT://127.0.0.1:{port}
            controller.listener.names=CONTROLLER
            controller.quorum.bootstrap.servers=127.0.0.1:{controllerPort}
            listener.security.protocol.map=PLAINTEXT:PLAINTEXT,CONTROLLER:PLAINTEXT
            log.dirs={Path.Join(root, "data")}
            offsets.topic.replication.factor=1
            """);
        return path;
    }

    /// <summary>Runs a tool and returns its output. Fails the test if the tool fails.</summary>
    public static string Run(params string[] arguments)
    {
        // The metadata shell takes over the terminal, so it needs a separate process.
        if (arguments[0] == "metadata-shell")
        {
            return Command.Run(ApacheKafka.Launcher, arguments, limit: StartTimeout).Succeeded().Text;
        }

        using var tools = new KafkaTools();
        return tools.Run(arguments[0], arguments[1..]);
    }

    /// <summary>Starts a server, and waits until its log contains the given text.</summary>
    public static KafkaServerProcess Start(
        string properties, int port, string readyText = "Kafka Server started", Dictionary<string, string>? environment = null)
    {
        var server = StartProcess(["server", properties], environment);
        var log = new List<string>();
        var ready = new ManualResetEventSlim();
        server.OutputDataReceived += (_, line) => OnLogLine(line.Data);
        server.ErrorDataReceived += (_, line) => OnLogLine(line.Data);
        server.BeginOutputReadLine();
        server.BeginErrorReadLine();
        server.Exited += (_, _) => ready.Set();
        server.EnableRaisingEvents = true;
        ready.Wait(StartTimeout);
        if (!IsRunning())
        {
            server.Kill();
            Assert.Fail(string.Join('\n', log));
        }

        return new KafkaServerProcess(server, port);

        void OnLogLine(string? line)
        {
            lock (log)
            {
                log.Add(line ?? "");
            }

            if (line?.Contains(readyText, StringComparison.Ordinal) == true)
            {
                ready.Set();
            }
        }

        bool IsRunning() => ready.IsSet && !server.HasExited;
    }

    /// <summary>Returns a free port.</summary>
    public static int TakeFreePort() => Ports.Take();

    /// <summary>Stops the server cleanly.</summary>
    public void Stop()
    {
        using (Programs.Start("kill", ["-TERM", $"{_server.Id}"]))
        {
            Assert.True(_server.WaitForExit(Polling.Limit), "Kafka did not stop");
        }
    }

    public void Dispose()
    {
        if (!_server.HasExited)
        {
            _server.Kill();
            _server.WaitForExit();
        }

        _server.Dispose();
    }

    private static Process StartProcess(string[] arguments, Dictionary<string, string>? environment = null)
    {
        var start = new ProcessStartInfo(ApacheKafka.Launcher, arguments)
        {
            RedirectStandardInput = true, RedirectStandardOutput = true, RedirectStandardError = true,
        };
        foreach (var (name, value) in environment ?? [])
        {
            start.Environment[name] = value;
        }

        return Programs.Start(start);
    }
}
