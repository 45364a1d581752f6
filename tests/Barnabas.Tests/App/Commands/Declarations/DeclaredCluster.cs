using Barnabas.Broker.Config.Loading;
using Barnabas.Broker.Node;
using Barnabas.Client;
using Barnabas.Shared;

namespace Barnabas.Tests.App.Commands.Declarations;

/// <summary>A node with an authorizer, a listener for the anonymous super user, and one with SCRAM. Owned by one test.</summary>
internal sealed class DeclaredCluster : IAsyncDisposable
{
    private static readonly string[] Settings =
    [
        "listener.security.protocol.map=PLAINTEXT:PLAINTEXT,SASL_PLAINTEXT:SASL_PLAINTEXT,CONTROLLER:PLAINTEXT",
        "sasl.enabled.mechanisms=SCRAM-SHA-512,SCRAM-SHA-256",
        "authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer",
        "super.users=User:ANONYMOUS;User:root",
        "connection.failed.authentication.delay.ms=0",
        "offsets.topic.num.partitions=1",
    ];

    private BrokerNode? _node;
    private KafkaServerProcess? _kafka;
    private string _secureAddress = "";

    public TempFolder Folder { get; } = new();

    public string Address { get; private set; } = "";

    public Admin Admin { get; private set; } = null!;

    /// <summary>The credentials of commands, or null for the anonymous super user.</summary>
    public (string Name, string Password, int Bits)? User { get; set; }

    /// <summary>The client's settings if the second listener has mTLS instead of SCRAM.</summary>
    public string? Tls { get; set; }

    public static async Task<DeclaredCluster> StartAsync(params string[] settings)
    {
        var cluster = new DeclaredCluster();
        string[] all =
        [
            .. Settings,
            "listeners=PLAINTEXT://127.0.0.1:0,SASL_PLAINTEXT://127.0.0.1:0,CONTROLLER://127.0.0.1:0",
            .. settings,
        ];
        var flags = all.Select(each => each.Split('=', 2)).Select(pair => KeyValuePair.Create(pair[0], pair[1]));
        var config = ConfigLoader.Load(new ConfigInputs { Data = cluster.Folder.At("data"), Flags = [.. flags] });
        cluster._node = await BrokerNode.StartAsync(new BrokerNodeOptions { Config = config });
        return cluster.Connect($"{cluster._node.ClientAddresses[0]}", $"{cluster._node.ClientAddresses[1]}");
    }

    public static DeclaredCluster StartKafka()
    {
        var cluster = new DeclaredCluster();
        var (port, sasl, controller) = (Ports.Take(), Ports.Take(), Ports.Take());
        var listeners = $"listeners=PLAINTEXT://127.0.0.1:{port},SASL_PLAINTEXT://127.0.0.1:{sasl},CONTROLLER://127.0.0.1:{controller}";
        const string jaas = "sasl.jaas.config=org.apache.kafka.common.security.scram.ScramLoginModule required;";
        var properties = KafkaServerProcess.WriteProperties(
            cluster.Folder.Path,
            port,
            controller,
            [
                .. Settings,
                listeners,
                $"advertised.{listeners}",
                $"listener.name.sasl_plaintext.scram-sha-512.{jaas}",
                $"listener.name.sasl_plaintext.scram-sha-256.{jaas}",
            ]
        );
        KafkaServerProcess.Run("storage", "format", "--standalone", "--cluster-id", "1P25tydhShOuY3Xde4NhoQ", "--config", properties);
        cluster._kafka = KafkaServerProcess.Start(properties, port);
        return cluster.Connect($"127.0.0.1:{port}", $"127.0.0.1:{sasl}");
    }

    public string Save(string name, string text)
    {
        File.WriteAllText(Folder.At(name), text);
        return Folder.At(name);
    }

    /// <summary>Runs a command. The line is split at spaces.</summary>
    public Task<ShellResult> RunAsync(string line)
    {
        var settings =
            User is var (name, password, bits)
                ? $"bootstrap.servers={_secureAddress}\nsecurity.protocol=SASL_PLAINTEXT\nsasl.mechanism=SCRAM-SHA-{bits}\n"
                    + $"sasl.username={name}\nsasl.password={password}"
            : Tls is not null ? $"bootstrap.servers={_secureAddress}\nsecurity.protocol=SSL\n{Tls}"
            : $"bootstrap.servers={Address}";
        return InProcessCommands.RunAsync([
            .. line.Split(' ', StringSplitOptions.RemoveEmptyEntries),
            "--command-config",
            Save("client.properties", settings),
        ]);
    }

    public Task<ShellResult> ApplyAsync(string yaml, string options = "") => RunAsync($"apply {Save("cluster.yaml", yaml)} {options}");

    /// <summary>Returns the rows of a plan, with single spaces.</summary>
    public async Task<string[]> PlanAsync(string yaml, string options = "") =>
        [
            .. (await ApplyAsync(yaml, options))
                .Lines.Skip(1)
                .Select(row => string.Join(' ', row.Split(' ', StringSplitOptions.RemoveEmptyEntries))),
        ];

    /// <summary>Executes a file, waits until its plan is empty, and returns the executed rows.</summary>
    public async Task<string[]> ExecuteAsync(string yaml, string options = "")
    {
        var rows = await PlanAsync(yaml, $"{options} --execute");
        await Polling.Until(async () => (await PlanAsync(yaml, options)).Length == 0);
        return rows;
    }

    /// <summary>Exports the cluster as the super user.</summary>
    public async Task<string> ExportAsync() => string.Join('\n', (await InProcessCommands.RunAsync(["export", "-b", Address])).Lines);

    /// <summary>Asserts that executing a file fails with a message, and changes nothing.</summary>
    public async Task AssertRejectedAsync(string yaml, string message, string options = "")
    {
        var before = await ExportAsync();
        var result = await ApplyAsync(yaml, $"{options} --execute");
        Assert.True(result.Code == 1 && result.Errors.Contains(message), $"Expected '{message}', but got: {result.Errors}");
        Assert.Equal(before, await ExportAsync());
    }

    public async ValueTask DisposeAsync()
    {
        await Admin.DisposeAsync();
        await (_node?.DisposeAsync() ?? default);
        _kafka?.Dispose();
        Folder.Dispose();
    }

    private DeclaredCluster Connect(string address, string secureAddress)
    {
        (Address, _secureAddress, Admin) = (address, secureAddress, new(new AdminOptions { BootstrapServers = address }));
        Save("password", "first\n");
        return this;
    }
}
