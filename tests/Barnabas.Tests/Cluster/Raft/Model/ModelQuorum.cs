using Barnabas.Base.Seams;
using Barnabas.Cluster.Raft;

namespace Barnabas.Tests.Cluster.Raft.Model;

/// <summary>A log entry in the model: its leader epoch, a unique number, and the new voter set if the entry changes it.</summary>
internal readonly record struct ModelEntry(int Epoch, int Number, VoterSet? Voters);

/// <summary>
/// A simulated quorum whose network, disks and clock are determined by a seed, with invariants checked after every step. A run has four
/// phases: random faults, no faults, one voter partitioned from the leader, and a graceful shutdown of the leader.
/// </summary>
internal sealed class ModelQuorum
{
    // Faults end at HealedMs. A stable leader must exist by ElectedMs.
    private const long HealedMs = 12_000,
        ElectedMs = HealedMs + 10_000,
        PartitionEndMs = ElectedMs + 7000;
    private readonly PriorityQueue<Action, (long, int)> _events = new();
    private readonly Dictionary<int, int> _leaders = [];
    private readonly Dictionary<(int Voter, int Epoch), int> _votes = [];
    private readonly List<ModelEntry> _committed = [];

    private readonly List<int> _committedIn = [];
    private readonly long[,] _partitionedUntilMs;
    private int _eventCount,
        _entryCount;

    private ModelQuorum(ulong seed, QuorumBug bug, bool changesVoters)
    {
        Random = new Randomness(seed);
        Bug = bug;
        Voters = new ModelVoter[!changesVoters && Random.Chance(0.5) ? 3 : 5];
        InitialVoters = !changesVoters ? null : new VoterSet([.. Enumerable.Range(0, 2 + Random.Next(4)).Select(ModelVoter.CreateVoter)]);
        _partitionedUntilMs = new long[Voters.Length, Voters.Length];
        for (var id = 0; id < Voters.Length; id++)
        {
            Voters[id] = new ModelVoter(this, id);
        }
    }

    public Randomness Random { get; }

    public QuorumBug Bug { get; }

    /// <summary>All nodes. In a dynamic quorum, some of them are observers.</summary>
    public ModelVoter[] Voters { get; }

    /// <summary>The initial voters of a dynamic quorum; null for a static quorum.</summary>
    public VoterSet? InitialVoters { get; }

    public long NowMs { get; private set; }

    public bool IsHealed => NowMs >= HealedMs;

    /// <summary>The number of committed entries.</summary>
    public int CommittedCount => _committed.Count;

    /// <summary>The number of committed voter changes.</summary>
    public int ChangeCount => _committed.Count(entry => entry.Voters is not null);

    /// <summary>The number of epochs that had a leader.</summary>
    public int LeaderCount => _leaders.Count;

    /// <summary>Whether a successor was elected promptly after the leader's final shutdown.</summary>
    public bool HadPromptSuccessor { get; private set; }

    /// <summary>Runs the simulation for a seed. Throws if an invariant is violated.</summary>
    public static ModelQuorum Run(ulong seed, QuorumBug bug = QuorumBug.None, bool changesVoters = false)
    {
        var quorum = new ModelQuorum(seed, bug, changesVoters);
        foreach (var voter in quorum.Voters)
        {
            voter.Start();
        }

        quorum.After(quorum.Random.Next(1000), quorum.InjectFault);
        if (changesVoters)
        {
            quorum.After(quorum.Random.Next(1000), quorum.ChangeVoters);
        }

        quorum.RunUntil(HealedMs);
        foreach (var voter in quorum.Voters.Where(voter => !voter.IsUp))
        {
            voter.Start();
        }

        quorum.RunUntil(ElectedMs);
        quorum.PartitionOneVoter();
        quorum.StopLeader();
        return quorum;
    }

    public void After(long delayMs, Action action) => _events.Enqueue(action, (NowMs + delayMs, _eventCount++));

    /// <summary>Delivers a message, which may also be delayed, dropped or duplicated.</summary>
    public void Deliver(int from, int to, Action arrive)
    {
        if (from != to && (_partitionedUntilMs[from, to] > NowMs || (!IsHealed && Random.Chance(0.03))))
        {
            return;
        }

        After(Delay(), arrive);
        if (!IsHealed && Random.Chance(0.03))
        {
            After(Delay(), arrive);
        }
    }

    public ModelEntry NewEntry(int epoch, VoterSet? voters = null) => new(epoch, _entryCount++, voters);

    public void OnElected(ModelVoter voter)
    {
        var epoch = voter.Raft!.State.Epoch;
        Require(
            _leaders.TryAdd(epoch, voter.Id) || _leaders[epoch] == voter.Id,
            $"both {_leaders[epoch]} and {voter.Id} lead epoch {epoch}"
        );

        // A node that learns of its election late may already have been succeeded, so only earlier epochs count.
        var committed = _committed.Take(_committedIn.FindLastIndex(by => by < epoch) + 1).ToList();
        Require(
            voter.Log.Count >= committed.Count && voter.Log.Take(committed.Count).SequenceEqual(committed),
            $"{voter.Id} leads epoch {epoch} and lacks committed entries"
        );
    }

    public void OnVote(int voter, int epoch, int candidate) =>
        Require(
            _votes.TryAdd((voter, epoch), candidate) || _votes[(voter, epoch)] == candidate,
            $"{voter} voted for {_votes[(voter, epoch)]} and {candidate} in epoch {epoch}"
        );

    public void OnCommit(ModelVoter voter, long before, long highWatermark)
    {
        Require(highWatermark > before, $"the high watermark of {voter.Id} fell from {before} to {highWatermark}");
        for (var offset = (int)before; offset < highWatermark; offset++)
        {
            if (offset == _committed.Count)
            {
                _committed.Add(voter.Log[offset]);
                _committedIn.Add(voter.Raft!.State.Epoch);
            }

            Require(_committed[offset] == voter.Log[offset], $"{voter.Id} committed a different entry at offset {offset}");
        }
    }

    public void Require(bool condition, string message)
    {
        if (!condition)
        {
            throw new QuorumInvariantException($"after {NowMs} ms {message}");
        }
    }

    // A voter that is partitioned only from the leader must not depose it.
    private void PartitionOneVoter()
    {
        Require(
            Voters.Count(voter => voter.Leads) == 1,
            $"there is not exactly one leader after {ElectedMs - HealedMs} ms without faults: "
                + string.Join(", ", Voters.Select(voter => voter.Description))
        );
        var leader = Voters.Single(voter => voter.Leads);
        var (epoch, committed) = (leader.Raft!.State.Epoch, _committed.Count);
        var other = (leader.Id + 1 + Random.Next(Voters.Length - 1)) % Voters.Length;
        _partitionedUntilMs[other, leader.Id] = _partitionedUntilMs[leader.Id, other] = NowMs + 5000;
        RunUntil(PartitionEndMs);
        Require(leader.Leads && leader.Raft.State.Epoch == epoch, $"{other} deposed {leader.Id}, the leader of epoch {epoch}");
        Require(_committed.Count > committed, "nothing was committed although the quorum was healthy");
        Require(
            Voters.All(voter =>
                voter.Raft!.State == new Barnabas.Cluster.Raft.QuorumState(epoch, leader.Id, null) && voter.Raft.HighWatermark > committed
            ),
            "a voter does not follow the leader although the quorum was healthy"
        );
    }

    // Stops the leader gracefully, to test elections that begin before the followers' fetch timeout.
    private void StopLeader()
    {
        var leader = Voters.Single(voter => voter.Leads);
        leader.Stop();
        RunUntil(PartitionEndMs + 500);
        HadPromptSuccessor = Voters.Any(voter => voter.Leads);
        RunUntil(PartitionEndMs + (HadPromptSuccessor ? 500 : 8000));
        Require(Voters.Count(voter => voter.Leads) == 1, $"no leader was elected after {leader.Id} resigned");
    }

    private void RunUntil(long endMs)
    {
        while (_events.TryPeek(out _, out var at) && at.Item1 <= endMs)
        {
            var action = _events.Dequeue();
            NowMs = at.Item1;
            action();
        }

        NowMs = endMs;
    }

    // The leader adds or removes a voter, possibly itself. After the faults end it only adds voters, so that the last phases have enough.
    private void ChangeVoters()
    {
        if (Array.Find(Voters, voter => voter.Leads) is { } leader)
        {
            var other = Random.Next(Voters.Length);
            var isVoter = leader.Raft!.Voters.Voters.Any(voter => voter.Key.Id == other);
            if (!isVoter || !IsHealed)
            {
                leader.ChangeVoters(other, isVoter);
            }
        }

        if (NowMs < ElectedMs - 2000)
        {
            After(Random.Next(IsHealed ? 100 : 300), ChangeVoters);
        }
    }

    private long Delay() => IsHealed || !Random.Chance(0.03) ? 1 + Random.Next(20) : Random.Next(4000);

    private void InjectFault()
    {
        if (IsHealed)
        {
            return;
        }

        var voter = Voters[Random.Next(Voters.Length)];
        var leader = Array.Find(Voters, v => v.Leads);
        switch (Random.Next(5))
        {
            case 0 when leader is not null:
                leader.Crash();
                break;
            case 1:
                voter.Crash();
                break;
            case 2 when leader is not null:
                // The partitioned leader keeps appending entries that no follower receives.
                Isolate(leader.Id);
                break;
            case 3:
                Isolate(voter.Id);
                break;
            default:
                _partitionedUntilMs[voter.Id, Random.Next(Voters.Length)] = Math.Min(HealedMs, NowMs + Random.Next(5000));
                break;
        }

        After(Random.Next(2000), InjectFault);
    }

    // The partition blocks outgoing messages, incoming messages or both.
    private void Isolate(int id)
    {
        var (directions, untilMs) = (1 + Random.Next(3), Math.Min(HealedMs, NowMs + Random.Next(6000)));
        for (var other = 0; other < Voters.Length; other++)
        {
            if ((directions & 1) != 0)
            {
                _partitionedUntilMs[id, other] = untilMs;
            }

            if ((directions & 2) != 0)
            {
                _partitionedUntilMs[other, id] = untilMs;
            }
        }
    }
}

/// <summary>The exception that is thrown when a quorum invariant is violated.</summary>
internal sealed class QuorumInvariantException(string message) : Exception(message);
