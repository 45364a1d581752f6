using Barnabas.Base;
using Barnabas.Base.Loops;
using Barnabas.Base.Seams;
using Barnabas.Broker.Config;
using Barnabas.Cluster.Controller;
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
public sealed record QuorumDriverSetup(
    MetadataNodeSetup Node, ILoopHost Host, ILoopHost Background, IClock Clock, Action<Exception> Failed)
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
    private readonly QuorumDriverSetup _setup;
    private readonly QuorumContext _context;
    private readonly MetadataExecutor _executor;
    private readonly VoterPlaces _places;
    private readonly SnapshotKeeper _keeper;
    private readonly CommittedOffsetWriter _committed;
    private readonly LogFollower? _follower;
    private readonly ControllerChores _chores;
    private readonly VoterLinks? _voters;
    private readonly OwnVote? _ownVote;
    private readonly DeadBrokers? _dead;
    private readonly LoopTimer _tick;
    private Action? _ready;
    private bool _wantsSync, _isSyncing, _isStopped, _isRefusing;

    /// <summary>Creates a driver. Call <see cref="Load()"/> before starting it.</summary>
    public QuorumDriver(QuorumDriverSetup setup)
    {
        _setup = setup;
        _context = new QuorumContext(setup.Node, new Loop("metadata", setup.Host, setup.Clock), setup.Clock);
        _executor = new MetadataExecutor(Loop, new Loop("metadata-sync", setup.Background, setup.Clock), setup.Node.Report, Fail);
        _keeper = new SnapshotKeeper(_context, _executor, new Loop("metadata-snapshot", setup.Background, setup.Clock));
        _committed = new CommittedOffsetWriter(_context, _executor, new Loop("metadata-committed", setup.Background, setup.Clock));
        Reading = new Loop("metadata-reading", setup.Background, setup.Clock);
        Fetches = new LogFetches(_context, _executor, Reading, Drain);
        _places = new VoterPlaces(_context);
        _chores = new ControllerChores(_context, Decide);
        _tick = new LoopTimer(Loop, Tick);
        if (setup.Peers is { } peers)
        {
            _follower = new LogFollower(_context, _executor, peers, _places, Drain);
            _voters = new VoterLinks(_context, peers, _follower.Search, _places, Answered);
            _ownVote = new OwnVote(_context, peers, _voters, _follower);
            _dead = new DeadBrokers(_context, peers, _places, Decide);
        }

        VoterRequests = new VoterRequests(_context, setup.Peers, _voters, Drain);
    }

    /// <summary>The metadata loop.</summary>
    public Loop Loop => _context.Loop;

    /// <summary>Whether the quorum has had another voter at any time since startup. Any thread may read it.</summary>
    public bool HasCompany => _context.HasOtherVoters;

    /// <summary>Called on the metadata loop when the quorum first has another voter. Set it before <see cref="Start"/>.</summary>
    public Action Accompanied { get; set; } = static () => { };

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
    internal IOException? Shortage => Node.Journal.Failure;

    /// <summary>The background loop that reads the log and its snapshots for other nodes. It may block.</summary>
    internal Loop Reading { get; }

    /// <summary>Serves the metadata log to other nodes.</summary>
    internal LogFetches Fetches { get; }

    /// <summary>Handles changes of the voter set.</summary>
    internal VoterRequests VoterRequests { get; }

    internal QuorumDriverSetup Setup => _setup;

    internal MetadataNode Node => _context.Node;

    /// <summary>The name of the listener that this node uses for the quorum.</summary>
    internal string Listener => _context.Listener;

    /// <summary>The leader's address, if it is another node and is known. Read it on the metadata loop.</summary>
    internal HostAndPort? Leader => _follower?.Leader;

    /// <summary>Loads the metadata log and the Raft state. Blocks; call it once, before <see cref="Start"/>.</summary>
    /// <exception cref="IOException">The disk failed, or the log is corrupt.</exception>
    /// <exception cref="MalformedException">A file has an unsupported format.</exception>
    /// <exception cref="QuorumException">The node has no peers and cannot lead its quorum alone.</exception>
    public void Load() => _context.Node = Load(_setup.Node, Publisher, _setup.Clock.WallMs);

    private static MetadataNode Load(MetadataNodeSetup setup, MetadataPublisher publisher, long nowMs)
    {
        var node = MetadataNode.Load(setup, publisher, nowMs);
        if (!setup.HasPeers)
        {
            CheckAlone(setup, node.Raft);
        }

        return node;
    }

    /// <summary>Validates that a node without configured peers is the only voter of its quorum.</summary>
    /// <exception cref="QuorumException">The node is not a voter, or there are others.</exception>
    internal static void CheckAlone(MetadataNodeSetup setup, RaftNode raft)
    {
        var self = setup.Raft.Self.Key;
        if (raft.Voters.Find(self) is null)
        {
            var voters = string.Join(", ", raft.Voters.Voters.Select(voter => $"{voter.Key.Id} (directory {voter.Key.DirectoryId})"));
            throw new QuorumException(voters.Length == 0
                ? $"{setup.LogDirectory} was formatted without a voter: list the other controllers in controller.quorum.bootstrap.servers, or format it with --standalone"
                : $"node {self.Id} with directory {self.DirectoryId} is not a voter of the quorum in {setup.LogDirectory}: {voters}");
        }

        if (raft.Voters.Voters.Length > 1)
        {
            throw new QuorumException(
                $"{setup.LogDirectory} belongs to a quorum of {raft.Voters.Voters.Length} voters; list them in controller.quorum.bootstrap.servers");
        }
    }

    /// <summary>
    /// Starts Raft. <paramref name="ready"/> runs on the metadata loop once committed metadata is available, which for a single voter is
    /// when it becomes the leader.
    /// </summary>
    public void Start(Action ready) => Post(() =>
    {
        _ready = ready;
        if (_setup is { Node.HasPeers: true, Peers: { } peers })
        {
            new LoopTimer(Loop, () => TellWaiting(peers)).Set(LeaderSearch.PatienceMs);
        }

        Node.Raft.Start(NowMs);
        Drain();
    });

    /// <summary>Rejects new requests, syncs and closes the log, and then runs <paramref name="stopped"/> on a background thread.</summary>
    public void Stop(Action stopped) => Post(() =>
    {
        _isStopped = true;
        _follower?.Stop();
        _ownVote?.Stop();
        _tick.Cancel();
        Node.Raft.Resign(NowMs);
        Drain();
        _voters?.Close();
        _executor.SetWaitForFreeSpace(false);
        _committed.Stop(() => Post(() => _keeper.Stop(() => _executor.PostJob(() =>
        {
            Close();
            stopped();
        }))));
    });

    /// <inheritdoc cref="MetadataExecutor.Post"/>
    internal void Post(Action action) => _executor.Post(action);

    /// <summary>Reports that a connection over which another node fetched the log has closed. Any thread may call it.</summary>
    internal void Disconnected(int nodeId) => Post(() => _dead?.Look(nodeId));

    /// <summary>Submits an operation to the controller. Call it on the metadata loop, where the operation also completes.</summary>
    internal void Decide(Operation<ControllerMachine, MetadataRecord> operation)
    {
        Loop.CheckOwned();
        Node.Controller.Machine.NowUs = Loop.NowUs;
        Node.Controller.Submit(operation, Loop.NowWallMs);
        Judge(Node.Journal.Failure);
        Drain();
        _chores.Watch();
    }

    // Running out of resources rejects only this operation, and the next may succeed. Any other I/O error is fatal.
    private void Judge(IOException? failure)
    {
        if (failure is not null and not ShortageException)
        {
            Fail(failure);
        }
        else if (_isRefusing != failure is not null)
        {
            _isRefusing = failure is not null;
            _setup.Node.Report(_isRefusing
                ? $"rejecting metadata changes, such as new topics and configurations, until the metadata log can be written: {failure!.Message}"
                : "accepting metadata changes again");
        }
    }

    /// <summary>Delivers a Raft message from another node. Any thread may call it; the reply callback runs on the metadata loop.</summary>
    internal void Take(RaftMessage message, ReplicaKey to, Action<RaftReply> reply) => Post(() =>
    {
        if (_context.HasFailed)
        {
            reply(new RaftReply(ErrorCode.KafkaStorageError, Node.Raft.State.Epoch, Node.Raft.State.LeaderId, false));
            return;
        }

        Node.Raft.Take(message, to, reply, NowMs);
        Drain();
    });

    /// <summary>Records the address that a leader announced, which the log may not have yet. Any thread may call it.</summary>
    internal void LeaderIsAt(int id, HostAndPort at) => Post(() => _places.Found(id, at));

    private void Answered(RaftMessage message, ReplicaKey from, RaftReply reply)
    {
        Node.Raft.Answered(message, from, reply, NowMs);
        Drain();
    }

    /// <summary>Returns a voter's endpoint on the listener with this name. Call it on the metadata loop.</summary>
    internal VoterEndpoint? EndpointOf(int nodeId, string listener) => Node.Raft.Voters.EndpointOf(nodeId, listener);

    private void Tick()
    {
        Node.Raft.Tick(NowMs);
        Drain();
    }

    /// <summary>Executes all pending effects of the Raft node.</summary>
    private void Drain()
    {
        Loop.CheckOwned();
        while (!_context.HasFailed && Node.Raft.Next() is { } effect)
        {
            CarryOut(effect);
        }

        if (_wantsSync && !_isSyncing && !_context.HasFailed && !_isStopped)
        {
            BeginSync();
        }

        Tell();
        TellReady();
        if (!_context.HasFailed && !_isStopped)
        {
            _committed.Update();
            _follower?.GoOn();
            _ownVote?.Look();
            if (Node.Raft.NextDueMs is var dueMs && dueMs != long.MaxValue)
            {
                _tick.Set(Math.Max(0, dueMs - NowMs));
            }
        }
    }

    // Publishing after every change keeps the status exact for readers on this loop.
    private void Tell()
    {
        _context.Status = QuorumStatus.Of(Node.Raft, NowMs);
        if (!HasCompany && Status.Voters.Voters.Any(voter => voter.Key.Id != Node.Raft.Setup.Self.Key.Id))
        {
            _context.HasOtherVoters = true;
            Accompanied();
        }

        Fetches.Moved();
    }

    private void CarryOut(RaftEffect effect)
    {
        switch (effect.Kind)
        {
            case RaftEffectKind.StoreState:
                StoreState(effect.State!);
                break;
            case RaftEffectKind.Append:
                Node.Replica.Append(effect.Batch.Span, quorum: null, Loop.NowWallMs);
                break;
            case RaftEffectKind.Sync:
                _wantsSync = true;
                break;
            case RaftEffectKind.Lead:
                BeginLeading();
                break;
            case RaftEffectKind.StopLeading:
                Node.Controller.Unload(ErrorCode.NotController);
                VoterRequests.Lost();
                _chores.Watch();
                break;
            case RaftEffectKind.Commit:
                Commit(effect.Offset);
                break;
            case RaftEffectKind.Send:
                _voters?.Send(effect.Message!, effect.To!);
                break;
            case RaftEffectKind.Answer:
                effect.Asker!(effect.Reply!);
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
                Node.Raft.StateStored(NowMs);
                Drain();
            });
        });
    }

    // The replica has already replayed the whole log, so the controller has nothing to load.
    private void BeginLeading()
    {
        Node.Controller.Machine.NowUs = Loop.NowUs;
        Node.Controller.BeginLoad(Node.Journal.EndOffset);
        Node.Controller.EndLoad(Loop.NowWallMs);
        Node.Controller.Submit(
            new ControllerOperation<object>((machine, decision) => Activation.Decide(machine, Node.Bootstrap, decision), (_, _) => { }),
            Loop.NowWallMs);
        _chores.Watch();
        Post(() => _dead?.LookAtAll());
        if (Node.Journal.Failure is { } failure)
        {
            Fail(failure);
        }
    }

    private void Commit(long highWatermark)
    {
        // Publish before responding, so that a client that gets the response also finds its change in the metadata.
        Node.Replica.Commit(highWatermark);
        Node.Controller.Release();
        VoterRequests.Committed();
        _keeper.Committed();
        _dead?.VerifyAddresses();
    }

    private void TellReady()
    {
        var knowsAll = Node.Raft.IsLeader ? Node.Raft.ToldHighWatermark >= 0 : _follower is { HasCaughtUp: true };
        if (_ready is { } ready && knowsAll && Publisher.Image.Features.HasMetadataVersion)
        {
            (_ready, _context.HasBeenReady) = (null, true);
            _executor.SetWaitForFreeSpace(true);
            ready();
        }
    }

    private void TellWaiting(QuorumPeers peers)
    {
        if (_ready is not null && !_isStopped && !_context.HasFailed)
        {
            _setup.Node.Report($"waiting for an active controller; trying {string.Join(" and ", peers.Servers)}"
                + (_follower!.IsNamedLeader ? "; their leader has this node's ID: check that no two nodes have the same node.id"
                    : Node.Raft.Voters.Voters.Length > 0 ? "" : "; no voter is known: one node must bootstrap the cluster as its only voter")
                + _follower.Search.Hint);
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
        job.RunAndHold();
        FaultPoint.Here("metadata.synced");
        job.Abandon();
        Post(() =>
        {
            _isSyncing = false;
            Node.Replica.Log.CompleteFlush(job);
            Node.Raft.LogStored(Node.Replica.Log.StoredOffset, NowMs);
            Drain();
        });
    }

    // Committed records are already synced. If the log cannot be closed cleanly, the next startup reads it to the end, as it always does.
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
            if (e is not ShortageException)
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
            VoterRequests.Lost();
            Tell();
            _setup.Failed(cause);
        }
    }
}

/// <summary>Thrown when this node must not use a metadata directory. The message is for the operator.</summary>
public sealed class QuorumException(string message) : Exception(message);
