namespace Barnabas.Compare.Workloads.Coordinators;

/// <summary>Many stable groups whose members only send heartbeats. Stateless.</summary>
internal static class MemberLoad
{
    private const int Groups = 500,
        MembersPerGroup = 10,
        Connections = 20;

    public static void Prepare(Contender contender) => CoordinatorLoad.Prepare(contender, CoordinatorLoad.Group, MembersPerGroup, "t");

    public static (Metric, double)[] Run(Contender contender)
    {
        var members = Enumerable.Range(0, Connections).Select(connection => CreateMembers(contender.Scaled(Groups), connection)).ToArray();
        CoordinatorLoad.RunOnConnections(contender, Connections, (i, client) =>
        {
            var due = new List<LoadMember>();
            while (!members[i].TrueForAll(member => member.IsStable && member.Owned.Count == 1))
            {
                LoadMember.SendDueHeartbeats(client, members[i], due);
            }
        });
        var usage = CoordinatorLoad.Measure(contender, Connections, (i, client) =>
        {
            var due = new List<LoadMember>();
            Spread(members[i]);
            return () => LoadMember.SendDueHeartbeats(client, members[i], due);
        });
        var memory = contender.MeasureMemory();
        CoordinatorLoad.RunOnConnections(contender, Connections, (i, client) => members[i].ForEach(member => member.Leave(client)));
        return [(Metric.Cores, usage.CpuPercent), .. memory];
    }

    private static List<LoadMember> CreateMembers(int groups, int connection) =>
        [
            .. from number in Enumerable.Range(0, groups)
            where number % Connections == connection
            from member in Enumerable.Range(0, MembersPerGroup)
            select new LoadMember($"g-{number}", $"m-{number}-{member}", ["t"]),
        ];

    private static void Spread(List<LoadMember> members)
    {
        for (var k = 0; k < members.Count; k++)
        {
            members[k].DueMs = CoordinatorLoad.NowMs + ((double)k * members[k].IntervalMs / members.Count);
        }
    }
}
