namespace Barnabas.Compare.Workloads.Coordinators;

/// <summary>Runs a coordinator workload over several connections, with one thread for each. Stateless.</summary>
internal static class CoordinatorLoad
{
    /// <summary>The key types of FindCoordinator.</summary>
    public const sbyte Group = 0,
        Transaction = 1;

    /// <summary>The monotonic time in milliseconds.</summary>
    public static double NowMs => Linux.NowNs / 1e6;

    /// <summary>Creates topics, and waits for the coordinators, which need some time to load after their topic exists.</summary>
    public static void Prepare(Contender contender, sbyte keyType, int partitions, params string[] topics)
    {
        using var admin = new LoadClient(contender.Port);
        Array.ForEach(topics, topic => admin.CreateTopic(topic, partitions));
        admin.WaitForCoordinator(keyType, "g-0");
        Wait.For(3);
    }

    /// <summary>Runs an action on each of several connections, and throws the first failure.</summary>
    public static void RunOnConnections(Contender contender, int count, Action<int, LoadClient> run) => Loads.RunAll(count, number =>
        {
            using var client = new LoadClient(contender.Port);
            run(number, client);
            return 0;
        });

    /// <summary>Creates a step for each connection, and repeats it for a round. A step returns its number of operations.</summary>
    public static Usage Measure(Contender contender, int connections, Func<int, LoadClient, Func<int>> createStep) =>
        Loads.WithClients(
            connections,
            _ => new LoadClient(contender.Port),
            clients =>
            {
                var steps = clients.Select((client, number) => createStep(number, client)).ToArray();
                return Loads.Repeat(contender, connections, number => steps[number]());
            }
        );
}
