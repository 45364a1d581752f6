using Barnabas.Tests.Cluster.Raft.Model;

namespace Barnabas.Tests.Cluster.Raft;

/// <summary>
/// Runs quorums of three and five nodes through thousands of short histories with crashes, network partitions and slow disks.
/// </summary>
public sealed class QuorumModelTests(ITestOutputHelper output)
{
    private const int SeedCount = 1000;

    [Fact]
    [Trait("Category", "Slow")]
    public void Quorum_has_one_leader_per_epoch_and_loses_no_committed_entry()
    {
        var (committed, leaders, successors) = (0, 0, 0);
        for (var seed = 0UL; seed < SeedCount; seed++)
        {
            try
            {
                var quorum = ModelQuorum.Run(seed);
                committed += quorum.CommittedCount;
                leaders += quorum.LeaderCount;
                successors += quorum.HadPromptSuccessor ? 1 : 0;
            }
            catch (Exception e)
            {
                Assert.Fail($"seed {seed}: {e}");
            }
        }

        output.WriteLine(
            $"{committed} entries were committed under {leaders} leaders; {successors} resigning leaders were succeeded promptly"
        );
        Assert.True(committed > 20 * SeedCount && leaders > 3 * SeedCount && successors > SeedCount * 3 / 4);
    }

    [Fact]
    [Trait("Category", "Slow")]
    public void Invariants_hold_while_voters_are_added_and_removed()
    {
        var (committed, changes) = (0, 0);
        for (var seed = 0UL; seed < SeedCount; seed++)
        {
            try
            {
                var quorum = ModelQuorum.Run(seed, changesVoters: true);
                committed += quorum.CommittedCount;
                changes += quorum.ChangeCount;
            }
            catch (Exception e)
            {
                Assert.Fail($"seed {seed}: {e}");
            }
        }

        output.WriteLine($"{committed} entries were committed, including {changes} voter changes");
        Assert.True(committed > 20 * SeedCount && changes > 4 * SeedCount);
    }

    /// <summary>Searches from the given seed, because unrelated changes can shift which seed finds the bug.</summary>
    [Theory]
    [InlineData(nameof(QuorumBug.VoteForgotten), 1383)]
    [InlineData(nameof(QuorumBug.VoteToldEarly), 429)]
    [InlineData(nameof(QuorumBug.OldEpochCounted), 1980)]
    [InlineData(nameof(QuorumBug.LogsNotCompared), 5)]
    [InlineData(nameof(QuorumBug.PreVoteBumpsEpoch), 0)]
    [InlineData(nameof(QuorumBug.LeaderNotDefended), 0)]
    [InlineData(nameof(QuorumBug.LeaderNotStored), 21)]
    [InlineData(nameof(QuorumBug.FollowerNotStored), 543)]
    [InlineData(nameof(QuorumBug.TwoChangesAtOnce), 11)]
    [InlineData(nameof(QuorumBug.CutVotersKept), 1823)]
    public void Planted_bug_is_detected(string bug, int named)
    {
        var planted = Enum.Parse<QuorumBug>(bug);
        for (var seed = named; seed < named + (6 * SeedCount); seed++)
        {
            try
            {
                ModelQuorum.Run((ulong)seed, planted, changesVoters: planted >= QuorumBug.TwoChangesAtOnce);
            }
            catch (QuorumInvariantException exception)
            {
                output.WriteLine($"{bug}: found by seed {seed}, {named} is named: {exception.Message}");
                return;
            }
        }

        Assert.Fail($"{bug} was not found by {6 * SeedCount} seeds from {named} on");
    }
}
