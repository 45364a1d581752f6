namespace Barnabas.Simulation.Schedules;
internal enum ScheduleBug { None }
internal sealed class ScheduleBugPlanter(ScheduleBug bug) { public void Plant(Clusters.ClusterHost h, Barnabas.Cluster.Partitions.Replica r) { _ = bug; } }
