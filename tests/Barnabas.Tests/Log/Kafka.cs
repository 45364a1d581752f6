using System.Text;
using Barnabas.Shared;

namespace Barnabas.Tests.Log;

/// <summary>Runs Apache Kafka's tools and broker over a data directory, as the reference for the file formats.</summary>
internal sealed class Kafka : IDisposable
{
    private readonly string _properties;
    private readonly int _port = Ports.Take();
    private KafkaServerProcess? _server;

    public Kafka(string data, params string[] settings)
    {
        _properties = KafkaServerProcess.WriteProperties(
            data,
            _port,
            Ports.Take(),
            [
                $"log.dirs={Path.Combine(data, "logs")}",
                "transaction.state.log.replication.factor=1",
                "transaction.state.log.min.isr=1",
                "group.initial.rebalance.delay.ms=0",
                .. settings,
            ]
        );
        Tool(0, null, "storage", "format", "--standalone", "-t", "MkU3OEVBNTcwNTJENDM2Qg", "-c", _properties);
    }

    /// <summary>The Kafka version to run. The directory is always formatted by 4.3.1.</summary>
    public string Version { get; init; } = "4.3.1";

    public string Address => $"127.0.0.1:{_port}";

    /// <summary>Starts the broker and waits until it is ready.</summary>
    public void Start() => _server = KafkaServerProcess.Start(_properties, _port, version: Version);

    /// <summary>Shuts the broker down gracefully, or kills it.</summary>
    public void Stop(bool kill)
    {
        if (!kill)
        {
            _server!.Stop();
        }

        Dispose();
    }

    /// <summary>Runs one of Kafka's tools and returns its output.</summary>
    public static string Tool(int exitCode, string? input, params string[] arguments)
    {
        var result = Command.Run(ApacheKafka.Launcher, arguments, Encoding.UTF8.GetBytes(input ?? ""), TimeSpan.FromMinutes(5));
        Assert.True(result.ExitCode == exitCode, $"{result.Name}: {result.ExitCode}\n{result.Text}\n{result.Errors}");
        return result.Text + result.Errors;
    }

    public void Dispose()
    {
        _server?.Dispose();
        _server = null;
    }
}
