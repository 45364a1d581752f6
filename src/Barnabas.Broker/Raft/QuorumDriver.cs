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

/// <summary>What a <see cref="QuorumDriver"/> stands on.</summary>
/// <param name="Node">What the metadata node is made of.</param>
/// <param name="Host">Runs the metadata loop: a thread of its own, so that nothing of it waits behind a produce.</param>
/// <param name="Background">Runs what blocks: syncs and snapshots.</param>
/// <param name="Clock">The broker's clock.</param>
/// <param name="Failed">Told once, on the metadata loop, that the metadata cannot be written any more: the broker has to stop.</param>
public sealed record QuorumDriverSetup(
    MetadataNodeSetup Node, ILoopHost Host, ILoopHost Background, IClock Clock, Action<Exception> Failed)
{
    /// <summary>The other nodes of the quorum; null for the only one.</summary>
    public QuorumPeers? Peers { get; init; }
}

/// <summary>
/// Carries out what the Raft node asks for: writes the log, has it synced beside the metadata loop, publishes what is committed, runs the
/// controller. Its state is owned by <see cref="Loop"/>; <see cref="Publisher"/> and <see cref="Status"/> are for any thread. Syncs are
/// group commits: what is appended while one runs waits for the next, all together.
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

    /// <summary>A driver that has nothing loaded.</summary>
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

    /// <summary>True once there were other controllers with a vote. Any thread.</summary>
    public bool HasCompany => _context.HasOtherVoters;

    /// <summary>Called on the metadata loop when the first other controller gets a vote; set before <see cref="Start"/>.</summary>
    public Action Accompanied { get; set; } = static () => { };

    /// <summary>Where the newest committed metadata is. Any thread.</summary>
    public MetadataPublisher Publisher => _context.Publisher;

    /// <summary>What DescribeQuorum tells. Any thread.</summary>
    public QuorumStatus Status => _context.Status;

    /// <summary>
    /// The time of the quorum: that of the wall clock when this driver was made, and steady from then on, so that nobody is elected because a
    /// clock was set. Any thread.
    /// </summary>
    public long NowMs => _context.NowMs;

    /// <summary>Why the last decision was refused, where it was for want of room. On the metadata loop.</summary>
    internal IOException? Shortage => Node.Journal.Failure;

    /// <summary>Where the log and its snapshots are read for other nodes; it may wait for the disk.</summary>
    internal Loop Reading { get; }

    /// <summary>Gives the log to other nodes.</summary>
    internal LogFetches Fetches { get; }

    /// <summary>Changes who votes.</summary>
    internal VoterRequests VoterRequests { get; }

    internal QuorumDriverSetup Setup => _setup;

    internal MetadataNode Node => _context.Node;

    /// <summary>The listener over which this node talks to the quorum.</summary>
    internal string Listener => _context.Listener;

    /// <summary>Where the controller listens that leads, if it is another node's and is known. On the metadata loop.</summary>
    internal HostAndPort? Leader => _follower?.Leader;

    /// <summary>Reads everything from disk. Blocks; once, before <see cref="Start"/>.</summary>
    /// <exception cref="IOException">The disk failed, or the log is rotten.</exception>
    /// <exception cref="MalformedException">A file says what this program does not understand.</exception>
    /// <exception cref="QuorumException">The directory belongs to a quorum that this node cannot lead alone.</exception>
    public void Load() => _context.Node = Load(_setup.Node, Publisher, _setup.Clock.WallMs);

    // One that can lead its quorum alone, or one that has others to elect or to follow.
    private static MetadataNode Load(MetadataNodeSetup setup, MetadataPublisher publisher, long nowMs)
    {
        var node = MetadataNode.Load(setup, publisher, nowMs);
        if (!setup.HasPeers)
        {
            CheckAlone(setup, node.Raft);
        }

        return node;
    }

    /// <summary>Refuses a node that knows no others and cannot lead its quorum alone.</summary>
    /// <exception cref="QuorumException">It is such a node.</exception>
    internal static void CheckAlone(MetadataNodeSetup setup, RaftNode raft)
    {
        var self = setup.Raft.Self.Key;
        if (raft.Voters.Find(self) is null)
        {
            var voters = string.Join(", ", raft.Voters.Voters.Select(voter => $"{voter.Key.Id} (directory {voter.Key.DirectoryId})"));
            throw new QuorumException(voters.Length == 0
                ? $"{setup.LogDirectory} was formatted without a voter: name the other controllers in controller.quorum.bootstrap.servers, or format it with --standalone"
                : $"node {self.Id} with directory {self.DirectoryId} is not a voter of the quorum in {setup.LogDirectory}: {voters}");
        }

        if (raft.Voters.Voters.Length > 1)
        {
            throw new QuorumException(
                $"{setup.LogDirectory} belongs to a quorum of {raft.Voters.Voters.Length} voters; name them in controller.quorum.bootstrap.servers");
        }
    }

    /// <summary>
    /// Begins: <paramref name="ready"/> runs on the metadata loop when there is committed metadata. A quorum of one has it once its only node
    /// leads.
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

    /// <summary>
    /// Stops: refuses what comes, syncs what was written, closes the log; then <paramref name="stopped"/> runs on a background thread.
    /// </summary>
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

    /// <summary>A connection has ended over which another node copied the log. Any thread.</summary>
    internal void Disconnected(int nodeId) => Post(() => _dead?.Look(nodeId));

    /// <summary>Hands an operation to the controller; on the metadata loop, as its completion.</summary>
    internal void Decide(Operation<ControllerMachine, MetadataRecord> operation)
    {
        Loop.CheckOwned();
        Node.Controller.Machine.NowUs = Loop.NowUs;
        Node.Controller.Submit(operation, Loop.NowWallMs);
        Judge(Node.Journal.Failure);
        Drain();
        _chores.Watch();
    }

    // A decision that found no room was refused, and the next may find some; any other fault is the end of the log.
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
                ? $"changes of topics, settings and the like are refused until there is room: {failure!.Message}"
                : "changes of topics, settings and the like are taken again");
        }
    }

    /// <summary>Another node has sent a message to this one. Any thread; the reply comes on the metadata loop.</summary>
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

    /// <summary>A leader has said where it listens, which the log may not know yet. Any thread.</summary>
    internal void LeaderIsAt(int id, HostAndPort at) => Post(() => _places.Found(id, at));

    private void Answered(RaftMessage message, ReplicaKey from, RaftReply reply)
    {
        Node.Raft.Answered(message, from, reply, NowMs);
        Drain();
    }

    /// <summary>Where a voter listens for the quorum, on the listener with this name. On the metadata loop.</summary>
    internal VoterEndpoint? EndpointOf(int nodeId, string listener) => Node.Raft.Voters.EndpointOf(nodeId, listener);

    private void Tick()
    {
        Node.Raft.Tick(NowMs);
        Drain();
    }

    /// <summary>Carries out all that the Raft node wants done.</summary>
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

    // Whoever asks on this loop finds a status that is true.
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

    // The replica has all of the log already: there is nothing to load.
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
        // Published before the replies go out: who reads the answer finds what it asked for.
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
            _setup.Node.Report($"this node waits for a controller that leads its quorum, and asks those at {string.Join(" and ", peers.Servers)}"
                + (_follower!.IsNamedLeader ? "; their leader has this node's id: check that no two nodes have the same node.id"
                    : Node.Raft.Voters.Voters.Length > 0 ? "" : "; it knows of no controller with a vote: one node has to found the cluster alone")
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

    // What is committed was synced when it was: a log that cannot be closed whole is read to its end at the next start, as it always is.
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

/// <summary>A directory of metadata that this node must not use, in one sentence for the operator.</summary>
public sealed class QuorumException(string message) : Exception(message);
