using Barnabas.Cluster.Topics;

namespace Barnabas.Cluster.Partitions.DiskHealth;

/// <summary>Why the replicas of a log directory cannot serve well. Heartbeats carry these numbers.</summary>
public enum Impairment : sbyte
{
    /// <summary>The replicas can serve.</summary>
    None = 0,

    /// <summary>The free space is below the reserve, which internal topics may still use.</summary>
    LowSpace = 1,

    /// <summary>Most writes of the last seconds were slow.</summary>
    Slow = 2,

    /// <summary>Even the reserve is used up.</summary>
    Full = 3,

    /// <summary>A disk operation has not returned for seconds.</summary>
    Hung = 4,
}

/// <summary>The consequences of an <see cref="Impairment"/>.</summary>
public static class Impairments
{
    /// <summary>Returns whether it keeps a topic's replicas from serving.</summary>
    public static bool Affects(this Impairment cause, string topic) =>
        cause != Impairment.None && !(cause == Impairment.LowSpace && TopicNames.HoldsBrokerState(topic));

    /// <summary>Returns whether writes wait, which many brokers can experience together.</summary>
    public static bool IsStall(this Impairment cause) => cause is Impairment.Slow or Impairment.Hung;
}
