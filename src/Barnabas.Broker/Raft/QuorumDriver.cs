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
    private readonly MetadataJobs _jobs;
    private readonly SnapshotKeeper _keeper;
    private readonly CommittedOffsetWriter _committed;
    private readonly LogFollower? _follower;
    private readonly ControllerChores _chores;
    private readonly VoterLinks? _voters;
    private readonly OwnVote? _ownVote;
    private readonly DeadBrokers? _dead;
    private readonly LoopTimer _tick;
    private readonly long _beganWallMs, _beganUs;
    private MetadataNode _node = null!;
    private Action? _ready;
    private QuorumStatus _status = QuorumStatus.None;
    private bool _wantsSync, _isSyncing, _hasFailed, _isStopped, _isRefusing, _hasCompany;

    /// <summary>A driver that has nothing loaded.</summary>
    public QuorumDriver(QuorumDriverSetup setup)
    {
        _setup = setup;
        Loop = new Loop("metadata", setup.Host, setup.Clock);
        _jobs = new MetadataJobs(new Loop("metadata-sync", setup.Background, setup.Clock), setup.Node.Report, FailLater);
        _keeper = new SnapshotKeeper(this, new Loop("metadata-snapshot", setup.Background, setup.Clock));
        _committed = new CommittedOffsetWriter(this, new Loop("metadata-committed", setup.Background, setup.Clock));
        Reading = new Loop("metadata-reading", setup.Background, setup.Clock);
        Fetches = new LogFetches(this);
        Places = new VoterPlaces(this);
        _chores = new ControllerChores(this);
        _tick = new LoopTimer(Loop, Tick);
        (_beganWallMs, _beganUs) = (setup.Clock.WallMs, setup.Clock.MonotonicUs);
        if (setup.Peers is { } peers)
        {
            _follower = new LogFollower(this, peers);
            _voters = new VoterLinks(this, peers, _follower.Search);
            _ownVote = new OwnVote(this, peers, _voters);
            _dead = new DeadBrokers(this, peers);
        }

        VoterRequests = new VoterRequests(this, _voters);
    }

    /// <summary>The metadata loop.</summary>
    public Loop Loop { get; }

    /// <summary>True once there were other controllers with a vote. Any thread.</summary>
    public bool HasCompany => Volatile.Read(ref _hasCompany);

    /// <summary>Called on the metadata loop when the first other controller gets a vote; set before <see cref="Start"/>.</summary>
    public Action Accompanied { get; set; } = static () => { };

    /// <summary>Where the newest committed metadata is. Any thread.</summary>
    public MetadataPublisher Publisher { get; } = new();

    /// <summary>What DescribeQuorum tells. Any thread.</summary>
    public QuorumStatus Status => Volatile.Read(ref _status);

    /// <summary>
    /// The time of the quorum: that of the wall clock when this driver was made, and steady from then on, so that nobody is elected because a
    /// clock was set. Any thread.
    /// </summary>
    public long NowMs => _beganWallMs + ((_setup.Clock.MonotonicUs - _beganUs) / 1000);

    /// <summary>Why the last decision was refused, where it was for want of room. On the metadata loop.</summary>
    internal IOException? Shortage => _node.Journal.Failure;

    /// <summary>Where the log and its snapshots are read for other nodes; it may wait for the disk.</summary>
    internal Loop Reading { get; }

    /// <summary>Gives the log to other nodes.</summary>
    internal LogFetches Fetches { get; }

    /// <summary>Where other controllers are asked.</summary>
    internal VoterPlaces Places { get; }

    /// <summary>Changes who votes.</summary>
    internal VoterRequests VoterRequests { get; }

    internal QuorumDriverSetup Setup => _setup;

    internal MetadataNode Node => _node;

    internal bool HasFailed => _hasFailed;

    /// <summary>True once a node that follows has all that was committed when it began.</summary>
    internal bool HasCaughtUp => _follower is { HasCaughtUp: true };

    /// <summary>True once the node has had committed metadata since its start. On the metadata loop.</summary>
    internal bool HasBeenReady { get; private set; }

    /// <summary>The listener over which this node talks to the quorum.</summary>
    internal string Listener => _setup.Node.Raft.Self.Endpoints is [var own, ..] ? own.Listener : "";

    /// <summary>Where the controller listens that leads, if it is another node's and is known. On the metadata loop.</summary>
    internal HostAndPort? Leader => _follower?.Leader;

    /// <summary>Reads everything from disk. Blocks; once, before <see cref="Start"/>.</summary>
    /// <exception cref="IOException">The disk failed, or the log is rotten.</exception>
    /// <exception cref="MalformedException">A file says what this program does not understand.</exception>
    /// <exception cref="QuorumException">The directory belongs to a quorum that this node cannot lead alone.</exception>
    public void Load() => _node = Load(_setup.Node, Publisher, _setup.Clock.WallMs);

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

        _node.Raft.Start(NowMs);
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
        _node.Raft.Resign(NowMs);
        Drain();
        _voters?.Close();
        _jobs.Wait(false);
        _committed.Stop(() => Post(() => _keeper.Stop(() => PostJob(() =>
        {
            Close();
            stopped();
        }))));
    });

    /// <summary>
    /// Runs a job of the log beside this loop, behind those that were made before: a log's jobs do not overlap. After a
    /// <see cref="ShortageException"/> it runs again.
    /// </summary>
    internal void PostJob(Action job) => PostJob(job, static () => { });

    /// <summary>
    /// Runs something on the metadata loop that changes the log's files, while no job of the log runs. It may block: a node that does not lead
    /// has nothing more urgent there.
    /// </summary>
    internal void Alone(Action action) => _jobs.Pause(() => Post(() =>
    {
        try
        {
            action();
        }
        finally
        {
            _jobs.Resume();
        }
    }));

    private void PostJob(Action job, Action drop) => _jobs.Post(new MetadataJob(job, drop));

    // A failure counts before anything else that waits for the loop: a log that is broken takes nothing more.
    internal void Post(Action action) => Loop.Post(new ActionTask(() => Guard(action, Fail)));

    /// <summary>Runs something that may block on the loop beside; a failure ends the node.</summary>
    internal void Guard(Action action) => Guard(action, FailLater);

    private void FailLater(Exception cause) => Loop.Post(new ActionTask(() => Fail(cause)));

    private static void Guard(Action action, Action<Exception> fail)
    {
        try
        {
            action();
        }
        catch (Exception e) when (e is IOException or MalformedException)
        {
            fail(e);
        }
    }

    /// <summary>A connection has ended over which another node copied the log. Any thread.</summary>
    internal void Disconnected(int nodeId) => Post(() => _dead?.Look(nodeId));

    /// <summary>Hands an operation to the controller; on the metadata loop, as its completion.</summary>
    internal void Decide(Operation<ControllerMachine, MetadataRecord> operation)
    {
        Loop.CheckOwned();
        _node.Controller.Machine.NowUs = Loop.NowUs;
        _node.Controller.Submit(operation, Loop.NowWallMs);
        Judge(_node.Journal.Failure);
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
        if (_hasFailed)
        {
            reply(new RaftReply(ErrorCode.KafkaStorageError, _node.Raft.State.Epoch, _node.Raft.State.LeaderId, false));
            return;
        }

        _node.Raft.Take(message, to, reply, NowMs);
        Drain();
    });

    /// <summary>A leader has said where it listens, which the log may not know yet. Any thread.</summary>
    internal void LeaderIsAt(int id, HostAndPort at) => Post(() => Places.Found(id, at));

    /// <summary>A voter has answered a message of this node.</summary>
    internal void Answered(RaftMessage message, ReplicaKey from, RaftReply reply)
    {
        _node.Raft.Answered(message, from, reply, NowMs);
        Drain();
    }

    /// <summary>Where a voter listens for the quorum, on the listener with this name. On the metadata loop.</summary>
    internal VoterEndpoint? EndpointOf(int nodeId, string listener) => _node.Raft.Voters.EndpointOf(nodeId, listener);

    private void Tick()
    {
        _node.Raft.Tick(NowMs);
        Drain();
    }

    /// <summary>Carries out all that the Raft node wants done.</summary>
    internal void Drain()
    {
        Loop.CheckOwned();
        while (!_hasFailed && _node.Raft.Next() is { } effect)
        {
            CarryOut(effect);
        }

        if (_wantsSync && !_isSyncing && !_hasFailed && !_isStopped)
        {
            BeginSync();
        }

        Tell();
        TellReady();
        if (!_hasFailed && !_isStopped)
        {
            _committed.Update();
            _follower?.GoOn();
            _ownVote?.Look();
            if (_node.Raft.NextDueMs is var dueMs && dueMs != long.MaxValue)
            {
                _tick.Set(Math.Max(0, dueMs - NowMs));
            }
        }
    }

    // Whoever asks on this loop finds a status that is true.
    private void Tell()
    {
        Volatile.Write(ref _status, QuorumStatus.Of(_node.Raft, NowMs));
        if (!_hasCompany && _status.Voters.Voters.Any(voter => voter.Key.Id != _node.Raft.Setup.Self.Key.Id))
        {
            Volatile.Write(ref _hasCompany, true);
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
                _node.Replica.Append(effect.Batch.Span, quorum: null, Loop.NowWallMs);
                break;
            case RaftEffectKind.Sync:
                _wantsSync = true;
                break;
            case RaftEffectKind.Lead:
                BeginLeading();
                break;
            case RaftEffectKind.StopLeading:
                _node.Controller.Unload(ErrorCode.NotController);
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
        var staticVoters = _node.StaticVoters;
        PostJob(() =>
        {
            _node.StateFile.Store(state, staticVoters);
            Post(() =>
            {
                _node.Raft.StateStored(NowMs);
                Drain();
            });
        });
    }

    // The replica has all of the log already: there is nothing to load.
    private void BeginLeading()
    {
        _node.Controller.Machine.NowUs = Loop.NowUs;
        _node.Controller.BeginLoad(_node.Journal.EndOffset);
        _node.Controller.EndLoad(Loop.NowWallMs);
        _node.Controller.Submit(
            new ControllerOperation<object>((machine, decision) => Activation.Decide(machine, _node.Bootstrap, decision), (_, _) => { }),
            Loop.NowWallMs);
        _chores.Watch();
        Post(() => _dead?.LookAtAll());
        if (_node.Journal.Failure is { } failure)
        {
            Fail(failure);
        }
    }

    private void Commit(long highWatermark)
    {
        // Published before the replies go out: who reads the answer finds what it asked for.
        _node.Replica.Commit(highWatermark);
        _node.Controller.Release();
        VoterRequests.Committed();
        _keeper.Committed();
        _dead?.VerifyAddresses();
    }

    private void TellReady()
    {
        var knowsAll = _node.Raft.IsLeader ? _node.Raft.ToldHighWatermark >= 0 : HasCaughtUp;
        if (_ready is { } ready && knowsAll && Publisher.Image.Features.HasMetadataVersion)
        {
            (_ready, HasBeenReady) = (null, true);
            _jobs.Wait(true);
            ready();
        }
    }

    private void TellWaiting(QuorumPeers peers)
    {
        if (_ready is not null && !_isStopped && !_hasFailed)
        {
            _setup.Node.Report($"this node waits for a controller that leads its quorum, and asks those at {string.Join(" and ", peers.Servers)}"
                + (_follower!.IsNamedLeader ? "; their leader has this node's id: check that no two nodes have the same node.id"
                    : _node.Raft.Voters.Voters.Length > 0 ? "" : "; it knows of no controller with a vote: one node has to found the cluster alone")
                + _follower.Search.Hint);
        }
    }

    private void BeginSync()
    {
        _wantsSync = false;
        _isSyncing = true;
        var job = _node.Replica.Log.BeginFlush();
        PostJob(() => Sync(job), job.Abandon);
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
            _node.Replica.Log.CompleteFlush(job);
            _node.Raft.LogStored(_node.Replica.Log.StoredOffset, NowMs);
            Drain();
        });
    }

    // What is committed was synced when it was: a log that cannot be closed whole is read to its end at the next start, as it always is.
    private void Close()
    {
        try
        {
            if (!_hasFailed)
            {
                _node.Replica.Log.Close();
            }
        }
        catch (IOException e)
        {
            if (e is not ShortageException)
            {
                FailLater(e);
            }
        }

        _node.Replica.Log.Abandon();
    }

    private void Fail(Exception cause)
    {
        if (!_hasFailed)
        {
            _hasFailed = true;
            _node.Raft.Resign(NowMs);
            _node.Controller.Unload(ErrorCode.NotController);
            VoterRequests.Lost();
            Tell();
            _setup.Failed(cause);
        }
    }
}

/// <summary>A directory of metadata that this node must not use, in one sentence for the operator.</summary>
public sealed class QuorumException(string message) : Exception(message);
