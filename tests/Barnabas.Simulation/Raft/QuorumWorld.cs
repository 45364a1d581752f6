using Barnabas.Base;
using Barnabas.Base.Seams;
using Barnabas.Cluster.Metadata;
using Barnabas.Messages;
using Barnabas.Simulation.Checkers;
using Barnabas.Simulation.Seams;

namespace Barnabas.Simulation.Raft;

/// <summary>
/// Simulates three controllers, a client that changes metadata, and faults. The seed alone determines the run. Owned by the single thread
/// that runs it.
/// </summary>
internal sealed class QuorumWorld : IMetadataSubscriber
{
    public const int Size = 3;
    private const long SecondUs = 1_000_000;
    private readonly bool _changesVoters;
    private readonly SimController[] _controllers;
    private readonly Dictionary<int, SimController> _leaders = [];
    private readonly HashSet<string> _answered = [];

    /// <summary>The published images by end offset. All controllers must publish the same image for an offset.</summary>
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

    /// <summary>The number of acknowledged changes.</summary>
    public int AnsweredCount => _answered.Count;

    /// <summary>The number of controllers that were removed and rejoined automatically.</summary>
    public int RemovedCount { get; private set; }

    /// <summary>The number of batches that were compared between two logs at the end.</summary>
    public int ComparedCount { get; private set; }

    /// <summary>The duration of each failover after a leader crash without other faults, in milliseconds.</summary>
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
                // A lagging controller returns just in time for an election.
                Array.Find(_controllers, controller => controller.Leads)?.Kill(isPowerCut: false);
            }

            Network.Heal();
            Revive();
            UntilLeader("the healed quorum elects a leader");
            Replace();
        }

        var last = _answered.Count;
        Until(() => _answered.Count > last, "the healed quorum accepts changes");
        Until(() => _controllers.All(HasAll), "every controller has all acknowledged changes");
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
            _published.TryAdd(end, text) || _published[end] == text, $"two different images were published for offset {end}");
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

    // The other controllers notice only that its connections close.
    private void KillLeader()
    {
        var leader = Array.Find(_controllers, controller => controller.Leads);
        if (leader is null)
        {
            return;
        }

        if (Random.Chance(0.5))
        {
            // Crash when a follower has an uncommitted record, which the next leader may or may not have.
            Until(() => !leader.Leads || _controllers.Any(c => c != leader && c.EndOffset > leader.HighWatermark), "changes reach the followers");
        }

        var (epoch, sinceUs) = (leader.Epoch, Clock.MonotonicUs);
        leader.Kill(isPowerCut: Random.Chance(0.5));
        Until(() => _controllers.Any(controller => controller.Leads && controller.Epoch > epoch), "another controller leads");
        LeaderlessMs.Add((Clock.MonotonicUs - sinceUs) / 1000);
        Until(() => _controllers.Any(controller => controller.Leads && HasAll(controller)), "the new leader has all acknowledged changes");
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

    // Removes any voter, possibly the leader. The next fault may prevent the change from committing.
    private void Remove()
    {
        if (_changesVoters && Array.Find(_controllers, controller => controller.Leads) is { } leader)
        {
            leader.Remove(_controllers[Random.Next(Size)].Key, error => RemovedCount += error == ErrorCode.None ? 1 : 0);
            PlayFor(Random.Next(100));
        }
    }

    // Wipes one controller's disk while the others are up to date.
    private void Replace()
    {
        if (!_changesVoters)
        {
            return;
        }

        Until(AllVote, "all controllers are voters again");
        var lost = _controllers[Random.Next(Size)];
        lost.Kill(isPowerCut: true);
        lost.Wipe();
        lost.Start();
        Until(AllVote, "the wiped controller replaces its old voter entry");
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
            Invariant.Progress.Require(Clock.MonotonicUs < giveUpUs, $"timed out after 15 s waiting until {what}");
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
                _leaders.TryAdd(controller.Epoch, controller) || _leaders[controller.Epoch] == controller, $"two controllers lead epoch {controller.Epoch}");
        }
    }

    // Sends one change at a time to the leader. A change that is lost with its leader is never acknowledged.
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
