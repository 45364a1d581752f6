using Barnabas.Base;
using Barnabas.Base.Loops;
using Barnabas.Base.Seams;
using Barnabas.Broker.Config;
using Barnabas.Broker.Raft.Checkpointing;
using Barnabas.Broker.Raft.ControllerRuntime;
using Barnabas.Broker.Raft.MetadataFetching;
using Barnabas.Cluster.Controller;
using Barnabas.Cluster.Controller.Topics;
using Barnabas.Cluster.Metadata;
using Barnabas.Cluster.Raft;
using Barnabas.Cluster.StateMachines;
using Barnabas.Log.Flushing;

namespace Barnabas.Broker.Raft;

/// <summary>The dependencies of a <see cref="QuorumDriver"/>.</summary>
/// <param name="Node">The settings of the Raft node, metadata log and controller.</param>
/// <param name="Host">Runs the metadata loop on a dedicated thread, so that it never waits for a produce request.</param>
/// <param name="Background">Runs blocking work, such as syncs and snapshots.</param>
/// <param name="Clock">The node's clock.</param>
/// <param name="Failed">Called once, on the metadata loop, when the metadata log can no longer be written. The node must then stop.</param>
public sealed record QuorumDriverDependencies(
    MetadataNodeDependencies Node,
    ILoopHost Host,
    ILoopHost Background,
    IClock Clock,
    Action<Exception> Failed
)
{
    /// <summary>How to reach the other controllers; null for a node that cannot have peers.</summary>
    public QuorumPeers? Peers { get; init; }
}

/// <summary>
/// Executes the Raft node's effects: appends to the metadata log, syncs it in the background, publishes committed metadata and runs the
/// controller. Syncs are group commits: all records appended during one sync share the next. Owned by <see cref="Loop"/>; any thread may
/// read <see cref="Publisher"/> and <see cref="Status"/>.
/// </summary>
public sealed class QuorumDriver
{
    private readonly QuorumDriverDependencies _dependencies;
    private readonly QuorumContext _context;
    private readonly MetadataExecutor _executor;
    private readonly MetadataWriteRetry _writes;
    private readonly VoterAddresses _voterAddresses;
    private readonly SnapshotScheduler _snapshots;
    private readonly CommittedOffsetWriter _committed;
    private readonly MetadataFetcher? _follower;
    private readonly ControllerTimers _timers;
    private readonly VoterClient? _voterClient;
    private readonly VoterRegistration? _voterRegistration;
    private readonly DeadBrokerDetector? _deadBrokers;
    private readonly LoopTimer _tick;
    private Action? _ready;
    private bool _wantsSync,
        _isSyncing,
        _isStopped,
        _isRejecting;

    /// <summary>Creates a driver. Call <see cref="Load()"/> before starting it.</summary>
    public QuorumDriver(QuorumDriverDependencies dependencies)
    {
        _dependencies = dependencies;
        _context = new QuorumContext(dependencies.Node, new Loop("metadata", dependencies.Host, dependencies.Clock), dependencies.Clock);
        _executor = new MetadataExecutor(
            Loop,
            new Loop("metadata-sync", dependencies.Background, dependencies.Clock),
            dependencies.Node.Report,
            Fail,
            () => _context.IsOnlyVoter
        );
        _writes = new MetadataWriteRetry(_context, _executor, Drain);
        _snapshots = new SnapshotScheduler(_context, _executor, new Loop("metadata-snapshot", dependencies.Background, dependencies.Clock));
        _committed = new CommittedOffsetWriter(
            _context,
            _executor,
            new Loop("metadata-committed", dependencies.Background, dependencies.Clock)
        );
        ReadLoop = new Loop("metadata-reading", dependencies.Background, dependencies.Clock);
        Scrubber = new MetadataScrubber(
            _context,
            _executor,
            _snapshots,
            new Loop("metadata-scrub", dependencies.Background, dependencies.Clock)
        );
        Fetches = new MetadataFetchServer(_context, _executor, ReadLoop, Drain, Scrubber.Request);
        _voterAddresses = new VoterAddresses(_context);
        _timers = new ControllerTimers(_context, Decide);
        _tick = new LoopTimer(Loop, Tick);
        if (dependencies.Peers is { } peers)
        {
            _follower = new MetadataFetcher(_context, _executor, _writes, peers, _voterAddresses, Drain);
            _voterClient = new VoterClient(_context, peers, _follower.Search, _voterAddresses, OnReply);
            _voterRegistration = new VoterRegistration(_context, peers, _voterClient, _follower);
            _deadBrokers = new DeadBrokerDetector(_context, peers, _voterAddresses, Decide);
        }

        VoterRequests = new VoterRequests(_context, dependencies.Peers, _voterClient, Drain);
    }

    /// <summary>The metadata loop.</summary>
    public Loop Loop => _context.Loop;

    /// <summary>Whether the quorum has had another voter at any time since startup. Any thread may read it.</summary>
    public bool HasOtherVoters => _context.HasOtherVoters;

    /// <summary>Called on the metadata loop when the quorum first has another voter. Set it before <see cref="Start"/>.</summary>
    public Action OnOtherVoterAdded { get; set; } = static () => { };

    /// <summary>Called on the metadata loop when this node learns of a new leader. Set it before <see cref="Start"/>.</summary>
    public Action OnLeaderElected { get; set; } = static () => { };

    /// <summary>Publishes the latest committed metadata. Any thread may use it.</summary>
    public MetadataPublisher Publisher => _context.Publisher;

    /// <summary>The latest state of the quorum. Any thread may read it.</summary>
    public QuorumStatus Status => _context.Status;

    /// <summary>
    /// The Raft clock: the wall-clock time at construction plus the monotonic time since, so that a clock adjustment cannot trigger an
    /// election. Any thread may read it.
    /// </summary>
    public long NowMs => _context.NowMs;

    /// <summary>Why the last controller operation could not be written, such as a full disk. Read it on the metadata loop.</summary>
    internal IOException? WriteFailure => Node.StateLog.Failure;

    /// <summary>The background loop that reads the log and its snapshots for other nodes. It may block.</summary>
    internal Loop ReadLoop { get; }

    /// <summary>Serves the metadata log to other nodes.</summary>
    internal MetadataFetchServer Fetches { get; }

    /// <summary>Verifies the log and its latest snapshot.</summary>
    internal MetadataScrubber Scrubber { get; }

    /// <summary>Handles changes of the voter set.</summary>
    internal VoterRequests VoterRequests { get; }

    internal QuorumDriverDependencies Dependencies => _dependencies;

    /// <summary>The counters for the metrics. Any thread may read them.</summary>
    internal QuorumCounters Counters => _context.Counters;

    internal MetadataNode Node => _context.Node;

    /// <summary>The name of the listener that this node uses for the quorum.</summary>
    internal string Listener => _context.Listener;

    /// <summary>The leader's address, if it is another node and is known. Read it on the metadata loop.</summary>
    internal HostAndPort? Leader => _follower?.Leader;

    /// <summary>Loads the metadata log and the Raft state. Blocks; call it once, before <see cref="Start"/>.</summary>
    /// <exception cref="IOException">The disk failed, or the log is corrupt.</exception>
    /// <exception cref="MalformedException">A file has an unsupported format.</exception>
    /// <exception cref="QuorumException">The node has no peers and cannot lead its quorum alone.</exception>
    public void Load() => _context.Node = Load(_dependencies.Node, Publisher, _dependencies.Clock.WallMs);

    private static MetadataNode Load(MetadataNodeDependencies dependencies, MetadataPublisher publisher, long nowMs)
    {
        var node = MetadataNode.Load(dependencies, publisher, nowMs);
        if (!dependencies.HasPeers)
        {
            ValidateSoleVoter(dependencies, node.Raft);
        }

        return node;
    }

    /// <summary>Validates that a node without configured peers is the only voter of its quorum.</summary>
    /// <exception cref="QuorumException">The node is not a voter, or there are others.</exception>
    internal static void ValidateSoleVoter(MetadataNodeDependencies dependencies, RaftNode raft)
    {
        var self = dependencies.Raft.Self.Key;
        if (raft.Voters.Find(self) is null)
        {
            var voters = string.Join(", ", raft.Voters.Voters.Select(voter => $"{voter.Key.Id} (directory {voter.Key.DirectoryId})"));
            throw new QuorumException(
                voters.Length == 0
                    ? $"{dependencies.LogDirectory} was formatted without a voter: "
                        + $"list the other controllers in controller.quorum.bootstrap.servers, or format it with --standalone"
                    : $"node {self.Id} with directory {self.DirectoryId} is not a voter of the quorum in "
                        + $"{dependencies.LogDirectory}: {voters}"
            );
        }

        if (raft.Voters.Voters.Length > 1)
        {
            throw new QuorumException(
                $"{dependencies.LogDirectory} belongs to a quorum of {raft.Voters.Voters.Length} voters; "
                    + $"list them in controller.quorum.bootstrap.servers"
            );
        }
    }

    /// <summary>
    /// Starts Raft. <paramref name="ready"/> runs on the metadata loop once committed metadata is available, which for a single voter is
    /// when it becomes the leader.
    /// </summary>
    public void Start(Action ready) =>
        Post(() =>
        {
            _ready = ready;
            if (_dependencies is { Node.HasPeers: true, Peers: { } peers })
            {
                new LoopTimer(Loop, () => WarnIfStillWaiting(peers)).Set(LeaderSearch.WarningDelayMs);
                Scrubber.Start();
            }

            Node.Raft.Start(NowMs);
            Drain();
        });

    /// <summary>Rejects new requests, syncs and closes the log, and then runs <paramref name="stopped"/> on a background thread.</summary>
    public void Stop(Action stopped) =>
        Post(() =>
        {
            _isStopped = true;
            _follower?.Stop();
            _voterRegistration?.Stop();
            _tick.Cancel();
            Scrubber.Stop();
            Node.Raft.Resign(NowMs);
            _executor.Run(() =>
            {
                _writes.Stop();
                Drain();
            });
            _voterClient?.Close();
            _executor.SetWaitForFreeSpace(false);
            _committed.Stop(() =>
                Post(() =>
                    _snapshots.Stop(() =>
                        _executor.PostJob(() =>
                        {
                            Close();
                            stopped();
                        })
                    )
                )
            );
        });

    /// <inheritdoc cref="MetadataExecutor.Post"/>
    internal void Post(Action action) => _executor.Post(action);

    /// <summary>Runs an action on a background thread after the queued writes and syncs of the metadata. Any thread may call it.</summary>
    internal void AfterQueuedJobs(Action action) => _executor.PostJob(action);

    /// <summary>Reports that a connection over which another node fetched the log has closed. Any thread may call it.</summary>
    internal void OnFetcherDisconnected(int nodeId) => Post(() => _deadBrokers?.CheckBroker(nodeId));

    /// <summary>Submits an operation to the controller. Call it on the metadata loop, where the operation also completes.</summary>
    internal void Decide(Operation<ControllerStateMachine, MetadataRecord> operation)
    {
        Loop.CheckOwned();
        Node.Controller.StateMachine.NowUs = Loop.NowUs;
        Node.Controller.StateMachine.HasLostQuorum = Node.Raft.HasLostQuorum(NowMs);
        Node.Controller.Submit(operation, Loop.NowWallMs);
        OnWriteResult(Node.StateLog.Failure);
        Drain();
        _timers.Update();
    }

    // Running out of resources rejects only this operation, and the next may succeed. Any other I/O error is fatal.
    private void OnWriteResult(IOException? failure)
    {
        if (failure is not null && (failure is not ResourceExhaustedException || (Node.Replica.Log.NeedsRewind && !_writes.MayWait)))
        {
            Fail(failure);
            return;
        }

        if (failure is ResourceExhaustedException shortage && Node.Replica.Log.NeedsRewind && !_writes.IsWaiting)
        {
            _writes.RunLater(Node.Replica.Log.Rewind, shortage);
        }

        if (failure is DiskFullException && Node.Controller.StateMachine.Settings.IsHealingEnabled() && CanOthersLead())
        {
            _dependencies.Node.Report($"resigning as the active controller, because the metadata log cannot be written: {failure.Message}");
            Node.Raft.StepDown(NowMs);
        }

        if (_isRejecting != failure is not null)
        {
            _isRejecting = failure is not null;
            _dependencies.Node.Report(
                _isRejecting
                    ? $"rejecting metadata changes, such as new topics and configurations, until the metadata log can be written: "
                        + $"{failure!.Message}"
                    : "accepting metadata changes again"
            );
        }
    }

    // An election needs space on a majority of the voters. If they lack it too, a rejecting controller is better than none.
    private bool CanOthersLead() =>
        Node.Raft.Followers is { } followers
        && Node.Raft.Voters.Voters.Count(voter =>
            NowMs - followers.Find(voter.Key)?.CaughtUpMs < Node.Raft.Settings.Timeouts.CheckQuorumMs
            && !Node.Controller.StateMachine.LacksSpace(voter.Key.Id)
        ) >= Node.Raft.Voters.Majority;

    /// <summary>Delivers a Raft message from another node. Any thread may call it; the reply callback runs on the metadata loop.</summary>
    internal void Receive(RaftMessage message, ReplicaKey to, Action<RaftReply> reply) =>
        Post(() =>
        {
            if (_context.HasFailed || _writes.IsWaiting)
            {
                reply(new RaftReply(ErrorCode.KafkaStorageError, Node.Raft.State.Epoch, Node.Raft.State.LeaderId, false));
                return;
            }

            Node.Raft.HandleRequest(message, to, reply, NowMs);
            Drain();
        });

    /// <summary>Records the address that a leader announced, which the log may not have yet. Any thread may call it.</summary>
    internal void SetLeaderAddress(int id, HostAndPort address) => Post(() => _voterAddresses.Record(id, address));

    private void OnReply(RaftMessage message, ReplicaKey from, RaftReply reply)
    {
        Node.Raft.HandleReply(message, from, reply, NowMs);
        Drain();
    }

    /// <summary>Returns a voter's endpoint on the listener with this name. Call it on the metadata loop.</summary>
    internal VoterEndpoint? FindEndpoint(int nodeId, string listener) => Node.Raft.Voters.FindEndpoint(nodeId, listener);

    // A node must not start an election while its log is changing, because it knows neither its last record nor the voters.
    private void Tick()
    {
        if (!_writes.IsWaiting)
        {
            Node.Raft.Tick(NowMs);
            Drain();
        }
    }

    /// <summary>Executes all pending effects of the Raft node.</summary>
    private void Drain()
    {
        Loop.CheckOwned();
        while (!_context.HasFailed && !_writes.IsWaiting && Node.Raft.Next() is { } effect)
        {
            Execute(effect);
        }

        if (_writes.IsWaiting)
        {
            // The effects of this wait too, but the brokers must look for the new controller now.
            Node.Raft.StepDown(NowMs);
            if (!Node.Raft.IsLeader)
            {
                StopLeading();
            }
        }

        if (_wantsSync && !_isSyncing && !_writes.IsWaiting && !_context.HasFailed && !_isStopped)
        {
            BeginSync();
        }

        PublishStatus();
        NotifyIfReady();
        if (!_context.HasFailed && !_isStopped && !_writes.IsWaiting)
        {
            _committed.Update();
            EndCatchingUp();
            _follower?.FetchIfIdle();
            _voterRegistration?.Update();
            if (Node.Raft.NextDueMs is var dueMs && dueMs != long.MaxValue)
            {
                _tick.Set(Math.Max(0, dueMs - NowMs));
            }
        }
    }

    private void EndCatchingUp()
    {
        if (Node.Raft.IsCatchingUp && _follower is { HasCaughtUp: true } && Node.Raft.StoredOffset >= Node.Raft.HighWatermark)
        {
            Node.Raft.IsCatchingUp = false;
            _executor.PostJob(Node.Damage.OnCaughtUp);
            _dependencies.Node.Report(
                $"the metadata log is complete again. You can delete the .damaged files in {_dependencies.Node.MetadataDirectory}"
            );
        }
    }

    // Publishing after every change keeps the status exact for readers on this loop.
    private void PublishStatus()
    {
        var previous = Status;
        _context.Status = QuorumStatus.From(Node.Raft, NowMs);
        Counters.Update(Node.Raft, Loop.NowUs);
        if (!HasOtherVoters && Status.Voters.Voters.Any(voter => voter.Key.Id != Node.Raft.Settings.Self.Key.Id))
        {
            _context.HasOtherVoters = true;
            OnOtherVoterAdded();
        }

        if (Status.LeaderId >= 0 && (Status.LeaderId, Status.LeaderEpoch) != (previous.LeaderId, previous.LeaderEpoch))
        {
            OnLeaderElected();
        }

        Fetches.OnStateChanged();
    }

    private void Execute(RaftEffect effect)
    {
        switch (effect.Kind)
        {
            case RaftEffectKind.StoreState:
                StoreState(effect.State!);
                break;
            case RaftEffectKind.Append:
                _writes.Run(() => Node.Replica.Append(effect.Batch.Span, quorum: null, Loop.NowWallMs));
                break;
            case RaftEffectKind.Sync:
                _wantsSync = true;
                break;
            case RaftEffectKind.Lead:
                BeginLeading();
                break;
            case RaftEffectKind.StopLeading:
                StopLeading();
                break;
            case RaftEffectKind.Commit:
                Commit(effect.Offset);
                break;
            case RaftEffectKind.Send:
                _voterClient?.Send(effect.Message!, effect.To!);
                break;
            case RaftEffectKind.Reply:
                effect.Respond!(effect.Reply!);
                break;
        }
    }

    private void StoreState(QuorumState state)
    {
        var staticVoters = Node.StaticVoters;
        _executor.PostJob(() =>
        {
            Node.StateFile.Store(state, staticVoters);
            Post(() =>
            {
                Node.Raft.OnStateStored(NowMs);
                Drain();
            });
        });
    }

    // The replica has already replayed the whole log, so the controller has nothing to load.
    private void BeginLeading()
    {
        Node.Controller.StateMachine.NowUs = Loop.NowUs;
        Node.Controller.BeginLoad(Node.StateLog.EndOffset);
        Node.Controller.EndLoad(Loop.NowWallMs);
        _writes.Run(Activate);
    }

    private void StopLeading()
    {
        Node.Controller.Unload(ErrorCode.NotController);
        VoterRequests.OnLeadershipLost();
        _timers.Update();
    }

    private void Activate()
    {
        Node.Replica.Log.Rewind();
        if (!Node.Raft.IsLeader)
        {
            return;
        }

        var earlierFailure = Node.StateLog.Failure;
        Node.Controller.Submit(
            new ControllerOperation<object>(
                (stateMachine, decision) => Activation.Decide(stateMachine, Node.Bootstrap, decision),
                (_, _) => { }
            ),
            Loop.NowWallMs
        );
        if (Node.StateLog.Failure is { } failure && failure != earlierFailure)
        {
            throw failure;
        }

        if (LineageChanges.IsNeeded(Node.Controller.StateMachine.Image))
        {
            // The timeline must precede the registrations. If the disk is full, the timer repeats the attempt.
            Node.Controller.Submit(new ControllerOperation<object>(LineageChanges.Decide, (_, _) => { }), Loop.NowWallMs);
            OnWriteResult(Node.StateLog.Failure);
        }

        _timers.Update();
        Post(() => _deadBrokers?.CheckAllBrokers());
        Post(RepairTopicSettings);
    }

    private void RepairTopicSettings() =>
        Decide(
            new ControllerOperation<object>(
                (stateMachine, decision) => TopicSettingsRepair.Decide(stateMachine, decision),
                (_, isUnfinished) =>
                {
                    if (isUnfinished is true)
                    {
                        Post(RepairTopicSettings);
                    }
                }
            )
        );

    private void Commit(long highWatermark)
    {
        // Publish before responding, so that a client that gets the response also finds its change in the metadata.
        Node.Replica.Commit(highWatermark);
        Node.Controller.Release();
        VoterRequests.OnCommitted();
        _snapshots.OnCommitted();
        _deadBrokers?.VerifyAddresses();
    }

    private void NotifyIfReady()
    {
        var isCaughtUp = Node.Raft.IsLeader ? Node.Raft.ReportedHighWatermark >= 0 : _follower is { HasCaughtUp: true };
        if (_ready is { } ready && isCaughtUp && Publisher.Image.Features.HasMetadataVersion)
        {
            _ready = null;
            _context.HasBeenReady = true;
            _executor.SetWaitForFreeSpace(true);
            ready();
        }
    }

    private void WarnIfStillWaiting(QuorumPeers peers)
    {
        if (_ready is not null && !_isStopped && !_context.HasFailed)
        {
            _dependencies.Node.Report(
                $"waiting for an active controller; trying {string.Join(" and ", peers.Servers)}"
                    + (
                        _follower!.IsNamedLeader ? "; their leader has this node's ID: check that no two nodes have the same node.id"
                        : Node.Raft.Voters.Voters.Length > 0 ? ""
                        : "; no voter is known: one node must bootstrap the cluster as its only voter"
                    )
                    + _follower.Search.Hint
            );
        }
    }

    private void BeginSync()
    {
        _wantsSync = false;
        _isSyncing = true;
        var job = Node.Replica.Log.BeginFlush();
        _executor.PostJob(() => Sync(job), job.Abandon);
    }

    private void Sync(FlushJob job)
    {
        FaultPoint.Here("metadata.before-sync");
        job.RunAndKeepOpen();
        FaultPoint.Here("metadata.synced");
        job.Abandon();
        Post(() =>
        {
            _isSyncing = false;
            Node.Replica.Log.CompleteFlush(job);
            Node.Raft.OnLogStored(Node.Replica.Log.StoredOffset, NowMs);
            Drain();
        });
    }

    // Committed records are already synced. A log that is not closed cleanly needs no special recovery, because every startup reads it to
    // the end.
    private void Close()
    {
        try
        {
            if (!_context.HasFailed)
            {
                Node.Replica.Log.Close();
            }
        }
        catch (IOException e)
        {
            if (e is not ResourceExhaustedException)
            {
                _executor.PostFailure(e);
            }
        }

        Node.Replica.Log.Abandon();
    }

    private void Fail(Exception cause)
    {
        if (!_context.HasFailed)
        {
            _context.HasFailed = true;
            Node.Raft.Resign(NowMs);
            Node.Controller.Unload(ErrorCode.NotController);
            VoterRequests.OnLeadershipLost();
            PublishStatus();
            _dependencies.Failed(cause);
        }
    }
}

/// <summary>Thrown when this node must not use a metadata directory. The message is for the operator.</summary>
public sealed class QuorumException(string message) : Exception(message);
