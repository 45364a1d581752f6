using System.Collections.Concurrent;
using System.Diagnostics;
using System.Net.Sockets;
using Barnabas.Base;
using Barnabas.Messages;
using Barnabas.Shared;

namespace Barnabas.Client.Tests.Support;

/// <summary>An Apache Kafka process on an empty temporary folder. Owned by the fixture that started it.</summary>
internal sealed class KafkaProcess : IDisposable
{
    private readonly string _folder = Directory.CreateTempSubdirectory("barnabas-kafka-").FullName;
    private readonly ConcurrentQueue<string> _output = new();
    private readonly string _version;
    private readonly Process _process;

    public KafkaProcess(string version = "4.3.1", IReadOnlyDictionary<string, string>? settings = null)
    {
        _version = version;
        Port = Ports.Take();
        var controller = Ports.Take();
        var properties = Path.Combine(_folder, "server.properties");
        File.WriteAllLines(properties,
        [
            "process.roles=broker,controller", "node.id=1", "controller.listener.names=CONTROLLER",
            $"controller.quorum.bootstrap.servers=127.0.0.1:{controller}",
            .. Secure.CreateBrokerConfig(Port, controller).Select(setting => $"{setting.Key}={setting.Value}"),
            $"log.dirs={Path.Combine(_folder, "data")}",
            "offsets.topic.replication.factor=1", "offsets.topic.num.partitions=5", "transaction.state.log.replication.factor=1",
            "transaction.state.log.min.isr=1", "transaction.state.log.num.partitions=5",
            .. (settings ?? BrokersFixture.Settings).Select(setting => $"{setting.Key}={setting.Value}"),
        ]);
        using (var format = Start(
            "storage", "format", "--standalone", "-t", Uuid(), "-c", properties, "--add-scram",
            $"SCRAM-SHA-256=[name={SecureListeners.User},password={SecureListeners.Password}]",
            "--add-scram", $"SCRAM-SHA-512=[name={SecureListeners.User},password={SecureListeners.Password}]"))
        {
            format.WaitForExit();
        }

        _process = Start("server", properties);
        AppDomain.CurrentDomain.ProcessExit += (_, _) => Dispose();
        Polling.Until(IsReady);
    }

    public int Port { get; }

    /// <summary>The broker's SASL listeners.</summary>
    public SecureListeners Secure { get; } = new();

    public void Dispose()
    {
        if (Directory.Exists(_folder))
        {
            _process.Kill(entireProcessTree: true);
            _process.WaitForExit();
            _process.Dispose();
            Directory.Delete(_folder, recursive: true);
            Secure.Dispose();
        }
    }

    private static string Uuid() => new Barnabas.Base.Seams.Randomness((ulong)Environment.ProcessId).NextUuid().ToString();

    private Process Start(params string[] arguments)
    {
        var start = new ProcessStartInfo(ApacheKafka.GetLauncher(_version), arguments)
        {
            RedirectStandardOutput = true, RedirectStandardError = true, WorkingDirectory = _folder,
        };
        start.Environment["KAFKA_VERSION"] = _version;
        var process = Programs.Start(start);
        process.OutputDataReceived += (_, line) => RecordOutput(line.Data);
        process.ErrorDataReceived += (_, line) => RecordOutput(line.Data);
        process.BeginOutputReadLine();
        process.BeginErrorReadLine();
        return process;
    }

    private void RecordOutput(string? line)
    {
        _output.Enqueue(line ?? "");
        if (_output.Count > 50)
        {
            _output.TryDequeue(out _);
        }
    }

    private bool IsReady()
    {
        Assert.False(_process.HasExited, $"Kafka exited:\n{string.Join('\n', _output)}");
        try
        {
            using var client = new WireClient(Port);
            return client.Call<ApiVersionsResponse>(
                new ApiVersionsRequest { ClientSoftwareName = "t", ClientSoftwareVersion = "1" }, 3).ErrorCode
                == ErrorCode.None;
        }
        catch (Exception error) when (error is SocketException or EndOfStreamException)
        {
            return false;
        }
    }
}
