namespace Barnabas.Client;

/// <summary>Which records concurrent handlers process one after the other, in offset order.</summary>
public enum HandlerOrder
{
    /// <summary>
    /// The records of one key in one partition. Records of other keys, and records without a key, can be handled concurrently.
    /// </summary>
    Key,

    /// <summary>All records of one partition. Records of other partitions can be handled concurrently.</summary>
    Partition,
}
