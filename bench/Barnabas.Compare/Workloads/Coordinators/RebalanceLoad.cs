namespace Barnabas.Compare.Workloads.Coordinators;

/// <summary>
/// Rebalances one large group three times: all members join, a tenth leaves, and that tenth rejoins. A rebalance is complete when every
/// partition has one owner, the assignment is balanced and all members have acknowledged it.
/// </summary>
internal static class RebalanceLoad
{
    /// <summary>
    /// A one-second heartbeat interval, so that the benchmark measures the coordinator instead of the wait between heartbeats.
    /// </summary>
    public static readonly BrokerSetup Setup = new("rebalance")
    {
        Settings = "group.consumer.heartbeat.interval.ms=1000 group.consumer.min.heartbeat.interval.ms=1000",
    };

    private const int Members = 1000,
        Partitions = 10_000,
        Topics = 10,
        Connections = 20;

    public static void Prepare(Contender contender)
    {
        contender.Keep(new TopicSet("t-", Topics, contender.Scaled(Partitions / Topics))).Create(contender.Port);
        CoordinatorLoad.Prepare(contender, CoordinatorLoad.Group, partitions: 0);
    }

    public static (Metric, double)[] Run(Contender contender)
    {
        var topics = Enumerable.Range(0, Topics).Select(contender.Get<TopicSet>().GetName).ToArray();
        var (count, groupId) = (contender.Scaled(Members / Connections) * Connections, $"{Guid.NewGuid()}");
        var members = Enumerable.Range(0, count).Select(m => new LoadMember(groupId, $"m-{m:d5}", topics)).ToList();
        var leaving = members.Where((_, m) => m % 10 == 9).ToList();
        var others = members.Except(leaving).ToList();
        var group = new RebalancedGroup(contender, Connections, contender.Get<TopicSet>().Partitions);
        var cpuSeconds = contender.CpuSeconds();
        (Metric, double)[] values =
        [
            (Metric.Join, group.Rebalance(members, [])),
            (Metric.Leave, group.Rebalance(others, leaving)),
            (Metric.Rejoin, group.Rebalance(members, [])),
            (Metric.CpuTime, contender.CpuSeconds() - cpuSeconds),
            .. contender.MeasureMemory(),
        ];
        using var client = new LoadClient(contender.Port);
        members.ForEach(member => member.Leave(client));
        return values;
    }
}

/// <summary>The members' view of the group. Owned by the benchmark; each of its threads has separate members.</summary>
internal sealed class RebalancedGroup(Contender contender, int connections, int partitions)
{
    private volatile bool _isStable;

    /// <summary>
    /// Removes the leaving members, and sends heartbeats for the others until the group is stable. Returns the elapsed seconds.
    /// </summary>
    public double Rebalance(IReadOnlyList<LoadMember> members, IReadOnlyList<LoadMember> leaving)
    {
        var fromMs = CoordinatorLoad.NowMs;
        double endMs = 0;
        var settled = new int[connections];
        _isStable = false;
        CoordinatorLoad.RunOnConnections(contender, connections, (i, client) =>
        {
            foreach (var member in leaving.Where((_, m) => m % connections == i))
            {
                member.Leave(client);
            }

            var threadMembers = members.Where((_, m) => m % connections == i).ToList();
            var due = new List<LoadMember>();
            for (var turn = 0; !_isStable; turn++)
            {
                LoadMember.SendDueHeartbeats(client, threadMembers, due);
                Volatile.Write(ref settled[i], threadMembers.TrueForAll(IsBalanced) ? threadMembers.Sum(m => m.Owned.Count) : -1);
                if (i == 0 && settled.All(owned => owned >= 0) && settled.Sum() == partitions)
                {
                    endMs = CoordinatorLoad.NowMs;
                    _isStable = true;
                }
            }
        });
        var owners = members.SelectMany(m => m.Owned).ToHashSet();
        return owners.Count == partitions ? (endMs - fromMs) / 1000 : throw new InvalidOperationException("a partition has two owners");

        bool IsBalanced(LoadMember member) =>
            member.IsStable
            && member.Owned.Count >= partitions / members.Count
            && member.Owned.Count <= (partitions + members.Count - 1) / members.Count;
    }
}
