using System.Net;
using System.Net.Sockets;
using System.Text.RegularExpressions;
using Barnabas.Base;
using Barnabas.Broker;
using Barnabas.Messages;
using Barnabas.Protocol.Records;
using Barnabas.Shared;
using Barnabas.Tests.Broker.Handlers;
using Barnabas.Tests.Log;

namespace Barnabas.Tests.App.Commands;

[Collection(CommandsCollection.Name)]
public sealed class DoctorTests(CommandShell shell)
{
    [PeerFact(Need.Linux)]
    [Trait("Category", "Slow")]
    public async Task Finding_includes_a_remedy()
    {
        var result = await shell.RunAsync(
            """
            barnabas topic create left
            echo x | barnabas produce left
            barnabas consume left --group leavers --from start -n 1
            printf 'y\nz\n' | barnabas produce left
            barnabas doctor
            """
        );
        Assert.Contains(
            "note: group leavers has no members and a lag of 2 records: start its consumers, "
                + "or delete it ('barnabas group delete leavers')",
            result.Output
        );
        Assert.Contains(
            "there is no group 'laevers'; did you mean 'leavers'?",
            (await shell.RunAsync("barnabas group lag laevers")).Errors
        );
        Assert.Contains(@"'x\x1b[31m'", (await shell.RunAsync("barnabas group lag $'x\\x1b[31m'", "/bin/bash")).Errors);
        var healed = await shell.RunAsync(
            """
            barnabas group delete leavers --execute
            barnabas doctor -o jsonl || true
            """
        );
        Assert.DoesNotContain(healed.Lines, line => line.StartsWith('{') && line.Contains("leavers"));
    }

    [PeerFact(Need.Linux)]
    [Trait("Category", "Slow")]
    public async Task Stopped_broker_is_reported_with_the_affected_partitions()
    {
        await using var cluster = await EmbeddedCluster.StartAsync();
        await shell.RunAsync(
            $"""
            export KAFKA_BOOTSTRAP_SERVERS={cluster.BootstrapServers}
            barnabas topic create wide --partitions 1 --config min.insync.replicas=3
            barnabas topic create thin --partitions 3 --replicas 1
            """
        );
        await cluster.StopAsync(2);
        var result = await shell.RunAsync(
            $"""
            export KAFKA_BOOTSTRAP_SERVERS=127.0.0.1:{cluster.GetPort(1)}
            until barnabas doctor > found; grep -q '^thin' found && grep -q '^wide' found; do sleep 0.2; done
            cat found
            """
        );
        Assert.StartsWith("broker 2 is down", result.Lines[0]);
        Assert.Contains(result.Lines, line => Regex.IsMatch(line, "^thin-. has no leader, .* start broker 2$"));
        Assert.Contains(
            "wide is under-replicated: the ISR lacks broker 2, and writes with acks=all fail because min.insync.replicas is 3; "
                + "start the brokers that are down, or wait until they catch up",
            result.Lines
        );
    }

    [PeerFact(Need.Linux)]
    [Trait("Category", "Slow")]
    public async Task Idle_group_with_lag_is_a_note_and_not_a_problem()
    {
        await using var broker = await EmbeddedBroker.StartAsync();
        var result = await shell.RunAsync(
            $"""
            export KAFKA_BOOTSTRAP_SERVERS={broker.BootstrapServers}
            printf 'x\ny\n' | barnabas produce idle
            barnabas consume idle --group idlers --from start -n 1
            barnabas doctor -o jsonl
            """
        );
        Assert.Contains(result.Lines, line => Regex.IsMatch(line, "group idlers has no members.*\"severity\":\"note\""));

        // The host's free disk space or open file limit may be reported as a problem.
        Assert.Equal(result.Output.Contains("\"severity\":\"problem\"", StringComparison.Ordinal) ? 1 : 0, result.Code);
    }

    [PeerFact(Need.Linux)]
    [Trait("Category", "Slow")]
    public async Task Replaced_disk_is_reported_as_a_lost_vote_and_with_the_election_that_repairs_its_partition()
    {
        int[] ports = [Ports.Take(), Ports.Take(), Ports.Take()];
        var nodes = ports
            .Select(
                (port, index) =>
                    TestNode.With(
                        ["data"],
                        $"node.id={index + 1}",
                        $"listeners=PLAINTEXT://127.0.0.1:0,CONTROLLER://127.0.0.1:{port}",
                        $"controller.quorum.bootstrap.servers={string.Join(',', ports.Select(each => $"127.0.0.1:{each}"))}"
                    )
            )
            .ToList();
        nodes.ForEach(node => node.OpensController = true);
        try
        {
            await Task.WhenAll(nodes.Select(node => node.Start()));
            Polling.Until(() => nodes.Voters().Count == 3);
            using var client = nodes[0].Connect();
            var topic = new CreateTopicsRequest.CreatableTopic
            {
                Name = "single",
                NumPartitions = -1,
                ReplicationFactor = -1,
                Assignments = [new() { BrokerIds = [3] }],
            };
            Assert.Equal(
                ErrorCode.None,
                client.Call<CreateTopicsResponse>(new CreateTopicsRequest { TimeoutMs = 30_000, Topics = [topic] }, 7).Topics[0].ErrorCode
            );
            await nodes[2].Stop();
            Directory.Delete(nodes[2].At("data"), recursive: true);
            await nodes[2].Start();

            var result = await shell.RunAsync($"barnabas doctor -b 127.0.0.1:{nodes[0].Port}");
            Assert.Equal(1, result.Code);
            Assert.Matches("controller 3 has lost its metadata directory .* and only observes", result.Output);
            Assert.Matches(
                "single-0 has no leader, .* on broker 3 is offline, .* cluster elect single --partition 0 --unclean ",
                result.Output
            );

            var election = new ElectLeadersRequest
            {
                ElectionType = 1,
                TimeoutMs = 30_000,
                TopicPartitions = [new() { Topic = "single", Partitions = [0] }],
            };
            Polling.Until(() =>
                client.Call<ElectLeadersResponse>(election, 2).ReplicaElectionResults[0].PartitionResult[0].ErrorCode == ErrorCode.None
            );
            using var third = nodes[2].Connect();
            Polling.Until(() => third.Produce("single", 0, LogFixture.Batch(1, new BatchOptions())).ErrorCode == ErrorCode.None);
        }
        finally
        {
            await Task.WhenAll(nodes.Select(node => node.DisposeAsync().AsTask()));
        }
    }

    [PeerFact(Need.Linux)]
    [Trait("Category", "Slow")]
    public async Task Internal_topic_with_too_few_replicas_is_a_problem()
    {
        var port = Ports.Take();
        await using var first = TestNode.With(
            ["data"],
            $"listeners=PLAINTEXT://127.0.0.1:0,CONTROLLER://127.0.0.1:{port}",
            "offsets.topic.replication.factor=3"
        );
        await using var second = TestNode.With(
            ["data"],
            "process.roles=broker",
            "node.id=2",
            "listeners=PLAINTEXT://127.0.0.1:0",
            $"controller.quorum.bootstrap.servers=127.0.0.1:{port}",
            "offsets.topic.replication.factor=3"
        );
        first.OpensController = true;
        await first.Start();
        await second.Start();
        first.CreateTopic("__consumer_offsets");
        var result = await shell.RunAsync($"barnabas doctor -b 127.0.0.1:{first.Port}");
        Assert.Equal(1, result.Code);
        Assert.Contains("__consumer_offsets has partitions with 1 replica instead of 3 (offsets.topic.replication.factor)", result.Output);
    }

    [PeerFact(Need.Linux)]
    public async Task Unreachable_advertised_address_is_reported()
    {
        var port = Ports.Take();
        await using var broker = await EmbeddedBroker.StartAsync(
            new EmbeddedBrokerOptions
            {
                Config = new Dictionary<string, string>
                {
                    ["listeners"] = $"PLAINTEXT://127.0.0.1:{port},CONTROLLER://127.0.0.1:0",
                    ["advertised.listeners"] = "PLAINTEXT://127.0.0.1:1",
                },
            }
        );
        var result = await shell.RunAsync($"barnabas doctor -b 127.0.0.1:{port}");
        Assert.Equal(1, result.Code);
        Assert.StartsWith(
            "broker 1 advertises an unreachable address, 127.0.0.1:1 (connection refused): set its advertised.listeners",
            Assert.Single(result.Output.TrimEnd().Split('\n'))
        );
    }

    [PeerFact(Need.Linux)]
    [Trait("Category", "Slow")]
    public async Task Slow_TLS_handshake_is_awaited()
    {
        await using var node = TestNode.With(["data"]);
        var authority = new TestCertificateAuthority();
        File.WriteAllText(node.At("ca.pem"), authority.Pem);
        File.WriteAllText(node.At("node.pem"), authority.IssueKeystore());
        node.Settings.AddRange([
            "listeners=SSL://localhost:0,CONTROLLER://127.0.0.1:0",
            "inter.broker.listener.name=SSL",
            "ssl.keystore.type=PEM",
            $"ssl.keystore.location={node.At("node.pem")}",
        ]);
        await node.Start();
        using var slow = new TcpListener(IPAddress.Loopback, 0);
        slow.Start();
        _ = DelayConnectionsAsync(slow, node.Port);
        var result = await shell.RunAsync(
            $"barnabas doctor -b localhost:{((IPEndPoint)slow.LocalEndpoint).Port} -o json -X security.protocol=SSL "
                + $"-X ssl.truststore.type=PEM -X ssl.truststore.location={node.At("ca.pem")}"
        );
        Assert.True(result.Output.StartsWith('['), result.Errors);
    }

    // Delays each connection for longer than the connection timeout of other commands. Ends when the listener is disposed.
    private static async Task DelayConnectionsAsync(TcpListener listener, int port)
    {
        while (true)
        {
            _ = ForwardAsync(await listener.AcceptTcpClientAsync());
        }

        async Task ForwardAsync(TcpClient client)
        {
            using var accepted = client;
            using var broker = new TcpClient();
            await Task.Delay(4_500); // Longer than the connection timeout of commands without TLS.
            await broker.ConnectAsync(IPAddress.Loopback, port);
            await Task.WhenAny(client.GetStream().CopyToAsync(broker.GetStream()), broker.GetStream().CopyToAsync(client.GetStream()));
        }
    }
}
