namespace Barnabas.Log;

/// <summary>A partition, identified by topic name and index.</summary>
public readonly record struct TopicPartition(string Topic, int Partition)
{
    /// <summary>Returns the partition's directory name, such as <c>orders-3</c>.</summary>
    public override string ToString() => $"{Topic}-{Partition}";

    /// <summary>Parses a directory name of the form TOPIC-PARTITION.</summary>
    public static bool TryParse(string name, out TopicPartition partition)
    {
        var hyphen = name.LastIndexOf('-');
        if (hyphen > 0 && int.TryParse(name.AsSpan(hyphen + 1), System.Globalization.NumberStyles.None, null, out var number))
        {
            partition = new TopicPartition(name[..hyphen], number);
            return true;
        }

        partition = default;
        return false;
    }
}
