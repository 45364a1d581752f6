using Barnabas.Base;
using Barnabas.Cluster.Metadata;
using Barnabas.Cluster.Raft;
using Barnabas.Protocol.Records;

namespace Barnabas.Tests.Cluster.Raft.Model;

/// <summary>
/// One node of a <see cref="ModelQuorum"/>: the production <see cref="RaftNode"/> over an in-memory log that may lose its tail in a crash.
/// It replicates by fetching, as <c>LogFollower</c> does.
/// </summary>
internal sealed class ModelVoter(ModelQuorum quorum, int id)
{
    private const int RetryMs = 50, FetchTimeoutMs = 700;
    private readonly Voter _self = VoterOf(id);
    private QuorumState _stored = QuorumState.Initial;
    private QuorumState? _storing;
    private long _highWatermark, _dueMs;
    private int _storedCount, _syncing = -1;
    private int _life, _question;
    private bool _wantsSync, _isAsking;

    public int Id => id;

    public List<ModelEntry> Log { get; } = [];

    /// <summary>The Raft state machine; null while the node is down.</summary>
    public RaftNode? Raft { get; private set; }

    public bool IsUp => Raft is not null;

    /// <summary>Whether the node accepts appends as the leader.</summary>
    public bool Leads { get; private set; }

    /// <summary>A description of the node's state, for failure messages.</summary>
    public string Text => $"{id} is {Raft!.Role} in epoch {Raft.State.Epoch} with {Log.Count} entries up to epoch {LastEpoch} and knows the voters "
        + string.Join('/', Raft.Voters.Voters.Select(voter => voter.Key.Id));

    public void Start()
    {
        _life++;
        (_highWatermark, _dueMs, _syncing, _wantsSync, _isAsking, Leads) = (0, long.MaxValue, -1, false, false, false);
        var fixedVoters = quorum.FirstVoters is null ? new VoterSet([.. quorum.Voters.Select(voter => VoterOf(voter.Id))]) : VoterSet.Empty;
        var setup = new RaftSetup(_self, fixedVoters) { Seed = quorum.Random.NextUInt64() };
        Raft = new RaftNode(setup, new RaftStart(_stored, Log.Count, LastEpoch, new VoterHistory(), 0));
        if (quorum.FirstVoters is { } first)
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
        var life = _life;
        quorum.After(quorum.Random.Next(quorum.Random.Chance(0.5) ? 100 : 4000), () =>
        {
            if (life == _life)
            {
                Start();
            }
        });
    }

    /// <summary>Adds or removes a voter on this leader. The leader may reject the change.</summary>
    public void ChangeVoters(int other, bool isVoter)
    {
        var (changes, voter, voters) = (Raft!.VoterChanges!, VoterOf(other), Raft.Voters);
        if (quorum.Bug == QuorumBug.TwoChangesAtOnce && Raft.ToldHighWatermark >= 0 && (!isVoter || voters.Voters.Length > 1))
        {
            changes.Write(isVoter ? voters.Without(voters.Find(voter.Key)!) : voters.Plus(voter), quorum.NowMs);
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

    public static Voter VoterOf(int id) => new(new ReplicaKey(id, new Uuid(7, (ulong)id)), [], 0, 1);

    // The action is dropped if the node restarts first.
    private void Later(long delayMs, Action action)
    {
        var life = _life;
        quorum.After(delayMs, () =>
        {
            if (life == _life && IsUp)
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
            Raft.Appended(1);
            Drain();
        }

        Later(20 + quorum.Random.Next(300), Write);
    }

    private void Drain()
    {
        while (Raft!.Next() is { } effect)
        {
            CarryOut(effect);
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

        if (!_isAsking && !Raft.IsLeader && (Raft.IsAtRest || quorum.Bug == QuorumBug.FollowerNotStored))
        {
            Fetch();
        }
    }

    private void Tick()
    {
        Raft!.Tick(quorum.NowMs);
        Drain();
    }

    private void CarryOut(RaftEffect effect)
    {
        switch (effect.Kind)
        {
            case RaftEffectKind.StoreState:
                Store(effect.State!);
                break;
            case RaftEffectKind.Append:
                Check(RecordBatchHeader.TryRead(effect.Batch.Span, out var header) && header.BaseOffset == Log.Count);
                var said = new SaidVoters();
                MetadataBatches.Read(effect.Batch.Span, 0, said);
                for (var i = 0; i <= header.LastOffsetDelta; i++)
                {
                    Log.Add(quorum.NewEntry(header.PartitionLeaderEpoch, said.At.GetValueOrDefault(Log.Count)));
                }

                break;
            case RaftEffectKind.Sync:
                _wantsSync = true;
                if (Leads && quorum.Bug == QuorumBug.LeaderNotStored && Raft!.StoredOffset < Log.Count)
                {
                    Raft.LogStored(Log.Count, quorum.NowMs);
                }

                break;
            case RaftEffectKind.Lead:
                Leads = true;
                quorum.Leads(this);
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
                quorum.Commits(this, _highWatermark, effect.Offset);
                _highWatermark = effect.Offset;
                break;
            case RaftEffectKind.Send:
                Send(effect.Message!, quorum.Voters[effect.To!.Key.Id]);
                break;
            case RaftEffectKind.Answer:
                effect.Asker!(effect.Reply!);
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
            Raft!.StateStored(quorum.NowMs);
            Later(DiskMs(), () => _stored = state);
            return;
        }

        Later(DiskMs(), () =>
        {
            (_stored, _storing) = (state, null);
            Raft!.StateStored(quorum.NowMs);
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
                Raft.LogStored(_storedCount, quorum.NowMs);
            }

            Drain();
        });
    }

    private long DiskMs() => quorum.IsHealed || !quorum.Random.Chance(0.05) ? quorum.Random.Next(10) : quorum.Random.Next(3000);

    private void Send(RaftMessage message, ModelVoter to)
    {
        if (message is VoteWish { IsPreVote: false })
        {
            quorum.Votes(id, message.Epoch, id);
        }

        if (message is VoteWish { IsPreVote: true } && quorum.Bug == QuorumBug.PreVoteBumpsEpoch)
        {
            message = message with { Epoch = message.Epoch + 1 };
        }

        var life = _life;
        quorum.Carry(id, to.Id, () => to.Take(message, reply =>
        {
            if (message is VoteWish { IsPreVote: false } && reply.IsGranted)
            {
                quorum.Votes(to.Id, message.Epoch, id);
            }

            quorum.Carry(to.Id, id, () =>
            {
                if (life == _life && IsUp)
                {
                    Raft!.Answered(message, to._self.Key, reply, quorum.NowMs);
                    Drain();
                }
            });
        }));
    }

    private void Take(RaftMessage message, Action<RaftReply> asker)
    {
        if (!IsUp)
        {
            return;
        }

        if (message is VoteWish wish && quorum.Bug == QuorumBug.LogsNotCompared)
        {
            message = wish with { LastEpoch = int.MaxValue };
        }

        var isDefended = message is VoteWish { IsPreVote: true } && quorum.Bug == QuorumBug.LeaderNotDefended && !Raft!.IsLeader;
        Raft!.Take(message, _self.Key, isDefended ? reply => asker(reply with { IsGranted = true }) : asker, quorum.NowMs);
        Drain();
    }

    // Fetches from the known leader, or from a random node, which may know the leader.
    private void Fetch()
    {
        _isAsking = true;
        var question = ++_question;
        var known = Raft!.State.LeaderId;
        var to = quorum.Voters[known >= 0 && known != id && quorum.Random.Chance(0.8) ? known : quorum.Random.Next(quorum.Voters.Length)];
        var (epoch, offset, lastEpoch, life) = (Raft.State.Epoch, Log.Count, LastEpoch, _life);
        quorum.Carry(id, to.Id, () =>
        {
            if (to.IsUp && to.Give(_self.Key, epoch, offset, lastEpoch) is var answer)
            {
                quorum.Carry(to.Id, id, () =>
                {
                    if (life == _life && IsUp && question == _question)
                    {
                        Follow(answer, offset);
                    }
                });
            }
        });
        AskAgain(FetchTimeoutMs);
    }

    // The retry is dropped if a response arrives first.
    private void AskAgain(long delayMs)
    {
        var question = _question;
        Later(delayMs, () =>
        {
            if (question == _question)
            {
                _question++;
                _isAsking = false;
                Drain();
            }
        });
    }

    private Answer Give(ReplicaKey from, int epoch, int offset, int lastEpoch)
    {
        var (state, leads) = (Raft!.State, Raft.IsLeader);
        if (!leads || epoch != state.Epoch)
        {
            return new Answer(state.Epoch, state.LeaderId, IsRefused: true, -1, -1, []);
        }

        // Find where the last epoch that both logs may share ends in this log.
        var end = Log.FindLastIndex(entry => entry.Epoch <= lastEpoch) + 1;
        if (offset > end || (offset > 0 && Log[offset - 1].Epoch != lastEpoch))
        {
            return new Answer(state.Epoch, id, false, Math.Min(offset - 1, end), -1, []);
        }

        Raft.Fetched(from, offset, quorum.NowMs);
        if (quorum.Bug == QuorumBug.OldEpochCounted)
        {
            var stored = Raft.Followers!.List(quorum.NowMs).Select(log => log.EndOffset).Append(Raft.StoredOffset).OrderDescending();
            Raft.Commit(stored.ElementAtOrDefault(Raft.Voters.Majority - 1));
        }

        Drain();
        return new Answer(state.Epoch, id, false, -1, Raft.ToldHighWatermark, Log.GetRange(offset, Math.Min(1 + quorum.Random.Next(4), Log.Count - offset)));
    }

    private void Follow(Answer answer, int offset)
    {
        _question++;
        var nowMs = quorum.NowMs;
        if (!Raft!.EpochSeen(answer.Epoch, answer.LeaderId, nowMs) || answer.IsRefused || !Raft.LeaderAnswered(answer.Epoch, answer.LeaderId, nowMs)
            || offset != Log.Count)
        {
            AskAgain(RetryMs);
            Drain();
            return;
        }

        if (answer.CutTo >= 0)
        {
            quorum.Hold(answer.CutTo >= _highWatermark, $"{id} has to truncate committed entries");
            Log.RemoveRange(answer.CutTo, Log.Count - answer.CutTo);
            _storedCount = Math.Min(_storedCount, Log.Count);
            _syncing = Math.Min(_syncing, Log.Count);
            var before = Raft.Voters;
            Raft.LogCut(Log.Count, LastEpoch);
            if (quorum.Bug == QuorumBug.CutVotersKept)
            {
                Raft.Quorum.Add(Log.Count - 1, before);
            }
        }
        else
        {
            Log.AddRange(answer.Entries);
            ReadVoters(offset);
            Raft.Copied(Log.Count, LastEpoch, answer.HighWatermark);
        }

        // Kafka's leader holds a fetch until it has new records; the model's follower polls instead.
        AskAgain(answer.CutTo < 0 && answer.Entries.Count == 0 ? quorum.Random.Next(200) : 0);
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

    private void Check(bool condition) => quorum.Hold(condition, $"{id} appended at an offset other than its log end");

    /// <summary>Collects the voter sets in a batch, by offset.</summary>
    private sealed class SaidVoters : IMetadataReader
    {
        public Dictionary<int, VoterSet> At { get; } = [];

        public void Batch(in RecordBatchHeader header)
        {
        }

        public void Record(MetadataRecord record, long offset)
        {
        }

        public void Voters(VoterSet voters, long offset) => At.Add((int)offset, voters);

        public void KRaftVersion(short version, long offset)
        {
        }
    }

    private sealed record Answer(int Epoch, int LeaderId, bool IsRefused, int CutTo, long HighWatermark, List<ModelEntry> Entries);
}
