using System.Text;
using Barnabas.Conformance.Support;
using Barnabas.Shared;

namespace Barnabas.Conformance.Operator;

/// <summary>Starts and stops the program as an operator does.</summary>
public sealed class RunTests
{
    [BrokerFact(Need.Kcat)]
    public void Terminated_broker_writes_the_clean_shutdown_marker_and_keeps_its_data()
    {
        using var broker = BrokerProcess.Start();
        var lines = Encoding.ASCII.GetBytes(string.Concat(Enumerable.Range(0, 20_000).Select(number => $"{number}\n")));
        Kcat.Produce(broker, "kept", lines, "-X", "acks=all").Succeeded();
        var code = broker.Terminate();
        Assert.Equal(Target.Kind == BrokerKind.Kafka ? 143 : 0, code);
        Assert.True(File.Exists(Path.Combine(broker.DataFolder, ".kafka_cleanshutdown")));
        Assert.All(Directory.EnumerateFiles(broker.PartitionFolders("kept").Single(), "*.index"), index =>
            Assert.True(new FileInfo(index).Length < 1 << 20, $"{index} is still preallocated")
        );

        broker.Start();
        Assert.False(File.Exists(Path.Combine(broker.DataFolder, ".kafka_cleanshutdown")));
        Assert.Equal(lines, Kcat.Consume(broker, "kept").Succeeded().Output);
    }

    [ProgramFact]
    public void Flags_alone_start_a_broker_that_prints_its_banner()
    {
        using var folder = new TempFolder();
        var port = Ports.Take();
        using var child = ChildProcess.Start(
            Checkout.Program,
            [
                "start",
                "--data",
                folder.At("data"),
                "--listen",
                $"127.0.0.1:{port}",
                "--config",
                $"controller.quorum.bootstrap.servers=127.0.0.1:{Ports.Take()}",
            ],
            folder.Path
        );
        SpinWait.SpinUntil(() => child.HasExited || child.Output.Contains($"127.0.0.1:{port}"), Polling.Limit);
        RawConnection.ApiVersions(port);
        Assert.Contains(folder.At("data"), child.Output + child.Errors);
        child.Signal(ChildProcess.SigTerm);
        Assert.Equal(0, child.WaitForExit());
    }

    [PeerFact(Need.Kcat, Need.OldProcessor)]
    public void Broker_runs_on_an_x86_64_v2_processor()
    {
        using var folder = new TempFolder();
        var port = Ports.Take();
        using var child = ChildProcess.Start(
            "qemu-x86_64",
            ["-cpu", "Nehalem", Checkout.Program, "start", "--data", folder.At("data"), "--listen", $"127.0.0.1:{port}"],
            folder.Path
        );
        SpinWait.SpinUntil(() => child.HasExited || child.Output.Contains("\"ready\""), Polling.Limit);
        Assert.False(child.HasExited, child.Output + child.Errors);
        var lines = Encoding.ASCII.GetBytes(string.Concat(Enumerable.Range(0, 20_000).Select(number => $"{number}\n")));
        string[] target = ["-b", $"127.0.0.1:{port}", "-t", "old"];
        Command.Run("kcat", [.. target, "-P", "-z", "lz4"], lines).Succeeded();
        Assert.Equal(lines, Command.Run("kcat", [.. target, "-C", "-e", "-q"]).Succeeded().Output);
        child.Signal(ChildProcess.SigTerm);
        Assert.Equal(0, child.WaitForExit());
    }

    [BrokerFact(Need.Kcat)]
    public void Kafkas_stock_single_node_properties_work_with_only_ports_and_folder_changed()
    {
        using var folder = new TempFolder();
        var (port, controllerPort) = (Ports.Take(), Ports.Take());
        File.WriteAllText(
            folder.At("server.properties"),
            $"""
            process.roles=broker,controller
            node.id=1
            controller.quorum.bootstrap.servers=localhost:{controllerPort}
            listeners=PLAINTEXT://:{port},CONTROLLER://:{controllerPort}
            inter.broker.listener.name=PLAINTEXT
            advertised.listeners=PLAINTEXT://localhost:{port},CONTROLLER://localhost:{controllerPort}
            controller.listener.names=CONTROLLER
            listener.security.protocol.map=CONTROLLER:PLAINTEXT,PLAINTEXT:PLAINTEXT,SSL:SSL,SASL_PLAINTEXT:SASL_PLAINTEXT,SASL_SSL:SASL_SSL
            num.network.threads=3
            num.io.threads=8
            socket.send.buffer.bytes=102400
            socket.receive.buffer.bytes=102400
            socket.request.max.bytes=104857600
            log.dirs={folder.At("logs")}
            num.partitions=1
            num.recovery.threads.per.data.dir=1
            offsets.topic.replication.factor=1
            share.coordinator.state.topic.replication.factor=1
            share.coordinator.state.topic.min.isr=1
            transaction.state.log.replication.factor=1
            transaction.state.log.min.isr=1
            log.retention.hours=168
            log.segment.bytes=1073741824
            log.retention.check.interval.ms=300000
            """
        );
        using var child = ChildProcess.Start(Checkout.Program, ["start", folder.At("server.properties")], folder.Path);
        SpinWait.SpinUntil(() => child.HasExited || child.Output.Contains("ready"), Polling.Limit);
        RawConnection.ApiVersions(controllerPort);
        var metadata = Command.Run("kcat", ["-b", $"127.0.0.1:{port}", "-L"]).Succeeded().Text;
        Assert.Contains($"broker 1 at localhost:{port} (controller)", metadata);
    }

    [ProgramFact]
    [Trait("Category", "Slow")]
    public void Idle_broker_logs_nothing_and_uses_almost_no_CPU()
    {
        using var broker = BrokerProcess.Start(BrokerKind.Barnabas);
        Thread.Sleep(2000); // Let the startup work finish before measuring.
        var (before, printed) = (broker.GetCpuSeconds(), broker.Process.Output.Length + broker.Process.Errors.Length);
        Thread.Sleep(3000);
        Assert.Equal(printed, broker.Process.Output.Length + broker.Process.Errors.Length);
        Assert.True(broker.GetCpuSeconds() - before < 0.6, $"{broker.GetCpuSeconds() - before} CPU s in 3 s of idleness");
    }
}
