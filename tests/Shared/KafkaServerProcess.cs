namespace Barnabas.Shared;

/// <summary>An Apache Kafka server. Owned by the test or fixture that started it.</summary>
internal sealed class KafkaServerProcess : IDisposable
{
    private static readonly TimeSpan StartTimeout = TimeSpan.FromSeconds(240);
    private readonly ChildProcess _server;

    private KafkaServerProcess(ChildProcess server, int port)
    {
        _server = server;
        Address = $"127.0.0.1:{port}";
    }

    /// <summary>The address of the client listener.</summary>
    public string Address { get; }

    /// <summary>Writes the configuration of a combined node, which the settings override, and returns its path.</summary>
    public static string WriteProperties(string root, int port, int controllerPort, params string[] settings)
    {
        var path = Path.Join(root, "server.properties");
        File.WriteAllText(
            path,
            $"""
            process.roles=broker,controller
            node.id=1
            listeners=PLAINTEXT://127.0.0.1:{port},CONTROLLER://127.0.0.1:{controllerPort}
            advertised.listeners=PLAINTEXT://127.0.0.1:{port}
            controller.listener.names=CONTROLLER
            controller.quorum.bootstrap.servers=127.0.0.1:{controllerPort}
            listener.security.protocol.map=PLAINTEXT:PLAINTEXT,CONTROLLER:PLAINTEXT
            log.dirs={Path.Join(root, "data")}
            offsets.topic.replication.factor=1
            {string.Join('\n', settings)}
            """
        );
        return path;
    }

    /// <summary>Runs a tool and returns its output. Fails the test if the tool fails.</summary>
    public static string Run(params string[] arguments)
    {
        using var tools = new KafkaTools();
        return tools.Run(arguments[0], arguments[1..]);
    }

    /// <summary>Starts a server, and waits until its log contains the given text.</summary>
    public static KafkaServerProcess Start(
        string properties,
        int port,
        string readyText = "Kafka Server started",
        Dictionary<string, string>? environment = null,
        string version = "4.3.1"
    )
    {
        environment = new(environment ?? []) { ["KAFKA_VERSION"] = version };
        var server = ChildProcess.Start(ApacheKafka.GetLauncher(version), ["server", properties], environment: environment);
        try
        {
            Polling.Until(
                () => server.HasExited || (server.Output + server.Errors).Contains(readyText, StringComparison.Ordinal),
                limit: StartTimeout
            );
        }
        catch (TimeoutException)
        {
            server.Signal(ChildProcess.SigKill);
            server.WaitForExit();
        }

        if (server.HasExited)
        {
            Assert.Fail($"Kafka did not start, and ended with {server.WaitForExit()}:\n{server.Output}\n{server.Errors}");
        }

        return new KafkaServerProcess(server, port);
    }

    /// <summary>Stops the server cleanly.</summary>
    public void Stop()
    {
        _server.Signal(ChildProcess.SigTerm);
        _server.WaitForExit();
    }

    /// <summary>Kills the server if it is running.</summary>
    public void Dispose() => _server.Dispose();
}
