namespace Barnabas.Compare.Workloads;

/// <summary>Workloads that share a table of the manual. Immutable.</summary>
/// <param name="Suite">The name that selects this section and related ones on the command line.</param>
/// <param name="Name">The name on the command line and in the manual's markers.</param>
/// <param name="Workloads">The workloads, which have the same peer or none.</param>
internal sealed record Section(string Suite, string Name, Workload[] Workloads)
{
    /// <summary>The suites.</summary>
    public const string Cluster = "cluster",
        Node = "node",
        Encoded = "encoded",
        Features = "features",
        Outages = "outages",
        Endurance = "endurance";

    /// <summary>Whether the load comes from Kafka's Java clients.</summary>
    public bool UsesJavaClients => Suite is Cluster or Node or Outages or Endurance;
}
