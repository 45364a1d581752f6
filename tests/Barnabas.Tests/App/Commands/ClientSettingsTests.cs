using System.Collections;
using System.Net;
using System.Net.Sockets;
using System.Reflection;
using System.Text;
using Barnabas.App.ClientConfig;
using Barnabas.Broker;
using Barnabas.Client;
using Barnabas.Client.Administering;
using Barnabas.Shared;

namespace Barnabas.Tests.App.Commands;

/// <summary>Tests which cluster a command connects to, and how it applies client settings.</summary>
[Collection(CommandsCollection.Name)]
public sealed class ClientSettingsTests(CommandShell shell)
{
    [PeerFact(Need.Linux)]
    [Trait("Category", "Slow")]
    public async Task Flags_override_the_file_and_the_file_overrides_the_environment()
    {
        await using var other = await EmbeddedBroker.StartAsync();
        await using var admin = new Admin(new AdminOptions { BootstrapServers = other.BootstrapServers });
        var topic = await shell.CreateTopicAsync();
        await admin.Topics.CreateAsync(new NewTopic(topic));
        var result = await shell.RunAsync(
            $"""
            echo bootstrap.servers={other.BootstrapServers} | barnabas topic delete {topic} --command-config /dev/stdin
            barnabas topic delete {topic} --execute -X bootstrap.servers={other.BootstrapServers} \
                --command-config {shell.Save($"bootstrap.servers={shell.ClosedAddress}")}
            export KAFKA_BOOTSTRAP_SERVERS=$CLOSED
            barnabas health --command-config {shell.Save($"bootstrap.servers={other.BootstrapServers}")}
            barnabas cluster can-stop 1 -X bootstrap.servers={other.BootstrapServers} || test $? = 1
            """
        );
        Assert.True(result.Code == 0, result.Errors);
        Assert.Contains($"at {other.BootstrapServers} (from /dev/stdin, line 1)", result.Errors);
        Assert.Contains($"Cluster {(await admin.Cluster.DescribeAsync()).Id} at {other.BootstrapServers} (from -X", result.Errors);
        Assert.Empty(await admin.Topics.ListAsync());
        await shell.SucceedAsync($"topic describe {topic}");
    }

    [Theory]
    [InlineData("", null, "is not a list of brokers")]
    [InlineData(null, "bootstrap.server=a:1", "line 1: the key bootstrap.server is unknown")]
    [InlineData(null, "\"bootstrap.servers=a:1\"", "line 1: the key \"bootstrap.servers is unknown")]
    [InlineData(null, "#\nbootstrap.servers=\"a:1\"", "line 2: '\"a:1\"' is not a list of brokers")]
    public void Invalid_address_never_falls_back_to_another_cluster(string? flag, string? file, string error) =>
        Assert.Contains(
            error,
            Assert.Throws<ArgumentException>(() => new ClientSettings(flag, file is null ? null : shell.Save(file), [], default)).Message
        );

    [Fact]
    public void Properties_file_gives_the_same_settings_however_it_was_saved()
    {
        const string Text =
            "client.id=wrong\nrequest.timeout.ms=x\nbootstrap.servers = a:1 \nclient.id=käse\t\nrequest.timeout.ms: 7 \nacks=1\n";
        foreach (var saved in ProduceInputTests.GetEncodedVariants(Text).Append(Encoding.Latin1.GetBytes(Text)))
        {
            var options = new ClientSettings(null, shell.Save(saved), [], default).Configure(new AdminOptions());
            Assert.Equal(("a:1", "käse", 7), (options.BootstrapServers, options.ClientId, options.RequestTimeoutMs));
        }
    }

    [Fact]
    public void Properties_file_may_use_config_providers()
    {
        var file = shell.Save(
            $$"""
            config.providers=file
            config.providers.file.class=org.apache.kafka.common.config.provider.FileConfigProvider
            client.id=${file:{{shell.Save("id=resolved").Replace('\\', '/')}}:id}
            """
        );
        Assert.Equal("resolved", new ClientSettings("a:1", file, [], default).Configure(new AdminOptions()).ClientId);
    }

    [Theory]
    [InlineData("\nsecurity.protocol=\"SSL\"", "line 2: security.protocol: '\"SSL\"' is not")]
    [InlineData("security.protocol=SSL\nssl.ca.location=C:\\certs\\ca.pem", "line 2: ssl.ca.location: there is no file")]
    [InlineData("ssl.ca.location=C:\\users\\ca.pem", "line 1: \\u needs four")]
    [InlineData("\n\nsecurity.protocl=SSL", "line 3: ")]
    public async Task Invalid_property_is_reported_with_its_line(string text, string error)
    {
        var file = shell.Save(text);
        var result = await shell.CallAsync($"topic list --command-config {file}");
        Assert.Equal(1, result.Code);
        Assert.Contains($"{file}, {error}", result.Errors);
    }

    [Fact]
    [Trait("Category", "Slow")]
    public async Task Slow_TLS_handshake_gets_more_time_and_is_not_reported_as_a_broker_that_is_down()
    {
        using var silent = new Socket(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp);
        silent.Bind(new IPEndPoint(IPAddress.Loopback, 0));
        silent.Listen();
        string[] tls = ["-b", $"{silent.LocalEndPoint}", "-X", "security.protocol=SSL"];
        Assert.Equal(20_000, new ClientSettings(tls[1], null, [tls[3]], default).Configure(new AdminOptions()).ConnectTimeoutMs);
        var health = Task.Run(() => InProcessCommands.Run(["health", .. tls]).Errors);
        var result = await InProcessCommands.RunAsync([
            "topic",
            "list",
            .. tls,
            "-X",
            "socket.connection.setup.timeout.ms=1000",
            "-X",
            "default.api.timeout.ms=4000",
        ]);
        Assert.Contains("the TLS handshake did not finish", result.Errors);
        Assert.Contains("the TLS handshake did not finish", await health);
    }

    /// <summary>For every key and kind of command, either the key is rejected or some value of it changes the client's options.</summary>
    [Theory]
    [InlineData(0)]
    [InlineData(1)]
    [InlineData(2)]
    public void Every_accepted_setting_changes_a_client(int kind)
    {
        var kinds = (ClientKinds)kind;
        string[] values =
        [
            "4321",
            "1",
            "0",
            "true",
            "false",
            "x",
            "earliest",
            "read_uncommitted",
            "consumer",
            "roundrobin",
            "lz4",
            "random",
            "SSL",
            "PLAIN",
        ];
        var table = typeof(AdminOptions).Assembly.GetType("Barnabas.Client.Options.ClientKeyTable")!;
        var keys = ((ClientOptions[])[new AdminOptions(), new ProducerOptions(), new ConsumerOptions()])
            .Select(options => GetFields(options.GetType()).Single(field => field.FieldType == table).GetValue(null)!)
            .SelectMany(known =>
                ((IDictionary)GetFields(table).Single(field => field.Name == "_keys").GetValue(known)!).Keys.Cast<string>()
            )
            .Append("no.such.key")
            .Distinct()
            .ToList();
        Assert.True(keys.Count > 100);

        // A key that accepts only one value describes the client's fixed behavior, so it does not count as ignored.
        var unchanged = Describe([])!;
        var ignored = keys.Where(key =>
            values.Select(value => Describe([$"{key}={value}"])).OfType<string>().ToList() is [_, _, ..] accepted
            && accepted.TrueForAll(state => state == unchanged)
        );
        Assert.Empty(ignored);

        string? Describe(string[] arguments)
        {
            try
            {
                var settings = ClientSettings.ReadStrictly("a:1", null, arguments, kinds);
                ClientOptions options = kind switch
                {
                    0 => new AdminOptions(),
                    1 => new ProducerOptions(),
                    _ => new ConsumerOptions(),
                };
                return string.Join(
                    '\n',
                    ((object[])[settings.Configure(new AdminOptions()), settings.Configure(options), options.Security])
                        .SelectMany(each => GetFields(each.GetType()).Where(field => !field.IsStatic).Select(field => field.GetValue(each)))
                        .Select(value => value is IEnumerable list ? string.Join(',', list.Cast<object>()) : $"{value}")
                );
            }
            catch (ArgumentException)
            {
                return null;
            }
        }

        static IEnumerable<FieldInfo> GetFields(Type? type) =>
            type is null ? [] : type.GetTypeInfo().DeclaredFields.Concat(GetFields(type.BaseType));
    }

    [Theory]
    [InlineData("topic list -X acks=1", "acks is a producer setting")]
    [InlineData("topic list -X ssl.ca.location=x", "has no effect without TLS")]
    [InlineData("topic list -X bootstrap.servers=a:1", "conflicts with --brokers")]
    [InlineData("consume t -X session.timeout.ms=9000", "has no effect without a group")]
    [InlineData("consume t -g a -X group.id=b", "conflicts with -X group.id=b")]
    [InlineData("consume t --from start -X auto.offset.reset=latest", "conflicts with -X auto.offset.reset")]
    [InlineData("consume t -n -1", "--count -1: expected a whole number from 0")]
    [InlineData("produce t -k a -f %k,%v", "--key cannot be combined with %k")]
    [InlineData("produce t -p -1", "--partition -1: expected")]
    [InlineData("topic create t -r 65537", "--replicas 65537: expected")]
    [InlineData("bench -X group.id=g", "-X group.id has no effect")]
    [InlineData("kafka-console-consumer --topic t --group a --command-property group.id=b", "conflicts with group.id=b")]
    public async Task Setting_without_effect_is_rejected(string line, string error)
    {
        var result = await shell.CallAsync(line);
        Assert.Equal(1, result.Code);
        Assert.Contains(error, result.Errors);
    }
}
