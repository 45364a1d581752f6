using System.Net;
using Barnabas.Base;
using Barnabas.Base.Loops;
using Barnabas.Base.Seams;
using Barnabas.Broker.Config;
using Barnabas.Broker.Config.Dynamic;
using Barnabas.Broker.Config.Loading;
using Barnabas.Broker.Config.Security;
using Barnabas.Broker.ControllerClient;
using Barnabas.Broker.Handlers;
using Barnabas.Broker.Handlers.Admin;
using Barnabas.Broker.Logging;
using Barnabas.Broker.LogManagement;
using Barnabas.Broker.Membership;
using Barnabas.Broker.Membership.Bootstrap;
using Barnabas.Broker.Metrics;
using Barnabas.Broker.Network;
using Barnabas.Broker.Peers;
using Barnabas.Broker.Raft;
using Barnabas.Broker.Security.Audit;
using Barnabas.Broker.Security.Authorization;
using Barnabas.Broker.Security.Tls;
using Barnabas.Cluster.Controller;
using Barnabas.Cluster.Metadata;
using Barnabas.Cluster.Security;
using Barnabas.Cluster.Security.Authorization;
using Barnabas.Log.Directories;
using Barnabas.Messages;

namespace Barnabas.Broker.Node;

/// <summary>What a node is made of, and what it finds around it.</summary>
internal sealed record NodeCoreSetup
{
    public required BrokerConfig Config { get; init; }

    /// <summary>Told what an operator should know.</summary>
    public required OperatorLog Log { get; init; }

    /// <summary>The clock of every timeout and timestamp.</summary>
    public required IClock Clock { get; init; }

    /// <summary>Where the directories lie.</summary>
    public required IDisk Disk { get; init; }

    /// <summary>Carries the bytes.</summary>
    public required IWire Wire { get; init; }

    /// <summary>Run the loops.</summary>
    public required INodeThreads Threads { get; init; }

    /// <summary>The node's own.</summary>
    public required Randomness Randomness { get; init; }

    /// <summary>Told, on any thread, why the node cannot go on by itself.</summary>
    public required Action<Exception> Failed { get; init; }

    /// <summary>False for a node whose quorum nobody else may talk to.</summary>
    public bool OpensController { get; init; } = true;

    /// <summary>True while the process has hardly any memory left. Any thread asks.</summary>
    public Func<bool> LacksMemory { get; init; } = static () => false;

    /// <summary>What the machine has, or the container; of none, old records that are read get no place in the page cache.</summary>
    public long MemoryBytes { get; init; }

    /// <summary>Why the process has no place for so many new partitions, whatever the disks have.</summary>
    public Func<int, Refusal> JudgeProcess { get; init; } = _ => Refusal.None;

    /// <summary>The last word on the configuration of logs.</summary>
    public NodeShape Shape { get; init; } = NodeShape.Configured;

    /// <summary>Called when everything is there and no client has come in: the last moment to put something before the handlers.</summary>
    public Action<NodeCore> Opening { get; init; } = _ => { };

    /// <summary>True to open the partitions before the broker may lead them, as one does that comes back into their replicas.</summary>
    public bool LeadsLate { get; init; }
}

/// <summary>
/// One node, controller and broker or one of them, as the simulator runs it too: all that it is made of, and the steps of its start and its
/// stop. It has no thread and waits for nothing; who runs it gives it both. Owned by whoever starts and stops it; everything inside belongs to
/// the loops of its parts.
/// </summary>
internal sealed class NodeCore
{
    private readonly NodeCoreSetup _setup;
    private readonly NodeTls? _tls;
    private readonly IWire _brokerWire, _controllerWire;
    private readonly NodeLogins? _logins;
    private BrokerConfig _config;
    private LiveConfig? _live;
    private NodeDirectories? _directories;
    private NodeMetadata? _metadata;
    private AdminContext? _admin;
    private NodeLogs? _logs;
    private NodeCoordinators? _coordinators;
    private NodeReplication? _replication;
    private BrokerLinks? _others;
    private NodeJoin? _join;
    private FoundCluster? _cluster;
    private MetadataImage? _loaded;
    private RestoreDetector? _restore;
    private BrokerTraffic? _traffic;
    private IMetadataSubscriber? _watcher;
    private Action? _led;
    private Exception? _failure;
    private bool _isOpen, _isLeaving, _hasToldOfSecrets;

    public NodeCore(NodeCoreSetup setup)
    {
        _setup = setup;
        _config = setup.Config;
        StoredConfigCheck.CheckNewNode(_config, setup.Disk);
        _tls = NodeTls.Open(_config, setup.Threads, setup.Clock, setup.Log);
        (_brokerWire, _controllerWire) = (_tls?.ToBrokers(setup.Wire) ?? setup.Wire, _tls?.ToControllers(setup.Wire) ?? setup.Wire);
        Audit = new AuditLog(AuditSettings.Of(_config), setup.Disk, setup.Log, new Loop("audit", setup.Threads.Background, setup.Clock));
        _logins = NodeLogins.Open(_config, setup.Threads, setup.Clock, setup.Log, Audit.LoginFailed);
        Network = new NodeNetwork(_config, setup.Wire, setup.Threads, setup.Clock, setup.OpensController, setup.Log, _tls, _logins);
    }

    public NodeNetwork Network { get; }

    /// <summary>Told who did what, and of log-ins that failed.</summary>
    public AuditLog Audit { get; }

    /// <summary>Who shows certificates of which authority; null where nothing has TLS.</summary>
    public AuthorityUses? Authorities => _tls?.Uses;

    /// <summary>The cluster's id, once the directories are open.</summary>
    public string ClusterId => _directories!.Metadata.Meta.ClusterId;

    /// <summary>There once <see cref="Load"/> has returned.</summary>
    public NodeMetadata Metadata => _metadata!;

    /// <summary>Null before the partitions are being opened, and on a controller without a broker.</summary>
    public NodeLogs? Logs => Volatile.Read(ref _logs);

    /// <summary>As <see cref="Logs"/>.</summary>
    public NodeCoordinators? Coordinators => _coordinators;

    /// <summary>Connections to other brokers for metrics, separate so that a slow read does not delay transactions; null on a controller.</summary>
    public BrokerLinks? MetricsLinks { get; private set; }

    /// <summary>The directories in which a stop has closed every log: none before it has come so far.</summary>
    public IReadOnlyList<LogDirectory> Clean { get; private set; } = [];

    /// <summary>Why the node cannot go on, or null. Any thread.</summary>
    public Exception? Failure => Volatile.Read(ref _failure);

    /// <summary>
    /// Finds out to which cluster a node without data belongs; nothing for any other node. Waits for others to answer, for as long as that takes;
    /// <paramref name="joined"/> runs on the controller's thread.
    /// </summary>
    /// <exception cref="IOException">The controller's address cannot be used.</exception>
    public void Join(Action joined)
    {
        if (!NodeJoin.IsNeeded(_config, _setup.Disk))
        {
            joined();
            return;
        }

        CheckOwnRights(_config, MetadataImage.Empty);
        _join = new NodeJoin(_config, _setup.Wire, _controllerWire, _setup.Threads, _setup.Clock, _setup.Randomness.Split(), _setup.Log, _tls, _logins);
        _join.Start(_setup.Disk, cluster =>
        {
            _cluster = cluster;
            joined();
        });
    }

    /// <summary>
    /// Binds the listeners, where nobody is let in yet, opens the data directories, formatting empty ones, and reads the metadata. Blocks. A
    /// node for which this fails has to be stopped.
    /// </summary>
    /// <param name="traffic">Where handlers count what is told by topic; null where nobody asks.</param>
    /// <param name="watcher">Told of every change of the metadata from when the partitions follow it.</param>
    /// <exception cref="StartupException">Something outside the program keeps the node from starting.</exception>
    /// <exception cref="IOException">The disk or an address cannot be used.</exception>
    public void Load(BrokerTraffic? traffic = null, IMetadataSubscriber? watcher = null)
    {
        Network.Bind();
        var (config, log) = (_config = _config.Bound(Network.Opened), _setup.Log);
        (_traffic, _watcher) = (traffic, watcher);
        var voter = Network.Voter;
        IReadOnlyList<HostAndPort> voters = [];
        _directories = NodeStorage.Open(new NodeStorageSetup(config, _setup.Disk, _setup.Clock, _setup.Randomness, voter, log)
        {
            Cluster = _cluster,
            JudgeMetadata = directory => voters = NodeMetadata.Judge(config, directory, _setup.Disk, voter, _setup.Clock),
        });
        if (!config.HasPeers && voters.Count > 0)
        {
            // Only the log names the other controllers.
            config = _config = config.Beside(voters);
        }

        var live = _live = new LiveConfig(config, _setup.Shape) { Changed = Use };
        var random = _setup.Randomness;
        var settings = NodeController.Settings(config, live, random.Split(), ClusterId, random.NextUuid()) with
        {
            JudgeRoom = JudgeRoom, PartitionAccountOf = Network.Quotas.MutationsOf,
        };
        var driver = new QuorumDriver(new QuorumDriverSetup(
            NodeMetadata.NodeSetup(config, _directories.Metadata, _setup.Disk, voter, settings, _setup.Shape) with
            {
                DataDirectories = config.HasBroker ? _directories.Logs : [],
                Report = text => log.Warn("metadata", text),
            },
            _setup.Threads.Control,
            _setup.Threads.Background,
            _setup.Clock,
            Fail)
        {
            // A node that is alone is ready for others where they can ask it.
            Peers = !config.HasPeers && Network.ControllerEndpoints.Count == 0 ? null : new QuorumPeers(
                _controllerWire, _setup.Randomness.Split(), ClusterId, config.Controllers, config.Quorum.FetchTimeoutMs, config.Quorum.RetryBackoffMs)
            {
                BrokerWire = _brokerWire,
                Login = _logins?.ToControllers,
                RequestTimeoutMs = config.Quorum.RequestTimeoutMs,
                BrokerListener = new ReplicationConfig(config).Listener,
                JoinsVoters = config.HasController && (config.Quorum.JoinsVoters || _cluster?.AddsItself == true),
            },
        });
        var authorizer = !config.Access.IsOn ? null
            : new Authorizer(config.Access.Settings, config.Access.IsShadow, Audit, () => driver.Publisher.Image, () => live.Broker);
        _metadata = new NodeMetadata(config, _directories, driver, authorizer);
        if (_logins is not null)
        {
            (_logins.Metadata, _logins.ClusterId) = (driver.Publisher, ClusterId);
        }

        driver.Publisher.Subscribe(live);
        driver.Publisher.Subscribe(Network.Quotas);
        if (authorizer is not null)
        {
            driver.Publisher.Subscribe(authorizer);
            (Network.BrokerApis.Authorizer, Network.ControllerApis.Authorizer) = (authorizer, authorizer);
        }

        _metadata.Load();
        _loaded = driver.Node.Replica.Images.Latest;
        if (config.HasBroker && config.HasPeers)
        {
            _restore = new RestoreDetector(_setup.Disk, _directories, config.NodeId, settings.IncarnationId, _loaded);
        }

        if (_join is null)
        {
            CheckOwnRights(config, _loaded);
        }

        WarnOfLockout(config, driver.Node);

        // Other nodes and tools may ask the controller from here on. What needs a leader is refused until there is one.
        _admin = new AdminContext(config.NodeId, ClusterId, driver, _metadata.Controller, () => live.Broker, WhenApplied)
        {
            Authorizer = authorizer, Audit = Audit, JudgeCertificates = _tls is null ? null : _tls.Judge,
        };
        ApiHandlers.Serve(Network.ControllerApis, _admin with { Controller = ControllerChannel.Here(driver, authorizer) });
        Network.OpenController();
    }

    /// <summary>
    /// Goes on from the metadata to the open listeners; <paramref name="ended"/> runs when clients are let in, or with a
    /// <see cref="Failure"/>. Either way the node has to be stopped.
    /// </summary>
    public void Start(Action ended)
    {
        // Unfenced before its partitions are opened, so that they are opened as leaders. Nobody can ask it until it listens.
        Action<Action>[] steps = !_config.HasBroker ? [Lead, RegisterController, OpenAlone]
            : _setup.LeadsLate || _config.HasPeers
            ? [Lead, CheckDirectories, RegisterController, RegisterBroker, CatchUp, MarkOutdated, OpenLogs, CompleteStart, Unfence,
                FollowMetadata, Open]
            : [Lead, CheckDirectories, RegisterController, RegisterBroker, Unfence, OpenLogs, Open];
        Steps.InTurn([.. steps.Select(UnlessFailed)], ended);
    }

    /// <summary>The node cannot go on, for a reason outside of it: a stop tells nobody, and leaves what has to be recovered. Any thread.</summary>
    public void Abandon(Exception cause) => Fail(cause);

    /// <summary>
    /// Has others lead what this node leads, and serves until then. A stop begins with it, unless this was called: for several nodes that
    /// stop together, where the last ones would ask for a controller in vain.
    /// </summary>
    public void Leave(Action left)
    {
        if (!_isOpen || _isLeaving || !_config.HasBroker || Failure is not null)
        {
            left();
            return;
        }

        _isLeaving = true;
        _replication!.HandOver(() => Metadata.ShutDown(problem =>
        {
            if (problem is not null)
            {
                // The metadata log has failed meanwhile. All that was opened is closed all the same.
                _setup.Log.Warn("broker", $"the controller cannot be told of the stop: {problem.Message}");
            }

            left();
        }));
    }

    /// <summary>
    /// Stops cleanly, from wherever the start has come to: finishes what is in flight, flushes, and says so on the disk last. Then
    /// <paramref name="stopped"/> runs, where it may block. Who does not want to wait for clients closes their connections:
    /// <see cref="NodeNetwork.Cut"/>.
    /// </summary>
    public void Stop(Action stopped) => Steps.InTurn(

        // Clients of several nodes are served until another one leads what this one has led. Of one node they would only be sent away earlier.
        _config.HasPeers || _metadata?.Driver.HasCompany == true
            ? [StopJoin, Leave, StopNetwork, CloseLogs, StopMetadata, Audit.Close]
            : [StopJoin, StopNetwork, Leave, CloseLogs, StopMetadata, Audit.Close],
        () =>
        {
            _tls?.Stop();
            _logins?.Stop();
            LeaveDirectories();
            stopped();
        });

    private void StopJoin(Action done)
    {
        if (_join is not null && _cluster is null)
        {
            _join.Stop(done);
        }
        else
        {
            done();
        }
    }

    private void Lead(Action done)
    {
        _led = done;
        Metadata.Driver.Start(() =>
        {
            _admin!.Authorizer?.CompleteInitialLoad();
            EndLead();
        });
    }

    // A metadata log that fails before this node leads will never have it lead.
    private void EndLead() => Interlocked.Exchange(ref _led, null)?.Invoke();

    private void RegisterController(Action done) =>
        Metadata.RegisterController(Network.ControllerEndpoints, problem => GoOn(problem, done));

    private void RegisterBroker(Action done) => Metadata.RegisterBroker(Network.BrokerEndpoints, problem => GoOn(problem, done));

    private void CheckDirectories(Action done)
    {
        var (loaded, image) = (_loaded!, Metadata.Driver.Publisher.Image);
        _loaded = null;
        var problem = PartitionOwnership.Check(_config.NodeId, _directories!.Logs, loaded, image);
        if (problem is null && _restore is { } restore)
        {
            RunBlocking(() => restore.Detect(image), done);
        }
        else
        {
            GoOn(problem, done);
        }
    }

    // Logs that the metadata does not have are set aside when they are opened: so nothing of it may be missing that was there before this start.
    private void CatchUp(Action done)
    {
        const long AgainMs = 5;
        var (driver, epoch) = (Metadata.Driver, Metadata.Lifecycle.BrokerEpoch);
        driver.Post(Look);

        void Look()
        {
            if (Failure is null && !(driver.Publisher.Image.Brokers.Find(_config.NodeId)?.Epoch >= epoch && driver.Node.Raft.StoredOffset > epoch))
            {
                new LoopTimer(driver.Loop, Look).Set(AgainMs);
                return;
            }

            done();
        }
    }

    private void MarkOutdated(Action done)
    {
        if (_restore?.FindElectable(Metadata.Driver.Publisher.Image) is not { Count: > 0 } replicas)
        {
            done();
            return;
        }

        const long RetryMs = 200;
        _setup.Log.Warn("storage", $"this broker's directories are an old copy, so {replicas.Count} of its replicas will not lead until "
            + "they have caught up. Start the other brokers. If 'barnabas doctor' then shows partitions without a leader, run the election "
            + "that it names");
        CreateDirectoryReports().Assign(replicas, _ => new LoopTimer(Metadata.Driver.Loop, () => UnlessFailed(MarkOutdated)(done)).Set(RetryMs));
    }

    private void CompleteStart(Action done)
    {
        if (_restore is { } restore)
        {
            RunBlocking(() => restore.Complete(Metadata.Lifecycle.BrokerEpoch), done);
        }
        else
        {
            done();
        }
    }

    private void RunBlocking(Action work, Action done) => new Loop("start", _setup.Threads.Background, _setup.Clock).Post(new ActionTask(() =>
    {
        try
        {
            work();
        }
        catch (IOException e)
        {
            Fail(e);
        }

        Metadata.Driver.Post(done);
    }));

    private DirectoryReports CreateDirectoryReports() => new(
        _config.NodeId, _directories!.Logs, Metadata.Lifecycle, Metadata.Controller, path => _live!.Broker.IsCordoned(path));

    private void Unfence(Action done) => Metadata.Unfence(problem =>
    {
        foreach (var shortcoming in SupportedFeatures.ShortcomingsOf(Metadata.Driver.Publisher.Image, _config.Access.IsOn))
        {
            _setup.Log.Warn("metadata", shortcoming);
        }

        GoOn(problem, done);
    });

    private void OpenLogs(Action done)
    {
        var (live, clock, random) = (_live!, _setup.Clock, _setup.Randomness);
        var reports = CreateDirectoryReports();
        var logs = new NodeLogs(new NodeLogsSetup(
            _directories!, live, _setup.Threads, clock, random.Split(), Metadata.Lifecycle, reports, _setup.Log, Fail));
        Volatile.Write(ref _logs, logs);

        // Before the first log is open, so that no partition of theirs is missed.
        var listener = new ReplicationConfig(_config).Listener;
        HostAndPort? AddressOf(int broker) =>
            Metadata.Driver.Publisher.Image.Brokers.Find(broker)?.Endpoint(listener) is { } at ? new HostAndPort(at.Host, at.Port) : null;
        var questions = new LinkLoop(
            _brokerWire, new Loop("questions", _setup.Threads.Io[0], clock), random.Split(), $"broker-{_config.NodeId}-coordinators")
        {
            Login = _logins?.ToBrokers,
        };
        var parts = new NodeParts(
            _config, live, _admin!, logs, _setup.Threads, clock, random.Split(), () => Metadata.Lifecycle.BrokerEpoch, _setup.Log, _traffic)
        {
            LacksMemory = _setup.LacksMemory,
            MemoryBytes = _setup.MemoryBytes,
            HoldsSession = () => Metadata.Lifecycle.HoldsSession,
            AddressOf = AddressOf,
            Others = _others = new BrokerLinks(questions, AddressOf),
        };
        MetricsLinks = new BrokerLinks(questions, AddressOf);
        _coordinators = new NodeCoordinators(parts);
        _replication = new NodeReplication(parts, _brokerWire, _logins?.ToBrokers);
        logs.Replicas.Changed += _replication.OnReplica;
        reports.TellCordoned();

        // On the metadata loop, so that no change falls between the image that is loaded and the first delta.
        var (loop, publisher) = (Metadata.Driver.Loop, Metadata.Driver.Publisher);
        loop.Post(new ActionTask(() =>
        {
            logs.Load(publisher.Image, done);
            publisher.SubscribeToChanges(logs);
            publisher.SubscribeToChanges(reports);
            publisher.SubscribeToChanges(Metadata.Lifecycle);
            publisher.SubscribeToChanges(_replication.InSync);
            if (_watcher is not null)
            {
                publisher.SubscribeToChanges(_watcher);
            }
        }));
    }

    private void FollowMetadata(Action done) => _logs!.Replicas.WhenApplied(Metadata.Driver.Publisher.Image.EndOffset, done);

    private void Open(Action done)
    {
        _coordinators!.Serve(Network.BrokerApis, _replication!);
        _setup.Opening(this);
        Network.Open();
        _isOpen = true;
        done();
    }

    // A controller without a broker has no partitions, and no listener but that which is open already.
    private void OpenAlone(Action done)
    {
        if (_watcher is { } watcher)
        {
            Metadata.Driver.Post(() => Metadata.Driver.Publisher.SubscribeToChanges(watcher));
        }

        _setup.Opening(this);
        _isOpen = true;
        done();
    }

    // Together: what is in flight may be a member that waits for others, who cannot come any more.
    private void StopNetwork(Action done)
    {
        Network.Stop(done);
        _coordinators?.Stop();
        _others?.Close();
        MetricsLinks?.Close();
    }

    private void CloseLogs(Action done)
    {
        if (_logs is null)
        {
            done();
            return;
        }

        _replication!.Stop(() => _logs.Close(clean =>
        {
            Clean = clean;
            done();
        }));
    }

    private void StopMetadata(Action done)
    {
        if (_metadata is null || _metadata.Driver.Status == QuorumStatus.None)
        {
            done();
        }
        else
        {
            _metadata.Controller.Close();
            _metadata.Driver.Stop(done);
        }
    }

    private void LeaveDirectories()
    {
        if (_isOpen && _config.HasBroker && Failure is null)
        {
            _directories!.CloseClean(Clean, Metadata.Lifecycle.BrokerEpoch, (directory, e) => _setup.Log.Warn(
                "broker", $"{directory.Path} cannot be marked as closed cleanly, and is recovered at the next start: {e.Message}"));
        }

        _directories?.Dispose();
    }

    // The rest of the start is left out once something has gone wrong.
    private Action<Action> UnlessFailed(Action<Action> step) => done => (Failure is null ? step : static next => next())(done);

    private void GoOn(Exception? problem, Action next)
    {
        if (problem is not null)
        {
            Fail(problem);
        }

        next();
    }

    private void Use(BrokerConfig changed)
    {
        if (!_hasToldOfSecrets && changed.Dynamic.Keys.Concat(changed.DynamicDefault.Keys).FirstOrDefault(ConfigLoader.IsSecret) is { } secret)
        {
            _hasToldOfSecrets = true;
            _setup.Log.Warn("config", $"{secret} was set while the cluster runs: it can be read in the metadata log of each node; a file keeps it better");
        }

        foreach (var contradiction in changed.PassedOver)
        {
            _setup.Log.Warn("config", $"what was set while the cluster runs does not hold at this node: {contradiction.Text}");
        }

        Network.Use(changed.Network.Limits);
        _tls?.Use(changed);
        if (_logins is not null)
        {
            _logins.Use(changed);
            Network.UseLogins();
        }
    }

    private void Fail(Exception cause)
    {
        if (Interlocked.CompareExchange(ref _failure, cause, null) is null)
        {
            _setup.Failed(cause);
            EndLead();
        }
    }

    private void WarnOfLockout(BrokerConfig config, MetadataNode node)
    {
        // A node among others knows neither users nor rules before it has heard of them.
        if (config.HasPeers)
        {
            return;
        }

        // What a new cluster begins with is not in its log yet.
        var (kept, first) = (node.Replica.Images.Latest.Kept, node.Bootstrap.Select(record => record.Message).ToList());
        foreach (var lockout in (string?[])
            [
                LoginReader.Lockout(config, kept.ScramCredentials.Any() || first.OfType<UserScramCredentialRecord>().Any()),
                NodeRights.Lockout(config, kept.AccessRights.Any() || first.OfType<AccessControlEntryRecord>().Any()),
            ])
        {
            if (lockout is not null)
            {
                _setup.Log.Warn("access", lockout);
            }
        }
    }

    // Nodes that refuse each other's votes and copies never start, and say only that they wait.
    private void CheckOwnRights(BrokerConfig config, MetadataImage image)
    {
        if (config.Access is not { IsOn: true, IsShadow: false } access || !config.HasPeers)
        {
            return;
        }

        if (_logins is null)
        {
            Check();
        }
        else
        {
            _logins.WhenNamed(Check);
        }

        void Check()
        {
            var rules = AccessRules.None(access.Settings).Follow(image);
            if ((NodeRights.Problem(config, rules, OwnNames(config), knowsRules: image.EndOffset > 0)
                ?? NodeRights.ElectionProblem(config, NameAtControllers(config))) is { } lack)
            {
                _setup.Log.Warn("access", lack);
            }
        }
    }

    /// <summary>As whom this node asks others.</summary>
    private HashSet<Principal> OwnNames(BrokerConfig config)
    {
        var names = new HashSet<Principal> { NameAtControllers(config) };
        if (config.HasBroker)
        {
            var brokers = ListenerReader.ToBrokers(config);
            names.Add(_logins?.ToBrokers is { } own ? own.Name : _tls?.NameAtBrokers(brokers) ?? Principal.Anonymous);
        }

        return names;
    }

    private Principal NameAtControllers(BrokerConfig config) => _logins?.ToControllers is { } login ? login.Name
        : _tls?.NameAtControllers(ListenerReader.ToControllers(config)) ?? Principal.Anonymous;

    private Refusal JudgeRoom(int partitions) => _setup.JudgeProcess(partitions) is { IsNone: false } refusal
        ? refusal
        : Logs?.JudgeRoom() ?? Refusal.None;

    // Before the logs are there, this broker has no partitions that could follow the metadata.
    private void WhenApplied(long offset, Action done)
    {
        if (Logs is { } logs)
        {
            logs.Replicas.WhenApplied(offset, done);
        }
        else
        {
            done();
        }
    }
}
