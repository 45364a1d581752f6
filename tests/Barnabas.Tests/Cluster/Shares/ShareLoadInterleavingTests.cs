using Barnabas.Base;
using Barnabas.Cluster.ShareState;
using Barnabas.Messages;

namespace Barnabas.Tests.Cluster.Shares;

/// <summary>Every order of a new leader's load, one interruption of that load, and a deposed leader's read and write.</summary>
public sealed class ShareLoadInterleavingTests
{
    private const int ElectionOffset = 8,
        EndOffset = 20,
        MaxRequests = 30;

    public enum Initial
    {
        NoStartOffset,
        Initialized,
        ValidProgress,
        LostProgress,
        AdministratorOffset,
    }

    private enum Step
    {
        Answer,
        Deposed,
        LoseRequest,
        LoseResponse,
    }

    [Theory]
    [InlineData(Initial.NoStartOffset), InlineData(Initial.Initialized)]
    [InlineData(Initial.ValidProgress), InlineData(Initial.LostProgress)]
    [Trait("Category", "Slow")]
    public void Records_that_replaced_lost_records_are_delivered(Initial initial) =>
        Assert.All(FindFailures(initial, hasLoss: true).Take(1), Assert.Fail);

    [Theory]
    [InlineData(Initial.NoStartOffset), InlineData(Initial.Initialized)]
    [InlineData(Initial.ValidProgress), InlineData(Initial.AdministratorOffset)]
    public void State_is_kept_without_a_loss(Initial initial) => Assert.All(FindFailures(initial, hasLoss: false).Take(1), Assert.Fail);

    [Fact]
    public void Records_are_skipped_if_the_coordinator_ignores_the_valid_end_offset() =>
        Assert.StartsWith("Delivered '15-19#1'", FindFailures(Initial.ValidProgress, hasLoss: true, ignoresValidEnd: true).First());

    [Fact]
    public void Leader_discards_nothing_after_a_summary_has_shown_its_successor()
    {
        using var share = new ShareFixture(segmentBytes: 1 << 20);
        share.ChangeLeader(share.Topic, isLeader: true, 2);
        share.Append(ElectionOffset - 4);
        share.ChangeLeader(share.Topic, isLeader: true);
        var scenario = new Scenario(Initial.Initialized, HasLoss: true, Epoch: 2, WritesRange: true, IgnoresValidEnd: false);
        using var deposed = RunDeposedLeader(share, scenario, []).GetEnumerator();
        deposed.MoveNext();
        share.HoldsRequests = true;
        share.Fetch("a");
        RespondTo(ApiKey.ReadShareGroupStateSummary);
        RespondTo(ApiKey.ReadShareGroupState);
        deposed.MoveNext();
        deposed.MoveNext();
        RespondTo(ApiKey.ReadShareGroupState);
        share.Call(ShareStateRequest.Read(share.Key, 99));
        RespondTo(ApiKey.ReadShareGroupStateSummary);
        Assert.DoesNotContain(share.Held, held => held.Request.Api == ApiKey.InitializeShareGroupState);

        void RespondTo(ApiKey api)
        {
            var held = share.Held.Dequeue();
            Assert.Equal(api, held.Request.Api);
            held.Done(share.Call(held.Request));
            share.Host.Pump();
        }
    }

    private static IEnumerable<string> FindFailures(Initial initial, bool hasLoss, bool ignoresValidEnd = false)
    {
        foreach (var (epoch, writesRange) in new[] { (0, false), (2, false), (0, true), (2, true) })
        {
            using var share = new ShareFixture(segmentBytes: 1 << 20);
            share.Configure("share.auto.offset.reset", "earliest");
            share.ChangeLeader(share.Topic, isLeader: true, epoch);
            share.Append(ElectionOffset - 4);
            share.ChangeLeader(share.Topic, isLeader: true);
            share.Append(EndOffset - ElectionOffset);
            var scenario = new Scenario(initial, hasLoss, epoch, writesRange, ignoresValidEnd);
            var schedules = new Stack<List<Step>>([
                [],
            ]);
            while (schedules.TryPop(out var steps))
            {
                if (Run(share, scenario, steps, schedules) is { } failure)
                {
                    yield return $"{failure} in {scenario} after {string.Join(' ', steps)}.";
                }
            }
        }
    }

    /// <summary>Follows the steps, answers all later requests, and schedules the alternatives to those answers.</summary>
    private static string? Run(ShareFixture share, Scenario scenario, List<Step> steps, Stack<List<Step>> schedules)
    {
        var unfinished = Enumerable.Range(0, EndOffset).ToList();
        var deposed = RunDeposedLeader(share, scenario, unfinished).GetEnumerator();
        var (canAct, isInterrupted) = (deposed.MoveNext(), false);
        share.HoldsRequests = true;
        var fetch = share.Fetch("a");
        for (var i = 0; share.Held.Count > 0; i++)
        {
            if (i == MaxRequests)
            {
                return "The load did not end";
            }

            if (i == steps.Count)
            {
                // A summary changes nothing, so losing its response is the same as losing the request.
                var isSummary = share.Held.Peek().Request.Api == ApiKey.ReadShareGroupStateSummary;
                Branch(Step.Deposed, canAct);
                Branch(Step.LoseRequest, !isInterrupted);
                Branch(Step.LoseResponse, !isInterrupted && !isSummary);
                steps.Add(Step.Answer);
            }

            if (steps[i] == Step.Deposed)
            {
                canAct = deposed.MoveNext();
                continue;
            }

            var request = share.Held.Peek().Request;
            var result =
                steps[i] == Step.LoseRequest
                    ? null
                    : share.Call(scenario.IgnoresValidEnd ? request with { ValidEndOffset = null } : request);
            if (steps[i] == Step.Answer)
            {
                share.Held.Dequeue().Done(result!);
                share.Host.Pump();
            }
            else
            {
                share.Disconnect("a");
                share.FailHeld();
                (fetch, isInterrupted) = (share.Fetch("a"), true);

                // A failed write that follows the load is repeated after a delay.
                share.Host.Advance(share.Held.Count == 0 ? 1_000 : 0);
            }
        }

        var delivered = (fetch.Result ?? "")
            .Split(' ')
            .Select(range => range.Split('-', '#'))
            .Where(parts => parts.Length == 3)
            .Select(parts => parts.Select(int.Parse).ToArray())
            .SelectMany(ends => Enumerable.Range(ends[0], ends[1] - ends[0] + 1));
        var isCorrect = scenario.HasLoss
            ? !unfinished.Concat(Enumerable.Range(ElectionOffset, EndOffset - ElectionOffset)).Except(delivered).Any()
            : unfinished.SequenceEqual(delivered);
        var isFenced = share.Call(ShareStateRequest.Read(share.Key, scenario.Epoch)).Error == ErrorCode.FencedLeaderEpoch;
        share.HoldsRequests = false;
        share.Disconnect("a");
        return !isCorrect ? $"Delivered '{fetch.Result}'"
            : isFenced ? null
            : "The deposed leader was not fenced";

        void Branch(Step step, bool isPossible)
        {
            if (isPossible)
            {
                schedules.Push([.. steps, step]);
            }
        }
    }

    /// <summary>Stores the initial state, and then pauses before each request of the deposed leader.</summary>
    private static IEnumerable<ApiKey> RunDeposedLeader(ShareFixture share, Scenario scenario, List<int> unfinished)
    {
        var read = ShareStateRequest.Read(share.Key, scenario.Epoch);
        share.Call(ShareStateRequest.Delete(share.Key));
        Initialize(stateEpoch: 1, scenario.Initial == Initial.NoStartOffset ? -1 : 2);
        if (scenario.Initial is not (Initial.NoStartOffset or Initial.Initialized))
        {
            share.Call(read);
            Write(scenario.Initial == Initial.LostProgress ? 11 : 3);
        }

        // A leader loads no offset beyond its log, so only a write of the state from before the administrator's offset can follow.
        var state = share.Call(ShareStateRequest.ReadSummary(share.Key));
        if (scenario.Initial == Initial.AdministratorOffset)
        {
            Initialize(stateEpoch: 2, startOffset: 12);
        }
        else
        {
            yield return read.Api;
            state = share.Call(read);
        }

        if (state.Error == ErrorCode.None)
        {
            yield return ApiKey.WriteShareGroupState;
            var (start, end) = (Math.Max(0, state.StartOffset), scenario.HasLoss ? 15 : ElectionOffset);
            Write(scenario.WritesRange ? start : end, scenario.WritesRange ? [new(start + 1, end - 1, DeliveryState.Acknowledged, 1)] : []);
        }

        void Initialize(int stateEpoch, long startOffset)
        {
            share.Call(ShareStateRequest.Initialize(share.Key, stateEpoch, startOffset));
            unfinished.RemoveAll(offset => offset < startOffset);
        }

        void Write(long start, params StoredRange[] ranges)
        {
            var write = read with
            {
                Api = ApiKey.WriteShareGroupState,
                StateEpoch = 1,
                StartOffset = start,
                Ranges = ranges.Length == 0 && scenario.Epoch == 0 ? [new(start, start, DeliveryState.Available, 0)] : ranges,
            };
            if (share.Call(write).Error == ErrorCode.None)
            {
                unfinished.RemoveAll(offset => offset < start || ranges.Any(r => r.FirstOffset <= offset && offset <= r.LastOffset));
            }
        }
    }

    private sealed record Scenario(Initial Initial, bool HasLoss, int Epoch, bool WritesRange, bool IgnoresValidEnd);
}
