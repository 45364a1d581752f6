using System.Text.RegularExpressions;
using Barnabas.Cluster.LogManagement.Decisions;
using Barnabas.Shared;
using Barnabas.Tests.Conventions;

namespace Barnabas.Tests.Cluster.LogManagement;

/// <summary>Checks the decisions for every possible combination of facts, through a whole startup.</summary>
public sealed class ReplicaRulesTests
{
    private static readonly ReplicaFacts[] Combinations = [.. Enumerate().Where(IsPossible)];

    // The open copies that were reported as outdated, and have had another broker as their leader.
    private static readonly ReplicaFacts[] Following =
    [
        .. from membership in Enum.GetValues<Membership>().Except([Membership.None])
        from catchUp in (CatchUp[])[CatchUp.Following, CatchUp.Done]
        from allowsUnclean in (bool[])[false, true]
        select new ReplicaFacts
        {
            Membership = membership,
            HasPeers = true,
            AllowsUncleanElection = allowsUnclean,
            Placement = Placement.ReportedOutdated,
            Copies = Copies.Current,
            CatchUp = catchUp,
        },
    ];

    [Fact]
    public void Replica_that_is_known_to_lack_committed_records_cannot_be_elected_cleanly() =>
        AssertAll(
            facts =>
                facts is { HasPeers: true, AllowsUncleanElection: false }
                && facts
                    is { Absence: Absence.Removed }
                        or { HasUnusableRemains: true }
                        or { HasCopy: false, IsOnline: false }
                        or { IsRestored: true }
                        or { Placement: Placement.ReportedOutdated }
                        or { End: LogEnd.Lost }
                        or { End: LogEnd.BeforeCheckpoint, WasClean: true }
                        or { End: LogEnd.BeforeCheckpoint, Placement: Placement.ReportedLost },
            (after, decision) => !after.IsElectable || !IsServedAndOnline(after, decision)
        );

    [Fact]
    public void Copy_that_may_be_outdated_is_served_only_if_it_cannot_be_elected() =>
        AssertAll(
            facts =>
                facts
                    is { Copies: Copies.Several }
                        or { Copies: Copies.MarkedElsewhere, IsOnline: false }
                        or { Copies: Copies.Elsewhere, IsOnline: false, HasOfflineDirectory: true },
            (after, decision) => !after.IsElectable || decision.Action == ReplicaAction.CloseAll
        );

    [Fact]
    public void Copy_of_an_assigned_replica_is_never_set_aside_or_replaced() =>
        AssertAll(
            facts => facts is { Membership: not Membership.None, IsAbsent: false },
            (_, decision) => decision.Action is not (ReplicaAction.SetAside or ReplicaAction.Create)
        );

    [Fact]
    public void Log_is_not_created_while_an_offline_directory_may_have_the_only_copy() =>
        AssertAll(
            facts => facts is { HasOfflineDirectory: true, IsOnline: false, HasRequestedDirectory: false },
            (_, decision) => decision.Action != ReplicaAction.Create
        );

    [Fact]
    public void Intact_copy_is_online_and_stays_in_its_ELR() =>
        AssertAll(
            facts =>
                facts
                    is {
                        Membership: not Membership.None,
                        Placement: Placement.Online,
                        Copies: Copies.Current,
                        End: LogEnd.Plausible,
                        IsRestored: false,
                    },
            (after, decision) => IsServedAndOnline(after, decision) && decision.Elr == ElrEffect.None
        );

    [Fact]
    public void Replica_behind_the_ISR_needs_no_operator_if_all_its_files_are_readable() =>
        AssertAll(
            facts => facts is { Membership: Membership.BehindIsr, HasOfflineDirectory: false, HasClosedCopy: false },
            IsServedAndOnline
        );

    [Fact]
    public void Copy_outside_its_directory_stays_closed_if_another_copy_cannot_be_opened() =>
        AssertAll(
            facts => facts is { Membership: not Membership.None, HasCopy: true, Copies: not Copies.Current, HasClosedCopy: true },
            (_, decision) => decision.Action == ReplicaAction.CloseAll
        );

    [Fact]
    public void Only_replica_is_not_recreated_after_a_disk_replacement() =>
        AssertAll(
            facts => facts is { HasPeers: false, AllowsUncleanElection: false, Placement: Placement.Unknown or Placement.ReportedMissing },
            (_, decision) => decision.Action != ReplicaAction.Create
        );

    [Fact]
    public void Replica_that_is_not_served_is_offline_and_an_offline_assignment_is_not_reported_as_lost() =>
        AssertAll(
            facts => facts.Membership != Membership.None,
            (after, decision) =>
                after.IsOnline
                    ? decision.Action is ReplicaAction.Open or ReplicaAction.Create
                        || decision.Report is ReplicaReport.Lost or ReplicaReport.Missing
                    : decision.Report != ReplicaReport.Lost
        );

    [Fact]
    public void Log_that_may_have_existed_ends_the_eligibility_of_its_replica() =>
        Assert.All(
            Combinations.Where(facts =>
                facts is { HasPeers: true, IsEligible: true, IsOnline: true, IsAbsent: true, HasUnusableRemains: false }
            ),
            facts =>
                Assert.Equal(
                    facts.Absence switch
                    {
                        Absence.NeverCreated => ElrEffect.None,
                        Absence.NoTrace => ElrEffect.AllLeaveAfterOtherLoss,
                        _ => ElrEffect.AllLeave,
                    },
                    ReplicaRules.Decide(facts).Elr
                )
        );

    [Fact]
    public void Every_rule_decides_some_combination() =>
        Assert.Equal(
            Enum.GetValues<ReplicaReason>(),
            Combinations.Concat(Following).Select(facts => ReplicaRules.Decide(facts).Reason).Distinct().Order()
        );

    [Fact]
    public void Outdated_follower_reports_its_directory_exactly_when_it_has_caught_up() =>
        Assert.All(Following, facts =>
            Assert.Equal(facts.CatchUp == CatchUp.Done ? ReplicaReport.Directory : ReplicaReport.None, ReplicaRules.Decide(facts).Report)
        );

    [Fact]
    public void Page_is_up_to_date()
    {
        const string Page = "docs/internals/directories.md";
        var rows = ReplicaRules.All.Select(rule => $"| {rule.Condition} | {Describe(rule.Action)} | {Describe(rule.Report)} |\n");
        var table = $"| Condition | Action | Report |\n|---|---|---|\n{string.Concat(rows)}";
        var text = File.ReadAllText(Checkout.At(Page));
        var old = Regex.Match(text, @"(?<=<!-- Generated by ReplicaRulesTests.*\n)(\|.*\n)+");
        Assert.True(old.Success);
        GeneratedPage.AssertUpToDate(Page, text.Replace(old.Value, table, StringComparison.Ordinal));
    }

    private static string Describe(ReplicaAction action) =>
        action switch
        {
            ReplicaAction.SetAside => "Rename it to end in `-stray`",
            ReplicaAction.Wait => "Wait for the report, and decide again",
            ReplicaAction.Open => "Open the copy",
            ReplicaAction.Close => "Keep the copy closed",
            ReplicaAction.CloseAll => "Keep all copies closed",
            ReplicaAction.Create => "Create the log",
            _ => "Stay offline",
        };

    private static string Describe(ReplicaReport report) => report == ReplicaReport.Directory ? "Its directory" : $"{report}";

    private static bool IsServedAndOnline(ReplicaFacts facts, ReplicaDecision decision) =>
        decision.Action is ReplicaAction.Open or ReplicaAction.Create && (decision.Report == ReplicaReport.Directory || facts.IsOnline);

    private static void AssertAll(Func<ReplicaFacts, bool> isSelected, Func<ReplicaFacts, ReplicaDecision, bool> holds)
    {
        var selected = Combinations.Where(isSelected).ToList();
        Assert.NotEmpty(selected);
        foreach (var facts in selected)
        {
            var after = Register(facts);
            var decision = ReplicaRules.Decide(after);
            if (!holds(after, decision))
            {
                Assert.Fail($"{decision} for {facts}");
            }
        }
    }

    // Returns the facts with which the broker opens the log. The model keeps the replica in the ISR, as for its last member without ELRs.
    private static ReplicaFacts Register(ReplicaFacts facts)
    {
        var isClean = facts is { IsRestored: false, HasOfflineDirectory: false } && (facts.WasClean || !facts.HasCopy);
        var listed = facts with { End = LogEnd.Plausible, HasGap = false };
        listed = isClean ? AwaitReports(listed) : listed;
        if (!isClean || ReplicaRules.Decide(listed).Elr is ElrEffect.Leaves or ElrEffect.AllLeave)
        {
            listed = listed with
            {
                Membership = listed.Membership switch
                {
                    Membership.ElrWithIsr => Membership.BehindIsr,
                    Membership.ElrWithoutIsr => Membership.WithoutIsr,
                    var unchanged => unchanged,
                },
            };
        }

        return AwaitReports(listed) with
        {
            End = facts.End,
            HasGap = facts.HasGap,
            Absence = Absence.NoTrace,
            IsRestored = false,
        };
    }

    private static ReplicaFacts AwaitReports(ReplicaFacts facts)
    {
        for (var count = 0; ReplicaRules.Decide(facts) is { Action: ReplicaAction.Wait } decision; count++)
        {
            Assert.True(count < 2, "The startup never ends.");
            facts = facts with
            {
                Placement = decision.Report == ReplicaReport.Missing ? Placement.ReportedMissing : Placement.ReportedOutdated,
                Copies = facts.Copies == Copies.Current ? Copies.Elsewhere : facts.Copies,
                Absence = facts.Absence == Absence.Removed ? Absence.PossiblyRemoved : facts.Absence,
                HasUnusableRemains = false,
            };
        }

        return facts;
    }

    private static bool IsPossible(ReplicaFacts facts) =>
        facts
            is not (
                { HasPeers: false, CanCatchUp: true }
                or { Placement: Placement.Failed, HasOfflineDirectory: false }
                or { HasCopy: false }
                and ({ End: not LogEnd.Plausible } or { HasGap: true } or { WasClean: true })
                or { HasCopy: true, HasUnusableRemains: true }
                or { IsAbsent: false, Absence: not Absence.NoTrace }
                or { Placement: not (Placement.Online or Placement.Failed) }
                and ({ Copies: Copies.Current } or { HasUnusableRemains: true } or { Absence: Absence.Removed or Absence.NeverCreated })
            );

    private static IEnumerable<ReplicaFacts> Enumerate() =>
        from membership in Enum.GetValues<Membership>()
        from placement in Enum.GetValues<Placement>()
        from copies in Enum.GetValues<Copies>()
        from end in Enum.GetValues<LogEnd>()
        from absence in Enum.GetValues<Absence>()
        from flags in Enumerable.Range(0, 1 << 9)
        select new ReplicaFacts
        {
            Membership = membership,
            Placement = placement,
            Copies = copies,
            End = end,
            Absence = absence,
            HasPeers = (flags & 1) != 0,
            AllowsUncleanElection = (flags & 2) != 0,
            HasOfflineDirectory = (flags & 4) != 0,
            HasClosedCopy = (flags & 8) != 0,
            WasClean = (flags & 16) != 0,
            HasGap = (flags & 32) != 0,
            HasUnusableRemains = (flags & 64) != 0,
            IsRestored = (flags & 128) != 0,
            HasRequestedDirectory = (flags & 256) != 0,
        };
}
