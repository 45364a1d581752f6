using Barnabas.Base.Loops;
using Barnabas.Base.Seams;
using Barnabas.Broker.Config;
using Barnabas.Broker.Features;
using Barnabas.Broker.Membership;
using Barnabas.Broker.Network;
using Barnabas.Broker.Raft;
using Barnabas.Broker.Replication;
using Barnabas.Cluster.LogManagement;
using Barnabas.Cluster.Partitions.DiskHealth;
using Barnabas.Messages;

namespace Barnabas.Broker.Healing;

/// <summary>What a <see cref="HealthMonitor"/> observes and acts on. Immutable.</summary>
internal sealed record HealthMonitorDependencies(
    IDisk Disk,
    ReplicaDirectories Directories,
    BrokerLifecycle Lifecycle,
    QuorumDriver Quorum,
    BrokerReplication Replication,
    NetworkServer Clients,
    (DisconnectableTransport Brokers, DisconnectableTransport Controllers) Transports,
    ConditionHistory History
);

/// <summary>
/// Lets a broker give up its partitions while it cannot serve them. Twice a second, it collects facts, has the <see cref="HealingPolicy"/>
/// classify them, and acts. Owned by the watchdog's loop, which never waits for a disk or for the log.
/// </summary>
internal sealed class HealthMonitor
{
    private const int TickMs = 500;

    // Requests do not wait for the metadata's syncs, which are slow on a busy disk.
    private const int MetadataPatience = 4;

    // The history reads the sources of other features at this interval, and otherwise only during a fault.
    private const int HistoryIntervalMs = 5_000;

    private readonly BrokerContext _broker;
    private readonly HealthMonitorDependencies _dependencies;
    private readonly Loop _loop,
        _logLoop;
    private readonly LoopTimer _timer;
    private readonly Ping[] _ioThreads;
    private readonly Ping _controlThread,
        _metadataJobs;
    private readonly ConnectionGuard _connections;
    private readonly (DirectoryWatch Watch, HeldImpairment Held)[] _directories;
    private readonly FollowerWatch _followers;
    private int[] _lostFollowers = [],
        _removedFollowers = [];
    private long _nowMs;
    private bool _wasIsolated;
    private volatile NodeCondition _condition;
    private volatile List<Condition> _conditions = [];

    /// <summary>Starts to watch a broker whose listeners are open.</summary>
    public HealthMonitor(BrokerContext broker, HealthMonitorDependencies dependencies)
    {
        (_broker, _dependencies) = (broker, dependencies);
        Loop CreateLoop(string name, ILoopHost host) => new(name, host, broker.Clock);
        _loop = CreateLoop("watchdog", broker.Threads.Watchdog);
        _logLoop = CreateLoop("watchdog-log", broker.Threads.NewDiskHost());
        _ioThreads = [.. broker.Threads.Io.Select(host => new Ping(CreateLoop("ping", host)))];
        _controlThread = new Ping(CreateLoop("ping", broker.Threads.Control));
        _metadataJobs = new Ping(dependencies.Quorum.AfterQueuedJobs);
        _directories =
        [
            .. from directory in dependencies.Directories.All
            let probeLoop = CreateLoop("disk-probe", broker.Threads.NewDiskHost())
            select (new DirectoryWatch(directory, dependencies.Disk, probeLoop), new HeldImpairment(() => StallTimeoutMs)),
        ];
        _followers = new FollowerWatch(broker.Config.NodeId, dependencies.Replication.Followers, broker.Replicas.Table);
        _connections = new ConnectionGuard(broker, dependencies.Clients, dependencies.Transports, dependencies.Lifecycle, Log);
        _timer = new LoopTimer(_loop, Tick);
        _loop.Post(new ActionTask(() => _timer.Set(TickMs)));
    }

    /// <summary>The condition at the last tick. Any thread may read it.</summary>
    public NodeCondition Condition => _condition;

    /// <summary>The faults at the last tick, as the operator sees them. Any thread may read them.</summary>
    public IReadOnlyList<Condition> Conditions => _conditions;

    private BrokerConfig Config => _broker.Live.Broker;

    private int StallTimeoutMs => Config.Int("barnabas.healing.stall.timeout.ms");

    /// <summary>Stops watching. <paramref name="stopped"/> runs on the watchdog's loop. Any thread may call it.</summary>
    public void Stop(Action stopped) =>
        _loop.Post(
            new ActionTask(() =>
            {
                _timer.Cancel();
                stopped();
            })
        );

    private static string Describe(Impairment cause) =>
        cause switch
        {
            Impairment.None => "is healthy again",
            Impairment.LowSpace => "has reached its reserve. Free some space",
            Impairment.Full => "is full. Free some space",
            Impairment.Slow => "is slow. Check its disk",
            _ => "hangs. Check its disk",
        };

    private void Tick()
    {
        _timer.Set(TickMs);
        _nowMs += TickMs;
        var isEnabled = Config.IsHealingEnabled;
        var policy = new HealingPolicy(
            StallTimeoutMs,
            (long)Config.Quorum.BrokerSessionTimeoutMs + Config.Quorum.BrokerHeartbeatIntervalMs,
            Config.Int("replica.fetch.wait.max.ms")
        );

        Array.ForEach([.. _ioThreads, _controlThread], thread => thread.Tick());

        // The only voter waits for disk space without a limit, and no other could take over.
        _metadataJobs.Tick(isNeeded: _nowMs % (MetadataPatience * TickMs) == 0 && _dependencies.Quorum.HasOtherVoters);
        var ioTicks = _ioThreads.Max(thread => thread.PendingTicks);
        var controlTicks = Math.Max(_controlThread.PendingTicks, _metadataJobs.PendingTicks / MetadataPatience);
        var threadTicks = Math.Max(ioTicks, controlTicks);
        foreach (var (watch, held) in _directories)
        {
            // It is unknown for which directory a thread waits.
            var before = held.Cause;
            var observed = watch.Tick(isImpaired: before.IsStall());
            var isHung = Math.Max(threadTicks, watch.StalledTicks) * TickMs >= policy.StallTimeoutMs;
            held.Update(isHung ? Impairment.Hung : observed, watch.Directory.Health.Demotion != Impairment.None, _nowMs);
            Log(held.Cause == before ? null : $"{watch.Directory.Files.Path} {Describe(held.Cause)}");
        }

        var isListening = ioTicks < 2 && !_connections.IsDisconnected;
        var isDiskSlow = _directories.Any(each => each.Watch.IsProbeSlow);
        var hasSession = _dependencies.Lifecycle.IsConfirmed;
        _followers.Tick(_broker.Metadata.Image, isListening, isDiskSlow, hasSession, (int)(policy.SilenceMs / TickMs));
        var facts = new NodeFacts
        {
            DirectoryStalledMs = (long)_directories.Select(each => each.Watch.StalledTicks).DefaultIfEmpty().Max() * TickMs,
            IoStalledMs = (long)ioTicks * TickMs,
            ControlStalledMs = (long)controlTicks * TickMs,
            IsHangConfirmed = _directories.Any(each => each.Watch.Directory.Health.Demotion == Impairment.Hung),
            AllSilentMs = (long)_followers.AllSilentTicks * TickMs,
            HasSession = hasSession,
        };
        var condition = policy.Classify(facts);
        Log(condition == _condition ? null : Describe(condition, facts));
        _connections.Apply(isEnabled ? policy.ChooseActions(facts, _connections.MayBeFenced) : ConnectionActions.None, _nowMs);
        UpdateLostFollowers(mayRemove: isEnabled && Config.LongIfSet("replica.lag.time.max.ms") is null);
        Report(isEnabled);
        _condition = condition;
        PublishConditions(hasSession);
    }

    private void PublishConditions(bool hasSession)
    {
        var texts = new HealingConditions(_broker);
        List<Condition> conditions =
        [
            .. from each in _directories
            where each.Held.Cause != Impairment.None && each.Watch.Directory.IsOnline
            select texts.DescribeDirectory(each.Watch.Directory, each.Held.Reported.Cause, each.Held.Reported.IsHeld),
            .. _lostFollowers.Select(texts.DescribeLink),
        ];
        if (_connections.IsDisconnected || _dependencies.Transports.Controllers.IsDisconnected)
        {
            conditions.Add(texts.DescribeDisconnection(_connections.IsDisconnected));
        }

        // A broker that hangs also loses its session, although its links work.
        _wasIsolated = !hasSession && (_wasIsolated || _condition == NodeCondition.Isolated);
        if (!hasSession && !conditions.Exists(each => each.Kind is ConditionKind.DiskHung or ConditionKind.Disconnected))
        {
            conditions.Add(texts.DescribeLostSession(_wasIsolated));
        }

        var hasFault = conditions.Count + _conditions.Count > 0;
        _conditions = conditions;
        if (hasFault || _nowMs % HistoryIntervalMs == 0)
        {
            _dependencies.History.Refresh();
        }
    }

    private void UpdateLostFollowers(bool mayRemove)
    {
        var lost = _followers.Lost;
        foreach (var id in lost.Except(_lostFollowers))
        {
            Log($"broker {id} has stopped fetching from this broker. Check the link from it, and the firewall");
        }

        _lostFollowers = lost;
        if (!_removedFollowers.SequenceEqual(mayRemove ? lost : []))
        {
            _removedFollowers = mayRemove ? lost : [];
            _dependencies.Replication.IsrProposals.SetSilentFollowers(_removedFollowers);
        }
    }

    private void Report(bool isEnabled)
    {
        List<BrokerHeartbeatRequest.Impaired> impaired = [];
        foreach (var (watch, held) in _directories)
        {
            var (directory, before) = (watch.Directory, watch.Directory.Health.Demotion);
            var cause = isEnabled && directory.IsOnline ? held.Cause : Impairment.None;
            if (cause != Impairment.None)
            {
                impaired.Add(
                    new()
                    {
                        DirectoryId = directory.Id,
                        Cause = (sbyte)cause,
                        IsStallConfirmed = before.IsStall(),
                    }
                );
            }

            directory.Health.Demotion = _dependencies.Lifecycle.DemotedDirectories.Contains(directory.Id) ? cause : Impairment.None;
            if (before == Impairment.None && directory.Health.Demotion != Impairment.None)
            {
                Log($"other brokers take over the partitions in {directory.Files.Path} where they can");
            }
        }

        _dependencies.Replication.HasDemotedDirectory = _directories.Any(each => each.Watch.Directory.Health.Demotion != Impairment.None);
        _dependencies.Lifecycle.ReportImpaired(impaired, isEnabled ? _lostFollowers : [], Config.Int("min.insync.replicas"));
    }

    private static string? Describe(NodeCondition condition, NodeFacts facts) =>
        condition switch
        {
            NodeCondition.Stalled => $"a disk operation or a thread has hung for {facts.StalledMs} ms",
            NodeCondition.Isolated =>
                "this broker reaches no controller and no follower reaches it, so other brokers may lead its partitions. Check its links",
            _ => null,
        };

    // The log may be on the failing disk.
    private void Log(string? warning)
    {
        if (warning is not null)
        {
            _logLoop.Post(new ActionTask(() => _broker.Log.Warn("healing", warning)));
        }
    }
}
