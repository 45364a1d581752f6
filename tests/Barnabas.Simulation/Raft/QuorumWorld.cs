using Barnabas.Base;
using Barnabas.Base.Seams;
using Barnabas.Cluster.Metadata;
using Barnabas.Messages;
using Barnabas.Simulation.Checkers;
using Barnabas.Simulation.Seams;

namespace Barnabas.Simulation.Raft;

/// <summary>
/// Three controllers, a client that changes the metadata, and what happens to machines and cables between them. A function of the seed alone;
/// runs in one thread, which owns all of it.
/// </summary>
internal sealed class QuorumWorld : IMetadataSubscriber
{
    public const int Size = 3;
    private const long SecondUs = 1_000_000;
    private readonly bool _changesVoters;
    private readonly SimController[] _controllers;
    private readonly Dictionary<int, SimController> _leaders = [];
    private readonly HashSet<string> _answered = [];

    /// <summary>What was published, by the end of the image: whoever publishes up to there has to say the same.</summary>
    private readonly Dictionary<long, string> _published = [];
    private int _groups;
    private bool _isAsking;
    private long _nextAskUs;

    public QuorumWorld(ulong seed, bool changesVoters = false, QuorumBug bug = QuorumBug.None)
    {
        Bug = bug;
        _changesVoters = changesVoters;
        Random = new Randomness(seed ^ 0x5EED_9031_0000_0001UL);
        Events = new SimEvents(Clock);
        _controllers = [.. Enumerable.Range(1, Size).Select(id => new SimController(this, id))];
    }

    public QuorumBug Bug { get; }

    public SimClock Clock { get; } = new();

    public SimEvents Events { get; }

    public SimNetwork Network { get; } = new();

    public Randomness Random { get; }

    /// <summary>Changes that were answered.</summary>
    public int AnsweredCount => _answered.Count;

    /// <summary>Controllers that were removed, and have come back by themselves.</summary>
    public int RemovedCount { get; private set; }

    /// <summary>Batches that were found in two logs in the end.</summary>
    public int ComparedCount { get; private set; }

    /// <summary>How long there was no leader, each time that one was killed and nothing else happened; milliseconds.</summary>
    public List<long> LeaderlessMs { get; } = [];

    public void Run()
    {
        Array.ForEach(_controllers, controller => controller.Start());
        UntilLeader("a new quorum elects a leader");
        for (var round = 0; round < 4; round++)
        {
            PlayFor(Random.Next(3000));
            KillLeader();
            PlayFor(Random.Next(3000));
            Remove();
            Strike();
            PlayFor(Random.Next(4000));
            if (Random.Chance(0.5))
            {
                // Whoever has missed much is back just in time for an election.
                Array.Find(_controllers, controller => controller.Leads)?.Kill(isPowerCut: false);
            }

            Network.Heal();
            Revive();
            UntilLeader("a healed quorum elects a leader");
            Replace();
        }

        var last = _answered.Count;
        Until(() => _answered.Count > last, "a healed quorum takes changes");
        Until(() => _controllers.All(HasAll), "every controller has all that was answered");
        CheckLogs();
    }

    /// <summary>A directed scenario: a voter misses committed changes, and campaigns after the leader has crashed.</summary>
    public void RunWithLaggingVoter()
    {
        Array.ForEach(_controllers, controller => controller.Start());
        Until(() => AnsweredCount > 0 && _controllers.Count(controller => controller.Leads) == 1, "a new quorum commits a change");
        var leader = _controllers.Single(controller => controller.Leads);
        var lagging = _controllers.First(controller => controller != leader);
        lagging.Kill(isPowerCut: false);
        var target = AnsweredCount + 3;
        Until(() => AnsweredCount >= target, "two voters commit changes");

        // The lagging voter is already campaigning when the other follower restarts.
        var committedEnd = leader.HighWatermark;
        Array.ForEach(_controllers, controller => controller.Kill(isPowerCut: false));
        lagging.Start();
        PlayFor(2000 + Random.Next(2000));
        _controllers.Single(controller => controller != leader && controller != lagging).Start();
        UntilLeader("the remaining voters elect a leader");
        var end = _controllers.Single(controller => controller.Leads).EndOffset;
        Invariant.LeaderComplete.Require(end >= committedEnd, $"the new leader's log ends at {end}, but {committedEnd} was committed");
    }

    /// <inheritdoc/>
    public void OnMetadata(MetadataDelta delta)
    {
        var records = ImageRecords.Of(delta.After).Select(r => Convert.ToHexString(MessageCodec.Encode(r.Message, r.Version)));
        var (end, text) = (delta.After.EndOffset, string.Join('\n', records));
        Invariant.ReplicasAgree.Require(
            _published.TryAdd(end, text) || _published[end] == text, $"the metadata up to offset {end} is published in two ways");
    }

    private void CheckLogs()
    {
        var logs = Array.ConvertAll(_controllers, controller => controller.Committed());
        foreach (var (offset, batch) in logs[0])
        {
            foreach (var other in logs[1..])
            {
                if (other.TryGetValue(offset, out var copy))
                {
                    Invariant.ReplicasAgree.Require(copy.AsSpan().SequenceEqual(batch), $"the batches at offset {offset} differ");
                    ComparedCount++;
                }
            }
        }
    }

    private bool HasAll(SimController controller) => _answered.All(group =>
        controller.Image.Configs.Find(new ConfigResource(ConfigKind.Group, group), "consumer.session.timeout.ms") is not null);

    // The others hear nothing of it but the end of its connections.
    private void KillLeader()
    {
        var leader = Array.Find(_controllers, controller => controller.Leads);
        if (leader is null)
        {
            return;
        }

        if (Random.Chance(0.5))
        {
            // Just when another one has what nobody knows to be committed: the next leader may have it or not.
            Until(() => !leader.Leads || _controllers.Any(c => c != leader && c.EndOffset > leader.HighWatermark), "changes reach the others");
        }

        var (epoch, sinceUs) = (leader.Epoch, Clock.MonotonicUs);
        leader.Kill(isPowerCut: Random.Chance(0.5));
        Until(() => _controllers.Any(controller => controller.Leads && controller.Epoch > epoch), "another controller leads");
        LeaderlessMs.Add((Clock.MonotonicUs - sinceUs) / 1000);
        Until(() => _controllers.Any(controller => controller.Leads && HasAll(controller)), "the new leader has all that was answered");
        leader.Start();
    }

    private void Strike()
    {
        var (one, other) = (_controllers[Random.Next(Size)], _controllers[Random.Next(Size)]);
        switch (Random.Next(3))
        {
            case 0:
                one.Kill(isPowerCut: true);
                break;
            case 1:
                Network.Cut(one.Address, other.Address);
                break;
            default:
                Array.ForEach(_controllers, controller => Network.Cut(one.Address, controller.Address));
                break;
        }
    }

    // The leader too. What comes next may keep that from being committed.
    private void Remove()
    {
        if (_changesVoters && Array.Find(_controllers, controller => controller.Leads) is { } leader)
        {
            leader.Remove(_controllers[Random.Next(Size)].Key, error => RemovedCount += error == ErrorCode.None ? 1 : 0);
            PlayFor(Random.Next(100));
        }
    }

    // One controller loses its disk, at a time when the others have all.
    private void Replace()
    {
        if (!_changesVoters)
        {
            return;
        }

        Until(AllVote, "all controllers have a vote again");
        var lost = _controllers[Random.Next(Size)];
        lost.Kill(isPowerCut: true);
        lost.Wipe();
        lost.Start();
        Until(AllVote, "a controller without its disk takes its own place");
    }

    private bool AllVote() => _controllers.All(one => _controllers.All(other => one.Voters.Contains(other.Key)) && one.Voters.Count() == Size);

    private void Revive()
    {
        foreach (var controller in _controllers.Where(controller => !controller.IsUp))
        {
            controller.Start();
        }
    }

    private void UntilLeader(string what) => Until(() => _controllers.Count(controller => controller.Leads) == 1, what);

    private void PlayFor(long ms)
    {
        for (var endUs = Clock.MonotonicUs + (ms * 1000); Clock.MonotonicUs < endUs;)
        {
            Step();
        }
    }

    private void Until(Func<bool> condition, string what)
    {
        var giveUpUs = Clock.MonotonicUs + (15 * SecondUs);
        while (!condition())
        {
            Invariant.Progress.Require(Clock.MonotonicUs < giveUpUs, $"within 15 s: {what}");
            Step();
        }
    }

    private void Step()
    {
        Array.ForEach(_controllers, controller => controller.Loops.TickDue());
        Ask();
        var ready = Array.FindAll(_controllers, controller => controller.Loops.CountReady() > 0);
        if (ready.Length == 0 && !Events.IsDue)
        {
            Clock.MoveTo(Math.Min(_controllers.Min(controller => controller.Loops.NextUs), Math.Min(Events.NextUs, Clock.MonotonicUs + 20_000)));
            return;
        }

        Clock.MoveTo(Clock.MonotonicUs + Random.Next(30));
        var pick = Random.Next(ready.Length + (Events.IsDue ? 1 : 0));
        if (pick < ready.Length)
        {
            ready[pick].Loops.RunOne(_ => { });
        }
        else
        {
            Events.RunOne();
        }

        foreach (var controller in _controllers.Where(controller => controller.Leads))
        {
            Invariant.SingleLeader.Require(
                _leaders.TryAdd(controller.Epoch, controller) || _leaders[controller.Epoch] == controller, $"two lead epoch {controller.Epoch}");
        }
    }

    // One change after the other, of whoever leads; one that is lost with its leader was not answered.
    private void Ask()
    {
        if (Clock.MonotonicUs < _nextAskUs || Array.Find(_controllers, controller => controller.Leads) is not { } leader
            || (_isAsking && Clock.MonotonicUs < _nextAskUs + SecondUs))
        {
            return;
        }

        var group = $"g{_groups++}";
        _isAsking = true;
        _nextAskUs = Clock.MonotonicUs + Random.Next(200_000);
        leader.SetGroup(group, error =>
        {
            _isAsking = false;
            if (error == ErrorCode.None)
            {
                _answered.Add(group);
            }
        });
    }
}
