using Barnabas.Conformance.Shares;

namespace Barnabas.Conformance.Groups;

/// <summary>
/// Takes classic groups of at most three members through their rebalances. A timeout is short only where the script waits for it to
/// elapse. Owned by its test.
/// </summary>
internal sealed class ClassicGroupScript(int port, Transcript transcript)
{
    private const string Preparing = "PreparingRebalance",
        Completing = "CompletingRebalance",
        Stable = "Stable",
        Empty = "Empty";
    private const int ShortMs = 100;

    public void RunFirstPart()
    {
        RejectJoins();
        Rejoin();
        FillGroup();
        RestartStaticMembers();
        RestartDuringRebalance();
        AbandonMemberIds();
        MissDeadlines();
    }

    /// <summary>Continues with the groups that the other program stored.</summary>
    public void RunSecondPart()
    {
        var group = Open("static");
        group.WaitFor(Stable, 2);
        group.Identify("a", "ia");
        group.StartJoin("b", "ib")();
        group.StartSync("b")();
        group = Open("rejoin");
        group.WaitFor(Empty, 0);
        group.StartJoin("c", version: 3, type: "other")();
    }

    private void RejectJoins()
    {
        new ScriptedClassicGroup("", port, transcript).StartJoin("a", sessionMs: 1)();
        var group = Open("rejections");
        group.WaitFor("Dead", 0);
        group.InventId("u");
        group.StartJoin("u", sessionMs: 1)();
        group.StartJoin("u", protocols: "")();
        group.WaitFor("Dead", 0);
        group.StartJoin("a", protocols: "")();
        group.StartJoin("a", type: "", version: 6)();
        group.StartJoin("a", "ia")();
        group.StartJoin("u", type: "other")();
        group.StartJoin("u", "ia", "y")();
        group.StartJoin("u", "ia")();
        group.StartJoin("u")();
        group.StartJoin("a", "unknown")();
        group.StartJoin("a", "ia", "y")();
        group.StartJoin("a")();
        group.WaitFor(Completing, 1);
    }

    private void Rejoin()
    {
        var group = CreatePair("rejoin");
        group.StartJoin("b")();
        group.Heartbeat("a");
        var join = group.StartJoin("a");
        group.WaitFor(Preparing, 2);
        group.Heartbeat("b");
        group.StartSync("b")();
        group.StartJoin("b")();
        join();
        group.StartJoin("a")();
        group.StartJoin("b")();
        group.Heartbeat("b");
        var sync = group.StartSync("b");
        join = group.StartJoin("a", data: "changed");
        sync();
        group.StartJoin("b")();
        join();
        group.StartSync("a", "a")();
        group.StartSync("b")();
        join = group.StartJoin("b", data: "changed");
        group.WaitFor(Preparing, 2);
        group.Leave("a");
        join();
        group.Leave("b");
        group.WaitFor(Empty, 0);
    }

    private void FillGroup()
    {
        var group = CreatePair("full");
        var third = group.StartJoin("c", "ic", "yx");
        group.WaitFor(Preparing, 3);
        var second = group.StartJoin("b", protocols: "yx");
        var first = group.StartJoin("a", protocols: "xy");
        third();
        second();
        first();
        group.InventId("u");
        group.StartJoin("d")();
        group.StartSync("a")();
        group.StartJoin("u", type: "other")();
        group.StartJoin("b", protocols: "yx")();
        group.StartJoin("c2", "ic", "yx")();

        // During a rebalance, new members can take the places of members that have not rejoined.
        group = CreatePair("displaced");
        var joins = new List<Action>();
        foreach (var name in "cde".Select(letter => $"{letter}"))
        {
            group.StartJoin(name)();
            joins.Add(group.StartJoin(name));
            group.WaitFor(Preparing, 2 + joins.Count);
        }

        group.StartJoin("b")();
        group.WaitFor(Preparing, 4);
        group.Leave("e");
        joins[2]();
        group.StartJoin("a")();
        joins[0]();
        joins[1]();
    }

    private void RestartStaticMembers()
    {
        var group = CreatePair("static", "ia", "ib");
        group.StartJoin("a2", "ia")();
        group.Heartbeat("a", "ia");
        group.Heartbeat("a");
        group.StartSync("a2")();
        group.StartJoin("a3", "ia", version: 8)();
        group.StartJoin("b2", "ib", data: "changed")();
        group.StartSync("b2")();
        group.WaitFor(Stable, 2);
    }

    private void RestartDuringRebalance()
    {
        var group = CreatePair("restart", "ia", "ib");
        group.StartJoin("a2", "ia", "yx")();
        var fenced = group.StartJoin("b2", "ib", "yx");
        group.WaitFor(Preparing, 2);
        var join = group.StartJoin("b3", "ib", "yx");
        fenced();
        var leader = group.StartJoin("a2", "ia", "yx");
        join();
        leader();
        join = group.StartJoin("b4", "ib", "yx");
        group.WaitFor(Preparing, 2);
        leader = group.StartJoin("a2", "ia", "yx");
        join();
        leader();
    }

    private void AbandonMemberIds()
    {
        var group = Open("abandoned");
        group.StartJoin("a", version: 0)();
        group.StartSync("a")();
        group.StartJoin("b", sessionMs: ShortMs)();
        group.Heartbeat("a");
        group.StartJoin("a")();
        group.StartJoin("b")();
        group.StartSync("a")();
        group.StartJoin("c")();
        group.Heartbeat("c");
        var join = group.StartJoin("a");
        group.WaitFor(Preparing, 1);
        group.Leave("c");
        join();
        group.StartSync("a")();
        group.StartJoin("d")();
        group.Leave("d");
        group.Heartbeat("a");
    }

    private void MissDeadlines()
    {
        var group = CreatePair("late", followerMs: ShortMs);
        group.StartJoin("a", rebalanceMs: ShortMs)();
        group.WaitFor(Empty, 0);
        group.StartJoin("c", version: 3, sessionMs: ShortMs)();
        group.WaitFor(Empty, 0);

        group = CreatePair("late-static", "ia", "ib");
        group.StartJoin("a2", "ia", rebalanceMs: ShortMs)();
        group.StartJoin("b", "ib", data: "changed", rebalanceMs: ShortMs)();
        group.WaitFor(Empty, 0);
    }

    // Creates a stable group with the leader a and the follower b.
    private ScriptedClassicGroup CreatePair(string name, string? leader = null, string? follower = null, int followerMs = 1_800_000)
    {
        var group = Open(name);
        group.StartJoin("a", leader, version: (short)(leader is null ? 3 : 9))();
        if (follower is null)
        {
            group.StartJoin("b")();
        }

        var second = group.StartJoin("b", follower, rebalanceMs: followerMs);
        group.WaitFor(Preparing, 2);
        var first = group.StartJoin("a", leader);
        second();
        first();
        var sync = group.StartSync("b");
        group.StartSync("a", "a", "b")();
        sync();
        group.WaitFor(Stable, 2);
        return group;
    }

    private ScriptedClassicGroup Open(string name) => new($"classic-{name}", port, transcript);
}
