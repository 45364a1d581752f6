namespace Barnabas.Cluster.StateMachines;

/// <summary>Maps a group ID or transactional ID to its coordinator partition. Stateless.</summary>
public static class CoordinatorPartition
{
    /// <summary>
    /// Returns the absolute value of Java's string hash code (0 for int.MinValue) modulo the partition count, as Kafka does.
    /// </summary>
    public static int GetPartition(string name, int partitions) =>
        GetJavaHash(name) is var hash and not int.MinValue ? Math.Abs(hash) % partitions : 0;

    /// <summary>Returns Java's hash code of a string.</summary>
    internal static int GetJavaHash(string name)
    {
        var hash = 0;
        foreach (var unit in name)
        {
            hash = unchecked((31 * hash) + unit);
        }

        return hash;
    }
}
