using System.Text;
using System.Text.Json.Nodes;
using Barnabas.Conformance.Support;
using Barnabas.Shared;

namespace Barnabas.Conformance.Packages;

/// <summary>Checks that the container image accepts the settings that users and test frameworks pass to Kafka's images.</summary>
[Trait("Category", "Slow")]
public sealed class ContainerTests
{
    private const string EntryPoint = "/etc/kafka/docker/run";

    /// <summary>The log text that Testcontainers waits for. Earlier versions wait for <see cref="StartedMessage"/>.</summary>
    private const string RunningMessage = "Transitioning from RECOVERY to RUNNING";
    private const string StartedMessage = "[KafkaServer id=1] started";

    [BrokerFact(Need.Linux, Need.Root, Need.Kcat, Need.NativeProgram)]
    public void Default_configuration_has_listeners_for_the_host_and_for_other_containers()
    {
        using var container = Container.Start([], EntryPoint);
        container.WaitFor(RunningMessage);
        Assert.StartsWith("barnabas: unauthenticated listeners of this container let any client read, write and delete", container.Output);
        AssertRoundTrip(container, "localhost:9092");
        AssertRoundTrip(container, "broker:9093");
        Assert.True(Directory.Exists(container.At("var/lib/kafka/data/greetings-0")));
        Assert.Contains(
            "greetings\n",
            container.Run(default, "/opt/kafka/bin/kafka-topics.sh", "--bootstrap-server", "localhost:9092", "--list").Succeeded().Text
        );
        Assert.Equal(0, container.Stop());
    }

    [BrokerFact(Need.Linux, Need.Root, Need.Kcat, Need.NativeProgram)]
    public void Starts_with_the_environment_of_the_Apache_Kafka_image()
    {
        using var container = Container.Start(
            [
                "KAFKA_NODE_ID=1",
                "KAFKA_LISTENER_SECURITY_PROTOCOL_MAP=CONTROLLER:PLAINTEXT,PLAINTEXT:PLAINTEXT,PLAINTEXT_HOST:PLAINTEXT",
                "KAFKA_ADVERTISED_LISTENERS=PLAINTEXT_HOST://localhost:9092,PLAINTEXT://broker:19092",
                "KAFKA_PROCESS_ROLES=broker,controller",
                "KAFKA_CONTROLLER_QUORUM_VOTERS=1@broker:29093",
                "KAFKA_LISTENERS=CONTROLLER://:29093,PLAINTEXT_HOST://:9092,PLAINTEXT://:19092",
                "KAFKA_INTER_BROKER_LISTENER_NAME=PLAINTEXT",
                "KAFKA_CONTROLLER_LISTENER_NAMES=CONTROLLER",
                "CLUSTER_ID=4L6g3nShT-eMCtK--X86sw",
                "KAFKA_OFFSETS_TOPIC_REPLICATION_FACTOR=1",
                "KAFKA_GROUP_INITIAL_REBALANCE_DELAY_MS=0",
                "KAFKA_TRANSACTION_STATE_LOG_MIN_ISR=1",
                "KAFKA_TRANSACTION_STATE_LOG_REPLICATION_FACTOR=1",
                "KAFKA_LOG_DIRS=/tmp/kraft-combined-logs",
            ],
            EntryPoint
        );
        container.WaitFor(RunningMessage);
        AssertRoundTrip(container, "localhost:9092");
        AssertRoundTrip(container, "broker:19092");
        Assert.Contains("cluster.id=4L6g3nShT-eMCtK--X86sw", File.ReadAllText(container.At("tmp/kraft-combined-logs/meta.properties")));
        Assert.Equal(0, container.Stop());
    }

    [BrokerFact(Need.Linux, Need.Root, Need.Kcat, Need.NativeProgram)]
    public void Starts_with_the_environment_of_the_Confluent_image()
    {
        using var container = Container.Start(
            [
                "KAFKA_NODE_ID=1",
                "KAFKA_LISTENER_SECURITY_PROTOCOL_MAP=CONTROLLER:PLAINTEXT,PLAINTEXT:PLAINTEXT,PLAINTEXT_HOST:PLAINTEXT",
                "KAFKA_ADVERTISED_LISTENERS=PLAINTEXT://broker:29092,PLAINTEXT_HOST://localhost:9092",
                "KAFKA_OFFSETS_TOPIC_REPLICATION_FACTOR=1",
                "KAFKA_JMX_PORT=9101",
                "KAFKA_JMX_HOSTNAME=localhost",
                "KAFKA_PROCESS_ROLES=broker,controller",
                "KAFKA_CONTROLLER_QUORUM_VOTERS=1@broker:29093",
                "KAFKA_LISTENERS=PLAINTEXT://broker:29092,CONTROLLER://broker:29093,PLAINTEXT_HOST://0.0.0.0:9092",
                "KAFKA_INTER_BROKER_LISTENER_NAME=PLAINTEXT",
                "KAFKA_CONTROLLER_LISTENER_NAMES=CONTROLLER",
                "CLUSTER_ID=MkU3OEVBNTcwNTJENDM2Qk",
            ],
            "/etc/confluent/docker/run"
        );
        container.WaitFor(RunningMessage);
        AssertRoundTrip(container, "localhost:9092");
        AssertRoundTrip(container, "broker:29092");
        Assert.Equal(0, container.Stop());
    }

    [BrokerFact(Need.Linux, Need.Root, Need.Kcat, Need.NativeProgram)]
    public void Starts_with_the_environment_that_Aspire_sets()
    {
        using var container = Container.Start(
            [
                "KAFKA_LISTENERS=PLAINTEXT://localhost:29092,CONTROLLER://localhost:29093,PLAINTEXT_HOST://0.0.0.0:9092,"
                    + "PLAINTEXT_INTERNAL://0.0.0.0:9093",
                "KAFKA_LISTENER_SECURITY_PROTOCOL_MAP=CONTROLLER:PLAINTEXT,PLAINTEXT:PLAINTEXT,PLAINTEXT_HOST:PLAINTEXT,"
                    + "PLAINTEXT_INTERNAL:PLAINTEXT",
                "KAFKA_ADVERTISED_LISTENERS=PLAINTEXT://localhost:29092,PLAINTEXT_HOST://localhost:9092,PLAINTEXT_INTERNAL://broker:9093",
                "KAFKA_LOG_DIRS=/var/lib/kafka/data",
            ],
            EntryPoint
        );
        container.WaitFor(RunningMessage);
        AssertRoundTrip(container, "localhost:9092");
        AssertRoundTrip(container, "broker:9093");
        Assert.Equal(0, container.Stop());
    }

    [BrokerFact(Need.Linux, Need.Root, Need.Kcat, Need.NativeProgram)]
    public void Mounted_configuration_file_is_used()
    {
        using var container = Container.Start([], "sh", "-c", $"until [ -f /tmp/go ]; do sleep 0.1; done; exec {EntryPoint}");
        File.WriteAllText(
            container.At("mnt/shared/config/server.properties"),
            "listeners=PLAINTEXT://:9092,CONTROLLER://:9093\n" + "advertised.listeners=PLAINTEXT://localhost:9092\nlog.dirs=/tmp/logs\n"
        );
        File.WriteAllText(container.At("tmp/go"), "");
        container.WaitFor(RunningMessage);
        AssertRoundTrip(container, "localhost:9092");
        Assert.True(Directory.Exists(container.At("tmp/logs/greetings-0")));
        Assert.Equal(0, container.Stop());
    }

    [BrokerTheory(Need.Linux, Need.Root, Need.Kcat, Need.NativeProgram)]
    [InlineData("KAFKA_LISTENER_SECURITY_PROTOCOL_MAP=PLAINTEXT:SASL_PLAINTEXT,CONTROLLER:PLAINTEXT")]
    [InlineData(
        "KAFKA_CFG_LISTENERS=CLIENT://127.0.0.1:9092,CONTROLLER://127.0.0.1:9093",
        "KAFKA_CFG_INTER_BROKER_LISTENER_NAME=CLIENT",
        "KAFKA_CFG_LISTENER_SECURITY_PROTOCOL_MAP=CLIENT:SASL_PLAINTEXT,CONTROLLER:PLAINTEXT"
    )]
    public void Defaults_do_not_replace_a_SASL_listener(params string[] environment)
    {
        using var container = Container.Start([.. environment, "KAFKA_SASL_ENABLED_MECHANISMS=SCRAM-SHA-512"], EntryPoint);
        container.WaitFor(RunningMessage);
        Assert.NotEqual(0, container.RunClient(default, "kcat", "-b", "localhost:9092", "-L", "-m", "2").ExitCode);
        container.WaitFor("before authenticating");
    }

    /// <summary>
    /// Testcontainers starts the container with a command that waits for a script, and writes that script once it knows the mapped port.
    /// </summary>
    [BrokerTheory(Need.Linux, Need.Root, Need.Kcat, Need.NativeProgram)]
    [InlineData(
        "Java",
        RunningMessage,
        "tmp/testcontainers_start.sh",
        """
            #!/bin/bash
            export KAFKA_ADVERTISED_LISTENERS=PLAINTEXT://localhost:9092,BROKER://broker:9093
            /etc/kafka/docker/run
            """
    )]
    [InlineData(
        ".NET",
        StartedMessage,
        "testcontainers.sh",
        """
            #!/bin/bash
            echo 'clientPort=2181' > zookeeper.properties
            zookeeper-server-start zookeeper.properties &
            export KAFKA_ADVERTISED_LISTENERS=PLAINTEXT://localhost:9092,BROKER://127.0.0.1:9093,
            echo '' > /etc/confluent/docker/ensure
            exec /etc/confluent/docker/run
            """
    )]
    [InlineData(
        "Python",
        "Kafka Server started",
        "tc-start.sh",
        """
            #!/bin/bash
            sed -i '/KAFKA_ZOOKEEPER_CONNECT/d' /etc/confluent/docker/configure
            echo 'kafka-storage format --ignore-formatted -t abc -c /etc/kafka/kafka.properties' >> /etc/confluent/docker/configure
            export KAFKA_ADVERTISED_LISTENERS=PLAINTEXT://localhost:9092,BROKER://broker:9093
            . /etc/confluent/docker/bash-config
            /etc/confluent/docker/configure
            /etc/confluent/docker/launch
            """
    )]
    public void Starts_with_the_script_that_Testcontainers_writes(string language, string ready, string path, string script)
    {
        string[] listeners =
            language == ".NET"
                ? ["KAFKA_LISTENERS=PLAINTEXT://0.0.0.0:9092,BROKER://0.0.0.0:9093", "KAFKA_ZOOKEEPER_CONNECT=localhost:2181"]
                :
                [
                    "KAFKA_LISTENERS=PLAINTEXT://:9092,BROKER://:9093,CONTROLLER://:9094",
                    "KAFKA_PROCESS_ROLES=broker,controller",
                    "KAFKA_CONTROLLER_LISTENER_NAMES=CONTROLLER",
                    "KAFKA_CONTROLLER_QUORUM_VOTERS=1@localhost:9094",
                ];
        using var container = Container.Start(
            [
                .. listeners,
                "KAFKA_LISTENER_SECURITY_PROTOCOL_MAP=BROKER:PLAINTEXT,PLAINTEXT:PLAINTEXT,CONTROLLER:PLAINTEXT",
                "KAFKA_INTER_BROKER_LISTENER_NAME=BROKER",
                "KAFKA_BROKER_ID=1",
                "KAFKA_OFFSETS_TOPIC_REPLICATION_FACTOR=1",
                "KAFKA_OFFSETS_TOPIC_NUM_PARTITIONS=1",
                "KAFKA_LOG_FLUSH_INTERVAL_MESSAGES=9223372036854775807",
                "KAFKA_GROUP_INITIAL_REBALANCE_DELAY_MS=0",
            ],
            "sh",
            "-c",
            $"while [ ! -f /{path} ]; do sleep 0.1; done; /{path}"
        );
        File.WriteAllText(container.At("written"), script + "\n");
        Command.Run("chmod", ["777", container.At("written")]).Succeeded();
        File.Move(container.At("written"), container.At(path));
        container.WaitFor(ready);
        AssertRoundTrip(container, "localhost:9092");
    }

    [BrokerFact(Need.Linux, Need.Root, Need.NativeProgram)]
    public void Testcontainers_for_Rust_can_write_its_script()
    {
        const string Script = "/opt/kafka/testcontainers_start.sh";
        using var container = Container.Start([], "sh", "-ec", $"echo {EntryPoint} >{Script}; chmod 755 {Script}; {Script}");
        container.WaitFor(RunningMessage);
    }

    [BrokerTheory(Need.Linux, Need.Root, Need.NativeProgram)]
    [InlineData("/bitnami", null, "bitnami/kafka/data")]
    [InlineData("/bitnami/kafka/data", null, "bitnami/kafka/data")]
    [InlineData("/bitnami/kafka", "/var/lib/kafka/data", "var/lib/kafka/data")]
    [InlineData("/kafka", "/kafka/kafka-logs-old", "kafka/kafka-logs-old")]
    public void Volume_of_another_image_is_used_unless_the_node_has_data(string volume, string? existing, string expected)
    {
        var prepare = existing is null
            ? ":"
            : $"""
                (echo log.dirs={existing}; echo listeners=PLAINTEXT://:9092,CONTROLLER://:9094) >/tmp/old
                barnabas kafka-storage.sh format --standalone -t MkU3OEVBNTcwNTJENDM2Qk -c /tmp/old
                """;
        using var container = Container.StartWithVolume(volume, [], "sh", "-ec", $"{prepare}; exec {EntryPoint}");
        container.WaitFor(RunningMessage);
        Assert.Equal(
            $"/{expected}/meta.properties\n",
            container.RunScript("grep -rl --include=meta.properties . /bitnami /kafka /var/lib/kafka")
        );
    }

    [BrokerFact(Need.Linux, Need.Root, Need.NativeProgram)]
    public void Configuration_file_for_Bitnami_is_not_ignored()
    {
        const string Script =
            $"mkdir /bitnami/kafka/config; touch /bitnami/kafka/config/server.properties; {EntryPoint} 2>&1; echo exit $?; sleep inf";
        using var container = Container.Start([], "sh", "-c", Script);
        container.WaitUntil(() => container.Output.Contains("exit 1") || container.Output.Contains(RunningMessage));
        Assert.Contains("mount it at /mnt/shared/config/server.properties\nexit 1", container.Output);
    }

    [BrokerTheory(Need.Linux, Need.Root, Need.NativeProgram)]
    [InlineData("KAFKA_LISTENERS=PLAINTEXT://:29092")]
    [InlineData("KAFKA_LISTENERS=CONTROLLER://:29093 KAFKA_PROCESS_ROLES=controller")]
    public void Health_check_follows_the_node_on_any_listener(string variables)
    {
        var line = File.ReadLines(Checkout.At("packaging/Dockerfile"))
            .Single(each => each.StartsWith("HEALTHCHECK", StringComparison.Ordinal));
        string[] check = [.. JsonNode.Parse(line[line.IndexOf('[')..])!.AsArray().GetValues<string>()];
        using var container = Container.Start([], "sh", "-c", $"{variables} {EntryPoint} & echo $! >/tmp/pid; wait; echo ended; sleep inf");
        container.WaitFor("Kafka Server started");
        container.Run(default, check).Succeeded();
        container.RunScript("kill $(cat /tmp/pid)");
        container.WaitFor("ended\n");
        Assert.Equal(1, container.Run(default, check).ExitCode);
    }

    private static void AssertRoundTrip(Container container, string address)
    {
        container.RunClient(Encoding.ASCII.GetBytes("hello\n"), "kcat", "-b", address, "-P", "-t", "greetings").Succeeded();
        Assert.StartsWith(
            "hello\n",
            container.RunClient(default, "kcat", "-b", address, "-C", "-t", "greetings", "-e", "-q").Succeeded().Text
        );
    }
}
