using Barnabas.Base;
using Barnabas.Base.Seams;
using Barnabas.Cluster.Metadata;
using Barnabas.Messages;
using Barnabas.Simulation.Checkers;
using Barnabas.Simulation.Faults;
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
    private readonly HashSet<string> _acknowledged = [];

    /// <summary>The published images by end offset. All controllers must publish the same image for an offset.</summary>
    private readonly Dictionary<long, string> _published = [];
    private int _groups;
    private bool _isChangePending;
    private long _nextChangeUs;

    public QuorumWorld(ulong seed, bool changesVoters = false, QuorumBug bug = QuorumBug.None)
    {
        Bug = bug;
        _changesVoters = changesVoters;
        Random = new Randomness(seed ^ 0x5EED_9031_0000_0001UL);
        Events = new SimEvents(Clock);
        _controllers = [.. Enumerable.Range(1, Size).Select(id => new SimController(this, id))];
    }

    public QuorumBug Bug { get; }

    /// <summary>Whether the controllers keep running out of disk space and file descriptors.</summary>
    public bool HasShortages { get; init; }

    /// <summary>The failed disk calls, and the controllers' warnings.</summary>
    public FaultCounts Faults { get; } = new();

    public SimClock Clock { get; } = new();

    public SimEvents Events { get; }

    public SimNetwork Network { get; } = new();

    public Randomness Random { get; }

    /// <summary>The number of acknowledged changes.</summary>
    public int AcknowledgedCount => _acknowledged.Count;

    /// <summary>The number of controllers that were removed and rejoined automatically.</summary>
    public int RemovedCount { get; private set; }

    /// <summary>The number of batches that were compared between two logs at the end.</summary>
    public int ComparedCount { get; private set; }

    /// <summary>The duration of each failover after a leader crash without other faults, in milliseconds.</summary>
    public List<long> LeaderlessMs { get; } = [];

    public void Run()
    {
        Array.ForEach(_controllers, controller => controller.Start());
        AwaitLeader("a new quorum elects a leader");
        if (HasShortages)
        {
            RepeatShortages();
        }

        for (var round = 0; round < 4; round++)
        {
            RunFor(Random.Next(3000));
            KillLeader();
            RunFor(Random.Next(3000));
            RemoveVoter();
            InjectFault();
            RunFor(Random.Next(4000));
            if (Random.Chance(0.5))
            {
                // A lagging controller returns just in time for an election.
                Array.Find(_controllers, controller => controller.IsLeader)?.Kill(isPowerLoss: false);
            }

            Network.Heal();
            RestartStopped();
            AwaitLeader("the healed quorum elects a leader");
            ReplaceDisk();
        }

        var last = _acknowledged.Count;
        RunUntil(() => _acknowledged.Count > last, "the healed quorum accepts changes");
        RunUntil(() => _controllers.All(HasAll), "every controller has all acknowledged changes");
        CheckLogs();
    }

    /// <summary>A directed scenario: a voter misses committed changes, and campaigns after the leader has crashed.</summary>
    public void RunWithLaggingVoter()
    {
        Array.ForEach(_controllers, controller => controller.Start());
        RunUntil(
            () => AcknowledgedCount > 0 && _controllers.Count(controller => controller.IsLeader) == 1,
            "a new quorum commits a change"
        );
        var leader = _controllers.Single(controller => controller.IsLeader);
        var lagging = _controllers.First(controller => controller != leader);
        lagging.Kill(isPowerLoss: false);
        var target = AcknowledgedCount + 3;
        RunUntil(() => AcknowledgedCount >= target, "two voters commit changes");

        // The lagging voter is already campaigning when the other follower restarts.
        var committedEnd = leader.HighWatermark;
        Array.ForEach(_controllers, controller => controller.Kill(isPowerLoss: false));
        lagging.Start();
        RunFor(2000 + Random.Next(2000));
        _controllers.Single(controller => controller != leader && controller != lagging).Start();
        AwaitLeader("the remaining voters elect a leader");
        var end = _controllers.Single(controller => controller.IsLeader).EndOffset;
        Invariant.LeaderComplete.Require(end >= committedEnd, $"the new leader's log ends at {end}, but {committedEnd} was committed");
    }

    /// <inheritdoc/>
    public void OnMetadata(MetadataDelta delta)
    {
        var records = ImageRecords.FromImage(delta.After).Select(r => Convert.ToHexString(MessageCodec.Encode(r.Message, r.Version)));
        var (end, text) = (delta.After.EndOffset, string.Join('\n', records));
        Invariant.ReplicasAgree.Require(
            _published.TryAdd(end, text) || _published[end] == text,
            $"two different images were published for offset {end}"
        );
    }

    private void RepeatShortages()
    {
        _controllers[Random.Next(Size)].BeginShortage();
        Events.After(Random.Next(2_000_000), RepeatShortages);
    }

    private void CheckLogs()
    {
        var logs = Array.ConvertAll(_controllers, controller => controller.ReadCommitted());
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

    private bool HasAll(SimController controller) =>
        _acknowledged.All(group =>
            controller.Image.Configs.Find(new ConfigResource(ConfigKind.Group, group), "consumer.session.timeout.ms") is not null
        );

    // The other controllers notice only that its connections close.
    private void KillLeader()
    {
        var leader = Array.Find(_controllers, controller => controller.IsLeader);
        if (leader is null)
        {
            return;
        }

        if (Random.Chance(0.5))
        {
            // Crash when a follower has an uncommitted record, which the next leader may or may not have.
            RunUntil(
                () => !leader.IsLeader || _controllers.Any(c => c != leader && c.EndOffset > leader.HighWatermark),
                "changes reach the followers"
            );
        }

        var (epoch, sinceUs) = (leader.Epoch, Clock.MonotonicUs);
        leader.Kill(isPowerLoss: Random.Chance(0.5));
        RunUntil(() => _controllers.Any(controller => controller.IsLeader && controller.Epoch > epoch), "another controller leads");
        LeaderlessMs.Add((Clock.MonotonicUs - sinceUs) / 1000);
        RunUntil(
            () => _controllers.Any(controller => controller.IsLeader && HasAll(controller)),
            "the new leader has all acknowledged changes"
        );
        leader.Start();
    }

    private void InjectFault()
    {
        var (first, other) = (_controllers[Random.Next(Size)], _controllers[Random.Next(Size)]);
        switch (Random.Next(3))
        {
            case 0:
                first.Kill(isPowerLoss: true);
                break;
            case 1:
                Network.Block(first.Address, other.Address);
                break;
            default:
                Array.ForEach(_controllers, controller => Network.Block(first.Address, controller.Address));
                break;
        }
    }

    // Removes any voter, possibly the leader. The next fault may prevent the change from committing.
    private void RemoveVoter()
    {
        if (_changesVoters && Array.Find(_controllers, controller => controller.IsLeader) is { } leader)
        {
            leader.Remove(_controllers[Random.Next(Size)].Key, error => RemovedCount += error == ErrorCode.None ? 1 : 0);
            RunFor(Random.Next(100));
        }
    }

    // Wipes one controller's disk while the others are up to date.
    private void ReplaceDisk()
    {
        if (!_changesVoters)
        {
            return;
        }

        RunUntil(AreAllVoters, "all controllers are voters again");
        var lost = _controllers[Random.Next(Size)];
        lost.Kill(isPowerLoss: true);
        lost.Wipe();
        lost.Start();
        RunUntil(AreAllVoters, "the wiped controller replaces its old voter entry");
    }

    private bool AreAllVoters() =>
        _controllers.All(first => _controllers.All(other => first.Voters.Contains(other.Key)) && first.Voters.Count() == Size);

    private void RestartStopped()
    {
        foreach (var controller in _controllers.Where(controller => !controller.IsUp))
        {
            controller.Start();
        }
    }

    private void AwaitLeader(string description) => RunUntil(() => _controllers.Count(controller => controller.IsLeader) == 1, description);

    private void RunFor(long ms)
    {
        for (var endUs = Clock.MonotonicUs + (ms * 1000); Clock.MonotonicUs < endUs; )
        {
            Step();
        }
    }

    private void RunUntil(Func<bool> condition, string description)
    {
        var deadlineUs = Clock.MonotonicUs + (15 * SecondUs);
        while (!condition())
        {
            Invariant.Progress.Require(Clock.MonotonicUs < deadlineUs, $"timed out after 15 s waiting until {description}");
            Step();
        }
    }

    private void Step()
    {
        Array.ForEach(_controllers, controller => controller.Loops.TickDue());
        SendChange();
        var ready = Array.FindAll(_controllers, controller => controller.Loops.CountReady() > 0);
        if (ready.Length == 0 && !Events.IsDue)
        {
            Clock.MoveTo(
                Math.Min(_controllers.Min(controller => controller.Loops.NextUs), Math.Min(Events.NextUs, Clock.MonotonicUs + 20_000))
            );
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

        foreach (var controller in _controllers.Where(controller => controller.IsLeader))
        {
            Invariant.SingleLeader.Require(
                _leaders.TryAdd(controller.Epoch, controller) || _leaders[controller.Epoch] == controller,
                $"two controllers lead epoch {controller.Epoch}"
            );
        }
    }

    // Sends one change at a time to the leader. A change that is lost with its leader is never acknowledged.
    private void SendChange()
    {
        if (
            Clock.MonotonicUs < _nextChangeUs
            || Array.Find(_controllers, controller => controller.IsLeader) is not { } leader
            || (_isChangePending && Clock.MonotonicUs < _nextChangeUs + SecondUs)
        )
        {
            return;
        }

        var group = $"g{_groups++}";
        _isChangePending = true;
        _nextChangeUs = Clock.MonotonicUs + Random.Next(200_000);
        leader.SetGroupConfig(group, error =>
        {
            _isChangePending = false;
            if (error == ErrorCode.None)
            {
                _acknowledged.Add(group);
            }
        });
    }
}
