using Barnabas.Base;
using Barnabas.Cluster.Metadata;
using Barnabas.Cluster.Raft;
using Barnabas.Protocol.Records;

namespace Barnabas.Tests.Cluster.Raft.Model;

/// <summary>
/// One node of a <see cref="ModelQuorum"/>: the production <see cref="RaftNode"/> over an in-memory log that may lose its tail in a crash.
/// It replicates by fetching, as <c>MetadataFetcher</c> does.
/// </summary>
internal sealed class ModelVoter(ModelQuorum quorum, int id)
{
    private const int RetryMs = 50,
        FetchTimeoutMs = 700;
    private readonly Voter _self = CreateVoter(id);
    private QuorumState _stored = QuorumState.Initial;
    private QuorumState? _storing;
    private long _highWatermark,
        _dueMs;
    private int _storedCount,
        _syncing = -1;
    private int _incarnation,
        _fetchId;
    private bool _wantsSync,
        _isFetching;

    public int Id => id;

    public List<ModelEntry> Log { get; } = [];

    /// <summary>The Raft state machine; null while the node is down.</summary>
    public RaftNode? Raft { get; private set; }

    public bool IsUp => Raft is not null;

    /// <summary>Whether the node accepts appends as the leader.</summary>
    public bool Leads { get; private set; }

    /// <summary>A description of the node's state, for failure messages.</summary>
    public string Description =>
        $"{id} is {Raft!.Role} in epoch {Raft.State.Epoch} with {Log.Count} entries up to epoch {LastEpoch} and knows the voters "
        + string.Join('/', Raft.Voters.Voters.Select(voter => voter.Key.Id));

    public void Start()
    {
        _incarnation++;
        (_highWatermark, _dueMs, _syncing, _wantsSync, _isFetching, Leads) = (0, long.MaxValue, -1, false, false, false);
        var fixedVoters = quorum.InitialVoters is null
            ? new VoterSet([.. quorum.Voters.Select(voter => CreateVoter(voter.Id))])
            : VoterSet.Empty;
        var setup = new RaftSettings(_self, fixedVoters) { Seed = quorum.Random.NextUInt64() };
        Raft = new RaftNode(setup, new RaftStart(_stored, Log.Count, LastEpoch, new VoterHistory(), 0));
        if (quorum.InitialVoters is { } first)
        {
            Raft.Quorum.Add(-1, first);
            Raft.Quorum.Add(-1, kraftVersion: 1);
            ReadVoters(0);
        }

        Raft.Start(quorum.NowMs);
        Later(quorum.Random.Next(200), Write);
        Drain();
    }

    /// <summary>Shuts the node down gracefully.</summary>
    public void Stop()
    {
        Raft!.Resign(quorum.NowMs);
        Drain();
        Raft = null;
    }

    /// <summary>Crashes the node, which loses some or all of its unsynced state, and restarts it after a delay.</summary>
    public void Crash()
    {
        if (!IsUp)
        {
            return;
        }

        Raft = null;
        Leads = false;
        if (_storing is not null && quorum.Random.Chance(0.5))
        {
            _stored = _storing;
        }

        _storing = null;
        if (quorum.Bug == QuorumBug.VoteForgotten)
        {
            _stored = _stored with { Voted = null };
        }

        var kept = _storedCount + quorum.Random.Next(Log.Count - _storedCount + 1);
        Log.RemoveRange(kept, Log.Count - kept);
        var incarnation = _incarnation;
        quorum.After(quorum.Random.Next(quorum.Random.Chance(0.5) ? 100 : 4000), () =>
        {
            if (incarnation == _incarnation)
            {
                Start();
            }
        });
    }

    /// <summary>Adds or removes a voter on this leader. The leader may reject the change.</summary>
    public void ChangeVoters(int other, bool isVoter)
    {
        var (changes, voter, voters) = (Raft!.VoterChanges!, CreateVoter(other), Raft.Voters);
        if (quorum.Bug == QuorumBug.TwoChangesAtOnce && Raft.ReportedHighWatermark >= 0 && (!isVoter || voters.Voters.Length > 1))
        {
            changes.Write(isVoter ? voters.Without(voters.Find(voter.Key)!) : voters.Add(voter), quorum.NowMs);
        }
        else if (isVoter)
        {
            changes.Remove(voter.Key, quorum.NowMs);
        }
        else
        {
            changes.Add(voter, quorum.NowMs);
        }

        Drain();
    }

    private int LastEpoch => Log.Count == 0 ? 0 : Log[^1].Epoch;

    public static Voter CreateVoter(int id) => new(new ReplicaKey(id, new Uuid(7, (ulong)id)), [], 0, 1);

    // The action is dropped if the node restarts first.
    private void Later(long delayMs, Action action)
    {
        var incarnation = _incarnation;
        quorum.After(delayMs, () =>
        {
            if (incarnation == _incarnation && IsUp)
            {
                action();
            }
        });
    }

    private void Write()
    {
        if (Leads)
        {
            Log.Add(quorum.NewEntry(Raft!.State.Epoch));
            Raft.OnAppended(1);
            Drain();
        }

        Later(20 + quorum.Random.Next(300), Write);
    }

    private void Drain()
    {
        while (Raft!.Next() is { } effect)
        {
            Execute(effect);
        }

        if (_wantsSync && _syncing < 0)
        {
            Sync();
        }

        if (Raft.NextDueMs != _dueMs)
        {
            _dueMs = Raft.NextDueMs;
            if (_dueMs != long.MaxValue)
            {
                Later(Math.Max(0, _dueMs - quorum.NowMs), Tick);
            }
        }

        if (!_isFetching && !Raft.IsLeader && (Raft.IsIdle || quorum.Bug == QuorumBug.FollowerNotStored))
        {
            Fetch();
        }
    }

    private void Tick()
    {
        Raft!.Tick(quorum.NowMs);
        Drain();
    }

    private void Execute(RaftEffect effect)
    {
        switch (effect.Kind)
        {
            case RaftEffectKind.StoreState:
                Store(effect.State!);
                break;
            case RaftEffectKind.Append:
                Check(RecordBatchHeader.TryRead(effect.Batch.Span, out var header) && header.BaseOffset == Log.Count);
                var collector = new VoterSetCollector();
                MetadataBatches.Read(effect.Batch.Span, 0, collector);
                for (var i = 0; i <= header.LastOffsetDelta; i++)
                {
                    Log.Add(quorum.NewEntry(header.PartitionLeaderEpoch, collector.At.GetValueOrDefault(Log.Count)));
                }

                break;
            case RaftEffectKind.Sync:
                _wantsSync = true;
                if (Leads && quorum.Bug == QuorumBug.LeaderNotStored && Raft!.StoredOffset < Log.Count)
                {
                    Raft.OnLogStored(Log.Count, quorum.NowMs);
                }

                break;
            case RaftEffectKind.Lead:
                Leads = true;
                quorum.OnElected(this);
                if (!quorum.IsHealed && quorum.Random.Chance(0.3))
                {
                    // Crash before the other voters have the leader's whole log.
                    Later(quorum.Random.Next(200), Crash);
                }

                break;
            case RaftEffectKind.StopLeading:
                Leads = false;
                break;
            case RaftEffectKind.Commit:
                quorum.OnCommit(this, _highWatermark, effect.Offset);
                _highWatermark = effect.Offset;
                break;
            case RaftEffectKind.Send:
                Send(effect.Message!, quorum.Voters[effect.To!.Key.Id]);
                break;
            case RaftEffectKind.Reply:
                effect.Respond!(effect.Reply!);
                break;
        }
    }

    private void Store(QuorumState state)
    {
        _storing = state;
        if (!quorum.IsHealed && quorum.Random.Chance(0.03))
        {
            // Crash right after a vote, which the node must not forget.
            Later(quorum.Random.Next(60), Crash);
        }

        if (quorum.Bug == QuorumBug.VoteToldEarly)
        {
            // The planted bug reports the state as stored before it is on disk.
            Raft!.OnStateStored(quorum.NowMs);
            Later(DiskMs(), () => _stored = state);
            return;
        }

        Later(DiskMs(), () =>
        {
            (_stored, _storing) = (state, null);
            Raft!.OnStateStored(quorum.NowMs);
            Drain();
        });
    }

    private void Sync()
    {
        (_wantsSync, _syncing) = (false, Log.Count);
        Later(DiskMs(), () =>
        {
            _storedCount = Math.Max(_storedCount, _syncing);
            _syncing = -1;
            if (_storedCount > Raft!.StoredOffset)
            {
                Raft.OnLogStored(_storedCount, quorum.NowMs);
            }

            Drain();
        });
    }

    private long DiskMs() => quorum.IsHealed || !quorum.Random.Chance(0.05) ? quorum.Random.Next(10) : quorum.Random.Next(3000);

    private void Send(RaftMessage message, ModelVoter to)
    {
        if (message is VoteMessage { IsPreVote: false })
        {
            quorum.OnVote(id, message.Epoch, id);
        }

        if (message is VoteMessage { IsPreVote: true } && quorum.Bug == QuorumBug.PreVoteBumpsEpoch)
        {
            message = message with { Epoch = message.Epoch + 1 };
        }

        var incarnation = _incarnation;
        quorum.Deliver(id, to.Id, () => to.Receive(message, reply =>
            {
                if (message is VoteMessage { IsPreVote: false } && reply.IsGranted)
                {
                    quorum.OnVote(to.Id, message.Epoch, id);
                }

                quorum.Deliver(to.Id, id, () =>
                {
                    if (incarnation == _incarnation && IsUp)
                    {
                        Raft!.HandleReply(message, to._self.Key, reply, quorum.NowMs);
                        Drain();
                    }
                });
            }));
    }

    private void Receive(RaftMessage message, Action<RaftReply> respond)
    {
        if (!IsUp)
        {
            return;
        }

        if (message is VoteMessage request && quorum.Bug == QuorumBug.LogsNotCompared)
        {
            message = request with { LastEpoch = int.MaxValue };
        }

        var isDefended = message is VoteMessage { IsPreVote: true } && quorum.Bug == QuorumBug.LeaderNotDefended && !Raft!.IsLeader;
        Raft!.HandleRequest(message, _self.Key, isDefended ? reply => respond(reply with { IsGranted = true }) : respond, quorum.NowMs);
        Drain();
    }

    // Fetches from the known leader, or from a random node, which may know the leader.
    private void Fetch()
    {
        _isFetching = true;
        var fetchId = ++_fetchId;
        var known = Raft!.State.LeaderId;
        var to = quorum.Voters[known >= 0 && known != id && quorum.Random.Chance(0.8) ? known : quorum.Random.Next(quorum.Voters.Length)];
        var (epoch, offset, lastEpoch, incarnation) = (Raft.State.Epoch, Log.Count, LastEpoch, _incarnation);
        quorum.Deliver(id, to.Id, () =>
        {
            if (to.IsUp && to.HandleFetch(_self.Key, epoch, offset, lastEpoch) is var response)
            {
                quorum.Deliver(to.Id, id, () =>
                {
                    if (incarnation == _incarnation && IsUp && fetchId == _fetchId)
                    {
                        Follow(response, offset);
                    }
                });
            }
        });
        ScheduleFetch(FetchTimeoutMs);
    }

    // The retry is dropped if a response arrives first.
    private void ScheduleFetch(long delayMs)
    {
        var fetchId = _fetchId;
        Later(delayMs, () =>
        {
            if (fetchId == _fetchId)
            {
                _fetchId++;
                _isFetching = false;
                Drain();
            }
        });
    }

    private ModelFetchResult HandleFetch(ReplicaKey from, int epoch, int offset, int lastEpoch)
    {
        var (state, leads) = (Raft!.State, Raft.IsLeader);
        if (!leads || epoch != state.Epoch)
        {
            return new ModelFetchResult(state.Epoch, state.LeaderId, IsRejected: true, -1, -1, []);
        }

        // Find where the last epoch that both logs may share ends in this log.
        var end = Log.FindLastIndex(entry => entry.Epoch <= lastEpoch) + 1;
        if (offset > end || (offset > 0 && Log[offset - 1].Epoch != lastEpoch))
        {
            return new ModelFetchResult(state.Epoch, id, false, Math.Min(offset - 1, end), -1, []);
        }

        Raft.OnFetch(from, offset, quorum.NowMs);
        if (quorum.Bug == QuorumBug.OldEpochCounted)
        {
            var stored = Raft.Followers!.List(quorum.NowMs).Select(log => log.EndOffset).Append(Raft.StoredOffset).OrderDescending();
            Raft.Commit(stored.ElementAtOrDefault(Raft.Voters.Majority - 1));
        }

        Drain();
        return new ModelFetchResult(
            state.Epoch,
            id,
            false,
            -1,
            Raft.ReportedHighWatermark,
            Log.GetRange(offset, Math.Min(1 + quorum.Random.Next(4), Log.Count - offset))
        );
    }

    private void Follow(ModelFetchResult response, int offset)
    {
        _fetchId++;
        var nowMs = quorum.NowMs;
        if (
            !Raft!.OnEpochSeen(response.Epoch, response.LeaderId, nowMs)
            || response.IsRejected
            || !Raft.OnLeaderResponse(response.Epoch, response.LeaderId, nowMs)
            || offset != Log.Count
        )
        {
            ScheduleFetch(RetryMs);
            Drain();
            return;
        }

        if (response.TruncateTo >= 0)
        {
            quorum.Require(response.TruncateTo >= _highWatermark, $"{id} has to truncate committed entries");
            Log.RemoveRange(response.TruncateTo, Log.Count - response.TruncateTo);
            _storedCount = Math.Min(_storedCount, Log.Count);
            _syncing = Math.Min(_syncing, Log.Count);
            var before = Raft.Voters;
            Raft.OnLogTruncated(Log.Count, LastEpoch);
            if (quorum.Bug == QuorumBug.CutVotersKept)
            {
                Raft.Quorum.Add(Log.Count - 1, before);
            }
        }
        else
        {
            Log.AddRange(response.Entries);
            ReadVoters(offset);
            Raft.OnReplicated(Log.Count, LastEpoch, response.HighWatermark);
        }

        // Kafka's leader holds a fetch until it has new records; the model's follower polls instead.
        ScheduleFetch(response.TruncateTo < 0 && response.Entries.Count == 0 ? quorum.Random.Next(200) : 0);
        Drain();
    }

    private void ReadVoters(int from)
    {
        for (var offset = from; offset < Log.Count; offset++)
        {
            if (Log[offset].Voters is { } voters)
            {
                Raft!.Quorum.Add(offset, voters);
            }
        }
    }

    private void Check(bool condition) => quorum.Require(condition, $"{id} appended at an offset other than its log end");

    /// <summary>Collects the voter sets in a batch, by offset.</summary>
    private sealed class VoterSetCollector : IMetadataReader
    {
        public Dictionary<int, VoterSet> At { get; } = [];

        public void Batch(in RecordBatchHeader header) { }

        public void Record(MetadataRecord record, long offset) { }

        public void Voters(VoterSet voters, long offset) => At.Add((int)offset, voters);

        public void KRaftVersion(short version, long offset) { }
    }

    private sealed record ModelFetchResult(
        int Epoch,
        int LeaderId,
        bool IsRejected,
        int TruncateTo,
        long HighWatermark,
        List<ModelEntry> Entries
    );
}
