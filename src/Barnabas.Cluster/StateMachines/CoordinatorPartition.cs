namespace Barnabas.Cluster.StateMachines;

/// <summary>Maps a group ID or transactional ID to its coordinator partition. Stateless.</summary>
public static class CoordinatorPartition
{
    /// <summary>
    /// Returns the absolute value of Java's string hash code (0 for int.MinValue) modulo the partition count, as Kafka does.
    /// </summary>
    public static int GetPartition(string name, int partitions)
    {
        var hash = 0;
        foreach (var unit in name)
        {
            hash = unchecked((31 * hash) + unit);
        }

        return hash == int.MinValue ? 0 : Math.Abs(hash) % partitions;
    }
}
