using Barnabas.Broker;
using Barnabas.Client;
using Barnabas.Client.Administering;
using Barnabas.Operations.Mirroring;
using Barnabas.Shared;
using Barnabas.Tests.App.Commands;
using static Barnabas.Tests.Broker.Mirroring.MirrorSite;

namespace Barnabas.Tests.Broker.Mirroring;

/// <summary>Tests the permissions of mirrors with a broker whose second listener requires TLS and SASL.</summary>
[Trait("Category", "Slow")]
public sealed class MirrorSecurityTests : IAsyncLifetime
{
    private const string Principal = "User:mirror",
        Password = "secret";
    private const string Authorizer =
        "authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer super.users=User:ANONYMOUS";

    private readonly TempFolder _folder = new();
    private readonly TestCertificateAuthority _authority = new();
    private readonly int _port = Ports.Take();
    private EmbeddedBroker _secured = null!;
    private Admin _admin = null!;

    public async ValueTask InitializeAsync()
    {
        await File.WriteAllTextAsync(_folder.At("node.pem"), _authority.IssueKeystore());
        await File.WriteAllTextAsync(_folder.At("ca.pem"), _authority.Pem);
        var listeners = $"PLAINTEXT://127.0.0.1:0,SASL_SSL://127.0.0.1:{_port}";
        var config = Parse(
            $"{Authorizer} listeners={listeners},CONTROLLER://127.0.0.1:0 advertised.listeners={listeners} "
                + "sasl.enabled.mechanisms=SCRAM-SHA-256 ssl.keystore.type=PEM connection.failed.authentication.delay.ms=0 "
                + "offsets.topic.num.partitions=1"
        );
        config["ssl.keystore.location"] = _folder.At("node.pem");
        _secured = await EmbeddedBroker.StartAsync(new EmbeddedBrokerOptions { Config = config! });
        _admin = new Admin(new AdminOptions { BootstrapServers = _secured.BootstrapServers });
        await _admin.Users.SetPasswordAsync("mirror", Password);
        await _admin.Topics.CreateAsync(new NewTopic(Topic));
    }

    public async ValueTask DisposeAsync()
    {
        await _admin.DisposeAsync();
        await _secured.DisposeAsync();
        _folder.Dispose();
    }

    [Fact]
    public async Task Read_only_principal_mirrors_records_offsets_and_ACLs_and_each_missing_permission_is_named()
    {
        await using var producer = new Producer<string?, string>(new ProducerOptions { BootstrapServers = _secured.BootstrapServers });
        await producer.SendAsync(new ProduceRecord<string?, string>(Topic, "k", "v"));
        await _admin.Groups.SetOffsetsAsync("g", new Dictionary<TopicPartition, GroupOffset> { [new(Topic, 0)] = new(1) });
        Acl[] others =
        [
            new(AclResource.Topic, Topic, "User:app", AclOperation.Write) { IsDenial = true },
            new(AclResource.Topic, "unrelated", "User:app", AclOperation.Write),
        ];
        await _admin.Acls.AddAsync([Allow(AclResource.Topic, Topic, AclOperation.Describe), .. others]);
        await using var west = await StartAsync(Authorizer);
        var mirrors = new MirrorAdmin(west.Admin);
        var keys = Parse(
            $"bootstrap.servers=127.0.0.1:{_port} topics=.* sync.interval.ms=50 acls=true security.protocol=SASL_SSL "
                + "sasl.mechanism=SCRAM-SHA-256"
        );
        keys["sasl.jaas.config"] = CreateJaas("wrong");
        await mirrors.SetAsync(Mirror, keys, default);

        await AwaitTextAsync("TLS to");
        await mirrors.SetAsync(Mirror, "ssl.truststore.certificates", _authority.Pem, default);
        await AwaitTextAsync("authentication to");
        await mirrors.SetAsync(Mirror, "sasl.jaas.config", CreateJaas(Password), default);
        await AwaitTextAsync("needs the DescribeConfigs permission");
        await _admin.Acls.AddAsync([Allow(AclResource.Topic, Topic, AclOperation.DescribeConfigs)]);
        await AwaitTextAsync("needs the Read permission");
        await AwaitTextAsync("needs the Describe permission on the source cluster");
        await _admin.Acls.AddAsync([
            Allow(AclResource.Topic, Topic, AclOperation.Read),
            Allow(AclResource.Group, "*", AclOperation.Describe),
            Allow(AclResource.Cluster, Acl.ClusterName, AclOperation.Describe),
        ]);
        await west.AwaitOffsetAsync("g", new GroupOffset(1));
        await west.AwaitSynchronizationAsync();
        await OperatedCluster.UntilAsync(async () => (await west.Admin.Acls.ListAsync()).Count == 5);
        Assert.Equal([others[0]], (await west.Admin.Acls.ListAsync()).Where(acl => acl.Principal != Principal));
        await west.Admin.Acls.AddAsync([others[0] with { Principal = "User:local" }]);
        await AwaitTextAsync("the source does not have this ACL: deny User:local Write");
        Assert.Null((await mirrors.FindAsync(Mirror, default)).Keys["sasl.jaas.config"]);

        Task AwaitTextAsync(string text) =>
            west.AwaitStatusAsync(status => $"{status.Error} {string.Concat(status.GetLines())}".Contains(text, StringComparison.Ordinal));
    }

    [Fact]
    public async Task Mirror_keys_of_a_topic_need_a_permission_on_the_cluster()
    {
        await _admin.Acls.AddAsync([Allow(AclResource.Topic, "*", AclOperation.All)]);
        await new MirrorAdmin(_admin).SetAsync(Mirror, Parse($"bootstrap.servers=127.0.0.1:{_port} topics=none paused=true"), default);
        await using var owner = new Admin(
            new AdminOptions
            {
                BootstrapServers = $"127.0.0.1:{_port}",
                Security =
                {
                    UseTls = true,
                    CaFile = _folder.At("ca.pem"),
                    Sasl = SaslMechanism.ScramSha256,
                    Username = "mirror",
                    Password = Password,
                },
            }
        );
        var topicId = (await _admin.Topics.DescribeAsync(Topic)).Id;
        var keys = $"barnabas.mirror.name=dr barnabas.mirror.source=east/{topicId} barnabas.mirror.state=";
        await owner.Configs.SetAsync(ConfigResource.Topic(Topic), Parse("retention.ms=1000000"));

        Func<Task>[] changes =
        [
            () => owner.Configs.SetAsync(ConfigResource.Topic(Topic), Parse($"{keys}paused")),
            () => owner.Topics.CreateAsync(new NewTopic("other") { Configs = Parse($"{keys}mirroring")! }),
        ];
        foreach (var change in changes)
        {
            Assert.Contains("AlterConfigs permission on the cluster", (await Assert.ThrowsAsync<AdminException>(change)).Message);
        }
    }

    [Fact]
    public async Task Mirror_reads_only_the_secrets_that_the_brokers_allow()
    {
        const string Class = "class=org.apache.kafka.common.config.provider.";
        await File.WriteAllTextAsync(_folder.At("jaas"), CreateJaas(Password));
        await using var west = await StartAsync(
            $"config.providers=env,any,few config.providers.env.{Class}EnvVarConfigProvider "
                + $"config.providers.any.{Class}DirectoryConfigProvider config.providers.few.{Class}DirectoryConfigProvider "
                + $"config.providers.few.param.allowed.paths={_folder.At("allowed")}"
        );
        (string Settings, string Error)[] attempts =
        [
            ("sasl.mechanism=PLAIN sasl.jaas.config=${env:PATH}", "set config.providers.env.param.allowlist.pattern"),
            ($"sasl.jaas.config=${{any:{_folder.Path}:jaas}}", "set config.providers.any.param.allowed.paths"),
            ($"sasl.jaas.config=${{few:{_folder.Path}:jaas}}", "allowed.paths does not allow it"),
            (
                $"sasl.jaas.config sasl.mechanism=OAUTHBEARER sasl.oauthbearer.token.endpoint.url=file://{_folder.At("jaas")}",
                "must be a URL"
            ),
        ];
        foreach (var (settings, error) in attempts)
        {
            await west.SetMirrorAsync($"bootstrap.servers=127.0.0.1:{_port} topics=t security.protocol=SASL_SSL {settings}");
            await west.AwaitStatusAsync(status => status.Error?.Contains(error, StringComparison.Ordinal) == true);
        }

        var rejected = await Assert.ThrowsAsync<AdminException>(() => west.SetMirrorAsync("ssl.cipher.suites=${env:PATH}"));
        Assert.Contains("cannot have a placeholder", rejected.Message);
    }

    private static Acl Allow(AclResource resource, string name, AclOperation operation) => new(resource, name, Principal, operation);

    private static string CreateJaas(string password) =>
        $"org.apache.kafka.common.security.scram.ScramLoginModule required username=\"mirror\" password=\"{password}\";";
}
