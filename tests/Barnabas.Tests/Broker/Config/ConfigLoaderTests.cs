using Barnabas.Broker.Config;
using Barnabas.Broker.Config.Loading;
using Barnabas.Shared;

namespace Barnabas.Tests.Broker.Config;

public sealed class ConfigLoaderTests : IDisposable
{
    private readonly TempFolder _folder = new();

    public void Dispose() => _folder.Dispose();

    [Theory]
    [InlineData("admin", null, "SASL_PLAINTEXT://127.0.0.1:9092")]
    [InlineData("admin", "node.pem", "SASL_SSL://127.0.0.1:9092")]
    [InlineData(null, "node.pem", "SSL://127.0.0.1:9092,CONTROLLER://127.0.0.1:9093")]
    public void Flags_enable_SASL_and_TLS(string? user, string? tls, string listeners)
    {
        var config = ConfigLoader.Load(new ConfigInputs { User = user, Tls = tls });
        Assert.Equal((listeners, tls), (config.Text("listeners"), config.Text("ssl.keystore.location")));
        Assert.Equal((user is not null, user is null ? "" : $"User:{user}"), (config.Authorization.IsEnabled, config.Text("super.users")));
        Assert.False(
            ConfigLoader
                .Load(
                    new ConfigInputs
                    {
                        User = user,
                        Tls = tls,
                        Flags = [new("authorizer.class.name", "")],
                    }
                )
                .Authorization.IsEnabled
        );
    }

    [Fact]
    public void Default_is_a_single_node_on_loopback()
    {
        var config = ConfigLoader.Load(new ConfigInputs());
        Assert.Equal(1, config.NodeId);
        Assert.Equal(["PLAINTEXT 127.0.0.1:9092", "CONTROLLER 127.0.0.1:9093"], config.Listeners.Select(l => $"{l.Name} {l.Bind}"));
        Assert.Equal([Path.GetFullPath("data")], config.LogDirs);
        Assert.Equal(config.LogDirs[0], config.MetadataLogDir);
        Assert.Equal(0, config.Groups.Coordinator.InitialRebalanceDelayMs);
        Assert.False(config.AllowPublic);
    }

    [Fact]
    public void Stock_single_node_file_loads_unchanged()
    {
        var config = Load(
            """
            process.roles=broker,controller
            node.id=1
            controller.quorum.bootstrap.servers=localhost:9093
            listeners=PLAINTEXT://:9092,CONTROLLER://:9093
            inter.broker.listener.name=PLAINTEXT
            advertised.listeners=PLAINTEXT://localhost:9092,CONTROLLER://localhost:9093
            controller.listener.names=CONTROLLER
            listener.security.protocol.map=CONTROLLER:PLAINTEXT,PLAINTEXT:PLAINTEXT,SSL:SSL,SASL_PLAINTEXT:SASL_PLAINTEXT,SASL_SSL:SASL_SSL
            num.network.threads=3
            num.io.threads=8
            socket.send.buffer.bytes=102400
            socket.receive.buffer.bytes=102400
            socket.request.max.bytes=104857600
            log.dirs=/tmp/kraft-combined-logs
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
        var client = config.Listeners[0];
        Assert.Equal("127.0.0.1:9092", client.Bind.ToString());
        Assert.True(client.IsRestrictedToLoopback);
        Assert.Equal("localhost:9092", client.Advertised.ToString());
        Assert.True(config.Listeners[1].IsController);
        Assert.Equal(3000, config.Groups.Coordinator.InitialRebalanceDelayMs);
    }

    [Fact]
    public void Precedence_is_flags_then_environment_then_file_then_defaults()
    {
        var file = Write("num.partitions=2\nlog.retention.ms=20\nmessage.max.bytes=200");
        var config = ConfigLoader.Load(
            new ConfigInputs
            {
                File = file,
                Environment = Pairs("KAFKA_LOG_RETENTION_MS=30", "KAFKA_MESSAGE_MAX_BYTES=300", "PATH=x", "KAFKA_HEAP_OPTS=-Xmx1G"),
                Flags = Pairs("message.max.bytes=400"),
            }
        );
        var topics = config.TopicDefaults.Log;
        Assert.Equal((2, 30, 400), (config.Logs.Partitions, topics.RetentionMs, topics.MaxMessageBytes));
        Assert.Equal(8, config.Int("num.io.threads"));
        Assert.Equal("environment variable KAFKA_LOG_RETENTION_MS", config.Static["log.retention.ms"].Origin);
        Assert.Equal($"{file}, line 1", config.Static["num.partitions"].Origin);
    }

    [Theory]
    [InlineData("# x\n\nnum.io.threads=0", "line 3: Invalid value 0 for configuration num.io.threads: Use 1 or more")]
    [InlineData("process.roles=broker", "line 1: process.roles is 'broker'")]
    [InlineData(
        "process.roles=controller\nlisteners=PLAINTEXT://127.0.0.1:1,CONTROLLER://127.0.0.1:2",
        "line 2: listener PLAINTEXT is a client listener"
    )]
    [InlineData(
        "process.roles=controller",
        "the defaults: listener PLAINTEXT is a client listener, but this node is a dedicated controller"
    )]
    [InlineData("broker.id=-1", "line 1: node.id is -1; set it to 0 or more")]
    [InlineData("cordoned.log.dirs=/elsewhere", "line 1: Cannot cordon /elsewhere: not a log directory")]
    [InlineData("process.roles=brokr", "process.roles does not accept 'brokr'. Choose from broker, controller")]
    [InlineData(
        "controller.quorum.voters=2@a:1,3@b:1",
        "line 1: this node is a controller, but controller.quorum.voters does not include it"
    )]
    [InlineData("controller.quorum.voters=1@a:1,b:1", "line 1: controller.quorum.voters: 'b:1' is not id@host:port")]
    [InlineData("listeners=PLAINTEXT", "line 1: listeners: 'PLAINTEXT' is not NAME://host:port")]
    [InlineData("listeners=PLAINTEXT://127.0.0.1:1,PLAINTEXT://127.0.0.1:2", "contains PLAINTEXT twice")]
    [InlineData("listeners=PLAINTEXT://127.0.0.1:1,CONTROLLER://127.0.0.1:1", "have the same address")]
    [InlineData("listeners=CONTROLLER://127.0.0.1:1", "has no client listener")]
    [InlineData("listeners=FOO://127.0.0.1:1", "listener FOO has no security protocol")]
    [InlineData(
        "listeners=PLAINTEXT://127.0.0.1:1\nssl.client.auth=required",
        "ssl.client.auth is required, but no listener uses the protocol SSL"
    )]
    [InlineData("listener.name.plaintext.ssl.client.auth=requested", "no TLS listener with that name")]
    [InlineData("listeners=SSL://0.0.0.0:1\nssl.client.auth=requested", "would be reachable from other hosts without authentication")]
    [InlineData(
        "listeners=PLAINTEXT://0.0.0.0:1",
        "would be reachable from other hosts without authentication; use a loopback address, "
            + "SASL_SSL, SSL with ssl.client.auth=required, or --insecure-allow-public (barnabas.insecure.allow.public=true)"
    )]
    [InlineData("advertised.listeners=PLAINTEXT://0.0.0.0:1", "clients cannot connect to")]
    [InlineData("advertised.listeners=OTHER://a:1", "advertised.listeners refers to OTHER")]
    [InlineData("inter.broker.listener.name=OTHER", "inter.broker.listener.name refers to OTHER")]
    [ConfigKey("process.roles")]
    [ConfigKey("controller.quorum.voters")]
    public void Error_includes_its_location(string text, string problem) =>
        Assert.Contains(problem, Assert.Throws<StartupException>(() => Load(text)).Message);

    [Fact]
    public void All_errors_are_reported_together()
    {
        var message = Assert.Throws<StartupException>(() => Load("num.io.threads=0\nnum.partitions=x\nnode.id=1")).Message;
        Assert.Equal(2, message.Split('\n').Length);
    }

    [Fact]
    public void Invalid_flag_is_reported() =>
        Assert.StartsWith(
            "--config: Invalid value x",
            Assert.Throws<StartupException>(() => BrokerConfig.FromSettings(Pairs("num.partitions=x"))).Message
        );

    [Fact]
    public void Overridden_values_are_not_validated()
    {
        var file = Write("num.partitions=x\nlog.dirs=/a,");
        var config = ConfigLoader.Load(
            new ConfigInputs
            {
                File = file,
                Environment = Pairs("KAFKA_NUM_PARTITIONS=2"),
                Data = _folder.Path,
            }
        );
        Assert.Equal(2, config.Logs.Partitions);
    }

    [Fact]
    public void Listener_and_plugin_keys_are_recognized_by_prefix()
    {
        var config = Load(
            """
            listener.name.client.ssl.keystore.location=/a
            listener.name.client.scram-sha-256.sasl.login.class=b
            rlmm.config.x=1
            """
        );
        Assert.Equal("/a", config.Static["listener.name.client.ssl.keystore.location"].Value);
        Assert.False(ConfigLoader.IsKnown("listener.name.client.no.such.key"));
    }

    [Theory]
    [InlineData("127.0.0.1:20100", "127.0.0.1:20100", "127.0.0.1:20101")]
    [InlineData("20100", "127.0.0.1:20100", "127.0.0.1:20101")]
    [InlineData(" :20100 ", "127.0.0.1:20100", "127.0.0.1:20101")]
    [InlineData("localhost:0", "127.0.0.1:0", "127.0.0.1:0")]
    [InlineData("[::1]:5", "[::1]:5", "127.0.0.1:6")]
    public void Listen_sets_both_endpoints(string listen, string client, string controller)
    {
        var config = ConfigLoader.Load(new ConfigInputs { Listen = listen });
        Assert.Equal([client, controller], config.Listeners.Select(listener => listener.Bind.ToString()));
    }

    [Theory]
    [InlineData("70000")]
    [InlineData("a:b")]
    [InlineData("127.0.0.1:70000")]
    [InlineData("::1:9092")]
    public void Listen_needs_a_host_and_a_port(string listen) =>
        Assert.Contains("expected HOST:PORT", LoadError(new ConfigInputs { Listen = listen }).Message);

    [Theory]
    [InlineData("advertised.listeners=PLAINTEXT://kafka.example:19092", "PLAINTEXT", "kafka.example:19092")]
    [InlineData(
        "advertised.listeners=OUT://kafka.example:19092\nlistener.security.protocol.map=OUT:PLAINTEXT",
        "OUT",
        "kafka.example:19092"
    )]
    [InlineData("advertised.listeners=PLAINTEXT://a.example:1,C://a.example:2\ncontroller.listener.names=C", "PLAINTEXT", "a.example:1")]
    [InlineData("inter.broker.listener.name=IN\nlistener.security.protocol.map=IN:PLAINTEXT", "IN", "127.0.0.1:20100")]
    [ConfigKey("inter.broker.listener.name")]
    public void Listen_keeps_the_advertised_listeners(string file, string name, string advertised)
    {
        var config = ConfigLoader.Load(new ConfigInputs { File = Write(file), Listen = "127.0.0.1:20100" });
        Assert.Equal(
            (name, "127.0.0.1:20100", advertised),
            (config.Listeners[0].Name, config.Listeners[0].Bind.ToString(), config.Listeners[0].Advertised.ToString())
        );
        Assert.True(config.Listeners[1].IsController);
    }

    [Fact]
    public void Listen_warns_if_another_local_port_is_advertised()
    {
        var inputs = new ConfigInputs { File = Write("advertised.listeners=PLAINTEXT://localhost:9092"), Listen = "9095" };
        Assert.Contains("tells clients to connect to localhost:9092", Assert.Single(Warnings(inputs)));
    }

    [Fact]
    public void Listen_is_rejected_with_multiple_advertised_listeners() =>
        Assert.Contains(
            "has 2; set listeners instead of --listen",
            LoadError(new ConfigInputs { File = Write("advertised.listeners=A://a:1,B://a:2"), Listen = "9095" }).Message
        );

    [Fact]
    [ConfigKey("barnabas.insecure.allow.public")]
    public void Public_listeners_need_permission()
    {
        Assert.Throws<StartupException>(() => ConfigLoader.Load(new ConfigInputs { Listen = "0.0.0.0:9092" }));
        var config = ConfigLoader.Load(new ConfigInputs { Listen = "0.0.0.0:9092", AllowPublic = true });
        Assert.Equal("0.0.0.0:9092", config.Listeners[0].Bind.ToString());
        Assert.Equal(System.Net.Dns.GetHostName(), config.Listeners[0].Advertised.Host);
        var open = Load("listeners=PLAINTEXT://:9092\nbarnabas.insecure.allow.public=true");
        Assert.Equal("0.0.0.0:9092", open.Listeners[0].Bind.ToString());
        Assert.False(open.Listeners[0].IsRestrictedToLoopback);
    }

    [Fact]
    public void Data_flag_overrides_log_dirs()
    {
        var config = ConfigLoader.Load(new ConfigInputs { File = Write("log.dirs=/a,/b"), Data = _folder.At("d") });
        Assert.Equal([_folder.At("d")], config.LogDirs);
    }

    [Fact]
    [ConfigKey("log.dir")]
    public void Log_dir_applies_if_log_dirs_is_not_set()
    {
        Assert.Equal(["/a"], Load("log.dir=/a").LogDirs);
        Assert.Equal(["/b"], Load("log.dir=/a\nlog.dirs=/b").LogDirs);
    }

    [Theory]
    [InlineData("log.dirs=\"/a\"", "log.dirs: \"/a\": the quotation marks would be part of the name")]
    [InlineData("log.dirs=/a,'/b'", "log.dirs: '/b': the quotation marks")]
    [InlineData("log.dirs=~/data", "log.dirs: ~/data: shell expansion is not performed here; write the full path")]
    [InlineData("metadata.log.dir=$HOME/data", "metadata.log.dir: $HOME/data: shell expansion")]
    [InlineData("log.dir=%APPDATA%/kafka", "log.dir: %APPDATA%/kafka: shell expansion")]
    [InlineData("log.dirs=C:\\data\\kafka", "log.dirs: C:datakafka: a properties file drops single backslashes; write C:/data")]
    public void Directory_with_quotes_or_shell_syntax_is_rejected(string text, string problem) =>
        Assert.StartsWith(
            $"{_folder.At("server.properties")}, line 1: {problem}",
            Assert.Throws<StartupException>(() => Load(text)).Message
        );

    [Fact]
    public void Missing_file_is_reported() =>
        Assert.Contains("does not exist", LoadError(new ConfigInputs { File = "no-such.properties" }).Message);

    [Fact]
    [ConfigKey("broker.id")]
    public void Broker_id_and_node_id_are_synonyms()
    {
        Assert.Equal(7, Load("broker.id=7").NodeId);
        Assert.Equal("7", Load("node.id=7").Text("broker.id"));
    }

    [Theory]
    [InlineData("node.id", "1 ")]
    [InlineData("compression.type", "gzip\t")]
    [InlineData("log.message.timestamp.type", " CreateTime \n")]
    [InlineData("inter.broker.listener.name", "PLAINTEXT\r\n")]
    [InlineData("broker.rack", " r1\n")]
    [InlineData("log.cleanup.policy", "delete , compact \n")]
    [InlineData("log.flush.interval.ms", " 5 ")]
    [InlineData("log.cleaner.io.buffer.load.factor", " 0.5 ")]
    [InlineData("auto.create.topics.enable", "True ")]
    [InlineData("ssl.key.password", " x ")]
    public void Whitespace_around_a_static_value_is_ignored(string key, string value)
    {
        var inputs = new ConfigInputs { Environment = [new("KAFKA_" + key.ToUpperInvariant().Replace('.', '_'), value)] };
        Assert.Equal(value.Trim(), ConfigLoader.Load(inputs).Text(key));
        Assert.Equal(value.Trim(), BrokerConfig.FromSettings(KeyValuePair.Create($" {key} ", value)).Text(key));
    }

    [Fact]
    public void Whitespace_around_a_dynamic_value_is_ignored()
    {
        var config = BrokerConfig
            .FromSettings()
            .WithDynamic([new("compression.type", "gzip ")], [new("log.cleaner.min.cleanable.ratio", " 0.4\n")]);
        Assert.Equal(("gzip", "0.4"), (config.Text("compression.type"), config.Text("log.cleaner.min.cleanable.ratio")));
        Assert.Equal("lz4", config.GetTopicConfig([new("compression.type", "\tlz4 ")]).CompressionType);
    }

    private static List<string> Warnings(ConfigInputs inputs)
    {
        var warnings = new List<string>();
        ConfigLoader.Load(inputs, warnings.Add);
        return warnings;
    }

    private static StartupException LoadError(ConfigInputs inputs) => Assert.Throws<StartupException>(() => ConfigLoader.Load(inputs));

    private static IEnumerable<KeyValuePair<string, string>> Pairs(params string[] pairs) =>
        pairs.Select(pair => pair.Split('=', 2)).Select(parts => new KeyValuePair<string, string>(parts[0], parts[1]));

    private string Write(string text)
    {
        var file = _folder.At("server.properties");
        File.WriteAllText(file, text);
        return file;
    }

    private BrokerConfig Load(string text) => ConfigLoader.Load(new ConfigInputs { File = Write(text) });
}
