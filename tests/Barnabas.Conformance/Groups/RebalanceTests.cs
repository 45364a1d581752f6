using System.Text;
using Barnabas.Conformance.Support;
using Barnabas.Shared;

namespace Barnabas.Conformance.Groups;

/// <summary>
/// Tests three members on six partitions that join, are killed, freeze and return while records are produced. Every record must be
/// delivered, and committed offsets must never decrease.
/// </summary>
public sealed class RebalanceTests
{
    private const int Partitions = 6;

    [BrokerTheory(Need.ConfluentPython)]
    [InlineData("range")]
    [InlineData("roundrobin")]
    [InlineData("cooperative-sticky")]
    [Trait("Category", "Slow")]
    public void Members_that_join_die_and_rejoin_receive_every_record(string strategy)
    {
        using var broker = StartBroker();
        var load = new Load(broker, "six");
        using var watch = StartOffsetWatcher(broker, "six", "group");
        Member Join() => new(broker.Bootstrap, "six", "group", strategy);

        using var first = Join();
        Until(() => CountOwned(first) == 6, first);
        using var second = Join();
        Until(() => CountOwned(first) == 3 && CountOwned(second) == 3, first, second);
        using var third = Join();
        Until(() => CountOwned(first) == 2 && CountOwned(second) == 2 && CountOwned(third) == 2, first, second, third);
        AssertDisjoint(first, second, third);
        load.Send(1000);

        second.Kill();
        load.Send(1000);
        Until(() => CountOwned(first) == 3 && CountOwned(third) == 3, first, third);
        using var restarted = Join();
        Until(() => CountOwned(first) == 2 && CountOwned(restarted) == 2 && CountOwned(third) == 2, first, restarted, third);

        third.Freeze();
        Until(() => CountOwned(first) == 3 && CountOwned(restarted) == 3, first, restarted);
        load.Send(1000);
        third.Thaw();
        Until(() => CountOwned(first) == 2 && CountOwned(restarted) == 2 && CountOwned(third) == 2, first, restarted, third);

        load.Send(1000);
        Until(() => GetConsumedValues(first, second, third, restarted).Count == load.Sent, first, second, third, restarted);
        Assert.Equal(Enumerable.Range(0, load.Sent), GetConsumedValues(first, second, third, restarted).Order());
        first.Leave();
        restarted.Leave();
        third.Leave();
        AssertOffsetsNeverDecreased(watch, load.Sent);
    }

    [BrokerTheory(Need.ConfluentPython)]
    [InlineData("range")]
    [InlineData("cooperative-sticky")]
    public void Static_member_regains_its_partitions_without_a_rebalance(string strategy)
    {
        using var broker = StartBroker();
        var load = new Load(broker, "six");
        using var watch = StartOffsetWatcher(broker, "six", "group");
        Member Join(string instance) => new(broker.Bootstrap, "six", "group", strategy, instance);

        using var first = Join("a");
        using var second = Join("b");
        using var third = Join("c");
        Until(() => CountOwned(first) == 2 && CountOwned(second) == 2 && CountOwned(third) == 2, first, second, third);
        load.Send(1000);
        var before = (first.Rebalances, third.Rebalances);
        var owned = second.Owned;

        second.Kill();
        using var restarted = Join("b");
        Until(() => CountOwned(restarted) == 2, first, restarted, third);
        Assert.Equal(owned, restarted.Owned);
        load.Send(1000);
        Until(() => GetConsumedValues(first, second, third, restarted).Count == load.Sent, first, second, third, restarted);
        Assert.Equal(before, (first.Rebalances, third.Rebalances));
        first.Leave();
        restarted.Leave();
        third.Leave();
        AssertOffsetsNeverDecreased(watch, load.Sent);
    }

    [BrokerFact(Need.ConfluentPython)]
    public void Group_and_offsets_survive_a_broker_kill()
    {
        using var broker = StartBroker();
        var load = new Load(broker, "six");
        using var watch = StartOffsetWatcher(broker, "six", "group");
        using var first = new Member(broker.Bootstrap, "six", "group", "range");
        using var second = new Member(broker.Bootstrap, "six", "group", "range");
        Until(() => CountOwned(first) == 3 && CountOwned(second) == 3, first, second);
        load.Send(1000);
        Until(() => GetConsumedValues(first, second).Count == load.Sent, first, second);

        for (var kill = 0; kill < 2; kill++)
        {
            broker.Kill();
            broker.Start();
            load.Send(1000);
            Until(() => GetConsumedValues(first, second).Count == load.Sent, first, second);
        }

        Until(() => CountOwned(first) == 3 && CountOwned(second) == 3, first, second);
        first.Leave();
        second.Leave();
        AssertOffsetsNeverDecreased(watch, load.Sent);
    }

    private static BrokerProcess StartBroker() =>
        BrokerProcess.Start(
            new Dictionary<string, string> { ["num.partitions"] = $"{Partitions}", ["group.min.session.timeout.ms"] = "1000" }
        );

    private static ChildProcess StartOffsetWatcher(BrokerProcess broker, string topic, string group)
    {
        var watch = ChildProcess.Start(
            "/usr/bin/python3",
            [Checkout.At("tests/Barnabas.Conformance/clients/python/watch_offsets.py"), broker.Bootstrap, topic, group, $"{Partitions}"]
        );
        Until(() => watch.Output.Contains("watching", StringComparison.Ordinal) || watch.HasExited);
        return watch;
    }

    private static int CountOwned(Member member) => member.Owned?.Length ?? 0;

    private static HashSet<int> GetConsumedValues(params Member[] members) => [.. members.SelectMany(member => member.Values)];

    private static void AssertDisjoint(params Member[] members) =>
        Assert.Equal(Enumerable.Range(0, Partitions), members.SelectMany(member => member.Owned!).Order());

    private static void AssertOffsetsNeverDecreased(ChildProcess watch, int sent)
    {
        Until(() => watch.Output.Contains("watched", StringComparison.Ordinal) || watch.HasExited);
        watch.CloseInput();
        Assert.True(watch.WaitForExit() == 0, watch.Errors);
        var numbers = watch.Output.Trim().Split('\n')[^1].Split(' ').Select(int.Parse).ToArray();
        Assert.True(numbers[0] > 10, $"the offsets were polled only {numbers[0]} times");
        Assert.Equal(sent, numbers[1..].Sum());
    }

    private static void Until(Func<bool> condition, params Member[] members)
    {
        try
        {
            Polling.Until(condition);
        }
        catch (TimeoutException)
        {
            Assert.Fail(string.Join("\n", members.Select(member => member.ToString())));
        }
    }

    /// <summary>Produces numbered records, which librdkafka's partitioner spreads across the partitions.</summary>
    private sealed class Load
    {
        private readonly BrokerProcess broker;
        private readonly string topic;

        public Load(BrokerProcess broker, string topic)
        {
            this.broker = broker;
            this.topic = topic;
            Send(1000);
        }

        public int Sent { get; private set; }

        public void Send(int count)
        {
            var lines = string.Concat(Enumerable.Range(Sent, count).Select(number => $"{number}:{number}\n"));
            Kcat.Produce(broker, topic, Encoding.ASCII.GetBytes(lines), "-K", ":", "-X", "acks=all").Succeeded();
            Sent += count;
        }
    }
}
