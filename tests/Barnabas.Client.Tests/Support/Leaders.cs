namespace Barnabas.Client.Tests.Support;

/// <summary>Moves partition leaders in a running cluster. Stateless.</summary>
internal static class Leaders
{
    /// <summary>Makes the next replica the preferred leader and elects it. Returns false if that replica is not in the ISR.</summary>
    public static async Task<bool> TryMoveAsync(Admin admin, TopicPartition partition)
    {
        var found = (await admin.Topics.DescribeAsync(partition.Topic)).Partitions[partition.Partition];
        int[] replicas = [.. found.Replicas.Where(id => id != found.Leader), .. found.Replicas.Where(id => id == found.Leader)];
        try
        {
            await admin.Replicas.ReassignAsync(new Dictionary<TopicPartition, IReadOnlyList<int>?> { [partition] = replicas });
            await admin.Replicas.ElectPreferredLeadersAsync([partition]);
            return true;
        }
        catch (AdminException error) when (error.IsRetriable)
        {
            return false;
        }
    }
}
