using Barnabas.Base;
using Barnabas.Base.Seams;
using Barnabas.Broker.ControllerClient;
using Barnabas.Broker.Platform.Disk;
using Barnabas.Broker.Raft;
using Barnabas.Cluster.Controller;
using Barnabas.Cluster.Metadata;
using Barnabas.Cluster.Raft;
using Barnabas.Cluster.StateMachines;
using Barnabas.Messages;
using Barnabas.Tests.Cluster.Controller.Scripts;

namespace Barnabas.Tests.Cluster.Controller;

/// <summary>A single-voter controller on a real directory, driven by the test's thread.</summary>
internal sealed class QuorumFixture : IScriptedController, IDisposable
{
    public const int NodeId = 1;
    public const string ClusterId = "AAAAAAAAAAAAAAAAAAAAAQ";
    public static readonly Uuid DirectoryId = new(0x1234, 0x5678);
    private static long _incarnations;

    public QuorumFixture(string? root = null, MetadataLogConfig? log = null, ushort port = 9093, ulong seed = 1)
    {
        Root = root ?? System.IO.Directory.CreateTempSubdirectory("quorum-").FullName;
        Log = log ?? new MetadataLogConfig();
        Self = new Voter(new ReplicaKey(NodeId, DirectoryId), [new VoterEndpoint("CONTROLLER", "127.0.0.1", port)], 0, 1);
        Settings = new ControllerSettings
        {
            NodeId = NodeId,
            IncarnationId = Uuid.Zero,
            ClusterId = ClusterId,
            ValidateConfig = ValidateConfig,
            Features = SupportedFeatures.All,
            Random = new Randomness(seed),
        };
    }

    public string Root { get; }

    public MetadataLogConfig Log { get; }

    public Voter Self { get; set; }

    public PumpHost Host { get; private set; } = new();

    public IDisk Disk { get; set; } = new FileDisk();

    public QuorumDriver Driver { get; private set; } = null!;

    public ControllerSettings Settings { get; set; }

    public List<Exception> Failures { get; } = [];

    /// <summary>The messages that the controller logged.</summary>
    public List<string> Reports { get; } = [];

    public bool IsReady { get; private set; }

    public MetadataImage Image => Driver.Publisher.Image;

    public string MetadataDirectory => Path.Join(Root, MetadataLog.DirectoryName);

    public QuorumFixture Format()
    {
        QuorumFormat.Run(Disk, Root, Self, Host.WallMs);
        return this;
    }

    /// <summary>Loads the directory and starts the controller, as a new process would.</summary>
    public QuorumFixture Start(bool pump = true)
    {
        IsReady = false;
        Host = new PumpHost();
        Settings = Settings with { IncarnationId = new Uuid(9, (ulong)Interlocked.Increment(ref _incarnations)) };
        Driver = new QuorumDriver(
            new QuorumDriverDependencies(
                new MetadataNodeDependencies
                {
                    Disk = Disk,
                    LogDirectory = Root,
                    Raft = new RaftSettings(Self, VoterSet.Empty),
                    Controller = Settings,
                    Log = Log,
                    Report = Reports.Add,
                },
                Host,
                Host,
                Host,
                Failures.Add
            )
        );
        Driver.Load();
        Driver.Start(() => IsReady = true);
        if (pump)
        {
            Host.Pump();
            Assert.True(IsReady);
        }

        return this;
    }

    public void Stop()
    {
        Driver.Stop(() => { });
        Host.Pump();
    }

    /// <summary>Sends a request to the controller, and pumps until it responds.</summary>
    public TResponse Send<TResponse>(IMessage request)
        where TResponse : class, IMessage<TResponse>
    {
        TResponse? result = null;
        var error = ErrorCode.UnknownServerError;
        BeginSend<TResponse>(request, (code, response) => (error, result) = (code, response));
        Host.Pump();
        Assert.Equal(ErrorCode.None, error);
        return result!;
    }

    /// <summary>Sends a request to the controller without pumping.</summary>
    public void BeginSend<TResponse>(IMessage request, Action<ErrorCode, TResponse?> done, long timeoutMs = long.MaxValue)
        where TResponse : class, IMessage<TResponse> =>
        ControllerChannel.Local(Driver).Send(request, request.Schema.Versions.Highest, timeoutMs, done);

    /// <summary>Applies a change to the controller that no request can cause.</summary>
    public void Change(Action<ControllerStateMachine, Decision<MetadataRecord>> change)
    {
        Driver.Post(() =>
            Driver.Decide(
                new ControllerOperation<object>(
                    (stateMachine, decision) =>
                    {
                        change(stateMachine, decision);
                        return stateMachine;
                    },
                    (_, _) => { }
                )
            )
        );
        Host.Pump();
    }

    /// <summary>Registers and unfences the local broker.</summary>
    public long Register(long previousEpoch = -1)
    {
        var request = CreateRegistration(previousEpoch);
        request.LogDirs = [Self.Key.DirectoryId];
        var epoch = Send<BrokerRegistrationResponse>(request).BrokerEpoch;
        SendHeartbeat(epoch);
        return epoch;
    }

    /// <summary>Enables or disables eligible leader replicas. Clusters created before Kafka 4.1 have them disabled.</summary>
    public void SetEligibleLeaderReplicas(bool isEnabled)
    {
        var level = new UpdateFeaturesRequest.FeatureUpdateKey
        {
            Feature = SupportedFeatures.EligibleLeaderReplicas,
            MaxVersionLevel = (short)(isEnabled ? 1 : 0),
            UpgradeType = (sbyte)(isEnabled ? 1 : 2),
        };
        Assert.Equal(ErrorCode.None, Send<UpdateFeaturesResponse>(new UpdateFeaturesRequest { FeatureUpdates = [level] }).ErrorCode);
    }

    /// <summary>Sends the heartbeat of a caught-up broker. By default, it requests to be unfenced.</summary>
    public BrokerHeartbeatResponse SendHeartbeat(long epoch, Action<BrokerHeartbeatRequest>? change = null)
    {
        var heartbeat = new BrokerHeartbeatRequest
        {
            BrokerId = NodeId,
            BrokerEpoch = epoch,
            CurrentMetadataOffset = Image.EndOffset - 1,
        };
        change?.Invoke(heartbeat);
        return Send<BrokerHeartbeatResponse>(heartbeat);
    }

    public CreateTopicsResponse.CreatableTopicResult Create(string name, int partitions = 1, params (string Key, string Value)[] configs) =>
        Send<CreateTopicsResponse>(CreateTopicRequest(name, partitions, configs)).Topics[0];

    /// <summary>Creates the registration request of the local broker.</summary>
    public BrokerRegistrationRequest CreateRegistration(long previousEpoch = -1) =>
        new()
        {
            BrokerId = NodeId,
            ClusterId = ClusterId,
            IncarnationId = Settings.IncarnationId,
            LogDirs = [DirectoryId],
            PreviousBrokerEpoch = previousEpoch,
            Listeners =
            [
                new()
                {
                    Name = "PLAINTEXT",
                    Host = "localhost",
                    Port = 9092,
                },
            ],
            Features =
            [
                .. SupportedFeatures.All.Select(f => new BrokerRegistrationRequest.Feature
                {
                    Name = f.Name,
                    MinSupportedVersion = f.Lowest,
                    MaxSupportedVersion = f.Highest,
                }),
            ],
        };

    public static CreateTopicsRequest CreateTopicRequest(string name, int partitions = 1, params (string Key, string Value)[] configs) =>
        new()
        {
            Topics =
            [
                new()
                {
                    Name = name,
                    NumPartitions = partitions,
                    ReplicationFactor = 1,
                    Configs = [.. configs.Select(c => new CreateTopicsRequest.CreatableTopicConfig { Name = c.Key, Value = c.Value })],
                },
            ],
        };

    /// <summary>Returns the published image's records as text, for comparing images.</summary>
    public string Fingerprint() => Fingerprint(Image);

    public static string Fingerprint(MetadataImage image) =>
        string.Join("\n", ImageRecords.FromImage(image).Select(r => Convert.ToHexString(MessageCodec.Encode(r.Message, r.Version))));

    public void Dispose()
    {
        System.IO.Directory.Delete(Root, recursive: true);
    }

    private static ConfigOutcome ValidateConfig(
        ConfigResource resource,
        PersistentMap<string, string> current,
        IReadOnlyList<ConfigChange> changes
    )
    {
        var values = current.Entries.ToDictionary(entry => entry.Key, entry => entry.Value);
        foreach (var change in changes)
        {
            if (change.Key == "nope")
            {
                return new ConfigOutcome(ErrorCode.InvalidConfig, "Unknown topic config name: nope", null);
            }

            if (change.Kind == ConfigChangeKind.Delete)
            {
                values.Remove(change.Key);
            }
            else
            {
                values[change.Key] = change.Value!;
            }
        }

        return new ConfigOutcome(ErrorCode.None, null, values);
    }
}
