using System.ComponentModel;
using System.Reflection;
using System.Runtime.CompilerServices;
using Barnabas.Broker;
using Barnabas.Broker.Faults;
using Barnabas.Client.Administering;
using Barnabas.Extensions.Hosting;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.Logging.Abstractions;

namespace Barnabas.Client.Tests.Options;

/// <summary>Released names remain usable as hidden aliases of the current ones.</summary>
public sealed class AliasTests
{
    private static readonly Dictionary<Type, string> Properties = new()
    {
        [typeof(ClientOptions)] =
            "ConnectionIdleMsMax=MaxConnectionIdleMs BackoffMsMax=MaxBackoffMs MetadataAgeMsMax=MaxMetadataAgeMs Notice=OnWarning",
        [typeof(ClientSecurity)] =
            "UsesTls=UseTls AuthorityFile=CaFile AuthorityPassword=TruststorePassword ChecksHostName=VerifyHostName "
            + "ChecksCertificate=VerifyCertificate IsToken=IsDelegationToken Token=TokenProvider",
        [typeof(ConsumerOptions)] =
            "PollIntervalMsMax=MaxPollIntervalMs CommitsByItself=EnableAutoCommit ChecksCrcs=CheckCrcs "
            + "CommitIntervalMs=AutoCommitIntervalMs FetchWaitMsMax=MaxFetchWaitMs FetchBytesMin=MinFetchBytes FetchBytesMax=MaxFetchBytes "
            + "PartitionBytesMax=MaxPartitionFetchBytes DisposeMsMax=DisposeTimeoutMs",
        [typeof(ProducerOptions)] =
            "IsIdempotent=EnableIdempotence BlockMsMax=MaxBlockMs DisposeMsMax=DisposeTimeoutMs InFlightMax=MaxInFlight",
        [typeof(HandlingOptions)] =
            "PauseMsMin=MinRetryDelayMs PauseMsMax=MaxRetryDelayMs AttemptsMax=MaxAttempts AttemptMsMax=AttemptTimeoutMs",
        [typeof(AdminFailure)] = "Sentence=BrokerMessage",
        [typeof(NewTopic)] = "Replicas=ReplicationFactor Placement=ReplicaAssignment",
        [typeof(PartitionInfo)] = "InSync=Isr",
        [typeof(FeatureInfo)] = "LevelMin=MinLevel LevelMax=MaxLevel",
        [typeof(ServedApi)] = "Lowest=MinVersion Highest=MaxVersion",
        [typeof(ConfigEntry)] = "IsSecret=IsSensitive",
        [typeof(ReplicaInfo)] = "IsArriving=IsFuture",
        [typeof(TokenInfo)] = "Key=Hmac",
        [typeof(EmbeddedBrokerOptions)] = "OpensController=EnableControllerListener",
        [typeof(RequestFault)] = "CutsResponseAfterBytes=TruncatesResponseAfterBytes",
    };

    private static readonly object[] Samples =
    [
        7,
        (short)7,
        "text",
        new byte[1],
        new[] { 1 },
        new IReadOnlyList<int>[1],
        new Action<string>(_ => { }),
        new Func<string>(() => ""),
    ];

    [Fact]
    public void Property_alias_is_hidden_and_shares_its_value_with_the_current_name()
    {
        foreach (var type in Properties.Keys)
        {
            foreach (var (alias, current) in GetPairs(type))
            {
                Assert.Equal(EditorBrowsableState.Never, alias.GetCustomAttribute<EditorBrowsableAttribute>()?.State);
                Assert.False(alias.IsDefined(typeof(ObsoleteAttribute)) || current.IsDefined(typeof(EditorBrowsableAttribute)));
                foreach (var (written, read) in new[] { (alias, current), (current, alias) })
                {
                    var target = RuntimeHelpers.GetUninitializedObject(type.IsAbstract ? typeof(AdminOptions) : type);
                    var value = CreateOtherValue(written, target);
                    written.SetValue(target, value);
                    Assert.Equal((read.Name, value), (read.Name, read.GetValue(target)));
                }
            }
        }
    }

    [Fact]
    public void Both_names_bind_from_configuration()
    {
        AssertBinds(typeof(ClientOptions), "", (settings, _) => settings.CreateProducerOptions(NullLogger.Instance));
        AssertBinds(typeof(ProducerOptions), "Producer:", (settings, _) => settings.CreateProducerOptions(NullLogger.Instance));
        AssertBinds(typeof(ConsumerOptions), "Consumer:", (settings, _) => settings.CreateConsumerOptions(NullLogger.Instance));
        AssertBinds(typeof(ClientSecurity), "Security:", (settings, _) => settings.CreateConsumerOptions(NullLogger.Instance).Security);
        AssertBinds(typeof(ClientOptions), "", (_, section) => section.Get<AdminOptions>()!);
        AssertBinds(typeof(ProducerOptions), "", (_, section) => section.Get<ProducerOptions>()!);
        AssertBinds(typeof(ConsumerOptions), "", (_, section) => section.Get<ConsumerOptions>()!);
        AssertBinds(typeof(ClientSecurity), "Security:", (_, section) => section.Get<ConsumerOptions>()!.Security);
        AssertBinds(typeof(HandlingOptions), "", (_, section) =>
        {
            var options = new HandlingOptions(new());
            section.Bind(options);
            return options;
        });
    }

    [Theory]
    [InlineData("ReadsCommitted", "false")]
    [InlineData("IsolationLevel", "ReadUncommitted")]
    [InlineData("ISOLATIONLEVEL", "read_uncommitted")]
    public void Isolation_level_binds_in_every_form(string name, string value)
    {
        var options = new HostedClientSettings([new(name, value)]).CreateConsumerOptions(NullLogger.Instance);
        Assert.Equal((ConsumerIsolationLevel.ReadUncommitted, false), (options.IsolationLevel, options.ReadsCommitted));
        Assert.False(options.ToSettings().ReadsCommitted);
    }

    [Fact]
    public void Property_that_is_named_like_a_Kafka_key_has_the_meaning_and_range_of_that_key()
    {
        static ConsumerOptions Bind(string name) => new HostedClientSettings([new(name, "0")]).CreateConsumerOptions(NullLogger.Instance);
        Assert.False(Bind("AutoCommitIntervalMs").EnableAutoCommit);
        Assert.Throws<ArgumentException>(() => Bind("MaxPollIntervalMs"));
    }

    [Fact]
    public void Current_name_overrides_its_alias_in_configuration()
    {
        var settings = new HostedClientSettings([new("MaxInFlight", "2"), new("InFlightMax", "3")]);
        Assert.Equal(2, settings.CreateProducerOptions(NullLogger.Instance).MaxInFlight);
    }

    [Theory]
    [InlineData(typeof(ClientOptions))]
    [InlineData(typeof(ClientSecurity))]
    [InlineData(typeof(ConsumerOptions))]
    [InlineData(typeof(ProducerOptions))]
    [InlineData(typeof(HandlingOptions))]
    [InlineData(typeof(EmbeddedBrokerOptions))]
    public void Current_name_overrides_its_alias_when_options_are_bound(Type type)
    {
        foreach (var (alias, current) in GetPairs(type).Where(pair => !pair.Alias.PropertyType.IsSubclassOf(typeof(Delegate))))
        {
            var options =
                type == typeof(HandlingOptions)
                    ? new HandlingOptions(new())
                    : Activator.CreateInstance(type.IsAbstract ? typeof(AdminOptions) : type)!;
            var (wanted, former) = current.PropertyType == typeof(bool) ? ("True", "False") : ("2", "3");
            new ConfigurationBuilder().AddInMemoryCollection([new(current.Name, wanted), new(alias.Name, former)]).Build().Bind(options);
            Assert.Equal((current.Name, wanted), (current.Name, $"{current.GetValue(options)}"));
        }
    }

    [Fact]
    public void Isolation_level_overrides_its_alias_when_options_are_bound() =>
        Assert.Equal(
            ConsumerIsolationLevel.ReadCommitted,
            new ConfigurationBuilder()
                .AddInMemoryCollection([new("IsolationLevel", "ReadCommitted"), new("ReadsCommitted", "false")])
                .Build()
                .Get<ConsumerOptions>()!
                .IsolationLevel
        );

    [Theory]
    [InlineData("Acks", "Leader")]
    [InlineData("MaxRetries", "0")]
    public void Binder_that_writes_defaults_back_does_not_force_idempotence(string name, string value) =>
        Assert.False(CreateSection(name, value).Get<ProducerOptions>()!.ToSettings().IsIdempotent);

    [Fact]
    public void Error_names_the_current_property()
    {
        var options = new ProducerOptions { IsIdempotent = true, InFlightMax = 6 };
        Assert.Contains("MaxInFlight", Assert.Throws<ArgumentException>(options.ToSettings).Message);
    }

    [Fact]
    public void Records_keep_their_constructors_deconstruction_and_equality()
    {
        var topic = new NewTopic(Name: "orders", Replicas: 3);
        var (_, _, replicas) = topic with { ReplicationFactor = 2 };
        Assert.Equal((3, 2), (topic.ReplicationFactor, replicas));
        Assert.Equal(topic with { Replicas = 5 }, topic with { ReplicationFactor = 5 });
        Assert.True(new PartitionInfo(0, 1, 0, [1, 2], InSync: [2], []) is (_, _, _, _, [2], _){ Isr: [2] });
        Assert.True(new FeatureInfo("f", 2, LevelMin: 1, LevelMax: 3) is (_, _, 1, 3){ MinLevel: 1, MaxLevel: 3 });
        Assert.True(new ServedApi(0, Lowest: 1, Highest: 3) is (_, 1, 3){ MinVersion: 1, MaxVersion: 3 });
        Assert.True(new ConfigEntry("k", null, ConfigSource.File, null, IsSecret: true, false).IsSensitive);
        Assert.True(new ReplicaInfo(default, 0, 0, IsArriving: true).IsFuture);
        Assert.Equal([9], new TokenInfo("id", Key: [9], "", "", [], default, default, default).Hmac);

        var postponed = new PostponeException(rest: TimeSpan.FromSeconds(2));
        Assert.Equal((2, 2), (postponed.Delay.Seconds, postponed.Rest.Seconds));
        Assert.Equal((true, false), (new ProducerOptions().Knows("acks"), new ProducerOptions().Knows("group.id")));
    }

    [Fact]
    [Trait("Category", "Slow")]
    public async Task Method_aliases_reach_the_cluster()
    {
        await using var cluster = await EmbeddedCluster.StartAsync(1);
        Assert.Equal((cluster.GetPort(1), cluster.GetFaults(1)), (cluster.PortOf(1), cluster.FaultsOf(1)));
        Assert.Throws<ArgumentOutOfRangeException>(() => cluster.Cut(1, 2));
        cluster.Mend();

        var (servers, partition, time) = (cluster.BootstrapServers, new TopicPartition("t", 0), DateTimeOffset.UtcNow);
        await using var admin = new Admin(new() { BootstrapServers = servers });
        await using var producer = new Producer<string, string>(new() { BootstrapServers = servers });
        await using var consumer = new Consumer<string, string>(new() { BootstrapServers = servers, GroupId = "g" });
        await admin.Topics.CreateAsync(new NewTopic("t", 1, 1));
        for (var i = 0; i < 5; i++)
        {
            await producer.SendAsync(new ProduceRecord<string, string>("t", "k", "v") { Timestamp = time.AddSeconds(i) });
        }

        await admin.Topics.DeleteRecordsAsync(new Dictionary<TopicPartition, long> { [partition] = 1 });
        await admin.Groups.SetOffsetsAsync("g", new Dictionary<TopicPartition, GroupOffset> { [partition] = new(2) });
        Assert.Equal(1, (await admin.Topics.FindStartsAsync([partition], cancel: default))[partition]);
        Assert.Equal(5, (await admin.Topics.FindEndsAsync([partition], cancel: default))[partition]);
        Assert.Equal(4, (await admin.Topics.FindOffsetsAsync([partition], time.AddSeconds(4), cancel: default))[partition]);
        Assert.Equal(2, (await admin.Groups.FindOffsetsAsync("g", cancel: default))[partition].Offset);
        Assert.Equal(3, Assert.Single(await admin.Groups.FindLagAsync("g", cancel: default)).Lag);
        Assert.Equal(4, Assert.Single(await admin.Transactions.FindProducersAsync(partition, cancel: default)).LastSequence);
        Assert.Empty((await admin.Replicas.FindSuccessorsAsync("t", cancel: default))[0].Eligible);
        Assert.Equal(1, await consumer.FindStartAsync(partition, cancel: default));
        Assert.Equal(5, await consumer.FindEndAsync(partition, cancel: default));
        Assert.Equal(2, await consumer.FindCommittedAsync(partition, cancel: default));
    }

    private static IEnumerable<(PropertyInfo Alias, PropertyInfo Current)> GetPairs(Type type) =>
        Properties[type]
            .Split(' ')
            .Select(pair => pair.Split('='))
            .Select(pair => (type.GetProperty(pair[0])!, type.GetProperty(pair[1])!));

    private static object? CreateOtherValue(PropertyInfo property, object target) =>
        property.GetValue(target) is bool flag ? !flag : Samples.First(property.PropertyType.IsInstanceOfType);

    private static IConfiguration CreateSection(string name, string? value) =>
        new ConfigurationBuilder().AddInMemoryCollection([new(name, value)]).Build();

    private static void AssertBinds(Type type, string prefix, Func<HostedClientSettings, IConfiguration, object> bind)
    {
        var defaults = bind(new HostedClientSettings([]), CreateSection("ClientId", "test"));
        foreach (var (alias, current) in GetPairs(type).Where(pair => !pair.Alias.PropertyType.IsSubclassOf(typeof(Delegate))))
        {
            // Environment variables are conventionally upper case.
            foreach (var name in new[] { alias.Name, current.Name, alias.Name.ToUpperInvariant(), current.Name.ToUpperInvariant() })
            {
                var value = CreateOtherValue(current, defaults);
                var section = CreateSection(prefix + name, $"{value}");
                Assert.Equal((name, value), (name, current.GetValue(bind(new HostedClientSettings(section.AsEnumerable()), section))));
            }
        }
    }
}
