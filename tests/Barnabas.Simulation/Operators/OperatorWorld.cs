using System.Text;
using Barnabas.Base;
using Barnabas.Base.Bytes;
using Barnabas.Base.Loops;
using Barnabas.Base.Seams;
using Barnabas.Broker.Config;
using Barnabas.Broker.Config.Loading;
using Barnabas.Broker.Peers;
using Barnabas.Messages;
using Barnabas.Protocol.Records;
using Barnabas.Simulation.Checkers;
using Barnabas.Simulation.Faults;
using Barnabas.Simulation.Seams;

namespace Barnabas.Simulation.Operators;

/// <summary>The roles of a cluster's nodes.</summary>
internal enum ClusterLayout
{
    /// <summary>Three combined nodes in <c>controller.quorum.voters</c>.</summary>
    StaticQuorum,

    /// <summary>Three combined nodes in <c>controller.quorum.bootstrap.servers</c>.</summary>
    DynamicQuorum,

    /// <summary>Brokers 1 and 2, and controller 3.</summary>
    OneController,

    /// <summary>Brokers 1 and 2, and the static voters 3 to 5.</summary>
    ThreeControllers,
}

/// <summary>A topic whose creation was acknowledged.</summary>
internal sealed record CreatedTopic(string Name, Uuid Id, byte[] IdBytes, int Replicas)
{
    public override string ToString() => $"{Name} ({Id})";
}

/// <summary>A record that was acknowledged with acks=all. Its value is unique.</summary>
internal sealed record AcknowledgedRecord(string Topic, int Partition, int Replicas, string Value, byte[] Bytes);

/// <summary>
/// A cluster of production nodes with a client and an operator. Topics are never deleted, so no node has a reason to remove data. The seed
/// alone determines the run. Owned by the single thread that runs it.
/// </summary>
internal sealed class OperatorWorld
{
    public const string ClusterId = "1P25tydhShOuY3Xde4NhoQ",
        StartRejected = "start rejected";
    public const int Partitions = 2,
        ClientPort = 9092;

    private readonly SimLoops[] _processes;
    private readonly PeerConnectionPool _client;
    private int _values;

    /// <summary>Creates hosts with empty disks.</summary>
    /// <param name="seed">Determines the run.</param>
    /// <param name="layout">The nodes' roles.</param>
    /// <param name="hasClusterId">Whether to set CLUSTER_ID on every node.</param>
    /// <param name="hasTwoDirectories">Whether to keep metadata and partitions in separate directories.</param>
    /// <param name="takesSnapshots">Whether to take a snapshot, and delete the log before it, every few records.</param>
    /// <param name="moreBrokers">The number of additional brokers without the controller role, which have the highest IDs.</param>
    public OperatorWorld(
        ulong seed,
        ClusterLayout layout,
        bool hasClusterId = true,
        bool hasTwoDirectories = false,
        bool takesSnapshots = false,
        int moreBrokers = 0
    )
    {
        (Layout, TakesSnapshots) = (layout, takesSnapshots);
        Random = new Randomness(seed ^ 0x0BE7_A707_0000_0001UL);
        Events = new SimEvents(Clock);
        string[] directories = hasTwoDirectories ? ["/sim/metadata", "/sim/data"] : ["/sim/data"];
        Hosts =
        [
            .. Enumerable
                .Range(1, (layout == ClusterLayout.ThreeControllers ? 5 : 3) + moreBrokers)
                .Select(id => new OperatedHost(this, id, CreateSettings(id, directories), directories)
                {
                    ClusterId = hasClusterId ? ClusterId : null,
                }),
        ];
        var (wire, loops) = (
            new SimTransport(Clock, Events, Random.Split()) { Peers = Network },
            new SimLoops(Clock, Random.Split(), Trace)
        );
        Network.Join("client", wire);
        _client = new PeerConnectionPool(wire, new Loop("client", loops.CreateHost(0), Clock), Random.Split(), "client");
        _processes = [.. Hosts.Select(host => host.Loops), loops];
        (Brokers, Controllers) = (Array.FindAll(Hosts, host => host.IsBroker), Array.FindAll(Hosts, host => host.IsController));
    }

    public ClusterLayout Layout { get; }

    public bool TakesSnapshots { get; }

    public OperatedHost[] Hosts { get; }

    public OperatedHost[] Brokers { get; }

    public OperatedHost[] Controllers { get; }

    public List<CreatedTopic> Topics { get; } = [];

    public List<AcknowledgedRecord> Acknowledged { get; } = [];

    public SimClock Clock { get; } = new();

    public SimEvents Events { get; }

    public SimNetwork Network { get; } = new();

    public Randomness Random { get; }

    public Trace Trace { get; } = new();

    public FaultCounts Faults { get; } = new();

    public long Steps { get; private set; }

    public void Log(string line) => Trace.Log(Clock.MonotonicUs, line);

    /// <summary>Starts all stopped nodes, and waits until they serve clients and every controller is a voter.</summary>
    public void OpenAll()
    {
        Array.ForEach(Hosts, host => host.Start());
        Require(
            () =>
                Hosts.All(host => host.IsOpen) && Controllers.All(host => host.Node!.IsVoter && host.Node.VoterCount == Controllers.Length),
            "all nodes are ready"
        );
    }

    /// <summary>Like <see cref="OpenAll"/>, but also waits until every replica of a replicated topic is in the ISR.</summary>
    public void StartAll()
    {
        OpenAll();
        Require(
            () =>
                Brokers.All(host =>
                    Topics
                        .Where(topic => topic.Replicas > 1)
                        .All(topic =>
                            host.Node?.Image.Topics.Find(topic.Id)?.Partitions.All(partition => partition.Isr.Length == topic.Replicas)
                                == true
                            && Enumerable
                                .Range(0, Partitions)
                                .All(index =>
                                    host.Node.Find(topic.Id, index) is not { State: { IsLeader: true } state }
                                    || state.Isr.Length == topic.Replicas
                                )
                        )
                ),
            "all replicas are in the ISR"
        );
    }

    /// <summary>Creates a topic in a healthy cluster, and writes a record to each partition.</summary>
    public CreatedTopic AddTopic(string name, int maxReplicas = int.MaxValue)
    {
        // A creation that timed out may have taken the name.
        var (count, attempt) = (Topics.Count, 0);
        Retry(
            () => Topics.Count > count ? TryWrite(Topics[count]) : TryAddTopic(attempt++ == 0 ? name : $"{name}{attempt}", maxReplicas),
            "a healthy cluster creates a topic"
        );
        return Topics[count];
    }

    /// <summary>
    /// Requests an unclean election of every partition without a leader. Returns false if no controller handled the request.
    /// </summary>
    public bool TryElectUnclean() => TryElectUnclean(null);

    /// <summary>Requests an unclean election for some partitions, or for all if the list is null.</summary>
    public bool TryElectUnclean(List<ElectLeadersRequest.TopicPartitionsData>? partitions) =>
        Array.Find(Brokers, host => host.IsOpen) is { } broker
        && Call<ElectLeadersResponse>(
            broker,
            new ElectLeadersRequest
            {
                ElectionType = 1,
                TopicPartitions = partitions,
                TimeoutMs = 900,
            }
        )
            is { ErrorCode: ErrorCode.None };

    /// <summary>Returns the partitions without a leader, according to a running broker.</summary>
    public List<ElectLeadersRequest.TopicPartitionsData> ListOffline() =>
        [
            .. Brokers
                .First(host => host.IsOpen)
                .Node!.Image.Topics.All.OrderBy(topic => topic.Name, StringComparer.Ordinal)
                .Select(topic => new ElectLeadersRequest.TopicPartitionsData
                {
                    Topic = topic.Name,
                    Partitions = [.. Enumerable.Range(0, topic.Partitions.Length).Where(index => topic.Partitions[index].Leader < 0)],
                }),
        ];

    /// <summary>Creates a topic on the running brokers and writes to it. Returns whether both succeeded.</summary>
    public bool TryAddTopic(string name, int maxReplicas = int.MaxValue)
    {
        var open = Hosts.Where(host => host.IsBroker && host.IsOpen).Take(maxReplicas).ToList();
        if (open.Count == 0)
        {
            return false;
        }

        var request = new CreateTopicsRequest.CreatableTopic
        {
            Name = name,
            NumPartitions = -1,
            ReplicationFactor = -1,
        };
        for (var i = 0; i < Partitions; i++)
        {
            var ids = open.ConvertAll(host => host.Id);
            request.Assignments.Add(new() { PartitionIndex = i, BrokerIds = [.. ids[(i % ids.Count)..], .. ids[..(i % ids.Count)]] });
        }

        if (
            Call<CreateTopicsResponse>(open[0], new CreateTopicsRequest { TimeoutMs = 900, Topics = [request] })?.Topics[0]
            is not { ErrorCode: ErrorCode.None } created
        )
        {
            return false;
        }

        var topic = new CreatedTopic(name, created.TopicId, new byte[16], open.Count);
        topic.Id.Write(topic.IdBytes);
        Topics.Add(topic);
        Log($"{topic} is created");
        RunFor(1000, () => open.TrueForAll(host => host.Node?.Find(topic.Id, Partitions - 1) is not null));
        return TryWrite(topic);
    }

    /// <summary>Writes a record to each partition. Returns whether all were acknowledged.</summary>
    public bool TryWrite(CreatedTopic topic) =>
        Enumerable.Range(0, Partitions).Count(partition => TryWrite(topic, partition)) == Partitions;

    /// <summary>Repeats an action of the client until it succeeds.</summary>
    public void Retry(Func<bool> action, string description)
    {
        for (var attempt = 0; !action(); attempt++)
        {
            Invariant.Progress.Require(attempt < 40, $"gave up after 40 attempts: {description}; {Describe()}");
            RunFor(500);
        }
    }

    /// <summary>Sends a request to a broker, and returns the response or null.</summary>
    public TResponse? Call<TResponse>(OperatedHost broker, IMessage request)
        where TResponse : class, IMessage<TResponse>
    {
        var (connection, response, isDone) = (
            new PeerConnection(_client, new HostAndPort(broker.Host, ClientPort)),
            (TResponse?)null,
            false
        );
        _client.Loop.Post(new ActionTask(() => connection.Send(new PeerCall<TResponse>(request, (reply, _) =>
                    {
                        connection.Close();
                        (response, isDone) = (reply, true);
                    }), 1000)));
        Require(() => isDone, "a request completes");
        return response;
    }

    /// <summary>Runs until the condition holds. Taking more than a minute is a violation.</summary>
    public void Require(Func<bool> condition, string description)
    {
        RunFor(60_000, condition);
        if (!condition())
        {
            throw new ViolationException(Invariant.Progress, $"timed out after 60 s waiting until {description}; {Describe()}");
        }
    }

    /// <summary>Runs for a time, or until the condition holds.</summary>
    public void RunFor(long ms, Func<bool>? stopCondition = null)
    {
        for (var endUs = Clock.MonotonicUs + (ms * 1000); Clock.MonotonicUs < endUs && stopCondition?.Invoke() != true; Steps++)
        {
            var picked = SimScheduler.Pick(Clock, Events, Random, _processes);
            if (picked == _processes.Length)
            {
                Events.RunOne();
            }
            else if (picked == Hosts.Length)
            {
                _processes[picked].RunOne(_ => { });
            }
            else if (picked >= 0)
            {
                Hosts[picked].RunTurn();
            }
        }
    }

    private bool TryWrite(CreatedTopic topic, int partition)
    {
        if (Array.Find(Brokers, host => host.IsOpen && host.Node!.Find(topic.Id, partition) is { State.IsLeader: true }) is not { } leader)
        {
            return false;
        }

        var value = $"<record {++_values} of {topic.Name}-{partition}>";
        var bytes = Encoding.UTF8.GetBytes(value);
        using var writer = new ByteWriter();
        using var builder = new RecordBatchBuilder(writer);
        builder.Begin(new BatchOptions());
        builder.Append(Clock.WallMs, default, bytes);
        builder.End();
        var request = new ProduceRequest
        {
            Acks = -1,
            TimeoutMs = 900,
            TopicData =
            [
                new()
                {
                    Name = topic.Name,
                    TopicId = topic.Id,
                    PartitionData = [new() { Index = partition, Records = writer.Written.ToArray() }],
                },
            ],
        };
        if (Call<ProduceResponse>(leader, request)?.Responses[0].PartitionResponses[0].ErrorCode != ErrorCode.None)
        {
            return false;
        }

        Log($"{leader.Id} acknowledges {value}");
        Acknowledged.Add(new AcknowledgedRecord(topic.Name, partition, topic.Replicas, value, bytes));
        return true;
    }

    private string Describe() =>
        string.Join(
            "; ",
            Hosts.Select(host =>
                host.Node is not { } node
                    ? $"{host.Id} is down ({host.Exits.LastOrDefault()})"
                    : $"{host.Id} is {(node.IsOpen ? "open" : "starting")}, {node.Role}, "
                        + string.Join(
                            ' ',
                            node.Image.Topics.All.SelectMany(topic =>
                                topic.Partitions.Select(partition => $"{topic.Name}:{partition.Leader}/{string.Concat(partition.Isr)}")
                            )
                        )
                        + $" ({node.Warnings.LastOrDefault()})"
            )
        );

    private Dictionary<string, string> CreateSettings(int id, string[] directories)
    {
        var isCombined = Layout is ClusterLayout.StaticQuorum or ClusterLayout.DynamicQuorum;
        var isAdditional = id > (Layout == ClusterLayout.ThreeControllers ? 5 : 3);
        var (isBroker, isController) = (isCombined || id < 3 || isAdditional, (isCombined || id >= 3) && !isAdditional);
        int[] controllers =
            isCombined ? [1, 2, 3]
            : Layout == ClusterLayout.OneController ? [3]
            : [3, 4, 5];
        string Listeners(string host) =>
            string.Join(
                ',',
                (string[])
                    [
                        .. isBroker ? [$"PLAINTEXT://{host}:{ClientPort}"] : (string[])[],
                        .. isController ? [$"CONTROLLER://{host}:9093"] : (string[])[],
                    ]
            );
        var isDynamic = Layout == ClusterLayout.DynamicQuorum;
        return new()
        {
            ["process.roles"] =
                isBroker && isController ? "broker,controller"
                : isBroker ? "broker"
                : "controller",
            ["node.id"] = $"{id}",
            ["metadata.log.dir"] = directories[0],
            ["log.dirs"] = directories[^1],
            ["listeners"] = Listeners("127.0.0.1"),
            ["advertised.listeners"] = Listeners($"n{id}"),
            [isDynamic ? QuorumServers.Key : QuorumServers.VotersKey] = string.Join(
                ',',
                controllers.Select(voter => $"{(isDynamic ? "" : $"{voter}@")}n{voter}:9093")
            ),
            ["controller.quorum.auto.join.enable"] = isDynamic ? "true" : "false",
            ["controller.quorum.retry.backoff.ms"] = "100",
            ["broker.session.timeout.ms"] = "6000",
            ["broker.heartbeat.interval.ms"] = "1000",
            ["min.insync.replicas"] = isCombined ? "2" : "1",
        };
    }
}
